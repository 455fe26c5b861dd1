"""Tests with real stewards, for the service or store at ENDPOINT. test/clients starts that, and runs them."""

import asyncio
import contextlib
import os
import select
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import warnings
from unittest import mock

import veche

ENDPOINT = os.environ["ENDPOINT"]
PLACE = {"store": ENDPOINT} if ENDPOINT.startswith("postgres:") else {"endpoints": [ENDPOINT]}


def start(**settings):
    """Start a steward with a TTL that outlasts a stall of the machine."""
    return veche.Steward(**{**({} if "endpoints" in settings else PLACE), "ttl": 30, **settings})


def await_queue(steward, name, *values):
    next(queue for queue in steward.observe(name) if tuple(member.value for member in queue) == values)


def application(code):
    """Start a program in a process group of its own. If it hangs, it prints its stacks."""
    head = f"""import faulthandler, os, signal, sys, threading, time, veche
faulthandler.dump_traceback_later(50)
PLACE = {PLACE!r}
"""
    return subprocess.Popen(
        [sys.executable, "-uc", head + code], stdout=subprocess.PIPE, text=True, start_new_session=True
    )


class Threads(unittest.TestCase):
    def assert_ends(self, code, status=0):
        with application(code) as program:
            try:
                self.assertEqual(program.wait(60), status)
            finally:
                program.kill()

    def test_wrong_settings(self):
        keys = {"endpoints": "127.0.0.1:1", "tls": "no-such-keys"}
        for want, settings in {"--ttl": {"ttl": 0.001}, "no-such-keys": keys}.items():
            with self.assertRaisesRegex(veche.Refused, want):
                start(**settings)
        before = os.listdir("/dev/fd")
        with self.assertRaisesRegex(veche.Error, "VECHE_PROGRAM.*no-such-program"):
            start(program="no-such-program")
        start().close()
        self.assertEqual(os.listdir("/dev/fd"), before)

    def test_failing_thread(self) -> None:
        """Goal: the start never hangs. Method: break a function that the steward's thread calls."""
        with mock.patch("select.poll", None), mock.patch("threading.excepthook"):
            before = set(threading.enumerate())
            self.assertRaisesRegex(veche.Error, "thread of the steward has failed", start)
            for thread in set(threading.enumerate()) - before:
                thread.join()

    def test_many_terms(self) -> None:
        """Goal: with more terms than each promise serves, all outlast the TTL, and end with the promises."""
        with start(ttl=8, kill_overdue=False) as steward, contextlib.ExitStack() as blocks:
            terms = [blocks.enter_context(steward.lead(f"many/{n}")) for n in range(200)]
            self.assertFalse(terms[0].ended.wait(8))
            self.assertTrue(all(term.valid() for term in terms))
            with mock.patch("veche._link.Link._promised"):
                self.assertTrue(all(term.ended.wait(50) for term in terms))

    def test_without_poll(self) -> None:
        """Goal: the pipes work as under eventlet. Method: remove select.poll, and fill both."""
        with mock.patch.dict(vars(select)):
            del select.poll
            with start() as steward, steward.lead("select") as term:
                term.put("select.large", "v" * 200_000)
                self.assertEqual(next(iter(steward.follow("select.large"))), "v" * 200_000)

    def test_wrong_calls(self):
        with start() as steward, steward.lead("calls") as term:
            self.assertRaisesRegex(ValueError, "name has 0 bytes", steward.lead, "")
            self.assertRaisesRegex(ValueError, "0 to 65536", steward.join, "group", "v" * 65537)
            self.assertRaisesRegex(ValueError, "value has 6291456 bytes", term.put, "key", "v" * (6 << 20))
            self.assertRaisesRegex(TypeError, "must be a str, not int", term.put, "key", 42)
            self.assertRaisesRegex(RuntimeError, "already in the queue", steward.lead("calls").__enter__)
            self.assertTrue(term.valid())
        self.assertRaises(veche.Closed, steward.lead("calls").__enter__)
        self.assertRaises(veche.Closed, list, steward.follow("key"))

    def test_succession(self):
        name = "вече 1/2\n"
        with start(name="a") as a, start(name="b") as b:
            with a.lead(name) as first:
                self.assertRaises(TimeoutError, b.lead(name, timeout=0.05).__enter__)
                await_queue(b, name, "a")
                first.put("result", "")
            with b.lead(name, "mine") as second:
                await_queue(a, name, "mine")
                self.assertEqual((first.valid(), first.ended.is_set(), second.valid()), (False, True, True))
                self.assertGreater(second.token, first.token)
                self.assertRaises(veche.Deposed, first.put, "result", "late")
                self.assertEqual(next(iter(b.follow("result"))), "")

    def test_voters(self):
        with tempfile.TemporaryDirectory() as data:
            peers = {"a": os.environ["PEER"]}
            with start(endpoints=(), name="a", peers=peers, data_dir=data) as a, a.lead("job") as term:
                self.assertTrue(term.valid())

    @unittest.skipIf("store" in PLACE, "a store needs no secret")
    def test_secret(self):
        secret, peers = os.urandom(32).hex(), {"a": os.environ["PEER"]}
        self.assertRaisesRegex(veche.Refused, "VECHE_SECRET: it has no secret", start, secret="")
        self.assertRaisesRegex(veche.Refused, "secret 2 of 2 has", start, secret=[secret, "short"])
        self.assertRaisesRegex(veche.Refused, "--secret-file: .*no-such", start, secret_file="no-such")
        with tempfile.TemporaryDirectory() as data, mock.patch.dict(os.environ, VECHE_SECRET="wrong"):
            steward = start(endpoints=(), name="a", peers=peers, data_dir=data, secret=secret)
            with steward, steward.lead("job") as term:
                shown = term.popen(["env"], stdout=subprocess.PIPE, text=True).communicate()[0]
        self.assertIn("ENDPOINT=", shown)
        self.assertNotIn("VECHE_SECRET", shown)

    def test_no_program_without_a_steward(self):
        with start() as steward, steward.lead("orphan") as term:
            term._held.link.process._child.kill()
            self.assertTrue(term.ended.wait(60))
            self.assertRaises(veche.Deposed, term.popen, ["true"])
            self.assertTrue(term.valid())

    def test_close_within_a_job(self):
        with start() as steward, steward.lead("within") as term:
            steward.close()
            self.assertEqual((term.ended.is_set(), term.valid()), (True, True))

    def test_close_gives_up(self):
        began, finish = threading.Event(), threading.Event()

        def job():
            with a.lead("stubborn"):
                began.set()
                finish.wait()

        with start(name="a") as a, start() as b:
            threading.Thread(target=job).start()
            began.wait()
            self.assertRaises(TimeoutError, a.close, 0.05)
            await_queue(b, "stubborn", "a")
            finish.set()

    def test_fork(self):
        """The child's term is invalid, its exits release nothing, and it does not keep the pipe open."""
        report, reporter = os.pipe()
        child = None
        try:
            with start(name="a") as steward, steward.lead("fork") as term:
                with warnings.catch_warnings():
                    warnings.simplefilter("ignore", DeprecationWarning)  # the process has threads
                    child = os.fork()
                if child == 0:
                    self.assertEqual((term.valid(), term.ended.is_set()), (False, True))
                    self.assertRaises(veche.Deposed, term.put, "key", "value")
                    self.assertRaises(veche.Closed, steward.lead("other").__enter__)
                else:
                    os.close(reporter)
                    self.assertEqual(os.read(report, 2), b"ok")
                    term.put("fork.alive", "")
                    self.assertTrue(term.valid())
            if child == 0:
                with start() as own:
                    await_queue(own, "fork", "a")
                os.write(reporter, b"ok")
                signal.pause()
            self.assertEqual(steward._state.link.process._child.returncode, 0)
        finally:
            if child == 0:
                os._exit(1)
            os.close(report)
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)

    def test_interrupt_spares_the_steward(self):
        code = """
signal.signal(signal.SIGINT, signal.default_int_handler)
with veche.Steward(**PLACE, ttl=30) as steward, steward.lead("interrupt") as term:
    try:
        os.killpg(0, signal.SIGINT)
        time.sleep(60)
    except KeyboardInterrupt:
        term.put("interrupt.saved", "")
        print(term.valid())
"""
        with application(code) as program:
            self.assertEqual((program.stdout.read(), program.wait()), ("True\n", 0))

    def test_resign_in_a_signal_handler(self) -> None:
        code = """
with veche.Steward(**PLACE, ttl=30) as steward:
    for n in range(100):
        campaign = steward.lead("handler")
        signal.signal(signal.SIGALRM, lambda *_: campaign.resign())
        with campaign as term:
            signal.setitimer(signal.ITIMER_REAL, 0.001 + n / 50000)
            while not term.ended.wait(n % 2 / 1e6):
                pass
"""
        self.assert_ends(code)

    def test_timeout_passes_in_a_signal_handler(self) -> None:
        """Goal: a wait ends even if its time runs out while it is interrupted.

        Method: a handler outlasts the timeout. That is repeated until the signal has met the wait.
        """
        code = """
def handler(_, frame):
    met.append(frame.f_globals["__name__"] == "veche._signal")
    time.sleep(0.2)

def lead(timeout):
    try:
        other.lead("slow handler", timeout=timeout).__enter__()
    except TimeoutError:
        pass

signal.signal(signal.SIGALRM, handler)
with veche.Steward(**PLACE, ttl=30) as steward, steward.lead("slow handler") as term:
    with veche.Steward(**PLACE, ttl=30) as other:
        for wait in (term.ended.wait, lead):
            met = []
            while not any(met):
                signal.setitimer(signal.ITIMER_REAL, 0.05)
                assert not wait(0.1)
"""
        self.assert_ends(code)

    def test_signal_reaches_another_thread(self) -> None:
        """Goal: the handler runs although its signal does not interrupt the main thread's wait.

        Method: once that wait has begun, another thread sends the signal to itself.
        """
        code = """
def send():
    while not term.ended._changed.listeners:
        time.sleep(0.01)
    time.sleep(0.05)
    signal.pthread_kill(threading.get_ident(), signal.SIGTERM)

signal.signal(signal.SIGTERM, lambda *_: campaign.resign())
with veche.Steward(**PLACE, ttl=30) as steward, (campaign := steward.lead("thread")) as term:
    threading.Thread(target=send).start()
    term.ended.wait()
"""
        self.assert_ends(code)

    def test_every_end_hands_over(self) -> None:
        """The TTL is longer than the successor's patience, so its term proves a release."""
        for handler, sent in [
            ("signal.SIG_DFL", signal.SIGTERM),
            ("signal.default_int_handler", signal.SIGINT),
            ("lambda *_: sys.exit()", signal.SIGTERM),
            ("lambda *_: 1 / 0", signal.SIGTERM),
            ("lambda *_: campaign.resign()", signal.SIGTERM),
            ("lambda *_: steward.close(0)", signal.SIGTERM),
        ]:
            code = f"""
sys.stderr = open(os.devnull, "w")
signal.signal({int(sent)}, {handler})
with veche.Steward(**PLACE, ttl=600) as steward, (campaign := steward.lead("end")) as term:
    print(flush=True)
    while not term.ended.wait(1):
        pass
"""
            with self.subTest(handler), application(code) as program, start() as successor:
                program.stdout.readline()
                program.send_signal(sent)
                with successor.lead("end", timeout=60):
                    pass

    def test_close_without_time_releases_what_has_ended(self) -> None:
        began, finish = threading.Barrier(3), threading.Event()

        def job(name: str) -> None:
            with a.lead(name) as term:
                began.wait()
                (finish if name == "slow" else term.ended).wait()

        with start(name="a", ttl=600) as a, start() as b, a.join("members"):
            for name in ("quick", "slow"):
                threading.Thread(target=job, args=[name]).start()
            began.wait()
            self.assertRaises(TimeoutError, a.close, 0)
            await_queue(b, "quick")
            await_queue(b, "members")
            await_queue(b, "slow", "a")
            finish.set()

    def test_kill_overdue(self):
        code = """
with veche.Steward(**PLACE, kill_overdue=True) as steward, steward.lead("overdue"):
    os.kill(os.getpid(), signal.SIGSTOP)
"""
        self.assert_ends(code, -signal.SIGKILL)


class Tasks(unittest.IsolatedAsyncioTestCase):
    async def test_timeout_and_cancellation(self):
        async with start(name="a") as a, start(name="b") as b:
            began = asyncio.Event()

            async def job(steward, **wait):
                async with steward.lead("tasks", **wait):
                    began.set()
                    await asyncio.Event().wait()

            master = asyncio.create_task(job(a))
            await began.wait()
            with self.assertRaises(TimeoutError):
                await job(b, timeout=0.05)
            master.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await master
            async for queue in b.observe("tasks"):
                if not queue:
                    break

    async def test_the_end_cancels_only_the_block(self):
        async with start() as steward:
            campaign = steward.lead("block")
            with self.assertRaises(veche.Deposed):
                async with campaign:
                    campaign.resign()
                    await asyncio.Event().wait()
            campaign = steward.lead("block")
            async with campaign as term:
                campaign.resign()  # the block is left before the loop could cancel it
            await asyncio.sleep(0)
            self.assertFalse(term.valid())


if __name__ == "__main__":
    unittest.main()
