"""Tests of forked children that use their parent's Steward, with the service at ENDPOINT."""

from __future__ import annotations

import ctypes
import multiprocessing
import os
import re
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import veche
from test_locks import HANG, await_waiting, take
from test_steward import await_queue, start
from veche import _log, _process
from veche._settings import Setting


class Fork(unittest.TestCase):
    def in_child(self, check: Callable[[], object]) -> None:
        child = multiprocessing.get_context("fork").Process(target=check)
        child.start()
        child.join(2 * HANG)
        child.kill()
        self.assertEqual(child.exitcode, 0)

    def voter(self, **settings: Any) -> veche.Steward:
        data = tempfile.TemporaryDirectory()
        self.addCleanup(data.cleanup)
        return start(endpoints=(), name="a", peers={"a": os.environ["PEER"]}, data_dir=data.name, **settings)

    def test_child_starts_one_steward(self) -> None:
        """Goal: a child begins with nothing, starts one steward, and leaves the parent alone.

        Method: threads of the child make its first call at once.
        """

        def child() -> None:
            with ThreadPoolExecutor(8) as threads:
                self.assertEqual(len(set(threads.map(take, [early] * 8))), 8)
            self.assertEqual(steward.status(), veche.Status(True, "", {}))
            self.assertEqual(len(next(iter(feed))), 1)
            self.in_child(lambda: take(early))
            steward.close()
            self.assertRaises(ChildProcessError, os.waitpid, -1, os.WNOHANG)  # no second steward runs

        with start(ttl=600) as steward, start(ttl=600) as other, other.lead("forked"):
            early, feed = steward.lead("made early", timeout=HANG), steward.observe("forked")
            self.in_child(child)
            take(early)

    def test_fork_without_hooks(self) -> None:
        """Goal: after a fork by C code, the child gets a steward, and the parent can close its own.

        Method: another thread holds the package's locks at the fork. The child keeps the parent's pipes.
        """
        held, forked = threading.Event(), threading.Event()

        def hold() -> None:
            with _process._pipes_lock, _log._handling:
                held.set()
                forked.wait()

        steward, (reader, writer) = start(ttl=600), os.pipe()
        self.assertTrue(steward.ready(HANG))
        threading.Thread(target=hold).start()
        held.wait()
        threading.Event().wait(0.5)  # a thread that waits for the GIL at the fork would hang the child
        if (pid := ctypes.PyDLL(None).fork()) == 0:
            try:
                os.close(writer)
                take(steward.lead("unhooked", timeout=HANG))
                os.read(reader, 1)
                os._exit(0)
            finally:
                os._exit(1)
        forked.set()
        try:
            steward.close(HANG)
        finally:
            os.close(reader)
            os.close(writer)
        self.assertEqual(os.waitpid(pid, 0)[1], 0)

    def test_child_inherits_the_deploy(self) -> None:
        """Goal: a new worker passes its first probe, before it has a steward."""
        with start(ttl=600) as steward:
            self.in_child(lambda: self.assertTrue(steward.deployed()))

    def test_child_of_a_candidate_is_none(self) -> None:
        """Goal: a job's child cannot lead by mistake, and the parent's waiters go on."""
        with start(ttl=600) as steward, ThreadPoolExecutor() as pool:
            with steward.lead("forked") as term:
                waiter = pool.submit(take, steward.lead("forked"))
                await_waiting(steward, "forked", 1)
                self.in_child(lambda: self.assertRaisesRegex(veche.Closed, "fork", take, steward.lead("x")))
                self.assertEqual(steward.status().elections, {"forked": veche.Election(True, term.token, 1)})
            self.assertGreater(waiter.result(HANG), term.token)

    def test_death_of_a_child_releases_its_term(self) -> None:
        """Goal: a child's term ends with it. Method: the TTL is longer than the parent's patience."""
        with start(ttl=600) as steward:
            campaign = steward.lead("dying", timeout=HANG)
            self.in_child(lambda: campaign.__enter__())
            await_queue(steward, "dying")

    def test_closed_stays_closed(self) -> None:
        """Goal: no steward starts after close. Method: close in the child, and then before the fork."""

        def child() -> None:
            steward.close()
            self.assertRaisesRegex(veche.Closed, "is closed", take, steward.lead("closed"))
            self.assertRaises(ChildProcessError, os.waitpid, -1, os.WNOHANG)

        with start() as steward:
            self.in_child(child)
            self.assertTrue(steward.ready(HANG))
        self.in_child(lambda: self.assertRaises(veche.Closed, take, steward.lead("closed")))

    def test_child_uses_the_voter(self) -> None:
        """Goal: a child shares the parent's cluster, whatever flags the voter has. Method: it sees a key."""
        args = ["--heartbeat", "40ms", "--life-lanes", "--cluster-token=other", "--log-level", "warn"]
        steward = self.voter(listen_client=os.environ["CLIENT"], secret=os.urandom(32).hex(), args=args)
        with steward:
            with steward.lead("job") as term:
                term.put("shared", "yes")
            self.in_child(lambda: self.assertEqual(next(iter(steward.follow("shared"))), "yes"))

    def test_every_flag_of_a_voter_is_known(self) -> None:
        """Goal: a child's steward gets no flag that needs --peers. Method: take them from the help."""
        with start() as steward:
            command = [steward._setting.program, "help", "--all", "elect"]
            text = subprocess.check_output(command, text=True)
        flags = re.findall(r"^ +(--\S+) (\S+)? +as a member:", text, re.MULTILINE)
        self.assertGreater(len(flags), 10)
        words = [word for flag, kind in flags for word in ([flag, "x"] if kind else [flag])]
        child = Setting("veche", {}, [*words, "--ttl=1s"], {}).of_child()
        self.assertEqual(child.command()[3:], ["--endpoints=x", "--ttl=1s"])

    def test_child_needs_no_client_port(self) -> None:
        """Goal: a child shares the voter at its peer port. Method: it sees a key."""

        def child() -> None:
            with steward:
                self.assertEqual(next(iter(steward.follow("shared"))), "yes")

        with self.voter(ttl=10) as steward:
            with steward.lead("job") as term:
                term.put("shared", "yes")
            self.in_child(child)

    def test_child_shares_a_witness(self) -> None:
        """Goal: a child of a candidate with a witness keeps all settings, even beside a client port."""
        setting = Setting("veche", {"--listen-client": "x"}, [], {})
        setting.choose(None, "kubernetes:app")
        self.assertIs(setting.of_child(), setting)


if __name__ == "__main__":
    unittest.main()
