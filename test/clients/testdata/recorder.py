"""Makes each block of lead or lock append its token, and then the word end, to a file in the folder LOCKS."""

import contextlib
import os
from collections.abc import Callable, Iterator
from typing import Any

import veche


def recording(call: Callable[..., Any]) -> Callable[..., Any]:
    @contextlib.contextmanager
    def recorded(steward: veche.Steward, name: str, **options: Any) -> Iterator[veche.Term]:
        path = os.path.join(os.environ["LOCKS"], name)
        with call(steward, name, **options) as term, open(path, "a") as file:
            print(term.token, file=file, flush=True)
            try:
                yield term
            finally:
                print("end", file=file)

    return recorded


veche.Steward.lead, veche.Steward.lock = recording(veche.Steward.lead), recording(veche.Steward.lock)
