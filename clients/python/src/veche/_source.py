"""The settings of a store or a witness. They reach the steward in variables, since a URL has a password."""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence

from ._errors import Refused

_STORE, _WITNESS = "VECHE_STORE", "VECHE_WITNESS"
# These flags say where the elections are held. Beside any of them, the steward ignores the variables.
_SOURCES = ("--store", "--witness", "--peers", "--join", "--endpoints", "--local")


def variables(store: str | None, witness: str | None, flags: Sequence[str]) -> dict[str, str]:
    """Return the variables that name the store or witness. Raise if these flags do not allow its use."""
    for setting, kind in ("store", type(store)), ("witness", type(witness)):
        if not issubclass(kind, (str, type(None))):
            raise TypeError(f"{setting} must be a string, not {kind.__name__}")
    source = _source(flags)
    if store == "":
        raise Refused("store is empty; give the URL of PostgreSQL, or None")
    if store and witness:
        raise Refused("give either store or witness")
    if (store or witness) and source:
        setting = "store" if store else "witness"
        raise Refused(f"{setting} cannot be combined with {source}, or with the argument that stands for it")
    given = {}
    if not source:
        given[_STORE] = "" if witness else store or os.environ.get(_STORE) or ""
        given[_WITNESS] = "" if given[_STORE] else witness or os.environ.get(_WITNESS) or ""
    return given


def refuse_unknown(settings: Collection[str]) -> None:
    """Raise if there is any such setting. For one that was removed, name what replaces it."""
    for name in settings:
        if name in ("ephemeral", "expect", "dns_delay"):
            raise Refused(
                f"{name} was removed, so take it out. Use store with PostgreSQL, witness on Kubernetes, "
                "or fixed addresses in peers. CHANGELOG.md has the steps, and says when all candidates must "
                "stop first"
            )
        if name == "witness_name":
            raise Refused(
                "witness_name was removed. Take it out once no candidate has PostgreSQL as its witness; "
                "CHANGELOG.md has the steps of that move to the store"
            )
        raise TypeError(f"Steward has no setting {name!r}")


def implied(flags: Sequence[str], given: dict[str, str]) -> list[str]:
    """Return the flag that shows a store or a witness in the given variables."""
    words = [f"--store=${_STORE}"] if given.get(_STORE) else []
    if _source(flags) == "--witness" or given.get(_WITNESS):
        words.append("--ephemeral")
    return words


def _source(flags: Sequence[str]) -> str | None:
    names = (flag.partition("=")[0] for flag in flags if flag != "--local=false")
    return next((name for name in names if name in _SOURCES), None)
