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


async def _keeping(bound: Callable[..., Any], *arguments: object) -> object:
    """Keep a lookup of __aexit__ until its coroutine has ended.

    After a block without an exception, the interpreter drops the lookup before that coroutine begins.
    """
    try:
        return await bound(*arguments)
    finally:
        del bound  # a traceback may keep this frame


class _Exit:
    def __init__(self, method: Callable[..., object]) -> None:
        self._method, self._awaited = method, inspect.iscoroutinefunction(method)

    def __get__(self, block: Block | None, owner: type | None = None) -> Callable[..., object]:
        if block is None:
            return self._method
        bound = functools.partial(self._method, block)  # unlike a function, no traceback refers to it
        block._exits[threading.get_ident()] = weakref.ref(bound)
        if self._awaited:
            return functools.partial(_keeping, bound)
        return bound

    def __call__(self, *arguments: object) -> object:
        return self._method(*arguments)


def ends_block(method: F) -> F:
    """Decorate __exit__ or __aexit__ of a Block."""
    return cast(F, _Exit(method))
