"""The settings of a steward: their checks, and the command that they stand for."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence

from ._errors import Refused

_TRUE = ("1", "t", "true", "y", "yes", "on", "enable", "enabled")
_STORE, _WITNESS = "VECHE_STORE", "VECHE_WITNESS"
# These flags say where the elections are held. Beside any of them, the steward ignores the variables.
_SOURCES = ("--store", "--witness", "--peers", "--join", "--endpoints", "--local")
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
_VOTER_SWITCHES = ("--life-lanes", "--insecure-i-understand")


class Setting:
    """The flags and variables of a steward. A store or a witness is in a variable, since it may be secret."""

    def __init__(
        self, program: str, flags: Mapping[str, str | bool], args: Sequence[str], variables: Mapping[str, str]
    ) -> None:
        """A switch is True in flags. args are the application's own words, which override those."""
        self.program, self.flags, self.args, self.variables = (
            program,
            dict(flags),
            list(args),
            dict(variables),
        )
        self._given = {**flags, **flags_in(args)}
        self.source = next((flag for flag in _SOURCES if self._given.get(flag, False) is not False), "")
        self.kills_overdue = self._given.get("--kill-overdue") is True

    def choose(self, store: str | None, witness: str | None) -> None:
        """Use a store or a witness, by default that of the environment. Raise if a flag forbids it."""
        for setting, kind in ("store", type(store)), ("witness", type(witness)):
            if not issubclass(kind, (str, type(None))):
                raise TypeError(f"{setting} must be a string, not {kind.__name__}")
        if store == "":
            raise Refused("store is empty; give the URL of PostgreSQL, or None")
        if store and witness:
            raise Refused("give either store or witness")
        if (store or witness) and self.source:
            raise Refused(
                f"{'store' if store else 'witness'} cannot be combined with {self.source}, "
                "or with the argument that stands for it"
            )
        if not self.source:
            store = "" if witness else store or os.environ.get(_STORE)
            witness = "" if store else witness or os.environ.get(_WITNESS)
            self.variables.update({_STORE: store or "", _WITNESS: witness or ""})
            self.source = "--store" if store else "--witness" if witness else ""

    @property
    def votes(self) -> bool:
        """Whether the steward is a part of its cluster."""
        return self.source in ("--witness", "--peers", "--join")

    def command(self) -> list[str]:
        words = (flag if value is True else f"{flag}={value}" for flag, value in self.flags.items())
        return [self.program, "elect", "--stdio", *words, *self.args]

    def of_child(self) -> Setting:
        """Return the setting of a forked child.

        If the voter has a client port, the child's steward uses that, and the voter stays with the parent.
        Otherwise the steward has the same settings, and shares the candidate by itself.
        """
        # With --endpoints, a steward would refuse the cluster of a witness once that has begun again.
        if self.source == "--witness" or not (port := self._given.get("--listen-client")):
            return self
        args, words = [], iter(self.args)
        for word in words:
            if word in _VOTER_FLAGS:
                next(words, "")
            elif word.partition("=")[0] not in _VOTER_FLAGS + _VOTER_SWITCHES:
                args.append(word)
        flags = {flag: value for flag, value in self.flags.items() if flag not in _VOTER_FLAGS}
        return Setting(self.program, {**flags, "--endpoints": port}, args, self.variables)


def flags_in(args: Sequence[str]) -> dict[str, str | bool]:
    """Return the last value of each flag among an application's own words."""
    flags: dict[str, str | bool] = {}
    for word, following in zip(args, [*args[1:], ""]):
        flag, equals, value = word.partition("=")
        if flag in ("--local", "--kill-overdue"):
            flags[flag] = not equals or value in ("1", "t", "T", "true", "True", "TRUE")
        else:
            flags[flag] = value if equals else following
    return flags


def switch(name: str, value: object) -> bool:
    """Return the truth of a value. Raise for a text such as "false", which Python takes for true."""
    text = value.decode("latin-1") if isinstance(value, (bytes, bytearray)) else value
    if isinstance(text, str) and text and text.strip().lower() not in _TRUE:
        raise TypeError(f"{name} must be True or False, not {value!r}")
    return bool(value)


def duration(name: str, seconds: float | None) -> str | None:
    """Return a number of seconds as the value of a flag."""
    try:
        return None if seconds is None else f"{seconds:f}s"
    except (TypeError, ValueError):
        raise TypeError(f"{name} must be a number of seconds, not {seconds!r}") from None
