"""What becomes of a steward in a forked child."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable

# What a child must do before it starts a steward, and the process that has last done so.
resets: list[Callable[[], None]] = []
_reset_in = {"pid": os.getpid()}


def catch_up() -> None:
    """Carry out the resets, if this process was forked by C code that has skipped Python's hooks."""
    if _reset_in["pid"] != os.getpid():
        for reset in resets:
            reset()
        _hooks_ran()


def _hooks_ran() -> None:
    _reset_in["pid"] = os.getpid()


os.register_at_fork(after_in_child=_hooks_ran)


def stay_in(pid: int) -> None:
    """Block forever unless this is the process pid. The package's threads call it after each wait.

    Under gevent, threads are greenlets, which a fork copies. The copies must not touch the parent's
    steward, not even in a `finally`.
    """
    if os.getpid() != pid:
        threading.Event().wait()
