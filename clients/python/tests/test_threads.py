"""Tests of the threads that work for an async block, with the service at ENDPOINT."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import importlib.util
import socket
import sys
import threading
import unittest
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import veche
from test_jobs import Pair, until
from test_locks import HANG
from test_steward import start

WARNING = "released, although a thread"


class Step:
    """A function that runs until it is told to finish."""

    def __init__(self) -> None:
        self.began, self.finish = threading.Event(), threading.Event()

    def __call__(self, *_: object) -> None:
        self.began.set()
        self.finish.wait(2 * HANG)  # a wait for its lock gives up first


async def abandon(call: Awaitable[object], began: threading.Event) -> None:
    """Await a call in this task, and catch a cancellation that comes once its thread has begun."""
    task, loop = asyncio.current_task(), asyncio.get_running_loop()
    threading.Thread(target=lambda: began.wait(HANG) and loop.call_soon_threadsafe(task.cancel)).start()
    with contextlib.suppress(asyncio.CancelledError):
        await call
    if sys.version_info >= (3, 11):
        task.uncancel()


class Loop(Pair):
    def play(self, main: Coroutine[Any, Any, None]) -> None:
        asyncio.run(main)

    def is_free(self) -> bool:
        with contextlib.suppress(veche.Busy), self.b.lock(self.name, timeout=0):
            return True
        return False

    def await_free(self) -> None:
        with self.b.lock(self.name, timeout=HANG):
            pass


class Leaving(Loop):
    def test_every_way(self) -> None:
        """Goal: a thread keeps the lock however its block is left. Method: it then asks another steward."""
        for kept in (True, False):
            for way in self.ways(kept):
                with self.subTest(way.__name__, kept=kept):
                    self.began, self.seen = threading.Event(), []
                    self.play(self.leave(way))
                    self.assertEqual(self.seen, [("valid", kept, "free", False)])
                    self.await_free()

    async def leave(self, way: Callable[[], Awaitable[None]]) -> None:
        with contextlib.suppress(ZeroDivisionError, asyncio.CancelledError, veche.Deposed, KeyboardInterrupt):
            await way()
        await asyncio.to_thread(until, lambda: self.seen)

    def work(self, term: veche.Term, kept: bool) -> None:
        self.began.set()
        until(lambda: term.ended.is_set() and (kept or not term.valid()))
        term._state.call(lambda: None)  # a release that is under way has been made
        self.seen.append(("valid", term.valid(), "free", self.is_free()))

    def ways(self, kept: bool) -> list[Callable[[], Awaitable[None]]]:
        lock = self.a.lock(self.name)

        def call(term: veche.Term) -> Awaitable[None]:
            return (term if kept else asyncio).to_thread(self.work, term, kept)

        def step(term: veche.Term) -> Awaitable[None]:
            return abandon(call(term), self.began)

        async def by_its_end() -> None:
            async with lock as term:
                await step(term)

        async def by_return() -> None:
            async with lock as term:
                return await step(term)

        async def by_break() -> None:
            while True:
                async with lock as term:
                    await step(term)
                    break

        async def by_continue() -> None:
            for _ in range(1):
                async with lock as term:
                    await step(term)
                    continue

        async def by_an_exception() -> None:
            async with lock as term:
                await step(term)
                raise ZeroDivisionError

        async def by_a_cancellation() -> None:
            async def job() -> None:
                async with lock as term:
                    await call(term)

            await abandon(asyncio.ensure_future(job()), self.began)

        async def with_child_tasks() -> None:
            async with lock as term:
                await abandon(asyncio.gather(asyncio.wait_for(call(term), HANG)), self.began)

        async def with_a_task_just_cancelled() -> None:
            async with lock as term:
                task = asyncio.ensure_future(call(term))
                await asyncio.to_thread(self.began.wait, HANG)
                task.cancel()

        async def through_a_stack() -> None:
            async with contextlib.AsyncExitStack() as stack:
                await step(await stack.enter_async_context(lock))

        async def terms() -> AsyncIterator[veche.Term]:
            async with lock as term:
                yield term

        async def through_a_generator() -> None:
            async with contextlib.asynccontextmanager(terms)() as term:
                await step(term)

        async def by_closing_a_generator() -> None:
            generator = terms()
            await step(await generator.__anext__())
            await generator.aclose()

        async def by_an_interrupted_exit() -> None:
            with mock.patch.object(lock, "_end_job", side_effect=KeyboardInterrupt):
                await by_its_end()

        async def by_resigning() -> None:  # the last one, since it spends the lock
            async with lock as term:
                await step(term)
                lock.resign()
                await asyncio.sleep(HANG)

        ways = [way for name, way in list(locals().items()) if name.startswith(("by_", "with_", "through_"))]
        return sorted(ways, key=lambda way: way is by_resigning)


class Abandoned(Loop):
    def abandoning(self, steward: veche.Steward, then: Callable[[veche.Term, Step], object]) -> None:
        """Leave a block whose thread goes on, and make a call before that thread ends."""
        step = Step()

        async def main() -> None:
            try:
                async with steward.lock(self.name) as term:
                    await abandon(asyncio.to_thread(step), step.began)
                then(term, step)
            finally:
                step.finish.set()

        self.play(main())

    def test_for_one_ttl(self) -> None:
        """Goal: a thread that only waits keeps the lock for one TTL, and gets no process killed."""

        def wait(term: veche.Term, _: Step) -> None:
            self.assertFalse(term._held.timer and term._held.timer.runs)
            self.await_free()
            until(lambda: WARNING in str(log.output))
            self.assertFalse(term._held.link.lost)

        with self.assertLogs("veche", "WARNING") as log, mock.patch.object(self.a._state, "ttl", 0.2):
            self.abandoning(self.a, wait)

    def test_lost_term(self) -> None:
        """Goal: it keeps no term that is lost, after the block or within it. Method: the TTL is too long."""
        step = Step()

        async def lose() -> None:
            with contextlib.suppress(veche.Deposed):
                async with steward.lock(self.name):
                    await asyncio.to_thread(lambda: step(steward.depose(self.name)))
            self.await_free()
            step.finish.set()

        with start(ttl=600) as steward:
            self.abandoning(steward, lambda *_: (steward.depose(self.name), self.await_free()))
            self.play(lose())

    def test_close(self) -> None:
        """Goal: close waits for the thread, but releases the term in time for its own timeout."""

        def finish_in_close(_: veche.Term, step: Step) -> None:
            closed = pool.submit(steward.close)
            until(steward._state.closing.is_set)
            self.assertFalse(self.is_free())
            step.finish.set()
            closed.result(HANG)

        def close_sooner(*_: object) -> None:
            with mock.patch("veche._exit.CLOSE_LINGER", HANG):  # the steward may be slow to end
                steward.close(0.2)
            self.assertTrue(self.is_free())

        for then in (finish_in_close, close_sooner):
            with ThreadPoolExecutor() as pool, start(ttl=600) as steward:
                self.abandoning(steward, then)

    def test_same_thread_waits_its_turn(self) -> None:
        """Goal: the block's own thread may ask again, and is not told that it would wait for itself."""

        def ask(_: veche.Term, step: Step) -> None:
            self.assertRaises(TimeoutError, self.a.lock(self.name, timeout=0.01).__enter__)
            step.finish.set()
            with self.a.lock(self.name, timeout=HANG):
                pass

        self.abandoning(self.a, ask)

    def test_programs_end_with_the_block(self) -> None:
        """Goal: a thread that waits for a program of the term does not keep both for a TTL."""

        async def main() -> None:
            step = Step()
            step.finish.set()
            async with steward.lock(self.name) as term:
                program = term.popen(["sleep", "600"])
                await abandon(asyncio.to_thread(lambda: (step(), program.wait())), step.began)
            self.await_free()

        with start(ttl=600) as steward, self.assertLogs("veche", "WARNING"):
            self.play(main())

    def test_other_calls_are_left_alone(self) -> None:
        """Goal: no lock waits for background calls, or a cancelled lookup of a name."""
        background, lookup, late = Step(), Step(), []

        async def main() -> None:
            loop = asyncio.get_running_loop()
            loop.set_default_executor(ThreadPoolExecutor(2))
            async with steward.lock(self.name):
                calls = [loop.run_in_executor(None, background)]
                with mock.patch.object(socket, "getaddrinfo", lookup):
                    await abandon(loop.run_in_executor(None, socket.getaddrinfo), lookup.began)
                calls.append(loop.run_in_executor(None, late.append, "called"))
            self.await_free()
            for step in (background, lookup):
                step.finish.set()
            await asyncio.gather(*calls)

        with start(ttl=600) as steward:
            self.play(main())
        self.assertEqual(late, ["called"])

    def test_long_block_keeps_no_call(self) -> None:
        """Goal: a master leaks neither results nor cancelled calls. Method: no cycles are collected."""

        async def main() -> None:
            step = Step()
            async with self.a.lock(self.name) as term:
                result = weakref.ref(await asyncio.to_thread(Step))
                await abandon(asyncio.to_thread(step), step.began)
                step.finish.set()
                until(lambda: not term._held.calls.running and not result())

        gc.disable()
        self.addCleanup(gc.enable)
        self.play(main())


if importlib.util.find_spec("uvloop"):
    import uvloop

    class InUvloop(Leaving, Abandoned):
        def play(self, main: Coroutine[Any, Any, None]) -> None:
            with contextlib.closing(uvloop.new_event_loop()) as loop:
                loop.run_until_complete(main)


if __name__ == "__main__":
    unittest.main()
