"""Waiting until an election has a master."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Iterator

from . import _line
from ._feed import Member
from ._signal import Signal
from ._state import Reader, State


@contextlib.contextmanager
def watching(state: State, name: str, local: bool) -> Iterator[tuple[Signal, Callable[[], Member | None]]]:
    """Observe an election. The poll function returns its master, if it has one."""
    _line.check("the name", name, 1, _line.NAME_MAX)
    reader = Reader(("observe", name), Signal())

    def master() -> Member | None:
        state.check_open()
        if topic.error:
            raise topic.error
        words, current = topic.view or ([], False)
        if not current or not words:
            return None
        first, entry = Member(int(words[0]), words[1]), state.entries.get(name)
        if entry and entry.held and entry.held.token == first.token:
            return first if entry.held.taken and not entry.held.stopped else None
        return None if local else first  # in local mode, that term is over or has not begun

    try:
        topic = state.call(lambda: state.subscribe(reader))
        yield reader.changed, lambda: state.call(master)
    finally:
        state.calls.post(functools.partial(state.unsubscribe, reader))
