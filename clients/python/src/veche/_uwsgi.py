"""uWSGI, which loads the application in one process, and then forks its workers without telling Python.

A worker that is forked while another thread holds the GIL never gets it, and hangs before it runs any
code. So the package has no thread in the process that loads.
"""

from __future__ import annotations

import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Callable

TOO_EARLY = (
    "uWSGI is about to fork this process, and the threads of a steward would make workers hang; "
    "make this call in a postfork hook, or in a with block of a Steward of its own, or set --lazy-apps"
)
# For how many seconds a close waits for the last steps of the package's threads.
_JOIN_MAX = 1.0


def will_fork() -> bool:
    """Report whether this is the process from which uWSGI forks its workers."""
    uwsgi = sys.modules.get("uwsgi")
    if not uwsgi or not hasattr(uwsgi, "masterpid") or uwsgi.worker_id():
        return False
    return bool(uwsgi.masterpid() == os.getpid() if uwsgi.masterpid() else uwsgi.numproc > 1)


def check_threads() -> None:
    """Warn if uWSGI keeps the GIL while it waits for a request."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi and hasattr(uwsgi, "masterpid") and not getattr(uwsgi, "has_threads", False):
        logging.getLogger("veche").warning("no term can last between requests; give uWSGI --enable-threads")


def in_each_worker(call: Callable[[], object]) -> None:
    """Have each worker make a call at its start, before the hook that is set already."""
    uwsgi = sys.modules["uwsgi"]
    earlier = getattr(uwsgi, "post_fork_hook", None)

    def hook() -> None:
        call()
        if earlier:
            earlier()

    vars(uwsgi)["post_fork_hook"] = hook


def start_thread(thread: threading.Thread) -> None:
    """Start a thread. Under uWSGI, neither it nor the threads that it starts take a signal to stop.

    uWSGI's handler ends the interpreter. On any thread but the main one, it waits for that one forever.
    A new thread inherits the blocked signals. So does a steward, but Go's runtime unblocks these four.
    """
    if not hasattr(sys.modules.get("uwsgi"), "masterpid"):
        thread.start()
        return
    stops = {signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM}
    unblocked = stops.difference(signal.pthread_sigmask(signal.SIG_BLOCK, ()))
    try:
        signal.pthread_sigmask(signal.SIG_BLOCK, unblocked)
        thread.start()
    finally:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, unblocked)


def await_threads() -> None:
    """Wait for the threads of a steward that is closed."""
    deadline = time.monotonic() + _JOIN_MAX
    for thread in threading.enumerate():
        if thread.name.startswith("veche ") and thread is not threading.current_thread():
            thread.join(max(0, deadline - time.monotonic()))
