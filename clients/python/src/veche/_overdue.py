"""Ending this process when a job outlasts its term, even if the steward cannot.

The steward may be dead or stopped, or lack the permission. And process 1 ignores its SIGKILL.
"""

from __future__ import annotations

import functools
import logging
import os
import signal
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

_log = logging.getLogger("veche")

# The exit code of process 1. It is that of veche elect for a lost term.
_EXIT_LOST = 75
_SIGEV_SIGNAL, _SIGEV_THREAD, _TIMER_ABSTIME = 0, 2, 1


def wanted(command: Sequence[str]) -> bool:
    """Report whether a steward's command has --kill-overdue, and this process can end itself."""
    flags = [word for word in command if word.partition("=")[0] == "--kill-overdue"]
    if sys.platform != "linux" or flags[-1:] not in (["--kill-overdue"], ["--kill-overdue=true"]):
        return False
    if timer := new_timer(_log.warning):
        timer.close()
    return timer is not None


def new_timer(warn: Callable[[str], None]) -> Timer | None:
    """Return a timer that is not set, or warn that there is none."""
    try:
        return Timer()
    except (ImportError, AttributeError, OSError) as error:
        warn(f"kill_overdue depends on the steward, since this process cannot end itself: {error}")
        return None


class Timer:
    """A timer of the kernel that ends this process. It needs no GIL, and a forked child has no copy.

    It sends SIGKILL. In process 1, the C library calls _exit on a thread of its own instead.
    """

    def __init__(self) -> None:
        ctypes, library, sigevent = _native()
        if os.getpid() == 1:
            event = sigevent(_EXIT_LOST, 0, _SIGEV_THREAD, ctypes.cast(library["_exit"], ctypes.c_void_p))
        else:
            event = sigevent(0, signal.SIGKILL, _SIGEV_SIGNAL)
        self._id = ctypes.c_void_p()
        if library.timer_create(time.CLOCK_BOOTTIME, ctypes.byref(event), ctypes.byref(self._id)):
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))

    def set(self, at: float) -> None:
        """Set the timer to a reading of CLOCK_BOOTTIME."""
        ctypes, library, _ = _native()
        times = (ctypes.c_long * 4)(0, 0, *divmod(int(at * 1e9), 10**9))
        library.timer_settime(self._id, _TIMER_ABSTIME, times, None)  # it fails only for bad arguments

    def close(self) -> None:
        _, library, _ = _native()
        library.timer_delete(self._id)


@functools.cache
def _native() -> tuple[Any, Any, Any]:
    """Return the module ctypes, which some builds of Python lack, the C library, and its struct sigevent."""
    import ctypes

    class Sigevent(ctypes.Structure):
        _fields_ = (
            ("value", ctypes.c_long),
            ("signal", ctypes.c_int),
            ("notify", ctypes.c_int),
            ("function", ctypes.c_void_p),
            ("rest", ctypes.c_char * 64),
        )

    # These calls keep the GIL. To get it back from a busy thread would take 5 ms for each.
    library = ctypes.PyDLL(None, use_errno=True)
    if not hasattr(library, "timer_create"):  # before glibc 2.34
        library = ctypes.PyDLL("librt.so.1", use_errno=True)
    return ctypes, library, Sigevent
