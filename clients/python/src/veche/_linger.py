"""Keeping a term after its block was left, while threads still work for it.

A thread of Term.to_thread is a part of the job: it keeps the term without a limit, and can be overdue. The
exit of the block waits for it, so it is only found here if that exit was interrupted.

A call that the block has left in a pool may just be waiting, as in queue.get. So it keeps the term for at
most one TTL, and never one that is lost, for which the process would be killed.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from ._ending import FINISHED
from ._link import Held
from ._overdue import now
from ._state import State


def begin(state: State, held: Held) -> bool:
    """Report whether another thread is going to release the term. It needs the state's lock."""
    if held.lingers:
        return True
    # A block that has ended by itself may mean a call to go on, unless it has cancelled that.
    abandoned = held.calls.close(every=held.ending != FINISHED) if held.calls else []
    if not held.threads.close():
        if not abandoned:
            return False
        held.retire()
        if held.stopped:
            _warn(held, abandoned)
            return False
    # It is no daemon, since an exit before the release would look like a death within the term.
    waiter = threading.Thread(target=_wait, args=(state, held, abandoned), name="veche linger", daemon=False)
    try:
        waiter.start()
    except RuntimeError:  # the interpreter is shutting down, or has too many threads
        _warn(held, abandoned)
        return False
    held.lingers, held.entry.thread = True, 0  # so its thread may wait for the next term, and in close
    held.ended.set()
    return True


def _wait(state: State, held: Held, abandoned: list[Future[Any]]) -> None:
    def locked(function: Callable[[], None]) -> None:
        if not state.forked:  # a greenlet also runs in the child
            state.call(function)

    def release() -> None:
        _warn(held, abandoned)
        state.leave(held.entry)

    limit, changed = now() + state.ttl, held.entry.changed
    held.threads.wait()
    locked(held.retire)
    if held.calls:
        held.calls.changed.listeners.add(changed.notify)

    def is_over() -> bool | None:
        while abandoned and abandoned[-1].done():
            abandoned.pop()
        return not abandoned or held.stopped or state.lingering_ends < limit or None

    while changed.wait_for(is_over, limit - now()) and state.lingering_ends < limit:
        limit = state.lingering_ends
    locked(release)
    held.link.process.flush()


def _warn(held: Held, abandoned: list[Future[Any]]) -> None:
    if held.threads.close() or not all(call.done() for call in abandoned):
        held.link.log.warning(
            f"the term {held.token} of the election {held.entry.line[1]!r} is released, although a thread "
            "still runs a call of its block, perhaps beside the next master; wait for work in the block, "
            "as term.to_thread does, and give a call that only waits a timeout"
        )
