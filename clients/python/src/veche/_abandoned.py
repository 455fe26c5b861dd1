"""Finding the threads that a cancelled task leaves at work, as one that was in asyncio.to_thread does.

asyncio keeps no way from a cancelled future to its thread. So the loop's run_in_executor is wrapped.
"""

from __future__ import annotations

import asyncio
import contextvars
import functools
import socket
import sys
from collections.abc import Callable
from typing import Any

from ._threads import Threads

# The blocks that enclose a call. Their tasks inherit them.
_blocks: contextvars.ContextVar[tuple[Calls, ...]] = contextvars.ContextVar("veche.calls", default=())


class Calls:
    """The calls that the present task, and the tasks that it starts, give to the loop's default executor."""

    def __init__(self) -> None:
        loop = asyncio.get_running_loop()
        if hasattr(loop, "__dict__") and "_veche_wrapped" not in vars(loop):
            wrapper = functools.partial(_run_in_executor, loop, loop.run_in_executor)
            vars(loop).update(run_in_executor=wrapper, _veche_wrapped=True)
        self.open = True
        self.running: dict[Threads, asyncio.Future[Any]] = {}
        _blocks.set((*_enclosing(), self))  # a block may be left in another context, so it is never reset

    def close(self) -> list[Threads]:
        """Return the cancelled calls that still run. Any other is meant to outlast the block."""
        self.open = False
        return [call for call, future in self.running.copy().items() if future.cancelled() and call.close()]


def hidden_from(block: Calls | None) -> contextvars.Context:
    """Return a context whose calls a block does not see."""
    context = contextvars.copy_context()
    context.run(_blocks.set, tuple(other for other in _enclosing() if other is not block))
    return context


def _enclosing() -> list[Calls]:
    return [block for block in _blocks.get() if block.open]


def _run_in_executor(loop: Any, plain: Any, executor: Any, func: Callable[..., Any], *args: Any) -> Any:
    blocks = _enclosing()
    if not blocks or executor is not None or _resolves_a_name(func) or _pickles(loop):
        return plain(executor, func, *args)
    call = Threads()
    future = plain(executor, call.run, functools.partial(func, *args))

    def forget(*_: object) -> None:
        if future.done() and not call.close():
            call.changed.listeners.clear()  # or only the collector of cycles would free the result
            for block in blocks:
                block.running.pop(call, None)

    for block in blocks:
        block.running[call] = future
    call.changed.listeners.add(forget)
    future.add_done_callback(forget)
    return future


def _resolves_a_name(func: object) -> bool:
    """Report whether asyncio makes the call for a connection. Once that is cancelled, it has no effect."""
    return func is socket.getaddrinfo or func is socket.getnameinfo


def _pickles(loop: object) -> bool:
    """Report whether the default executor runs its calls in other interpreters, which no wrapper reaches."""
    pool = getattr(sys.modules.get("concurrent.futures.interpreter"), "InterpreterPoolExecutor", ())
    return isinstance(getattr(loop, "_default_executor", None), pool)
