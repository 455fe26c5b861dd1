"""Letting ephemeral stewards hand their votes over before the interpreter exits.

In a container, the kernel kills the stewards as soon as process 1 has exited.
"""

from __future__ import annotations

import atexit
import time

from ._signal import Flag
from ._state import State

# For how many seconds a close continues after its timeout, to release the terms whose jobs return.
CLOSE_LINGER = 1.0
# For how many seconds an ephemeral steward may run after its input was closed: 2 to release the terms,
# 4 to hand its vote over, and 2 for a busy machine.
HAND_OVER_MAX = 8.0

# The ephemeral stewards that run, each with the flag that is set at its end.
running: dict[State, Flag] = {}


@atexit.register
def _close_all() -> None:
    """Close the stewards, and wait for those without jobs.

    None is killed. If it outlives this process, it sees that, and releases the remaining terms.
    """
    own = {state: ended for state, ended in running.copy().items() if not state.forked}
    for state in own:
        state.call(state.close)
    begun = time.monotonic()
    idle = [state for state in own if state.idle.wait(begun + CLOSE_LINGER - time.monotonic())]
    begun = time.monotonic()
    for state in idle:
        own[state].wait(begun + HAND_OVER_MAX - time.monotonic())
