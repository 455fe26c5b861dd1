"""Starting, restarting and closing the steward of one process."""

from __future__ import annotations

import math
import sys
import threading
import time

from . import _exit, _fork, _overdue, _stderr, _uwsgi
from ._dispatcher import Dispatcher
from ._errors import Error, Refused
from ._fork import stay_in
from ._log import FLUSH_MAX
from ._process import Process
from ._ready import Failures
from ._settings import Setting
from ._signal import Flag
from ._state import State

# A steward that fails again and again is restarted after a pause that doubles between these seconds.
_RESTART_MIN, _RESTART_MAX = 0.02, 2.0


class Supervisor:
    """Runs one steward after the other, for the process that has made it."""

    def __init__(self, setting: Setting) -> None:
        _fork.catch_up()
        self.state = State()
        method = _overdue.method() if setting.kills_overdue else ""
        self._setting, self._ends_itself = setting, bool(method)
        self._stderr = _stderr.lasting() if self._ends_itself else 2
        self._variables = {**setting.variables, "VECHE_ENDS_ITSELF": method}
        self._claim = threading.Lock()  # held for good by the thread that serves
        self._started, self._ended = Flag(), Flag()
        self._failure: Error | None = None  # why the first process did not start

    def start(self) -> None:
        """Start the first steward and wait for its hello. Raise and give up if that does not come."""
        try:
            self._spawn()
            self._started.wait()
        except BaseException:
            self.state.calls.post(self.state.close)
            raise
        if self._failure:
            self.state.log.flush()
            raise self._failure

    def resume(self) -> None:
        """Start a steward unless that is done, and treat its failure like that of a restart.

        It does not wait. Any number of threads may call it at once, and may be interrupted.
        """
        if not self._claim.locked():
            self._started.set()
            self._spawn()

    def close(self, timeout: float | None) -> None:
        """Carry out Steward.close."""
        state, thread = self.state, threading.get_ident()

        def begin() -> bool:
            if timeout is not None:  # the rest is for the steward's end
                patience = max(timeout / 2, timeout - _exit.CLOSE_LINGER)
                state.lingering_ends = min(state.lingering_ends, _overdue.now() + patience)
            state.close()
            return any(entry.leads and entry.thread == thread for entry in state.all_entries())

        if sys.is_finalizing():
            return
        self.resume()
        if state.call(begin):
            return
        limit = math.inf if timeout is None else time.monotonic() + timeout + _exit.CLOSE_LINGER
        self._end(timeout)
        state.log.flush(min(FLUSH_MAX, limit - time.monotonic()))

    def _end(self, timeout: float | None) -> None:
        """Wait for the end of a steward that is closing, or kill it."""
        state = self.state
        if self._await_end(timeout):
            return
        state.call(state.leave_groups)
        if self._await_end(_exit.CLOSE_LINGER):
            return
        if self._setting.votes and state.idle.is_set() and self._ended.wait(_exit.HAND_OVER_MAX):
            return
        if state.link:
            state.call(state.link.process.kill)
        self._ended.wait()
        jobs = self._ends_itself and not state.idle.is_set()
        fate = "; unless its jobs end, this process is killed when their terms run out" if jobs else ""
        raise TimeoutError(f"the steward was killed after {timeout} s{fate}")

    def _await_end(self, timeout: float | None) -> bool:
        begun = time.monotonic()
        return self.state.idle.wait(timeout) and self._ended.wait(
            None if timeout is None else timeout - (time.monotonic() - begun)
        )

    def _spawn(self) -> None:
        """Start the thread from which all others of the package descend."""
        _uwsgi.start_thread(threading.Thread(target=self._serve, name="veche steward", daemon=True))

    def _serve(self) -> None:
        if not self._claim.acquire(blocking=False):
            return
        self.state.calls.start()
        self.state.log.start()
        _exit.running[self.state] = self._ended if self._setting.votes else None
        try:
            self._supervise()
        finally:
            self.state.calls.stop()
            self.state.log.stop()
            _exit.running.pop(self.state, None)
            self._ended.set()
            if not self._started.is_set():
                self._failure = Error("the thread of the steward has failed; its traceback says why")
                self._started.set()

    def _supervise(self) -> None:
        """Run one process after the other. Give up only if the first one does not start."""
        pause, failures = _RESTART_MIN, Failures(self.state.log)
        while True:
            begun = time.monotonic()
            failure = self._run()
            if not self._started.is_set():
                self._failure = failure
                self._started.set()
                return
            if self.state.closing.is_set():
                if isinstance(failure, Refused):
                    self.state.log.error(f"the steward has failed while it was being closed: {failure}")
                return
            if time.monotonic() - begun > _RESTART_MAX:
                pause = _RESTART_MIN
            with self.state.lock:
                self.state.probes.disconnect(str(failure))
            failures.report(begun, time.monotonic(), failure)
            if self.state.closing.wait(pause):
                return
            pause = min(2 * pause, _RESTART_MAX)

    def _run(self) -> Error:
        """Run one process, and return why it ended."""
        stay_in(self.state.pid)
        handed = {"VECHE_KNOWN": self.state.known, "VECHE_DEPLOY": self.state.deploy.word()}
        try:
            process = Process(self._setting.command(), {**self._variables, **handed}, self._stderr)
        except (OSError, ValueError, TypeError) as error:
            return Error(f"cannot start the steward (set program or VECHE_PROGRAM): {error}")
        link = Dispatcher(self.state, process, self._ends_itself)
        try:
            with self.state.lock:
                wanted = not self.state.closing.is_set()
                if wanted:
                    self.state.connect(link)
            if wanted:
                link.serve(self._started.set)
        finally:
            status = process.end()
        return link.failure or Error(f"{self._setting.program} elect has ended with status {status}")
