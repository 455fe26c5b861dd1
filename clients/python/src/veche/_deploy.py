"""Whether the deploy that has started this process may go on."""

from __future__ import annotations

import math
import time


class Deploy:
    """A moment that can only come nearer. One thread changes it, and any may read it."""

    def __init__(self) -> None:
        self._due = math.inf

    def within(self, seconds: float) -> None:
        self._due = min(self._due, time.monotonic() + seconds)

    def passed(self) -> bool:
        return time.monotonic() >= self._due

    def word(self) -> str:
        """Return the next steward's VECHE_DEPLOY."""
        return "passed" if self.passed() else "waiting"
