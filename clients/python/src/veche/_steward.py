"""Starting, restarting and closing the steward."""

from __future__ import annotations

import asyncio
import contextlib
import os
import sys
import threading
import time
from collections.abc import Iterator, Mapping, Sequence

from . import _exit, _line
from ._errors import Error
from ._feed import Feed, Member
from ._link import Link
from ._process import Process
from ._queue import Campaign, Membership
from ._ready import CLOSED, FORKED, LATE, READY_MAX, Failures, Probe, Readiness
from ._signal import Flag
from ._state import State

# A steward that fails again and again is restarted after a pause that doubles between these seconds.
_RESTART_MIN, _RESTART_MAX = 0.02, 2.0


class Steward:
    """Runs a steward, and replaces it if it ends or hangs.

    It serves any number of elections with one lease, for any threads and tasks. Leaving a `with` or
    `async with` block closes it.

    The arguments are the flags of veche elect, with times in seconds; args are further ones. Give
    either endpoints, the client addresses of a service, or peers, the peer addresses of all voters
    by name. With kill_overdue the steward kills this process if a job outlives its term. program
    is the path of veche; by default the variable VECHE_PROGRAM, or else veche on the path. The
    voters may share a secret instead of certificates; by default the variable VECHE_SECRET. Neither
    it nor the password of user is on the steward's command line.

    With ephemeral, candidates come and go, and their data directories may be lost. peers may then be
    "dns:NAME:PORT", or join may give the peer addresses of running candidates. expect is how many must
    meet to found a cluster, and dns_delay how long DNS may take to list a running one.

    Raises Refused if the steward refuses the settings. The service need not be reachable yet.
    """

    def __init__(
        self,
        *,
        name: str | None = None,
        value: str | None = None,
        endpoints: str | Sequence[str] = (),
        peers: str | Mapping[str, str] | None = None,
        ephemeral: bool = False,
        join: str | Sequence[str] = (),
        expect: int | None = None,
        dns_delay: float | None = None,
        data_dir: str | os.PathLike[str] | None = None,
        tls: str | os.PathLike[str] | None = None,
        secret: str | Sequence[str] | None = None,
        secret_file: str | os.PathLike[str] | None = None,
        user: str | None = None,
        password: str | None = None,
        ttl: float | None = None,
        grace: float | None = None,
        kill_overdue: bool = False,
        args: Sequence[str] = (),
        program: str | os.PathLike[str] | None = None,
    ) -> None:
        if isinstance(args, str):
            raise TypeError("args must be a sequence of strings, not one string")
        if not isinstance(peers, str):
            peers = ",".join(f"{voter}={address}" for voter, address in (peers or {}).items())
        flags = {
            "name": name,
            "value": value,
            "endpoints": (endpoints if isinstance(endpoints, str) else ",".join(endpoints)) or None,
            "peers": peers or None,
            "join": (join if isinstance(join, str) else ",".join(join)) or None,
            "expect": expect,
            "dns-delay": None if dns_delay is None else f"{dns_delay:f}s",
            "data-dir": None if data_dir is None else os.fspath(data_dir),
            "tls": None if tls is None else os.fspath(tls),
            "secret-file": None if secret_file is None else os.fspath(secret_file),
            "user": user,
            "ttl": None if ttl is None else f"{ttl:f}s",
            "grace": None if grace is None else f"{grace:f}s",
        }
        self._command = [
            os.fspath(program or os.environ.get("VECHE_PROGRAM") or "veche"),
            "elect",
            "--stdio",
            *(f"--{flag}={text}" for flag, text in flags.items() if text is not None),
            *(["--ephemeral"] if ephemeral else []),
            *(["--kill-overdue"] if kill_overdue else []),
            *args,
        ]
        self._variables = {} if password is None else {"VECHE_PASSWORD": password}
        if secret is not None:
            secrets = secret if isinstance(secret, str) else ",".join(secret)
            self._variables.update(VECHE_SECRET=secrets, VECHE_SECRET_FILE="")
        self._state, self._ephemeral = State(), ephemeral
        self._started, self._ended = Flag(), Flag()
        self._failure: Error | None = None  # why the first process did not start
        try:
            threading.Thread(target=self._serve, name="veche steward", daemon=True).start()
            self._started.wait()
        except BaseException:
            self._state.calls.post(self._state.close)
            raise
        if self._failure:
            raise self._failure

    def lead(self, name: str, value: str | None = None, *, timeout: float | None = None) -> Campaign:
        """Return a context manager that waits for a term of an election, and releases it at its exit.

        The block is the job. It must be left when Term.ended is set; `async with` cancels it then,
        and raises Deposed. A wait of more than timeout seconds raises TimeoutError. Observers see
        value, by default that of the steward.
        """
        return Campaign(self._state, name, value, timeout)

    def join(self, name: str, value: str | None = None, *, timeout: float | None = None) -> Membership:
        """Return a context manager within which this process is a member of a group.

        After a lost lease the member enters again, with a new token. The arguments are those of lead.
        """
        return Membership(self._state, name, value, timeout)

    def observe(self, name: str) -> Feed[list[Member]]:
        """Return the states of the queue of an election or group, oldest member first."""
        _line.check("the name", name, 1, _line.NAME_MAX)
        return Feed(
            self._state, ("observe", name), lambda w: [Member(int(t), v) for t, v in zip(w[::2], w[1::2])]
        )

    def follow(self, key: str) -> Feed[str | None]:
        """Return the values of a key; None while it does not exist."""
        _line.check("the key", key, 1, _line.PUT_MAX)
        return Feed(self._state, ("follow", key), lambda words: words[0] if words else None)

    def ready(self, timeout: float = READY_MAX) -> Readiness:
        """Tell whether this process can take part in elections, so that the next one may be replaced.

        The result is false, with a reason, if it cannot, after close, or after timeout seconds. An answer
        may take one TTL. While a steward that has failed is being replaced, the reason is its last text.
        """
        with contextlib.suppress(TimeoutError), self._probe() as probe:
            return probe.changed.wait(lambda: probe.answer, timeout)
        return LATE

    async def aready(self, timeout: float = READY_MAX) -> Readiness:
        """Like ready, without blocking the event loop."""
        with contextlib.suppress(TimeoutError), self._probe() as probe:
            return await probe.changed.wait_async(lambda: probe.answer, timeout)
        return LATE

    @contextlib.contextmanager
    def _probe(self) -> Iterator[Probe]:
        state, probe = self._state, Probe()

        def ask() -> None:
            if state.closing.is_set():
                probe.answer = CLOSED
            else:
                state.probes.ask(probe)

        if state.forked or sys.is_finalizing():
            yield Probe(answer=FORKED if state.forked else CLOSED)
            return
        try:
            state.call(ask)
            yield probe
        finally:
            if probe.answer is None:
                state.calls.post(lambda: state.probes.answer(probe.number, LATE))

    def close(self, timeout: float | None = None) -> None:
        """Tell all jobs to end, wait for them, leave all queues, and wait for the steward's end.

        After timeout seconds it continues for at most one more. Then it kills the steward and raises
        TimeoutError; the successors of jobs that still run wait until the lease has run out. If no job
        still runs, an ephemeral steward first gets up to 8 more seconds to hand its vote over.

        Any thread or signal handler may call it. It does not wait if the calling thread is itself in a
        block of lead.
        """
        state, thread = self._state, threading.get_ident()

        def begin() -> bool:
            state.close()
            return any(e.line[0] == "campaign" and e.thread == thread for e in state.entries.values())

        if state.forked or sys.is_finalizing() or state.call(begin) or self._await_end(timeout):
            return
        state.call(state.leave_groups)
        if self._await_end(_exit.CLOSE_LINGER):
            return
        if self._ephemeral and state.idle.is_set() and self._ended.wait(_exit.HAND_OVER_MAX):
            return
        state.call(state.link.process.kill)
        self._ended.wait()
        raise TimeoutError(f"the steward was killed after {timeout} s")

    def _await_end(self, timeout: float | None) -> bool:
        begun = time.monotonic()
        return self._state.idle.wait(timeout) and self._ended.wait(
            None if timeout is None else timeout - (time.monotonic() - begun)
        )

    def __enter__(self) -> Steward:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    async def __aenter__(self) -> Steward:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await asyncio.to_thread(self.close)

    def _serve(self) -> None:
        self._state.calls.start()
        if self._ephemeral:
            _exit.running[self._state] = self._ended
        try:
            self._supervise()
        finally:
            self._state.calls.stop()
            _exit.running.pop(self._state, None)
            self._ended.set()

    def _supervise(self) -> None:
        """Run one process after the other. Give up only if the first one does not start."""
        pause, failures = _RESTART_MIN, Failures()
        while True:
            begun = time.monotonic()
            failure = self._run()
            if not self._started.is_set():
                self._failure = failure
                self._started.set()
                return
            if self._state.closing.is_set():
                return
            if time.monotonic() - begun > _RESTART_MAX:
                pause = _RESTART_MIN
            with self._state.lock:
                self._state.probes.disconnect(str(failure))
            failures.report(begun, time.monotonic(), failure)
            if self._state.closing.wait(pause):
                return
            pause = min(2 * pause, _RESTART_MAX)

    def _run(self) -> Error:
        """Run one process, and return why it ended."""
        try:
            process = Process(self._command, {**self._variables, "VECHE_KNOWN": self._state.known})
        except (OSError, ValueError, TypeError) as error:
            return Error(f"cannot start the steward (set program or VECHE_PROGRAM): {error}")
        link = Link(self._state, process)
        try:
            with self._state.lock:
                wanted = not self._state.closing.is_set()
                if wanted:
                    self._state.connect(link)
            if wanted:
                link.serve(self._started.set)
        finally:
            status = process.end()
        return link.failure or Error(f"{self._command[0]} elect has ended with status {status}")
