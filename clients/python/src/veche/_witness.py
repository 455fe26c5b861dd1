"""The setting witness. It reaches the steward in a variable, since it may contain a password."""

from __future__ import annotations

import os
from collections.abc import Sequence

from ._errors import Refused

_VARIABLE = "VECHE_WITNESS"
# These flags say where the elections are held. Beside any of them, the steward ignores the variable.
_SOURCES = ("--witness", "--peers", "--join", "--endpoints", "--local")


def variables(witness: str | None, flags: Sequence[str]) -> dict[str, str]:
    """Return the variables that name the witness. Raise if a steward with these flags would ignore it."""
    if not isinstance(witness, (str, type(None))):
        raise TypeError(f"witness must be a string, not {type(witness).__name__}")
    source = _source(flags)
    if witness and source:
        raise Refused(f"witness cannot be combined with {source}, or with the argument that stands for it")
    return {} if source else {_VARIABLE: witness or os.environ.get(_VARIABLE) or ""}


def is_used(flags: Sequence[str], given: dict[str, str]) -> bool:
    """Report whether a steward with these flags and variables uses a witness."""
    return _source(flags) == "--witness" or bool(given.get(_VARIABLE))


def _source(flags: Sequence[str]) -> str | None:
    names = (flag.partition("=")[0] for flag in flags if flag != "--local=false")
    return next((name for name in names if name in _SOURCES), None)
