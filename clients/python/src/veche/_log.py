"""Passing a steward's log to the module logging, on a thread for which no election waits."""

from __future__ import annotations

import _thread
import contextlib
import json
import logging
import os
import queue
import threading
import time
import traceback
from collections.abc import Sequence

from ._fork import resets, stay_in
from ._signal import Signal

# For how many seconds a close, or the interpreter's exit, waits for the handlers.
FLUSH_MAX = 5.0
# How many events may wait for the handlers: those of 10,000 terms that end and begin at once.
_QUEUE_MAX = 30_000
# For how many seconds a fork, or the exit, waits for a handler that runs.
_HANDLER_MAX = 1.0

_LEVELS = {"debug": logging.DEBUG, "info": logging.INFO, "warn": logging.WARNING, "error": logging.ERROR}
_package, _steward = logging.getLogger("veche"), logging.getLogger("veche.steward")

# Held while a handler runs. A child that was forked then would inherit a locked stream, and hang at its
# first print. gevent leaves this type alone, so no greenlet waits for another one here.
_RLock = vars(_thread)["RLock"]
_handling = _RLock()


def _after_fork_in_parent() -> None:
    with contextlib.suppress(RuntimeError):  # the wait has run out
        _handling.release()


def _after_fork_in_child() -> None:
    global _handling
    _handling = _RLock()


os.register_at_fork(
    before=lambda: _handling.acquire(timeout=_HANDLER_MAX),
    after_in_parent=_after_fork_in_parent,
    after_in_child=_after_fork_in_child,
)
resets.append(_after_fork_in_child)

# The logs whose threads run.
running: set[Log] = set()


class Log:
    """The events of one Supervisor. Only its thread adds events, and that never blocks."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self._queue: queue.SimpleQueue[tuple[logging.Logger, int, Sequence[str]] | None] = queue.SimpleQueue()
        self._added = self._handled = self._dropped = 0
        self._progress = Signal()
        self._exiting = False

    def start(self) -> None:
        running.add(self)
        threading.Thread(target=self._serve, name="veche log", daemon=True).start()

    def stop(self) -> None:
        """Let the thread end after the events that wait."""
        self._queue.put(None)

    def relay(self, level: str, message: str, fields: Sequence[str]) -> None:
        """Add an event of the steward. fields has keys and values in turn."""
        self._add(_steward, _LEVELS.get(level, logging.WARNING), [message, *fields])

    def warning(self, message: str) -> None:
        self._add(_package, logging.WARNING, [message])

    def error(self, message: str) -> None:
        self._add(_package, logging.ERROR, [message])

    def error_at_once(self, message: str) -> None:
        """Call the handlers on this thread, ahead of the events that wait, and also after stop."""
        self._emit(_package, logging.ERROR, [message])

    def flush(self, seconds: float = FLUSH_MAX) -> None:
        """Wait until the handlers have got the events that were added so far."""
        added = self._added
        self._progress.wait_for(lambda: self._handled >= added or None, seconds)

    def exit(self, deadline: float) -> None:
        """Flush until a time of time.monotonic, and write later events to descriptor 2.

        The interpreter aborts if it has stopped a daemon thread that holds the lock of sys.stderr.
        """
        self.flush(deadline - time.monotonic())
        self._exiting = True
        self.flush(_HANDLER_MAX)  # a handler may still run

    def _add(self, logger: logging.Logger, level: int, words: Sequence[str]) -> None:
        if self._added - self._handled >= _QUEUE_MAX:
            self._dropped += 1
            return
        self._added += 1
        self._queue.put((logger, level, words))

    def _serve(self) -> None:
        reported = 0
        for event in iter(self._queue.get, None):
            self._emit(*event)
            if (dropped := self._dropped - reported) and (self._queue.qsize() <= 1 or dropped >= _QUEUE_MAX):
                reported += dropped
                self._emit(_package, logging.WARNING, [f"dropped {dropped} events, since the log is slow"])
            self._handled += 1
            self._progress.notify()
        running.discard(self)

    def _emit(self, logger: logging.Logger, level: int, words: Sequence[str]) -> None:
        stay_in(self.pid)
        if not logger.isEnabledFor(level):
            return
        pairs = list(zip(words[1::2], words[2::2]))
        text = " ".join([words[0], *(f"{key}={_quote(value)}" for key, value in pairs)])
        with _handling, contextlib.suppress(OSError, ValueError):  # standard error is closed
            if self._exiting:
                os.write(2, text.encode(errors="backslashreplace") + b"\n")
                return
            try:
                logger.log(level, text, extra={"veche": dict(pairs)})
            except Exception:  # of a filter or handler
                traceback.print_exc()
        time.sleep(0)  # under gevent, a long queue must not keep the asks waiting


def _quote(value: str) -> str:
    if value and value.isprintable() and not any(special in value for special in ' "='):
        return value
    return json.dumps(value, ensure_ascii=not value.isprintable())
