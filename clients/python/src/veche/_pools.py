"""Wrappers around the two ways into a pool of threads, since nothing in Python leads from a block to those.

asyncio, Django, APScheduler and most others call ThreadPoolExecutor.submit. FastAPI calls anyio's run_sync.
Outside a block, a wrapper only passes the call on. It has no state and no lock, so a fork does not harm it.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import socket
import sys
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from ._abandoned import blocks, enclosing, note

# Marks a wrapper. One that another package puts around it with functools.wraps or wrapt shows the mark too.
_MARK = "_veche_watches"


def watch() -> None:
    """Put the wrappers in place. Each block calls this, since another package may have taken them off."""
    with contextlib.suppress(RuntimeError):  # the main thread has ended, so no pool can be made any more
        _wrap(importlib.import_module("concurrent.futures.thread").ThreadPoolExecutor, "submit", _submit)
    if sys.modules.get("anyio"):
        _wrap(importlib.import_module("anyio.to_thread"), "run_sync", _run_sync)


def _wrap(owner: object, name: str, make: Callable[[Any], Any]) -> None:
    if not hasattr(plain := getattr(owner, name), _MARK):
        wrapper = functools.wraps(plain)(make(plain))
        setattr(wrapper, _MARK, True)
        setattr(owner, name, wrapper)


def _submit(plain: Callable[..., Any]) -> Callable[..., Any]:
    def submit(*args: Any, **kwargs: Any) -> Any:
        call = plain(*args, **kwargs)
        if blocks.get() and (owners := enclosing()) and isinstance(call, Future) and not _resolves(args[1]):
            note(call, owners)
        return call

    return submit


def _resolves(function: object) -> bool:
    """Report whether asyncio makes the call to look a name up. That has no effect after the block."""
    return function is socket.getaddrinfo or function is socket.getnameinfo


def _run_sync(plain: Callable[..., Any]) -> Callable[..., Any]:
    async def run_sync(func: Callable[..., object], *args: Any, **options: Any) -> Any:
        if not blocks.get() or not (owners := enclosing()):
            return await plain(func, *args, **options)
        call: Future[None] = Future()
        note(call, owners)

        def work() -> object:
            if not call.set_running_or_notify_cancel():
                return None  # it was cancelled before it began
            try:
                return func(*args)
            finally:
                call.set_result(None)

        try:
            return await plain(work, **options)
        finally:
            call.cancel()

    return run_sync
