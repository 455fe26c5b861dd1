"""Takes a free lock some times, or with 0 leads until SIGTERM. The arguments are the store and that number."""

import signal
import sys
import time

import veche

turns = int(sys.argv[2])
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with veche.Steward(store=sys.argv[1]) as steward:
    for _ in range(max(turns, 1)):
        with steward.lead("job") as term:
            print(time.time_ns(), flush=True)
            if not turns:
                term.ended.wait()
