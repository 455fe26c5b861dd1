"""Making the application's calls on a thread that no signal interrupts."""

from __future__ import annotations

import contextlib
import functools
import os
import queue
import sys
import threading
from collections.abc import Callable
from typing import TypeVar

from ._errors import Closed
from ._fork import stay_in

T = TypeVar("T")


class Calls:
    """Runs functions under a lock, in the order in which they were passed.

    A signal handler or a KeyboardInterrupt can interrupt the main thread at any instruction. If that
    thread held the lock, a handler would meet a half-made change, and an exception would leave one
    behind. So the application's threads only use SimpleQueue, whose operations are atomic.
    """

    def __init__(self, lock: threading.RLock) -> None:
        self._lock, self._pid = lock, os.getpid()
        self._queue: queue.SimpleQueue[Callable[[], object] | None] = queue.SimpleQueue()
        self._stopped = False
        self._local = threading.local()
        self._thread = threading.Thread(target=self._serve, name="veche calls", daemon=True)

    def start(self) -> None:
        """Start the thread. The calling thread may take the lock itself."""
        self._local.own = True
        self._thread.start()

    def stop(self) -> None:
        """End the thread. No steward runs any more, so later callers make their calls themselves."""
        self._stopped = True
        self._queue.put(None)
        self._thread.join()

    def post(self, function: Callable[[], object]) -> None:
        """Have a function run, unless the thread is stopped. It must not raise."""
        self._queue.put(function)

    def poster(self, function: Callable[[], object]) -> Callable[[object], object]:
        """Return a callback that posts a function. It runs no bytecode, so nothing can interrupt it."""
        put: Callable[..., None] = self._queue.put  # it ignores its second argument
        return functools.partial(put, function)

    def call(self, function: Callable[[], T]) -> T:
        """Return the result of a function. If the wait is interrupted, the function still runs."""
        if sys.is_finalizing():  # other threads do not run any more
            raise Closed("the interpreter is shutting down")
        outcome: queue.SimpleQueue[tuple[T] | Exception] = queue.SimpleQueue()
        unclaimed = [function]

        def run() -> None:
            with contextlib.suppress(IndexError):  # the other thread has claimed it
                claimed = unclaimed.pop()
                try:
                    outcome.put((claimed(),))
                except Exception as error:
                    outcome.put(error)

        if not self._stopped:
            self.post(run)
        if self._stopped or hasattr(self._local, "own"):  # a finalizer may run on any thread
            with self._lock:
                run()
        result = outcome.get()
        if isinstance(result, Exception):
            raise result
        return result[0]

    def _serve(self) -> None:
        self._local.own = True
        for function in iter(self._queue.get, None):
            stay_in(self._pid)
            with self._lock:
                function()
