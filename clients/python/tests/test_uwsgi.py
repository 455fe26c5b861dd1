"""Tests under the real uWSGI, which forks its workers without Python's hooks."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest
from collections.abc import Iterator

import veche
from test_locks import HANG

# Each worker prints its token. The last line counts the threads that the workers are forked beside.
APP = """
import os, threading, uwsgi, veche

def say(text):
    os.write(2, f"{text}\\n".encode())

def work():
    with steward.lead("job") as term:
        say(f"token {term.token}")

uwsgi.post_fork_hook = lambda: threading.Thread(target=work, daemon=True).start()
with veche.Steward(local=True, ttl=600) as early:
    early.once("migration", lambda term: say("migrated"))
steward = veche.Steward(%s, ttl=600)
try:
    steward.master("job")
except RuntimeError as error:
    say(error)
application = lambda environ, start_response: []
say(f"threads {threading.active_count()}")
"""

VOTER = """
import logging, veche

logging.basicConfig(level=logging.INFO)
steward = veche.Steward(name="a", peers="a=%s", data_dir="data")
application = print
"""


def signals(task: pathlib.Path, field: str) -> set[int]:
    """Return the signals in a field of a thread's status."""
    bits = int(re.findall(field + r":\s*(\w+)", (task / "status").read_text())[0], 16)
    return {number for number in range(1, 32) if bits >> (number - 1) & 1}


class Server:
    def __init__(self, process: subprocess.Popen[bytes], log: pathlib.Path) -> None:
        self.process, self.log = process, log

    def expect(self, pattern: str, times: int) -> list[str]:
        deadline = time.monotonic() + HANG
        while len(found := re.findall(pattern, self.log.read_text())) < times:
            assert time.monotonic() < deadline, f"no {times} times {pattern!r} in:\n{self.log.read_text()}"
            time.sleep(0.02)
        return found

    def workers(self) -> list[pathlib.Path]:
        """Return the directories of the two latest workers in /proc."""
        pids = self.expect(r"spawned uWSGI worker \d.* \(pid: (\d+)", 2)
        return [pathlib.Path("/proc", pid) for pid in pids[-2:]]

    def await_handlers(self) -> None:
        """Wait until both workers handle signals. The master signals only once, and waits a minute."""
        deadline = time.monotonic() + HANG
        for worker in self.workers():
            while signal.SIGTERM not in signals(worker, "SigCgt"):
                assert time.monotonic() < deadline, f"{worker} does not start:\n{self.log.read_text()}"
                time.sleep(0.02)


@contextlib.contextmanager
def serving(app: str, *flags: str) -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as home, open(log := pathlib.Path(home, "log"), "a") as output:
        pathlib.Path(home, "app.py").write_text(app)
        command = ["uwsgi_python3", "--processes=2", "--socket=socket", "--wsgi-file=app.py", "--die-on-term"]
        command += ["--pythonpath", str(pathlib.Path(veche.__file__).parents[1]), *flags]
        with subprocess.Popen(command, cwd=home, stderr=output, start_new_session=True) as process:
            try:
                server = Server(process, log)
                server.expect("spawned uWSGI worker 2", 1)
                yield server
                server.await_handlers()
                deadline = time.monotonic() + HANG
                while process.poll() is None:  # uWSGI drops a signal that comes while it starts
                    assert time.monotonic() < deadline, f"uWSGI does not end:\n{log.read_text()}"
                    process.terminate()
                    time.sleep(0.2)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)


class Uwsgi(unittest.TestCase):
    def test_workers_are_forked_beside_no_thread(self) -> None:
        """Goal: with a Steward in a module, every worker leads, also after a reload, and none hangs."""
        with serving(APP % "local=True", "--master", "--enable-threads") as server:
            self.assertEqual(server.expect(r"threads (\d+)", 1), ["1"])
            server.expect(r"token \d+", 2)
            server.process.send_signal(signal.SIGHUP)
            server.expect(r"token \d+", 4)
            server.expect(r"migrated\nuWSGI is about to fork .* --lazy-apps", 2)
            self.assertNotRegex(server.log.read_text(), "NO MERCY|Traceback|give uWSGI")

    def test_first_worker_may_be_the_loader(self) -> None:
        """Goal: without a master, the process that has loaded gets its steward once it is a worker."""
        with serving(APP % "local=True", "--enable-threads") as server:
            self.assertEqual(server.expect(r"threads (\d+)", 1), ["1"])
            server.expect(r"token \d+", 2)

    def test_voter_needs_no_call(self) -> None:
        """Goal: a machine votes although no worker uses its steward. Method: nothing calls it."""
        with serving(VOTER % os.environ["PEER"], "--master", "--enable-threads") as server:
            server.expect("serving candidate=a", 1)

    def test_only_the_main_thread_takes_a_stop(self) -> None:
        """Goal: uWSGI's handler, which would hang on a thread of the package, cannot run there."""
        stops = {signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM}
        for flags in [], ["--lazy-apps"]:
            app = VOTER % os.environ["PEER"]
            with self.subTest(flags), serving(app, "--master", "--enable-threads", *flags) as server:
                server.expect("serving candidate=a", 1)
                server.expect("holds the peer port", 1)
                server.await_handlers()
                for worker in server.workers():
                    blocked = {}
                    for task in (worker / "task").iterdir():
                        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                            blocked[task.name] = signals(task, "SigBlk") & stops
                    self.assertEqual(blocked.pop(worker.name), set())
                    self.assertGreaterEqual(len(blocked), 4)
                    self.assertEqual(blocked, dict.fromkeys(blocked, stops))

    def test_warns_without_threads(self) -> None:
        """Goal: the flag that the package's threads need is named."""
        with serving("import veche\napplication = veche.Steward(local=True)", "--master") as server:
            server.expect("give uWSGI --enable-threads", 1)


if __name__ == "__main__":
    unittest.main()
