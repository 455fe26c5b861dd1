"""Holds the steward's life lanes, which then close only when both processes have died."""

from __future__ import annotations

import contextlib
import os
import socket
import sys
import threading
import time

from ._fork import stay_in

# Seconds to wait for a holder's thread. It ends at once, unless its steward still lives and is frozen.
_JOIN = 1.0


class Holder:
    """Carries out the line hold.

    The descriptor is a bare number, so that neither garbage collection nor the interpreter's exit
    closes it. A forked child keeps its copy, which only delays the proof.
    """

    def __init__(self, name: str, seconds: float) -> None:
        self._seconds, self._ended, self._pid = seconds, threading.Event(), os.getpid()
        self._thread = threading.Thread(target=self._hold, args=(name,), name="veche holder", daemon=True)
        with contextlib.suppress(RuntimeError):  # without a thread, the steward does without
            self._thread.start()

    def end(self, *, jobs: bool) -> None:
        """Close the descriptor after the steward's last line: at once, or later if it has left jobs."""
        if not jobs:
            self._seconds = 0
        self._ended.set()
        if not jobs and self._thread.is_alive():
            self._thread.join(_JOIN)

    def _hold(self, name: str) -> None:
        held = None
        stay_in(self._pid)
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(None)
            connection.connect("\0" + name)
            _, rights, _, _ = connection.recvmsg(1, socket.CMSG_LEN(4), socket.MSG_CMSG_CLOEXEC)
            stay_in(self._pid)
            if rights and len(rights[0][2]) == 4:
                number = int.from_bytes(rights[0][2], sys.byteorder)
                held, identity = number, os.fstat(number)
                connection.send(b"\0", socket.MSG_NOSIGNAL)
        stay_in(self._pid)
        if held is None:
            return  # the steward does without
        self._ended.wait()
        time.sleep(self._seconds)
        stay_in(self._pid)
        with contextlib.suppress(OSError):
            if os.path.samestat(identity, os.fstat(held)):  # the program may have closed and reused it
                os.close(held)
