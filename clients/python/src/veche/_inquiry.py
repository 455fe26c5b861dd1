"""A read that needs no term."""

from __future__ import annotations

from collections.abc import Callable

from ._errors import OutcomeUnknown
from ._link import Link, Request
from ._state import State


def asking(state: State, send: Callable[[Link], Request]) -> Callable[[], list[str] | None]:
    """Return a poll function that sends a request once a steward runs. state.inquiries is its signal."""
    request: Request | None = None

    def poll() -> list[str] | None:
        nonlocal request
        state.check_open()
        if not request and state.link and not state.link.lost:
            request = send(state.link)
            request.changed = state.inquiries
        if not request or not request.answered:
            return None
        if isinstance(request.error, OutcomeUnknown):
            raise TimeoutError(str(request.error))
        if request.error:
            raise request.error
        return request.words

    return lambda: state.call(poll)
