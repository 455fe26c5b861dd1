"""Tests of Term.popen, with the service at ENDPOINT. They need Linux and root."""

from __future__ import annotations

import concurrent.futures
import importlib.util
import os
import signal
import subprocess
import tempfile
import unittest
from typing import Any

import veche
from test_steward import application, start

LIMITS, MARKED = ["cat", "/proc/self/limits"], r"file locks +\d{19}"


def output(term: veche.Term, args: Any, **options: Any) -> str:
    return term.popen(args, stdout=subprocess.PIPE, text=True, **options).communicate()[0]


class Programs(unittest.TestCase):
    def test_like_popen(self) -> None:
        """Goal: the wait for the mark changes nothing for a program or its caller."""
        with start() as steward, steward.lead("popen") as term, tempfile.TemporaryFile() as file:
            self.assertRaises(FileNotFoundError, term.popen, ["no-such-program"])
            self.assertRaises(PermissionError, term.popen, [os.devnull])
            self.assertRaises(FileNotFoundError, term.popen, ["true"], cwd="no-such-directory")
            self.assertRaises(subprocess.SubprocessError, term.popen, ["true"], preexec_fn=lambda: 1 / 0)
            script = ["name", "-c", "echo $$ $0 $A; ls /proc/$$/fd; true"]
            options = {"executable": "/bin/sh", "env": {"A": "b"}, "pass_fds": [file.fileno()]}
            child = term.popen(script, stdout=subprocess.PIPE, text=True, **options)
            want = [str(child.pid), "name", "b", "0", "1", "2", str(file.fileno())]
            self.assertCountEqual(child.communicate()[0].split(), want)

    def test_threads(self) -> None:
        """Goal: programs that start at once are all marked, and leave no descriptor behind."""
        with start() as steward, steward.lead("popen") as term:
            before = len(os.listdir("/dev/fd"))
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                for limits in pool.map(lambda _: output(term, LIMITS), range(32)):
                    self.assertRegex(limits, MARKED)
            self.assertLess(len(os.listdir("/dev/fd")), before + 8)  # the life lanes may come meanwhile

    def test_another_user(self) -> None:
        """Goal: a program of another user is marked. Method: a steward that may not set its limits."""
        with tempfile.TemporaryDirectory() as directory:
            with open(wrapper := directory + "/veche", "w") as script:
                program = veche._executable.find(None)
                script.write(f'#!/bin/sh\nexec setpriv --bounding-set=-sys_resource "{program}" "$@"')
            os.chmod(wrapper, 0o700)
            with start(program=wrapper) as steward, steward.lead("popen") as term:
                self.assertRegex(output(term, LIMITS, user=65534), MARKED)

    def test_stopped_steward(self) -> None:
        """Goal: without an answer, popen raises when the term ends, and the program has not run."""
        with start(ttl=4) as steward, steward.lead("popen.stopped") as term, tempfile.TemporaryFile() as file:
            process = term._held.link.process._child
            process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, process.pid, os.WSTOPPED)
            self.assertRaises(veche.Deposed, term.popen, ["echo"], stdout=file)
            process.send_signal(signal.SIGCONT)
            self.assertEqual(file.tell(), 0)

    def test_awkward_applications(self) -> None:
        """Goal: a program is marked if Popen blocks all greenlets, and if descriptor 0 is free."""
        for first in "from gevent import monkey; monkey.patch_all(subprocess=False)", "os.close(0)":
            code = f"""{first}
with veche.Steward(**PLACE, ttl=30) as steward, steward.lead("popen") as term:
    term.popen({LIMITS}, stdin={subprocess.DEVNULL}).wait()"""
            if "gevent" in first and not importlib.util.find_spec("gevent"):
                continue  # the newest Python may have none yet
            with self.subTest(first), application(code) as program:
                self.assertRegex(program.communicate()[0], MARKED)


if __name__ == "__main__":
    unittest.main()
