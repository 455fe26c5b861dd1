"""One run of veche elect --stdio."""

from __future__ import annotations

import contextlib
import os
import queue
import select
import subprocess
import threading
from collections.abc import Mapping, Sequence

from . import _line
from ._fork import catch_up, resets, stay_in
from ._signal import Flag

# For how many seconds flush waits. Only a steward that does not read delays it.
_FLUSH_MAX = 1.0

# These variables ask for the optional lines of the protocol.
_FEATURES = {
    "VECHE_HOLD": "1",
    "VECHE_BIND": "1",
    "VECHE_YIELD": "1",
    "VECHE_LASTING": "1",
    "VECHE_LOG": "lines",
}

# A forked child closes these descriptors, or else a steward's input would never end. The lock
# keeps a fork from seeing a pipe that is not listed.
_pipes: set[int] = set()
_pipes_lock = threading.RLock()


def _close(fd: int) -> None:
    with _pipes_lock:
        _pipes.discard(fd)
        os.close(fd)


def _before_fork() -> None:
    catch_up()
    _pipes_lock.acquire()


def _after_fork() -> None:
    """Close the pipes. The null device takes their numbers, or gevent would abort while watching them."""
    _pipes_lock.release()
    while _pipes:
        os.close(fd := _pipes.pop())
        with contextlib.suppress(OSError):
            if (null := os.open(os.devnull, os.O_RDWR)) != fd:
                os.dup2(null, fd, inheritable=False)
                os.close(null)


def _forget() -> None:
    """Make up for _after_fork. By now the numbers may stand for other files, so they stay open."""
    global _pipes_lock
    _pipes_lock = threading.RLock()
    _pipes.clear()


os.register_at_fork(
    before=_before_fork, after_in_parent=lambda: _pipes_lock.release(), after_in_child=_after_fork
)
resets.append(_forget)


class Process:
    """A steward's process and its pipes. Sending never blocks."""

    def __init__(self, command: Sequence[str], variables: Mapping[str, str], stderr: int = 2) -> None:
        """stderr is the descriptor that is still read once this process has been killed."""
        self._pid, self.program = os.getpid(), command[0]
        with _pipes_lock, contextlib.ExitStack() as theirs, contextlib.ExitStack() as ours:
            stdin, self._input = os.pipe()
            theirs.callback(os.close, stdin)
            ours.callback(os.close, self._input)
            self._output, stdout = os.pipe()
            theirs.callback(os.close, stdout)
            ours.callback(os.close, self._output)
            environment = {**os.environ, **variables, **_FEATURES, "VECHE_STDERR": str(stderr)}
            # A session of its own keeps a terminal's signals from the steward.
            self._child = subprocess.Popen(
                command,
                stdin=stdin,
                stdout=stdout,
                env=environment,
                start_new_session=True,
                pass_fds=[stderr] if stderr > 2 else [],
            )
            ours.pop_all()
            _pipes.update((self._input, self._output))
        os.set_blocking(self._input, False)  # under gevent, a blocked write would stop all threads
        self._partial = bytearray()
        # Bounded in time, since a steward that does not read is killed. An empty item closes the input.
        self._queue: queue.SimpleQueue[bytes | Flag] = queue.SimpleQueue()
        self._mute = False  # the writer has ended
        self._writer = threading.Thread(target=self._write, name="veche writer", daemon=True)
        self._writer.start()

    def send(self, *words: str) -> None:
        self._queue.put(_line.encode(*words))

    def flush(self) -> None:
        """Wait until the lines that were sent have reached the steward's input, or cannot."""
        self.when_written(written := Flag())
        if not self._mute:
            written.wait(_FLUSH_MAX)

    def when_written(self, flag: Flag) -> None:
        """Set a flag once the lines that were sent have reached the steward's input."""
        self._queue.put(flag)

    def close_input(self) -> None:
        """Close the steward's input after the lines that are queued."""
        self.send("close")  # a child that was forked without Python's hooks keeps the pipe open
        self._queue.put(b"")

    def _write(self) -> None:
        closed = False
        while not closed:
            # Each write releases the GIL, which is slow to come back. So one takes all the lines that wait.
            items = [self._queue.get(), *(self._queue.get() for _ in range(self._queue.qsize()))]
            lines = [item for item in items if isinstance(item, bytes)]
            if closed := b"" in lines:
                del lines[lines.index(b"") :]
            try:
                self._write_all(memoryview(b"".join(lines)))
            except BrokenPipeError:
                closed = True
            for item in items:
                if isinstance(item, Flag):
                    item.set()
        stay_in(self._pid)
        _close(self._input)
        self._mute = True
        while not self._queue.empty():
            if isinstance(waiter := self._queue.get(), Flag):
                waiter.set()

    def _write_all(self, rest: memoryview) -> None:
        while rest:
            stay_in(self._pid)
            try:
                rest = rest[os.write(self._input, rest) :]
            except BlockingIOError:
                self._await(self._input, None)

    def _await(self, fd: int, milliseconds: int | None) -> bool:
        """Wait until the steward's input takes more, or its output has more. Report whether it does."""
        reading = fd == self._output
        try:
            if not hasattr(select, "poll"):  # eventlet removes it
                seconds = None if milliseconds is None else milliseconds / 1000
                return any(select.select([fd] if reading else [], [] if reading else [fd], [], seconds))
            poll = select.poll()
            poll.register(fd, select.POLLIN if reading else select.POLLOUT)
            return bool(poll.poll(milliseconds))
        finally:
            stay_in(self._pid)

    def read(self, milliseconds: int) -> list[list[str]] | None:
        """Return the whole lines that arrive first, none after a timeout, or None at the end."""
        if not self._await(self._output, max(milliseconds, 0)):
            return []
        chunk = os.read(self._output, 1 << 16)
        if not chunk:
            return None
        self._partial += chunk
        if b"\n" not in chunk:
            return []
        *lines, self._partial = self._partial.split(b"\n")
        return [_line.decode(bytes(line)) for line in lines]

    def kill(self) -> None:
        self._child.kill()

    def end(self) -> int:
        """Kill the process if it still runs, and return its exit status."""
        self.close_input()
        self.kill()
        _close(self._output)
        status = self._child.wait()
        self._writer.join()
        return status
