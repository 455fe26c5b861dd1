"""Noticing the end of a `with` block whose __exit__ was interrupted or never called."""

from __future__ import annotations

import functools
import inspect
import threading
import weakref
from collections.abc import Callable
from typing import Any, TypeVar, cast

F = TypeVar("F", bound=Callable[..., object])


class Block:
    """A context manager whose exit methods have the decorator ends_block.

    A KeyboardInterrupt can arrive after the last instruction of __enter__ or before the first one of
    __exit__, where no `try` catches it. But the interpreter looks __exit__ up before it calls __enter__,
    and drops the result when the block is over, however that happens.
    """

    def __init__(self) -> None:
        self._exits: dict[int, weakref.ref[Any]] = {}  # the result of each thread's latest lookup

    def _at_end(self, callback: Callable[[object], object]) -> object:
        """Arrange a callback for the end of the block that is being entered. Keep the result alive.

        It does nothing without a `with` statement, as under contextlib.ExitStack.
        """
        lookup = self._exits.pop(threading.get_ident(), None)
        method = lookup() if lookup else None
        return method and weakref.ref(method, callback)


_awaited: dict[weakref.ref[Any], object] = {}  # lookups of __aexit__, by their coroutines


def _keeping(lookup: list[weakref.ref[Any]], method: Callable[..., Any], *arguments: object) -> object:
    """Call __aexit__, and keep its lookup for as long as the coroutine exists.

    After a block without an exception, the interpreter drops the lookup before that coroutine begins.
    No variable refers to either of them afterwards, since a traceback may keep this frame.
    """
    made: list[Any] = []
    try:
        made.append(method(*arguments))
        _awaited[weakref.ref(made[0], _awaited.pop)] = lookup[0]()
        return made.pop()
    finally:
        made.clear()


class _Exit:
    def __init__(self, method: Callable[..., object]) -> None:
        self._method, self._awaited = method, inspect.iscoroutinefunction(method)

    def __get__(self, block: Block | None, owner: type | None = None) -> Callable[..., object]:
        if block is None:
            return self._method
        lookup: list[weakref.ref[Any]] = []
        method = self._method
        if self._awaited:
            method = functools.partial(_keeping, lookup, method)
        bound = functools.partial(method, block)  # unlike a function, no traceback refers to it
        lookup.append(weakref.ref(bound))
        block._exits[threading.get_ident()] = lookup[0]
        return bound

    def __call__(self, *arguments: object) -> object:
        return self._method(*arguments)


def ends_block(method: F) -> F:
    """Decorate __exit__ or __aexit__ of a Block."""
    return cast(F, _Exit(method))
