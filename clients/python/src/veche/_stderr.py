"""Finding the standard error that is still read after this process has been killed."""

from __future__ import annotations

import contextlib
import functools
import gc
import os
import sys


def lasting() -> int:
    """Return its descriptor. Pytest redirects 2 into a file, which it shows only if it lives to do so."""
    return _saved_by_pytest() if "_pytest.capture" in sys.modules else 2


@functools.cache
def _saved_by_pytest() -> int:
    """Return a copy of what the outermost capture has saved. Pytest has no call for that."""
    module = sys.modules["_pytest.capture"]
    with contextlib.suppress(AttributeError, OSError):  # another version of pytest
        kinds = module.FDCapture, module.FDCaptureBinary
        captures = [o for o in gc.get_objects() if issubclass(type(o), kinds)]
        captures = [c for c in captures if c.targetfd == 2 and not c.tmpfile.closed]
        for capture in captures:
            if not any(os.path.sameopenfile(capture.targetfd_save, c.tmpfile.fileno()) for c in captures):
                return os.dup(capture.targetfd_save)
    return 2
