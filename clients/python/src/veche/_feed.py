"""Iterating over the states of a queue or key."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass
from typing import Generic, NamedTuple, TypeVar

from ._signal import Signal
from ._state import Reader, State

T = TypeVar("T")


class Member(NamedTuple):
    """A candidate of an election, or a member of a group."""

    token: int
    value: str


@dataclass(frozen=True)
class View(Generic[T]):
    """The state of a queue or key, as far as this process knows it.

    current is False if no majority of the cluster has confirmed the state for one TTL, or if the steward
    is lost. state is then the latest one that is known; if there is none, it is empty or None.
    """

    state: T
    current: bool


class Feed(Generic[T]):
    """The result of Steward.observe and Steward.follow, for `for` or `async for`.

    A loop gets the present state, and then each change; a slow one skips intermediate states. It
    raises Closed when the steward is closed.

    If no majority has confirmed the state for one TTL, a loop over a queue gets an empty list, and one
    over a key gets nothing. Both get the present state when a majority answers again, even if it is the
    same. Use views to be told which states are current.
    """

    def __init__(
        self, state: Callable[[], State], line: tuple[str, str], parse: Callable[[list[str]], T]
    ) -> None:
        self._state, self._line, self._parse = state, line, parse
        self._closed: list[bool] = []  # not empty after close; shared with the result of views
        self._changed = Signal()

    def views(self) -> Feed[View[T]]:
        """Return a feed of the same states that yields one View when a state ceases to be current.

        Closing either feed closes both.
        """
        views = _Views(self._state, self._line, lambda words: View(self._parse(words), True))
        views._closed, views._changed = self._closed, self._changed
        return views

    def close(self) -> None:
        """End all loops over this feed. Any thread or signal handler may call it."""
        self._closed.append(True)
        self._changed.notify()

    def _stale(self, words: list[str], shown: bool) -> list[T] | None:
        """Return what a loop gets for words that are not current. shown is whether it has got a state."""
        return [self._parse([])] if shown and self._line[0] == "observe" else None

    @contextlib.contextmanager
    def _reading(self) -> Iterator[tuple[Signal, Callable[[], list[T] | None]]]:
        """Subscribe. The poll function returns a list with the next state, or an empty one at the end."""
        state, reader = self._state(), Reader(self._line, self._changed)
        seen: tuple[list[str], bool] | None = None

        def poll() -> list[T] | None:
            nonlocal seen
            state.check_process()
            if self._closed:
                return []
            state.check_open()
            if topic.error:
                raise topic.error
            before, seen = seen, topic.view
            if seen is None or seen is before:
                return None
            words, current = seen
            if current:
                return [self._parse(words)]
            if before and not before[1]:
                return None  # the current state in between was skipped
            return self._stale(words, before is not None)

        try:
            topic = state.call(lambda: state.subscribe(reader))
            yield self._changed, poll
        finally:
            state.calls.post(functools.partial(state.unsubscribe, reader))

    def __iter__(self) -> Iterator[T]:
        with self._reading() as (changed, poll):
            while states := changed.wait(poll):
                yield states[0]

    async def __aiter__(self) -> AsyncIterator[T]:
        with self._reading() as (changed, poll):
            while states := await changed.wait_async(poll):
                yield states[0]


class _Views(Feed[View[T]]):
    def _stale(self, words: list[str], shown: bool) -> list[View[T]]:
        return [View(self._parse(words).state, False)]
