"""A plugin for pytest that gives kazoo's own tests the members of the Go test in place of ZooKeeper.

It writes lines to the descriptor 3: "stop N" and "run N", which a line on the descriptor 4 confirms,
and "passed NAME", "failed NAME" or "skipped NAME" for each test. MEMBERS has the addresses.
"""

import os
import signal
import time
from collections.abc import Generator

import kazoo.testing.harness
import pytest
from kazoo.protocol.connection import ConnectionHandler

HANG = 120  # seconds for one test


def tell(line: str) -> None:
    os.write(3, f"{line}\n".encode())


class Member:
    def __init__(self, number: int, address: str) -> None:
        self.number, self.address, self.running = number, address, True
        self.client_port = int(address.rpartition(":")[2])

    def run(self) -> None:
        self._ask("run")
        self.running = True

    def stop(self) -> None:
        self._ask("stop")
        self.running = False

    def _ask(self, verb: str) -> None:
        tell(f"{verb} {self.number}")
        os.read(4, 1)


class Cluster(list[Member]):
    def start(self) -> None:
        for member in self:
            member.run()


cluster = Cluster(Member(*each) for each in enumerate(os.environ["MEMBERS"].split(",")))
kazoo.testing.harness.get_global_cluster = lambda: cluster

log_in = ConnectionHandler._authenticate_with_sasl


def log_in_after_first_request(connection: ConnectionHandler, host: str, timeout: float) -> None:
    """Fixes the order of two of kazoo's threads, with any server.

    Its tests expect that start() reports a failed login. It does so only if it has queued
    its first request by then.
    """
    while not connection.client._queue and not connection.client._stopped.is_set():
        time.sleep(0.001)
    log_in(connection, host, timeout)


ConnectionHandler._authenticate_with_sasl = log_in_after_first_request


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call() -> Generator[None, None, None]:
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("the test hangs"))
    signal.alarm(HANG)
    yield
    signal.alarm(0)


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    if report.when == "call" or not report.passed:
        tell(f"{report.outcome} {report.nodeid}")
