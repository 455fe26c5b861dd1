"""A master whose job starts the workers. A line on its input ends the job."""

import os
import subprocess
import sys

import veche

OUTSIDER = "while echo outsider >>steps; do sleep 0.05; done"
HEAP = b"x" * (int(os.environ.get("MASTER_MIB", "0")) << 20)

with veche.Steward(endpoints=sys.argv[1], ttl=4) as steward:
    with steward.lead("job") as term:
        term.popen(["sh", "workers"])
        term.popen(
            "setsid sh workers orphan &",
            shell=True,
        ).wait()
        subprocess.Popen(OUTSIDER, shell=True)
        if (line := sys.stdin.readline()) == "crash\n":
            raise RuntimeError("the job crashes")
    if line == "exit\n":
        os._exit(0)
    sys.stdin.read()
