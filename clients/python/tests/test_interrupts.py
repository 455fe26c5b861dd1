"""Interrupts a program at each instruction in turn, with real stewards for the service at ENDPOINT.

A trace function stands in for the signal. Like a handler, it runs in the interrupted thread between two
instructions, and its exception is raised there.
"""

from __future__ import annotations

import asyncio
import contextlib
import faulthandler
import itertools
import os
import sys
import threading
import unittest
import warnings
from collections.abc import Callable
from types import FrameType
from typing import Any

import veche

PACKAGE = os.path.dirname(veche.__file__)
# The slower tests skip instructions, unless this variable is set.
EVERY = "EVERY_INSTRUCTION" in os.environ


def start() -> veche.Steward:
    return veche.Steward(endpoints=os.environ["ENDPOINT"], ttl=300)


def interrupted(program: Callable[[], object], at: int, handler: Callable[[], object]) -> bool:
    """Run a program, and call handler before an instruction. Report whether the program got that far."""
    count = 0

    def trace(frame: FrameType, event: str, _: object) -> Any:
        nonlocal count
        if not frame.f_code.co_filename.startswith((PACKAGE, __file__, threading.__file__)):
            return None
        frame.f_trace_opcodes = True
        if event == "opcode" and (count := count + 1) == at:
            handler()
        return trace

    faulthandler.dump_traceback_later(60, exit=True)
    sys._getframe().f_trace_opcodes = True  # Python 3.12 needs it before settrace
    try:
        sys.settrace(trace)
        program()
    except (KeyboardInterrupt, veche.Closed):
        pass
    finally:
        sys.settrace(None)
    return count >= at


def interrupt() -> None:
    raise KeyboardInterrupt


class Interrupts(unittest.TestCase):
    def tearDown(self) -> None:
        faulthandler.cancel_dump_traceback_later()

    def each_instruction(self, attempt: Callable[[int], bool], step: int = 1) -> None:
        """Call attempt for each instruction, until it reports that there are no more."""
        last = next(at for at in itertools.count(1, 1 if EVERY else step) if not attempt(at))
        self.assertGreater(last, 100)

    def assert_released(self, steward: veche.Steward, name: str, terms: list[veche.Term]) -> None:
        """Assert that the steward is not in a queue, and that its terms there are over."""
        with self.assertRaises(TimeoutError), steward.lead(name, timeout=0):
            raise TimeoutError  # it was quick
        self.assertEqual([term for term in terms if term.valid()], [])
        terms.clear()

    def test_keyboard_interrupt_leaves_no_term(self) -> None:
        terms: list[veche.Term] = []

        def job() -> None:
            with steward.lead("interrupted") as term:
                terms.append(term)
                term.ended.wait(1e-6)

        def attempt(at: int) -> bool:
            reached = interrupted(job, at, interrupt)
            self.assert_released(steward, "interrupted", terms)
            return reached

        with start() as steward, start() as other:
            self.each_instruction(attempt)
            with other.lead("interrupted", timeout=60):
                pass

    def test_keyboard_interrupt_leaves_no_term_of_a_task(self) -> None:
        terms: list[veche.Term] = []

        async def job() -> None:
            async with steward.lead("task") as term:
                terms.append(term)

        def attempt(at: int) -> bool:
            reached = interrupted(lambda: asyncio.run(job()), at, interrupt)
            self.assert_released(steward, "task", terms)
            return reached

        warnings.filterwarnings("ignore", "coroutine .* was never awaited")
        with start() as steward:
            self.each_instruction(attempt, step=11)

    def test_keyboard_interrupt_strands_no_waiter(self) -> None:
        """Goal: a thread that is interrupted behind another one, or ahead of it, leaves no trace.

        Method: another thread takes the same lock all the time, and must get it again after each attempt.
        """
        terms: list[veche.Term] = []
        turns, contended = threading.Semaphore(0), []

        def rival() -> None:
            with contextlib.suppress(veche.Closed):
                while True:
                    with steward.lead("contended"):
                        contended.append(steward._state.waiting != {})
                    turns.release()

        def job() -> None:
            with steward.lead("contended") as term:
                terms.append(term)

        def attempt(at: int) -> bool:
            reached = interrupted(job, at, interrupt)
            with steward.lead("contended", timeout=60):
                self.assertEqual([term for term in terms if term.valid()], [])
                terms.clear()
                while turns.acquire(blocking=False):
                    pass
            self.assertTrue(turns.acquire(timeout=60))
            return reached

        with start() as steward:
            threading.Thread(target=rival).start()
            self.each_instruction(attempt, step=7)
        self.assertIn(True, contended)

    def test_handler_resigns(self) -> None:
        def attempt(at: int) -> bool:
            campaign, called = steward.lead("resigning"), []

            def handler() -> None:
                campaign.resign()
                called.append(True)

            def job() -> None:
                with campaign as term:
                    term.ended.wait(1e-6)
                    if called:
                        self.assertTrue(term.ended.wait(60))

            reached = interrupted(job, at, handler)
            self.assert_released(steward, "resigning", [])
            return reached

        with start() as steward:
            self.each_instruction(attempt, step=5)

    def test_handler_closes_a_feed(self) -> None:
        def attempt(at: int) -> bool:
            feed = steward.follow("nothing")
            reached = interrupted(lambda: next(iter(feed), None), at, feed.close)
            self.assertEqual(next(iter(feed), "closed"), "closed" if reached else None)
            return reached

        with start() as steward:
            self.each_instruction(attempt, step=5)

    def test_handler_closes_the_steward(self) -> None:
        def attempt(at: int) -> bool:
            def job() -> None:
                with steward, steward.lead("closing", timeout=60) as term:
                    term.put("closing.step", "")

            steward = start()
            return interrupted(job, at, steward.close)

        self.each_instruction(attempt, step=97)  # each attempt needs a process


if __name__ == "__main__":
    unittest.main()
