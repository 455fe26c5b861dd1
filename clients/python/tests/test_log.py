"""Tests of the steward's log."""

from __future__ import annotations

import contextlib
import io
import logging
import os
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable, Iterator
from unittest import mock

import veche
from test_local import scripted
from test_locks import HANG, take

TALKING = """#!/bin/sh
echo log warn 100%25s%20early why a%20b%0A%FF empty %
echo hello 1 3600000 100
while read -r _; do :; done
echo log info quiet
echo log error late
echo fatal broken
"""
SLOW = """#!/bin/sh
echo hello 1 3600000 100
while read -r verb number; do
    [ "$verb" != ask ] || echo "valid $number 0"
    [ "$verb $number" != "ask 1" ] || { sleep 0.2; echo log warn last; }
done
"""
TALKED = [
    r'100%s early why="a b\n\udcff" empty=""',
    "late",
    "the steward has failed while it was being closed: broken",
]


def run(code: str, *args: object) -> tuple[str, str]:
    """Return the standard output and error of a program, whose limits outlast a stall of the machine."""
    head = "import logging, os, sys, threading, time, veche\n"
    head += "veche._exit._CATCH_UP_MAX = veche._log.FLUSH_MAX = veche._log._HANDLER_MAX = 60\n"
    command = [sys.executable, "-c", head + code, *map(str, args)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=2 * HANG)
    assert done.returncode == 0, done
    return done.stdout, done.stderr


class Programs(unittest.TestCase):
    def test_without_set_up(self) -> None:
        """Goal: warnings and errors are printed once, from before hello to after the close."""
        with scripted(TALKING) as program:
            _, errors = run("veche.Steward(program=sys.argv[1]).close()", program)
        self.assertEqual(errors.splitlines(), TALKED)

    def test_exit_without_close(self) -> None:
        """Goal: the exit waits for events that are under way. Method: one follows the answer to an ask."""
        with scripted(SLOW) as program:
            self.assertEqual(run("veche.Steward(program=sys.argv[1])", program), ("", "last\n"))

    def test_each_event_once(self) -> None:
        """Goal: a slow handler gets the last term's events, and standard error none. Method: try each end."""
        code = """
logging.basicConfig(level=logging.DEBUG, stream=sys.stdout)
logging.root.handlers[0].addFilter(lambda _: not time.sleep(0.05))
steward = veche.Steward(local=True, name="a", ttl=600, args=["--log-level=debug"])
with steward.lead("job"):
    """
        for end in "steward.close()", "pass\nsteward.close()":
            with self.subTest(end):
                output, errors = run(code + end)
                self.assertRegex(output, r"DEBUG:veche.steward:elected candidate=a election=job token=\d+\n")
                for event in "elected", "term ended":
                    self.assertEqual((output.count(event), errors.count(event)), (1, 0), output + errors)

    def test_log_format(self) -> None:
        """Goal: with --log-format, the log stays on standard error."""
        output, errors = run("""
logging.basicConfig(level=logging.DEBUG, stream=sys.stdout)
args = ["--log-format=json", "--log-level=debug"]
with veche.Steward(local=True, ttl=600, args=args) as steward, steward.lead("job"):
    pass""")
        self.assertEqual((output, errors.count('"msg":"elected"')), ("", 1))


@contextlib.contextmanager
def handling(handle: Callable[[logging.LogRecord], object]) -> Iterator[None]:
    logger, handler = logging.getLogger("veche"), mock.Mock(level=0, handle=handle)
    logger.setLevel(logging.DEBUG)
    logger.addHandler(handler)
    try:
        with mock.patch("veche._supervisor.FLUSH_MAX", HANG):
            yield
    finally:
        logger.removeHandler(handler)
        logger.setLevel(logging.NOTSET)


class Handlers(unittest.TestCase):
    def test_blocked(self) -> None:
        """Goal: a blocked handler stops neither terms nor a restart, and what it misses is counted."""
        records, resume = [], threading.Event()
        blocked = handling(lambda record: (resume.wait(), records.append(record)))
        short_queue, args = mock.patch("veche._log._QUEUE_MAX", 20), ["--log-level=debug"]
        with blocked, short_queue, veche.Steward(local=True, ttl=600, args=args) as steward:
            try:
                steward._state.link.process.kill()
                tokens = [take(steward.lead("job", timeout=HANG)) for _ in range(50)]
            finally:
                resume.set()
        elected = [record.veche["token"] for record in records if record.msg.startswith("elected")]
        self.assertEqual(elected[0], str(tokens[0]))
        self.assertLess(len(elected), 50)
        self.assertRegex("\n".join(record.msg for record in records), r"dropped \d+ events")

    def test_failing(self) -> None:
        """Goal: a handler's exception is shown, and later events still arrive before close returns."""
        errors = io.StringIO()
        with handling(lambda _: 1 / 0), contextlib.redirect_stderr(errors), scripted(TALKING) as program:
            veche.Steward(program=program).close()
        self.assertEqual(errors.getvalue().count("ZeroDivisionError"), 4)


class Fork(unittest.TestCase):
    def test_waits_for_a_handler(self) -> None:
        """Goal: a child inherits no lock of a handler's stream. Method: fork while a handler holds one."""
        stream, writing = threading.Lock(), threading.Event()

        def write(_: logging.LogRecord) -> None:
            with stream:
                writing.set()
                time.sleep(0.1)

        patient = mock.patch("veche._log._HANDLER_MAX", HANG)
        with patient, handling(write), scripted(TALKING) as program, veche.Steward(program=program):
            self.assertTrue(writing.wait(HANG))
            if (child := os.fork()) == 0:
                os._exit(stream.locked())
            self.assertEqual(os.waitpid(child, 0)[1], 0)


if __name__ == "__main__":
    unittest.main()
