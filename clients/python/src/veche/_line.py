"""The lines of the protocol, and their limits."""

from __future__ import annotations

from urllib.parse import quote_from_bytes, unquote_to_bytes

LINE_MAX = 16 << 20
NAME_MAX = 1 << 10
VALUE_MAX = 64 << 10
PRIORITY_MAX = (1 << 63) - 1
# A key and its value fit into a line even if every byte is escaped.
PUT_MAX = LINE_MAX // 3 - 2 * NAME_MAX

_PLAIN = bytes(range(ord("!"), ord("~") + 1)).replace(b"%", b"")


def _bytes(word: str) -> bytes:
    return word.encode("utf-8", "surrogateescape")


def _is_plain(text: str) -> bool:
    return text.isascii() and text.isprintable() and "%" not in text


def encode(*words: str) -> bytes:
    """Return the line that consists of words, with its newline."""
    line = " ".join(words)
    if all(words) and line.count(" ") == len(words) - 1 and _is_plain(line):  # the same, but much faster
        return line.encode() + b"\n"
    return " ".join(quote_from_bytes(_bytes(word), _PLAIN) or "%" for word in words).encode() + b"\n"


def decode(line: bytes) -> list[str]:
    """Return the words of a line. Bytes that are not UTF-8 become surrogates, as in file names."""
    if b"%" not in line and line.isascii():
        return [word.decode() for word in line.split()]
    return [
        "" if word == b"%" else unquote_to_bytes(word).decode("utf-8", "surrogateescape")
        for word in line.split()
    ]


def check(what: str, word: object, least: int, most: int) -> int:
    """Return the size of a word in bytes. Raise unless it is a string of an allowed size."""
    if not isinstance(word, str):
        raise TypeError(f"{what} must be a str, not {type(word).__name__}")
    size = len(_bytes(word))
    if not least <= size <= most:
        raise ValueError(f"{what} has {size} bytes; it must have {least} to {most}")
    return size


def rank(priority: object, spread: object) -> tuple[str, ...]:
    """Return the words of compete for these arguments of lead, or none if campaign is meant."""
    if not isinstance(spread, bool):
        raise TypeError(f"spread must be a bool, not {type(spread).__name__}")
    if priority is None:
        return ("0", "1") if spread else ()
    if not isinstance(priority, int) or isinstance(priority, bool):
        raise TypeError(f"the priority must be an int, not {type(priority).__name__}")
    if not 0 <= priority <= PRIORITY_MAX:
        raise ValueError(f"the priority is {priority}; it must be from 0 to {PRIORITY_MAX}")
    return str(int(priority)), str(int(spread))
