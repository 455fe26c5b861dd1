"""Keeping a term after its block was left, while threads still work for it.

A thread of Term.to_thread is a part of the job: it keeps the term without a limit, and can be overdue. The
exit of the block waits for it, so it is only found here if that exit was interrupted.

An abandoned thread may just be waiting, as in queue.get. So it keeps the term for at most one TTL, and
never one that is lost, for which the process would be killed.
"""

from __future__ import annotations

import threading
from collections.abc import Callable

from ._link import Held
from ._overdue import now
from ._state import State
from ._threads import Threads


def begin(state: State, held: Held) -> bool:
    """Report whether another thread is going to release the term. It needs the state's lock."""
    if held.lingers:
        return True
    abandoned = held.calls.close() if held.calls else []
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
        _warn(held, [held.threads, *abandoned])
        return False
    held.lingers, held.entry.thread = True, 0  # so its thread may wait for the next term, and in close
    held.ended.set()
    return True


def _wait(state: State, held: Held, abandoned: list[Threads]) -> None:
    def locked(function: Callable[[], None]) -> None:
        if not state.forked:  # a greenlet also runs in the child
            state.call(function)

    def release() -> None:
        _warn(held, abandoned)
        state.leave(held.entry)

    limit, changed = now() + state.ttl, held.entry.changed
    held.threads.wait()
    locked(held.retire)
    for call in abandoned:
        call.changed.listeners.add(changed.notify)

    def is_over() -> bool | None:
        works = any(call.close() for call in abandoned)
        return not works or held.stopped or state.lingering_ends < limit or None

    while changed.wait_for(is_over, limit - now()) and state.lingering_ends < limit:
        limit = state.lingering_ends
    locked(release)
    held.link.process.flush()


def _warn(held: Held, threads: list[Threads]) -> None:
    if any(thread.close() for thread in threads):
        held.link.log.warning(
            f"the term {held.token} of the election {held.entry.line[1]!r} is released, although a thread "
            "of a cancelled call of asyncio.to_thread still runs, perhaps beside the next master; use "
            "term.to_thread for work, and give a call that only waits a timeout or an executor of its own"
        )
