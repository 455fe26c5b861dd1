"""Tests of the reasons for which terms end."""

from __future__ import annotations

import asyncio
import contextlib
import time
import unittest

import veche
from test_locks import HANG

ENDS = [
    (None, "finished"),
    (KeyError("secret"), "failed"),
    (SystemExit(1), "failed"),
    (SystemExit(), "stopped"),
    (SystemExit(143), "stopped"),
    (KeyboardInterrupt(), "stopped"),
    (asyncio.CancelledError(), "stopped"),
]


class Reasons(unittest.TestCase):
    def setUp(self) -> None:
        self.steward = veche.Steward(local=True)
        self.addCleanup(self.steward.close)

    def ended(self, name: str) -> veche.TermRecord:
        deadline = time.monotonic() + HANG
        while not (term := self.steward.history(name, HANG)[0]).reason:
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.01)
        return term

    async def end(self, call: str, name: str, error: BaseException | None) -> None:
        def work(_: object) -> None:
            if error:
                raise error

        async def awork(term: object) -> None:
            work(term)

        with self.assertRaises(type(error)) if error else contextlib.nullcontext():
            if call == "once":
                self.steward.once(name, work)
            elif call == "aonce":
                await self.steward.aonce(name, awork)
            elif call == "with":
                with self.steward.lead(name) as term:
                    work(term)
            else:
                async with self.steward.lead(name) as term:
                    work(term)

    def test_each_end_of_each_call(self) -> None:
        for call in ("with", "async with", "once", "aonce"):
            for number, (error, reason) in enumerate(ENDS):
                with self.subTest(call=call, error=error):
                    asyncio.run(self.end(call, f"{call} {number}", error))
                    term = self.ended(f"{call} {number}")
                    self.assertEqual(term.reason, reason)
                    self.assertIn(type(error).__name__ if error else "ended", term.detail)
                    self.assertNotIn("secret", term.detail)

    def test_job_that_was_told_to_end_cannot_fail(self) -> None:
        campaign = self.steward.lead("job")
        with self.assertRaises(KeyError), campaign:
            campaign.resign()
            raise KeyError
        self.assertRegex(repr(self.ended("job")), r"until=\d{4}-\S+\+00:00 reason=stopped")


if __name__ == "__main__":
    unittest.main()
