"""The processes that inherit the mark which a steward gives to this one while it holds a term.

They are killed if this process dies within that term.
"""

from __future__ import annotations

import contextlib
import os
import resource
import signal
import subprocess
import sys

from . import _stderr

# The limits that hold the mark and the one that it has replaced, and the highest bit of such a mark.
_RLIMIT_LOCKS, _RLIMIT_RTTIME, _BASE = 10, 15, 1 << 61
# The packages that start a resource tracker. joblib has a copy of loky.
_TRACKING = ("multiprocessing", "loky.backend", "joblib.externals.loky.backend")


def _mark() -> int:
    """Return the mark of this process, or 0."""
    mark = resource.getrlimit(_RLIMIT_LOCKS)[0] if sys.platform == "linux" else 0
    return mark if mark // _BASE == 1 else 0


def kill() -> None:
    """Kill those that still have that mark. The steward or a Sweeper finds the others."""
    if sys.platform != "linux" or not (mark := _mark()):
        return
    for pid in {int(name) for name in os.listdir("/proc") if name.isdigit()} - {os.getpid()}:
        with contextlib.suppress(OSError):  # it has ended, or is another user's
            if resource.prlimit(pid, _RLIMIT_LOCKS)[0] == mark:
                os.kill(pid, signal.SIGKILL)


def mark_helpers() -> None:
    """Correct the marks of the processes that multiprocessing and joblib start once, and keep for good.

    The fork server needs the present mark, since it hands its own to the workers. A resource tracker
    needs none, since it only cleans up after a crash. Without the private attributes, nothing is corrected.
    """
    server = getattr(sys.modules.get("multiprocessing.forkserver"), "_forkserver", None)
    modules = (sys.modules.get(package + ".resource_tracker") for package in _TRACKING)
    trackers = [getattr(module, "_resource_tracker", None) for module in modules]
    if (server or any(trackers)) and _mark():
        own = {limit: resource.getrlimit(limit) for limit in (_RLIMIT_LOCKS, _RLIMIT_RTTIME)}
        hard = own[_RLIMIT_LOCKS][1]
        _set_limits(getattr(server, "_forkserver_pid", None), own)
        for tracker in trackers:
            _set_limits(getattr(tracker, "_pid", None), {_RLIMIT_LOCKS: (hard, hard)})


def _set_limits(child: int | None, limits: dict[int, tuple[int, int]]) -> None:
    if sys.platform == "linux" and child:
        with contextlib.suppress(OSError):  # it has ended, or is the helper of this process's parent
            os.waitid(os.P_PID, child, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            for limit, values in limits.items():
                resource.prlimit(child, limit, values)


class Sweeper:
    """A process that kills the offspring at the death of this one, in place of a steward that has failed.

    A thread of the package kills them too, but the kernel's timer waits for no thread.
    """

    def __init__(self, program: str) -> None:
        self._program = program
        self._child: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Start the process, unless that is done. It inherits the mark, and drops it."""
        if self._child or not _mark():
            return
        with contextlib.suppress(OSError):  # that leaves the thread
            self._child = subprocess.Popen(
                [self._program, "elect-sweep"],
                env={**os.environ, "APPLICATION": str(os.getpid())},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=_stderr.lasting(),
                start_new_session=True,
            )

    def dismiss(self) -> None:
        """End the process without a sweep."""
        child, self._child = self._child, None
        if child and child.poll() is None:
            with contextlib.suppress(OSError):  # it has just ended
                os.killpg(child.pid, signal.SIGKILL)
                child.wait()
