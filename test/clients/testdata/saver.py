"""Puts some values at once in one term, and prints for how many milliseconds. The arguments are their number and flags."""

import asyncio
import sys
import time

import veche


async def save(term: veche.Term) -> None:
    await asyncio.gather(*(term.aput(f"Python/{n}", "v" * 200) for n in range(int(sys.argv[1]))))


with veche.Steward(args=sys.argv[2:]) as steward, steward.lead("job") as term:
    began = time.monotonic()
    asyncio.run(save(term))
    assert not term.ended.is_set()
    print(round((time.monotonic() - began) * 1000))
