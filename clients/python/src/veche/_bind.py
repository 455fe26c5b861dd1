"""Holding a new process back until the steward has bound it to its term."""

from __future__ import annotations

import _socket  # gevent and eventlet leave it alone, so no other greenlet runs in the child
import contextlib
import fcntl
import os
import resource
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from . import _line
from ._errors import Deposed

_RLIMIT_LOCKS = 10  # the module resource has no name for it
_ANSWER_MAX = 256
_NOT_STARTED = "the term or its steward has ended, and the program was not started"


class Unavailable(Exception):
    """This process may not hold a child back. None was started."""


@dataclass
class Binding:
    """Carries out the line bind for one program.

    Popen returns only after the exec, and may block all greenlets until then. So the child itself talks to
    the steward. It takes no lock, which another thread could have held at the fork.
    """

    address: str
    term: tuple[str, str]  # the election and the token
    seconds: float  # for each answer

    def start(self, args: Any, options: dict[str, Any], tag: str) -> subprocess.Popen[Any]:
        """Start a program like Popen, or raise Deposed without having run it."""
        own: Callable[[], object] | None = options.get("preexec_fn")

        def before_exec() -> None:
            if not self._ask(connection, tag):
                os._exit(1)
            if own:
                own()

        with contextlib.closing(self._connect()) as connection:
            held: dict[str, Any] = {**options, "preexec_fn": before_exec}
            try:
                child: subprocess.Popen[Any] = subprocess.Popen(args, **held)
            except RuntimeError as error:
                if "preexec_fn not supported" in str(error):  # in a subinterpreter
                    raise Unavailable(error) from error
                raise
            if _may_run(connection):
                return child
        with child:
            raise Deposed(_NOT_STARTED)

    def _connect(self) -> _socket.socket:
        try:
            with contextlib.closing(_socket.socket(_socket.AF_UNIX)) as first:
                first.settimeout(self.seconds)
                first.connect("\0" + self.address)
                # The child replaces the descriptors below 3 before it asks.
                return _socket.socket(fileno=fcntl.fcntl(first.fileno(), fcntl.F_DUPFD_CLOEXEC, 3))
        except ConnectionError:
            raise Deposed(_NOT_STARTED) from None
        except PermissionError as error:
            raise Unavailable(error) from error

    def _ask(self, connection: _socket.socket, tag: str) -> bool:
        """Report in the child whether it may run. It marks itself, since it may be another user's by now."""
        connection.settimeout(self.seconds)
        with contextlib.suppress(OSError, IndexError):  # the steward refuses, is stopped, or has died
            connection.sendall(_line.encode("mark", *self.term), _socket.MSG_NOSIGNAL)
            mark = int(connection.recv(_ANSWER_MAX).split()[1])
            with contextlib.suppress(OSError, ValueError, OverflowError):  # the steward then warns
                resource.setrlimit(_RLIMIT_LOCKS, (mark, resource.getrlimit(_RLIMIT_LOCKS)[1]))
            line = _line.encode("program", *self.term, str(os.getpid()), tag)
            connection.sendall(line, _socket.MSG_NOSIGNAL)
            connection.recv(1, _socket.MSG_PEEK)
        return _may_run(connection)


def _may_run(connection: _socket.socket) -> bool:
    """Report whether the answer run has come. It stays unread and none follows, so parent and child agree."""
    try:
        connection.shutdown(_socket.SHUT_RDWR)
        return connection.recv(_ANSWER_MAX, _socket.MSG_PEEK).split()[:1] == [b"run"]
    except OSError:
        return False
