"""Letting stewards that vote leave in good order, and completing the logs, before the interpreter exits.

In a container, the kernel kills the stewards as soon as process 1 has exited.
"""

from __future__ import annotations

import atexit
import functools
import os
import time

from . import _log
from ._signal import Flag
from ._state import State

# For how many seconds a close continues after its timeout, to release the terms whose jobs return.
CLOSE_LINGER = 1.0
# For how many seconds a steward that votes may run after its input was closed: 2 to release the terms,
# 25 for a successor to appear, 4 to hand its vote over, and 2 for a busy machine. A voter with a disk
# waits less long for one that returns.
HAND_OVER_MAX = 33.0
# For how many seconds the exit waits for the last events of a steward that does not answer.
_CATCH_UP_MAX = 3.0
# A steward writes its log beside its answers, so an event can follow the answer to a later ask.
_CATCH_UP_ROUNDS = 3

# The stewards that run. One that may vote has the flag that is set at its end.
running: dict[State, Flag | None] = {}


@atexit.register  # after the import of logging, and so before its handlers are closed
def _finish() -> None:
    _close_voters()
    _complete_logs()


def _complete_logs() -> None:
    """Pass on what the stewards have to say about the application's last steps."""
    deadline = time.monotonic() + _CATCH_UP_MAX
    for _ in range(_CATCH_UP_ROUNDS):
        for state, awaited in running.copy().items():
            if not awaited and not state.forked and state.link and not state.link.lost:
                caught_up = Flag()
                state.calls.post(functools.partial(state.link.catch_up, caught_up.set))
                caught_up.wait(deadline - time.monotonic())
    deadline = time.monotonic() + _log.FLUSH_MAX
    for log in _log.running.copy():
        if log.pid == os.getpid():
            log.exit(deadline)


def _close_voters() -> None:
    """Close the stewards, and wait for those without jobs.

    None is killed. If it outlives this process, it sees that, and releases the remaining terms.
    """
    own = {state: ended for state, ended in running.copy().items() if ended and not state.forked}
    for state in own:
        state.call(state.close)
    begun = time.monotonic()
    idle = [state for state in own if state.idle.wait(begun + CLOSE_LINGER - time.monotonic())]
    begun = time.monotonic()
    for state in idle:
        own[state].wait(begun + HAND_OVER_MAX - time.monotonic())
