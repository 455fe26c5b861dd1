"""The calls that a block has handed to a pool of threads, and that still run when it is left."""

from __future__ import annotations

import contextvars
from concurrent.futures import Future
from typing import Any

from ._signal import Signal

# The blocks that enclose a call. Their tasks inherit them.
blocks: contextvars.ContextVar[tuple[Calls, ...]] = contextvars.ContextVar("veche.calls", default=())


class Calls:
    """The unfinished calls of a block, and of the tasks that it starts. _pools reports them."""

    def __init__(self) -> None:
        self.open, self.changed = True, Signal()
        self.running: set[Future[Any]] = set()
        self.cancelled: set[Future[Any]] = set()  # those of them that run on after a cancellation

    def enter(self) -> None:
        """Take the calls that are made in the present context from now on."""
        blocks.set((*enclosing(), self))  # a block may be left in another context, so it is never reset

    def close(self, *, every: bool) -> list[Future[Any]]:
        """Take no further call. Return the unfinished ones: every one, or only the cancelled ones."""
        self.open = False
        return [call for call in (self.running if every else self.cancelled).copy() if not call.done()]


def enclosing() -> list[Calls]:
    return [block for block in blocks.get() if block.open]


def hidden_from(block: Calls | None) -> contextvars.Context:
    """Return a context whose calls a block does not see."""
    context = contextvars.copy_context()
    context.run(blocks.set, tuple(other for other in enclosing() if other is not block))
    return context


def note(call: Future[Any], owners: list[Calls]) -> None:
    """Add a call to some blocks, until it has ended."""

    def cancel() -> bool:  # a future that runs keeps no record of this
        for block in owners:
            block.cancelled.add(call)
        return type(call).cancel(call)

    def forget(ended: Future[Any]) -> None:
        vars(ended).pop("cancel", None)  # or only the collector of cycles would free the result
        for block in owners:
            block.running.discard(ended)
            block.cancelled.discard(ended)
            block.changed.notify()

    vars(call)["cancel"] = cancel
    for block in owners:
        block.running.add(call)
    call.add_done_callback(forget)
