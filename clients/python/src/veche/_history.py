"""Asking for the last terms of elections."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone

from . import _inquiry, _line
from ._signal import Signal
from ._state import State

# For how many seconds Steward.history waits by default.
HISTORY_MAX = 10.0

_WORDS_PER_TERM = 7
_EPOCH = datetime.fromtimestamp(0, timezone.utc)


@dataclass(frozen=True)
class TermRecord:
    """Who was the master of an election, when, and why that ended.

    master is the candidate's value. The times are in UTC, and None if unknown. While the term lasts, until
    and reason are None. Then reason is a word such as stopped, finished, failed, died or lost, and detail is
    a phrase for people.
    """

    election: str
    master: str
    token: int
    since: datetime | None
    until: datetime | None
    reason: str | None
    detail: str

    def __repr__(self) -> str:
        since, until = (t.isoformat(timespec="seconds") if t else "unknown" for t in (self.since, self.until))
        term = f"{self.election!r} master={self.master!r} token={self.token} since={since}"
        end = f" until={until} reason={self.reason} detail={self.detail!r}" if self.reason else ""
        return f"<veche.TermRecord {term}{end}>"


def asking(state: State, name: str | None) -> tuple[Signal, Callable[[], list[TermRecord] | None]]:
    """Return a poll function that asks for the terms as soon as a steward runs, and its signal."""
    if name is not None:
        _line.check("the name", name, 1, _line.NAME_MAX)
    poll = _inquiry.asking(state, lambda link: link.history(name))
    return state.inquiries, lambda: None if (words := poll()) is None else _records(words)


def _records(words: list[str]) -> list[TermRecord]:
    return [
        TermRecord(election, master, int(token), _date(since), _date(until), reason or None, detail)
        for election, master, token, since, until, reason, detail in zip(*[iter(words)] * _WORDS_PER_TERM)
    ]


def _date(milliseconds: str) -> datetime | None:
    return _EPOCH + timedelta(milliseconds=int(milliseconds)) if int(milliseconds) else None
