"""Makes each block of lead append its token, and then the word end, to a file in the directory LOCKS."""

import contextlib
import os
from collections.abc import Iterator
from typing import Any

import veche

lead = veche.Steward.lead


@contextlib.contextmanager
def recorded(steward: veche.Steward, name: str, **options: Any) -> Iterator[veche.Term]:
    with lead(steward, name, **options) as term, open(os.path.join(os.environ["LOCKS"], name), "a") as file:
        print(term.token, file=file, flush=True)
        try:
            yield term
        finally:
            print("end", file=file)


veche.Steward.lead = recorded
