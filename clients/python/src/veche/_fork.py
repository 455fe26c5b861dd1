"""What becomes of a steward in a forked child."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Sequence

# The flags of veche elect that only a voter takes: those with a value, and those without.
_VOTER_FLAGS = (
    "--peers",
    "--join",
    "--data-dir",
    "--listen-client",
    "--listen-peer",
    "--listen-http",
    "--advertise-client",
    "--advertise-peer",
    "--http-hosts",
    "--cluster-token",
    "--election-timeout",
    "--heartbeat",
)
_VOTER_SWITCHES = ("--life-lanes", "--insecure-i-understand", "--ephemeral")


def child_command(command: Sequence[str]) -> list[str]:
    """Return the command of a forked child's steward, given that of its parent's.

    If the voter has a client port, the child's steward uses that, and the voter stays with the parent.
    Otherwise the steward has the same settings, and shares the candidate by itself.
    """
    kept: list[str] = []
    voter: dict[str, str] = {}
    words = iter(command)
    for word in words:
        flag, equals, value = word.partition("=")
        if flag in _VOTER_FLAGS:
            voter[flag] = value if equals else next(words, "")
        elif flag in _VOTER_SWITCHES:
            voter[flag] = value
        else:
            kept.append(word)
    # With --endpoints, a steward would refuse the cluster of a witness once that has begun again.
    if "--ephemeral" in voter or not voter.get("--listen-client"):
        return list(command)
    return [*kept, "--endpoints=" + voter["--listen-client"]]


# What a child must do before it starts a steward, and the process that has last done so.
resets: list[Callable[[], None]] = []
_reset_in = {"pid": os.getpid()}


def catch_up() -> None:
    """Carry out the resets, if this process was forked by C code that has skipped Python's hooks."""
    if _reset_in["pid"] != os.getpid():
        for reset in resets:
            reset()
        _hooks_ran()


def _hooks_ran() -> None:
    _reset_in["pid"] = os.getpid()


os.register_at_fork(after_in_child=_hooks_ran)


def stay_in(pid: int) -> None:
    """Block forever unless this is the process pid. The package's threads call it after each wait.

    Under gevent, threads are greenlets, which a fork copies. The copies must not touch the parent's
    steward, not even in a `finally`.
    """
    if os.getpid() != pid:
        threading.Event().wait()
