"""Why a job has ended, in the words of the line done."""

from __future__ import annotations

from signal import SIGINT, SIGTERM

from ._errors import Closed

FINISHED, STOPPED, DECLINED = ("finished",), ("stopped",), ("declined",)

# What the handlers of signals commonly pass to sys.exit.
_PLANNED_CODES = (None, 0, SIGTERM, 128 + SIGTERM, 128 + SIGINT)


def of_block(error: object) -> tuple[str, ...]:
    """Return the reason for what has left a block. An exception's text is left out, as it may be secret."""
    if error is None:
        return FINISHED
    if isinstance(error, SystemExit):
        planned = error.code in _PLANNED_CODES
    else:  # interrupts and cancellations are no Exception
        planned = isinstance(error, Closed) or not isinstance(error, Exception)
    kind = type(error).__name__
    return ("stopped", f"it was stopped by {kind}") if planned else ("failed", f"the job raised {kind}")
