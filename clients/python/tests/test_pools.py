"""Tests of the calls that a block hands to pools of threads, with the service at ENDPOINT."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import gc
import importlib.util
import inspect
import logging
import multiprocessing
import threading
import unittest
import weakref
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import veche
from test_jobs import until
from test_locks import HANG
from test_steward import application, start
from test_threads import Loop, Step

HAS_ANYIO = bool(importlib.util.find_spec("anyio"))
if HAS_ANYIO:
    import anyio.to_thread

Way = Callable[[Step], Awaitable[object]]

# After a block that ends by itself, the calls of these ways are background work, since nothing cancels them.
UNCANCELLED = ("submit", "shield", "wait")


async def scheduled(step: Step) -> None:
    from apscheduler.schedulers.asyncio import AsyncIOScheduler

    logging.getLogger("apscheduler").setLevel(logging.CRITICAL)
    scheduler = AsyncIOScheduler(timezone="UTC")
    scheduler.add_job(step, misfire_grace_time=None)
    scheduler.start()
    try:
        await asyncio.sleep(HANG)
    finally:
        scheduler.shutdown()


def ways(pool: ThreadPoolExecutor) -> dict[str, Way]:
    """Return the ways into a pool, of the standard library and of the installed packages."""
    found: dict[str, Way] = {
        "to_thread": asyncio.to_thread,
        "executor": lambda step: asyncio.get_running_loop().run_in_executor(pool, step),
        "submit": lambda step: (pool.submit(step), asyncio.sleep(HANG))[1],
        "gather": lambda step: asyncio.gather(asyncio.to_thread(step), asyncio.sleep(HANG)),
        "shield": lambda step: asyncio.shield(asyncio.to_thread(step)),
        "wait": lambda step: asyncio.wait([asyncio.ensure_future(asyncio.to_thread(step))]),
    }
    if HAS_ANYIO:
        found["anyio"] = lambda step: anyio.to_thread.run_sync(step)
    if importlib.util.find_spec("starlette"):
        found["fastapi"] = importlib.import_module("starlette.concurrency").run_in_threadpool
    if importlib.util.find_spec("asgiref"):
        sync_to_async = importlib.import_module("asgiref.sync").sync_to_async
        found["django"] = lambda step: sync_to_async(step)()
    if importlib.util.find_spec("apscheduler"):
        found["apscheduler"] = scheduled
    return found


async def begun(step: Step) -> None:
    while not step.began.is_set():  # noqa: ASYNC110, since a thread sets it
        await asyncio.sleep(0.001)


class Pools(Loop):
    def setUp(self) -> None:
        super().setUp()
        self.pool = self.stack.enter_context(ThreadPoolExecutor(2))

    def assert_kept_until_end(self, step: Step) -> None:
        """The block was left. Check that the lock is free only once the step has ended."""
        try:
            self.assertTrue(step.began.wait(HANG))
            self.assertFalse(self.is_free())
        finally:
            step.finish.set()
        self.await_free()

    def leave_a_call(self) -> None:
        step = Step()
        with contextlib.suppress(KeyError), self.a.lock(self.name):
            self.pool.submit(step)
            raise KeyError
        self.assert_kept_until_end(step)


class Ways(Pools):
    def test_each_way_at_each_end(self) -> None:
        """Goal: a call keeps the lock, whichever way leads to its pool, and however the job ends."""
        for name, way in ways(self.pool).items():
            for end in ("cancelled", "plain with", "resigned", "by itself"):
                if end != "by itself" or name not in UNCANCELLED:
                    with self.subTest(name, end=end):
                        self.play(self.leave(way, end))

    async def leave(self, way: Way, end: str) -> None:
        step, lock = Step(), self.a.lock(self.name)

        async def job() -> None:
            if end == "plain with":
                with lock:
                    await way(step)
                return
            async with lock:
                if end != "by itself":
                    await way(step)
                work = asyncio.ensure_future(way(step))
                work.add_done_callback(
                    lambda done: done.cancelled() or done.exception()
                )  # or asyncio logs it
                await begun(step)
                work.cancel()
                if way is scheduled:  # its shutdown belongs in the block
                    await asyncio.wait([work])

        task = asyncio.ensure_future(job())
        await begun(step)
        if end == "resigned":
            lock.resign()
        elif end != "by itself":
            task.cancel()
        with contextlib.suppress(asyncio.CancelledError, veche.Deposed):
            await task
        self.assert_kept_until_end(step)

    def test_threads_of_others_delay_nothing(self) -> None:
        """Goal: a block that raises waits for no call of another thread, or from before it."""
        steps = before, earlier, beside = Step(), Step(), Step()
        with ThreadPoolExecutor(3) as pool, start(ttl=600) as steward:
            pool.submit(before)
            with steward.lock(self.name):
                pool.submit(earlier)
            asked = threading.Event()
            other = threading.Thread(target=lambda: asked.wait(HANG) and pool.submit(beside))
            other.start()
            with contextlib.suppress(KeyError), steward.lock(self.name, timeout=HANG):
                asked.set()
                until(lambda: all(step.began.is_set() for step in steps))
                raise KeyError
            self.await_free()
            for step in steps:
                step.finish.set()


class Wrappers(Pools):
    def test_calls_behave_as_ever(self) -> None:
        """Goal: results, errors and cancellations are the same inside a block, and no result is kept."""
        gc.disable()
        self.addCleanup(gc.enable)
        with self.a.lock(self.name):
            self.use_pool()
        self.use_pool()
        self.assertEqual(ThreadPoolExecutor.submit.__name__, "submit")
        self.assertIn("fn", inspect.signature(ThreadPoolExecutor.submit).parameters)

    def use_pool(self) -> None:
        with ThreadPoolExecutor(1) as pool:
            self.assertEqual(pool.submit(dict, fn=1, self=2).result(), {"fn": 1, "self": 2})
            self.assertIsInstance(pool.submit(divmod, 1, 0).exception(), ZeroDivisionError)
            self.assertRaises(TypeError, pool.submit)
            result, step = weakref.ref(pool.submit(Step).result()), Step()
            running, queued = pool.submit(step), pool.submit(self.fail)
            self.assertTrue(step.began.wait(HANG))
            self.assertEqual([running.cancel(), queued.cancel(), queued.cancel()], [False, True, True])
            step.finish.set()
            self.assertIsNone(result())

    def test_other_wrappers(self) -> None:
        """Goal: both wrappers work if another comes before or after, or if that one takes both off again."""
        original, seen = inspect.unwrap(ThreadPoolExecutor.submit), []

        def wrap(named: bool) -> None:
            inner = ThreadPoolExecutor.submit

            def submit(pool: object, function: Callable[[], object]) -> object:
                return inner(pool, lambda: (seen.append(named), function()))

            ThreadPoolExecutor.submit = functools.wraps(inner)(submit) if named else submit

        for named in (True, False):
            for steps in (
                [functools.partial(wrap, named), self.leave_a_call],
                [self.leave_a_call, functools.partial(wrap, named), self.leave_a_call],
            ):
                with self.subTest(named=named), mock.patch.object(ThreadPoolExecutor, "submit", original):
                    seen.clear()
                    for step in steps:
                        step()
                    self.assertEqual(seen, [named])
                    wrapped = ThreadPoolExecutor.submit
                    self.leave_a_call()
                    self.assertIs(ThreadPoolExecutor.submit, wrapped)
                self.leave_a_call()

    def test_fork(self) -> None:
        """Goal: in the child of a block, another block waits for its own calls only."""

        def child() -> None:
            self.name += ".child"
            with ThreadPoolExecutor(1) as self.pool, start() as self.a, start() as self.b:
                self.leave_a_call()

        step = Step()
        with self.a.lock(self.name):
            self.pool.submit(step)
            process = multiprocessing.get_context("fork").Process(target=child)
            process.start()
            process.join(2 * HANG)
            process.kill()
            step.finish.set()
        self.assertEqual(process.exitcode, 0)

    def test_first_block_after_the_main_thread(self) -> None:
        """Goal: a job may begin when the module of the pools can no longer be imported."""
        code = """
steward = veche.Steward(local=True)
def job():
    threading.main_thread().join()
    with steward, steward.lead("job"):
        print("leads")
threading.Thread(target=job).start()
"""
        with application(code) as program:
            self.assertEqual(program.communicate(timeout=2 * HANG)[0], "leads\n")


if HAS_ANYIO:

    class InAnyio(Pools):
        def test_calls_behave_as_ever(self) -> None:
            """Goal: run_sync is as without Veche, and a call cancelled in its queue delays nothing."""

            async def use() -> None:
                one, step = anyio.CapacityLimiter(1), Step()
                self.assertEqual(await anyio.to_thread.run_sync(divmod, 7, 2, limiter=one), (3, 1))
                with self.assertRaises(ZeroDivisionError):
                    await anyio.to_thread.run_sync(divmod, 1, 0)
                async with one:
                    queued = asyncio.ensure_future(anyio.to_thread.run_sync(step, limiter=one))
                    await asyncio.sleep(0.01)
                    queued.cancel()
                    await asyncio.wait([queued])
                self.assertFalse(step.began.is_set())

            async def main() -> None:
                async with self.a.lock(self.name) as term:
                    await use()
                self.assertFalse(term._held.lingers)
                await use()

            self.play(main())
            self.assertTrue(inspect.iscoroutinefunction(anyio.to_thread.run_sync))


if importlib.util.find_spec("uvloop"):
    import uvloop

    class InUvloop(Ways):
        def play(self, main: Awaitable[None]) -> None:
            with contextlib.closing(uvloop.new_event_loop()) as loop:
                loop.run_until_complete(main)


if __name__ == "__main__":
    unittest.main()
