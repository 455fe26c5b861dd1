"""Checking the types of settings, which often come from the environment as strings."""

from __future__ import annotations

_TRUE = ("1", "t", "true", "y", "yes", "on", "enable", "enabled")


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
