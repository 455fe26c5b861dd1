"""An application that meets an outage. It does what runOutage in Go does."""

import asyncio
import contextlib
import itertools
import sys
import threading
import time

import veche

kind, count, place = sys.argv[1], int(sys.argv[2]), sys.argv[3]
steward = veche.Steward(**{"store" if "://" in place else "endpoints": place})
begun, ended = itertools.count(1), itertools.count(1)
STEP = 5


def note(counter: itertools.count, text: str) -> None:
    if next(counter) % count == 0:
        print(text, flush=True)


async def task(name: str) -> None:
    while True:
        with contextlib.suppress(veche.Deposed):
            async with steward.lead(name):
                note(begun, "all have begun")
                try:
                    await asyncio.Event().wait()
                finally:
                    note(ended, "all have ended")


async def tasks() -> None:
    await asyncio.gather(*(task(f"job-{n}") for n in range(count)))


def thread(name: str) -> None:
    while True:
        with steward.lead(name) as term:
            note(begun, "all have begun")
            while kind == "steps" and not term.ended.is_set():
                if term.remaining() > STEP:
                    time.sleep(STEP)
                else:
                    print("the step does not fit", flush=True)
                    term.ended.wait(1)
            term.ended.wait()
            note(ended, "all have ended")


if kind == "tasks":
    asyncio.run(tasks())
for n in range(count):
    threading.Thread(target=thread, args=[f"job-{n}"]).start()
threading.Event().wait()
