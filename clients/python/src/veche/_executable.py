"""Finding the program veche."""

from __future__ import annotations

import os
import shutil
import signal
import sys

from ._errors import Error

_OWN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin", "veche")


def find(program: str | os.PathLike[str] | None) -> str:
    """Return the first of: the argument, VECHE_PROGRAM, the package's own program, veche on the path."""
    if named := program or os.environ.get("VECHE_PROGRAM"):
        return os.fspath(named)
    if os.access(_OWN, os.X_OK):
        return _OWN
    if shutil.which("veche"):
        return "veche"
    raise Error(
        "the program veche is neither in this package nor on the path. Install the program, or give its path"
        " in the argument program or in VECHE_PROGRAM; or install the package again without VECHE_PLATFORM,"
        " with --force-reinstall --no-cache-dir. See Veche's docs/start/install.md"
    )


def main() -> None:
    """Become the package's own program. This is the command veche of a virtual environment."""
    for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores them, which programs would inherit
        signal.signal(number, signal.SIG_DFL)
    os.execv(_OWN, [_OWN, *sys.argv[1:]])
