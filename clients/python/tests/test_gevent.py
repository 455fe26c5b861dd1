"""Tests under gevent's monkey patching, with the service at ENDPOINT."""

from __future__ import annotations

import os
import signal
import time
import unittest

import gevent
import veche
from gevent import monkey
from test_jobs import GivingWay, Once
from test_log import Handlers
from test_steward import start

__all__ = ["GivingWay", "Handlers", "Once"]  # these tests run with greenlets too


class Greenlets(unittest.TestCase):
    def test_lock(self) -> None:
        """Goal: greenlets wait for a lock as threads do. Method: each yields while it holds the lock."""
        events: list[int] = []

        def job() -> None:
            with steward.lead("greenlets", timeout=60) as term:
                events.append(term.token)
                self.assertRaises(RuntimeError, steward.lead("greenlets").__enter__)
                term.put("greenlets.large", "v" * 200_000)  # more than a pipe holds
                self.assertEqual(term.popen(["true"]).wait(), 0)
                events.append(term.token)

        with start(ttl=600) as steward:
            with steward.lead("greenlets"):
                jobs = [gevent.spawn(job) for _ in range(10)]
                while steward.status().elections["greenlets"].waiting < 10:
                    pass
                jobs.pop(0).kill()
            gevent.joinall(jobs, raise_error=True)
        self.assertEqual(events, sorted(list(set(events)) * 2))
        self.assertEqual(len(events), 18)

    def test_timeout_of_zero(self) -> None:
        """Goal: it takes only a free lock. Method: two stewards try."""
        with start(ttl=600) as a, start(ttl=600) as b, a.lead("hasty", timeout=0):
            self.assertRaisesRegex(TimeoutError, "is ahead", b.lead("hasty", timeout=0).__enter__)

    def test_computing_ends_a_term(self) -> None:
        """Goal: a greenlet that never yields learns from valid that its term is over. Method: spin on it."""
        with start(ttl=2) as steward, steward.lead("computing") as term:
            while term.valid():
                pass
            self.assertTrue(term.ended.is_set())

    def test_handler_spawns_close(self) -> None:
        """Goal: the manual's way to close from a signal handler works. Method: send the signal."""
        with start() as steward, steward.lead("signalled") as term:
            signal.signal(signal.SIGUSR1, lambda *_: gevent.spawn(steward.close))
            os.kill(os.getpid(), signal.SIGUSR1)
            self.assertTrue(term.ended.wait(60))

    def test_fork(self) -> None:
        """Goal: the greenlets that a fork copies leave the parent's steward alone.

        Method: the child lets them run until it has had a term of its own.
        """
        with start(ttl=600) as steward, steward.lead("copied") as term:
            if (child := os.fork()) == 0:
                try:
                    time.sleep(0)
                    with start() as own, own.lead("copied.own", timeout=60):
                        os._exit(term.valid())
                finally:
                    os._exit(2)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            term.put("copied.alive", "")
            self.assertEqual(steward.status().elections, {"copied": veche.Election(True, term.token, 0)})


if __name__ == "__main__":
    monkey.patch_all()  # after the import of veche, as in a worker of gunicorn
    unittest.main()
