"""Tests of jobs whose terms are lost, with the service at ENDPOINT. They need Linux."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import veche
from test_locks import HANG, await_waiting, take, take_in_task
from test_steward import start

# A wait gives up about a sixteenth of the TTL before the kill.
TTL = 12


class Waits(unittest.TestCase):
    """If a wait does not give up, this process is killed."""

    def test_give_up_before_the_kill(self) -> None:
        """Goal: each wait inside a block raises Deposed in time, and no other does. Method: a rival has the
        locks, and each job loses its term."""

        def in_block(name: str, wait: Callable[[], object]) -> None:
            with steward.lead(name) as term:
                steward.depose(name)
                self.assertRaisesRegex(veche.Deposed, "enclosing block", wait)
                self.assertEqual(term.remaining(), 0)

        async def in_thread() -> None:
            async with steward.lead("in thread") as term:
                waiting = asyncio.ensure_future(term.to_thread(take, steward.lock("lock 3")))
                await asyncio.to_thread(await_waiting, steward, "lock 3", 1)
                steward.depose("in thread")
                await waiting

        async def in_cleanup() -> None:
            async with steward.lead("in cleanup"):
                try:
                    steward.depose("in cleanup")
                    await asyncio.Event().wait()
                finally:
                    await steward.amaster("vacant")

        def after_block() -> None:
            with steward.lead("after"):
                steward.depose("after")
            take(steward.lock("lock 4"))

        waits: dict[str, Callable[[], object]] = {
            "lock": lambda: take(steward.lock("lock 0")),
            "task": lambda: take_in_task(steward.lead("lock 1")),
            "once": lambda: steward.once("lock 2", print),
            "master": lambda: steward.master("vacant"),
            "feed": lambda: list(steward.follow("key")),
        }
        with ThreadPoolExecutor(10) as pool, start(ttl=TTL) as steward, start() as rival:
            with contextlib.ExitStack() as locks:
                for n in range(5):
                    locks.enter_context(rival.lock(f"lock {n}"))
                outside = pool.submit(after_block)
                await_waiting(steward, "lock 4", 1)
                blocks = [pool.submit(in_block, name, wait) for name, wait in waits.items()]
                tasks = [pool.submit(asyncio.run, job()) for job in (in_thread, in_cleanup)]
                for block in blocks:
                    block.result(HANG)
                for task in tasks:
                    self.assertIsInstance(task.exception(HANG), veche.Deposed)
                self.assertFalse(outside.done())
            outside.result(HANG)

    def test_go_on_while_giving_way(self) -> None:
        """Goal: a job that yields, or that no kill threatens, still gets a lock after more than a TTL."""
        with ThreadPoolExecutor() as pool, start(ttl=6) as steward, start(ttl=6, kill_overdue=False) as mild:

            def yielding() -> int:
                with steward.lead("yield", priority=1) as term:
                    pool.submit(take, rival.lead("yield", priority=2))
                    term.ended.wait()
                    return take(steward.lock("ledger"))

            def lost() -> int:
                with mild.lead("lost"):
                    mild.depose("lost")
                    return take(mild.lock("ledger"))

            with start() as rival:
                with rival.lock("ledger"):
                    jobs = [pool.submit(yielding), pool.submit(lost)]
                    await_waiting(steward, "ledger", 1)
                    await_waiting(mild, "ledger", 1)
                    time.sleep(7)
                self.assertTrue(all(job.result(HANG) for job in jobs))


class Returned(unittest.TestCase):
    def test_is_not_overdue(self) -> None:
        """Goal: a job that has returned does not get this process killed, however late its release is.
        Method: the thread that would release it is blocked for a TTL. No steward could kill meanwhile."""

        def lose() -> None:
            link = steward._state.link
            link.process.kill()
            while not link.lost:
                time.sleep(0.01)
            steward._state.calls.post(lambda: (blocked.set(), time.sleep(6)))
            blocked.wait()

        def thread() -> None:
            with steward.lead("thread"):
                lose()

        async def task() -> None:
            with contextlib.suppress(veche.Deposed):
                async with steward.lead("task"):
                    lose()
                    await asyncio.Event().wait()

        for job in thread, lambda: asyncio.run(task()):
            blocked = threading.Event()
            with start(ttl=6) as steward:
                job()
                self.assertTrue(blocked.is_set())


if __name__ == "__main__":
    unittest.main()
