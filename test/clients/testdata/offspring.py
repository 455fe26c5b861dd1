"""A master whose job starts processes in the ordinary ways. Each notes its steps under its own name.

A line on its input says what the job does once it is told to end: "leave", or "hang" with the GIL.
"""

import ctypes
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
from multiprocessing import shared_memory

import veche

SPAWN, SERVER = multiprocessing.get_context("spawn"), multiprocessing.get_context("forkserver")


def worker(name: str) -> list[str]:
    return ["sh", "-c", "while echo $0 >>steps; do sleep 0.05; done", name]


def work(name: str) -> None:
    while True:
        with open("steps", "a") as steps:
            print(name, file=steps)
        time.sleep(0.05)


def work_in_a_lock(name: str) -> None:
    with veche.Steward(endpoints=sys.argv[-1], ttl=600) as own:
        if name == "locked":
            with own.lead("earlier"):
                subprocess.Popen(worker("unlocked"))
        with own.lead(name):
            if name == "locked":
                SPAWN.Process(target=work_in_a_lock, args=["nested"]).start()
            work(name)


def lead() -> None:
    with veche.Steward(endpoints=sys.argv[-1], ttl=4) as steward:
        with steward.lead("first"):
            subprocess.Popen(worker("earlier"))
            SERVER.Process(target=int).start()
        with steward.lead("job") as term:
            term.popen(["sh", "workers"])
            SERVER.Process(target=work, args=["served"]).start()
            SPAWN.Process(target=work_in_a_lock, args=["locked"]).start()
            subprocess.Popen(worker("session"), start_new_session=True)
            subprocess.Popen(
                ["prlimit", "--locks=unlimited", sys.executable, __file__, "exempt", sys.argv[-1]]
            )
            how = sys.stdin.readline()
            term.ended.wait()
            if how == "hang\n":
                ctypes.PyDLL(None).sleep(600)
        print("left", file=sys.stderr, flush=True)
        sys.stdin.read()


def segment_of_multiprocessing() -> str:
    return shared_memory.SharedMemory(create=True, size=1).name


def segment_of_joblib() -> str:
    """Make a folder as joblib does for its arrays, which needs no numpy."""
    from joblib.externals.loky.backend import resource_tracker

    folder = tempfile.mkdtemp(dir="/dev/shm")
    resource_tracker.register(folder, "folder")
    return os.path.basename(folder)


def share() -> None:
    segment = {"multiprocessing": segment_of_multiprocessing, "joblib": segment_of_joblib}[sys.argv[2]]
    with veche.Steward(endpoints=sys.argv[-1], ttl=4) as steward, steward.lead("job"):
        print(segment(), flush=True)
        sys.stdin.read()


if __name__ == "__main__":
    {"lead": lead, "share": share, "exempt": lambda: work_in_a_lock("exempt")}[sys.argv[1]]()
