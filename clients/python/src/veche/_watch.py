"""Watching the jobs whose terms are lost, and saying why one of them gets this process killed."""

from __future__ import annotations

import contextlib
import math
import os
import threading
from collections.abc import Callable
from typing import NamedTuple

from . import _overdue
from ._fork import stay_in
from ._log import Log
from ._overdue import Timer, now
from ._signal import Signal

_LEAVE = "leave the block when term.ended is set"
# The cause and the remedy for each reason of the line stop, and for those that only the package knows.
_ADVICE = {
    "lapsed": (
        "its lease could not be renewed",
        f"{_LEAVE}, and begin a longer step only if it fits into term.remaining(); or raise grace and ttl",
    ),
    "silent": (
        "it or its steward was paused",
        "raise ttl above twice the longest pause; in a debugger, use local=True",
    ),
    "yielded": ("its yield_grace had run out", f"{_LEAVE}, or raise yield_grace"),
    "unfit": ("its health check had failed", f"{_LEAVE}, unless the job hangs"),
    "deleted": ("its key was deleted", _LEAVE),
    "closed": ("close had run out of time", "give close enough time for the job, or exit when it raises"),
    "gone": ("its steward had ended", f"{_LEAVE}, and find out why the steward has ended"),
}


class Lost(NamedTuple):
    """A term that is lost, and whose job may still run."""

    timer: Timer
    election: str
    token: int
    why: str

    def __str__(self) -> str:
        cause, remedy = _ADVICE.get(self.why, ("it was told to end", _LEAVE))
        return (
            f"its job has outlasted the term {self.token} of the election {self.election!r} after {cause}; "
            f"{remedy}; kill_overdue=False turns this off"
        )


class Watch:
    """Tells the log of a kill that is near, and then ends this process. That outlasts the steward.

    Each step has a thread of its own, since a handler of the log may block.
    """

    def __init__(self, log: Log) -> None:
        def warn(term: Lost) -> None:
            log.error_at_once(f"this process is about to be killed, since {term}")

        self._alarms = (
            _Alarm(lambda timer: timer.warn_at, warn),
            _Alarm(lambda timer: timer.end_at, lambda term: _overdue.end_process(str(term))),
        )

    def add(self, term: Lost) -> None:
        for alarm in self._alarms:
            alarm.add(term)


class _Alarm:
    """Makes a call for the first job that still runs at its time. It has a thread while it has terms."""

    def __init__(self, time_of: Callable[[Timer], float], call: Callable[[Lost], None]) -> None:
        self._time_of, self._call, self._pid = time_of, call, os.getpid()
        self._earlier = Signal()
        self._lock = threading.RLock()  # guards _terms and _due; finalizers may enter again
        self._terms: list[Lost] = []
        self._due = math.inf  # when the thread looks next; infinite without a thread

    def add(self, term: Lost) -> None:
        with self._lock:
            self._terms.append(term)
            if (at := self._time_of(term.timer)) >= self._due:
                return
            if self._due == math.inf:
                with contextlib.suppress(RuntimeError):  # without a thread, the term's timer ends the process
                    threading.Thread(target=self._serve, name="veche watch", daemon=True).start()
                    self._due = at
            else:
                self._due = at
                self._earlier.notify()

    def _serve(self) -> None:
        while True:
            with self._lock:
                self._terms = [term for term in self._terms if term.timer.runs]
                first = min(self._terms, key=lambda term: self._time_of(term.timer), default=None)
                if not first:
                    self._due = math.inf
                    return
                due = self._due = self._time_of(first.timer)
                late = now() >= due and first.timer.runs
                if late:  # one call serves all that are lost together
                    self._terms.clear()
            if late:
                self._call(first)
            else:
                self._sleep(due)

    def _sleep(self, due: float) -> None:
        self._earlier.wait_for(lambda: self._due < due or None, due - now())
        stay_in(self._pid)
