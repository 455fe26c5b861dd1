"""Tests of threads and tasks that wait for the same lock, with the service at ENDPOINT."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import multiprocessing
import os
import random
import signal
import tempfile
import time
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any
from unittest import mock

import veche
from test_steward import await_queue, start

HANG = 60
# How many terms each thread and task of the stress test takes.
ROUNDS = int(os.environ.get("ROUNDS", "10"))


def await_waiting(steward: veche.Steward, name: str, count: int) -> None:
    limit = time.monotonic() + HANG
    while getattr(steward.status(0).elections.get(name), "waiting", 0) != count:
        assert time.monotonic() < limit, steward.status()
        time.sleep(0.001)


def take(campaign: veche.Campaign) -> int:
    with campaign as term:
        return term.token


def take_in_task(campaign: veche.Campaign) -> int:
    async def task() -> int:
        async with campaign as term:
            return term.token

    return asyncio.run(task())


class Locks(unittest.TestCase):
    def setUp(self) -> None:
        self.name, self.pool = self.id(), ThreadPoolExecutor(20)
        self.addCleanup(self.pool.shutdown)
        self.steward = self.start(name="a")

    def start(self, **settings: Any) -> veche.Steward:
        steward = start(**{"ttl": 600, **settings})
        self.addCleanup(steward.close)
        return steward

    def waiter(self, campaign: veche.Campaign | None = None, how: Callable[..., int] = take) -> Future[int]:
        """Start a thread that takes the lock, and return once it waits."""
        before = getattr(self.steward.status(0).elections.get(self.name), "waiting", 0)
        future = self.pool.submit(how, campaign or self.steward.lead(self.name))
        await_waiting(self.steward, self.name, before + 1)
        return future

    def assert_rising(self, *terms: int | Future[int]) -> None:
        tokens = [term if isinstance(term, int) else term.result(HANG) for term in terms]
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_order_of_arrival(self) -> None:
        """Goal: first come, first served. Method: threads and tasks line up; half share a campaign."""
        shared = self.steward.lead(self.name)
        with shared as term:
            waiters = [self.waiter(c, how) for c in (None, shared) * 2 for how in (take, take_in_task)]
        self.assert_rising(term.token, *waiters)
        await_queue(self.steward, self.name)
        self.assertEqual(self.steward.status().elections, {})

    def test_processes_take_turns(self) -> None:
        """Goal: waiting threads do not starve another process. Method: it arrives last, and is second."""
        with self.steward.lead(self.name) as term:
            own = self.waiter()
            other = self.pool.submit(take, self.start(name="b").lead(self.name))
            await_queue(self.steward, self.name, "a", "b")
        self.assert_rising(term.token, other, own)

    def test_an_unused_place_is_kept(self) -> None:
        """Goal: a waiter that gives up does not cost its process the place. Method: compare the tokens."""
        quitter = self.steward.lead(self.name)
        with self.start(name="b").lead(self.name):
            gone, heir = self.waiter(quitter), self.waiter()
            await_queue(self.steward, self.name, "b", "a")
            place = next(iter(self.steward.observe(self.name)))[1].token
            quitter.resign()
            self.assertRaises(veche.Closed, gone.result, HANG)
        self.assertEqual(heir.result(HANG), place)

    def test_each_waiter_has_its_value(self) -> None:
        """Goal: a place is not inherited with another value. Method: observe the queue."""
        quitter = self.steward.lead(self.name, "first")
        with self.start(name="b").lead(self.name):
            self.waiter(quitter)
            heir = self.waiter(self.steward.lead(self.name, "second"))
            await_queue(self.steward, self.name, "b", "first")
            quitter.resign()
            await_queue(self.steward, self.name, "b", "second")
        heir.result(HANG)

    def test_lost_term_keeps_waiters_out(self) -> None:
        """Goal: nobody enters beside a holder that has lost its term, and nobody is stranded by a restart.

        Method: kill the steward. The new one serves another election, while the waiter still waits.
        """
        self.steward = self.start(endpoints=(), local=True)
        with self.steward.lead(self.name) as term:
            waiters = [self.waiter(), self.waiter(how=take_in_task)]
            term._held.link.process.kill()
            self.assertTrue(term.ended.wait(HANG))
            take(self.steward.lead("another", timeout=HANG))
            self.assertEqual(self.steward.status().elections[self.name].waiting, 2)
            self.assertEqual(next(iter(self.steward.observe(self.name))), [])
        self.assert_rising(*waiters)

    def test_giving_up(self) -> None:
        """Goal: waiters that give up disturb nobody. Method: time some out, and cancel one."""

        async def cancelled() -> None:
            task = asyncio.ensure_future(self.steward.lead(self.name).__aenter__())
            await asyncio.to_thread(await_waiting, self.steward, self.name, 2)
            task.cancel()
            await task

        with self.steward.lead(self.name) as term:
            patient = self.waiter()
            for timeout in (0, 0.01):
                for how in (take, take_in_task):
                    hasty = self.pool.submit(how, self.steward.lead(self.name, timeout=timeout))
                    self.assertRegex(str(hasty.exception(HANG)), "still waiting" if timeout else "is ahead")
                    self.assertIs(type(hasty.exception()), TimeoutError if timeout else veche.Busy)
            self.assertRaises(asyncio.CancelledError, self.pool.submit(asyncio.run, cancelled()).result, HANG)
            self.assertEqual(self.steward.status().elections[self.name], veche.Election(True, term.token, 1))
        self.assert_rising(term.token, patient)

    def test_timeout_of_zero(self) -> None:
        """Goal: it takes a free lock, also right after a release, and leaves a taken one without a trace."""
        lock = self.steward.lead(self.name, timeout=0)
        self.assert_rising(*(how(lock) for how in (take, take_in_task) * 10))
        with self.start(name="b").lead(self.name):
            for how in (take, take_in_task):
                self.assertRaisesRegex(veche.Busy, "another candidate is ahead", how, lock)
            await_queue(self.steward, self.name, "b")
        await_queue(self.steward, self.name)
        take(lock)
        self.assertEqual(self.steward._state.link.attempts, {})

    def test_timeout_of_zero_survives_a_steward(self) -> None:
        """Goal: the next steward answers an attempt. Method: the first is stopped, and then killed."""
        process = self.steward._state.link.process._child
        with self.start(name="b").lead(self.name):
            process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, process.pid, os.WSTOPPED)
            hasty = self.waiter(self.steward.lead(self.name, timeout=0))
            process.kill()
            self.assertRegex(str(hasty.exception(HANG)), "another candidate is ahead")

    def test_timeout_of_zero_without_a_cluster(self) -> None:
        """Goal: an attempt ends after the TTL. Method: nothing listens at the endpoint."""
        lock = self.start(endpoints=os.environ["CLIENT"], ttl=1).lead(self.name, timeout=0)
        with mock.patch("veche._queue._ATTEMPT_MIN", 0.1):
            error = self.pool.submit(take, lock).exception(HANG)
        self.assertEqual(repr(error), "TimeoutError('still waiting after 1.0 s')")

    def test_close_ends_all_waits(self) -> None:
        """Goal: close strands nobody. Method: the waiters end while the holder still runs."""
        with self.steward.lead(self.name):
            waiters = [self.waiter(), self.waiter(how=take_in_task)]
            self.steward.close()
            for waiter in waiters:
                self.assertRaises(veche.Closed, waiter.result, HANG)
        await_queue(self.start(), self.name)

    def test_asking_again(self) -> None:
        """Goal: a wait that could never end is an error. Method: nest each kind of block in each other."""
        lock = self.steward.lead(self.name, timeout=HANG)

        async def nested() -> None:
            async with lock as term:
                self.assertRaisesRegex(RuntimeError, "would wait forever", take, lock)
                with self.assertRaisesRegex(RuntimeError, "would wait forever"):
                    await lock.__aenter__()
                self.assertTrue(term.valid())

        with lock as term:
            for how in (take, take_in_task):
                self.assertRaisesRegex(RuntimeError, "would wait forever", how, lock)
            joining = self.pool.submit(self.steward.join(self.name).__enter__)
            self.assertRaisesRegex(RuntimeError, "already in the queue", joining.result, HANG)
            self.assertTrue(term.valid())
        asyncio.run(nested())
        with self.steward.join(self.name):
            for place in (lock, self.steward.join(self.name)):
                entering = self.pool.submit(place.__enter__)
                self.assertRaisesRegex(RuntimeError, "already in the queue", entering.result, HANG)

    def test_stress(self) -> None:
        """Goal: never two, and nobody starves, among the threads and tasks of several processes.

        Method: each counts in a file, and fails if that is locked. Waits and terms end at random.
        """
        with tempfile.NamedTemporaryFile("r") as counter:
            spawn = multiprocessing.get_context("spawn")
            processes = [spawn.Process(target=contend, args=[counter.name], daemon=True) for _ in range(3)]
            for process in processes:
                process.start()
            for process in processes:
                process.join()
            tokens = [int(line) for line in counter]
        self.assertEqual([process.exitcode for process in processes], [0, 0, 0])
        self.assertEqual(len(tokens), 3 * 16 * ROUNDS)
        self.assert_rising(*tokens)


def contend(counter: str) -> None:
    """Take ROUNDS terms in each of 8 threads and 8 tasks."""

    @contextlib.contextmanager
    def counting(term: veche.Term, terms: list[int]) -> Iterator[None]:
        with open(counter, "a") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            print(term.token, file=file, flush=True)
            terms.append(term.token)
            if random.random() < 0.1:
                steward.depose("stress")
            yield

    def lock() -> veche.Campaign:
        return steward.lead("stress", timeout=random.choice([0, 0.002, 0.05, None]))

    def thread() -> None:
        terms: list[int] = []
        while len(terms) < ROUNDS:
            with contextlib.suppress(TimeoutError), lock() as term, counting(term, terms):
                time.sleep(0.001)

    async def task() -> None:
        terms: list[int] = []
        while len(terms) < ROUNDS:
            with contextlib.suppress(TimeoutError, veche.Deposed):
                async with lock() as term:
                    with counting(term, terms):
                        await asyncio.sleep(0.001)

    async def tasks() -> None:
        await asyncio.gather(*(task() for _ in range(8)))

    with start(ttl=600, args=["--log-level=warn"]) as steward, ThreadPoolExecutor(8) as pool:
        threads = [pool.submit(thread) for _ in range(8)]
        asyncio.run(tasks())
        for future in threads:
            future.result()


if __name__ == "__main__":
    unittest.main()
