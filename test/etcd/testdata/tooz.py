"""Runs the tests that Debian's python3-tooz brings, of locks and groups, with its driver for
etcd's JSON gateway. It prints a line for each that has passed. "kill" asks the test to kill the
leader, and a line of input says that it is dead.

    /usr/bin/python3 tooz.py HOST:PORT
"""
import os
import sys
import threading
import unittest

sys.path.pop(0)  # else this file is the module tooz
os.environ["TOOZ_TEST_URL"] = f"etcd3+http://{sys.argv[1]}?api_version=v3"
import etcd3gw
from etcd3gw.client import Etcd3Client

etcd3gw.client = Etcd3Client  # the function of this name does not know all that tooz gives it
from tooz.drivers.etcd3gw import Etcd3Lock
from tooz.tests.test_coordination import TestAPI


def acquire(lock, *args, unordered=Etcd3Lock.acquire, **options):
    """The driver may note that one thread has a lock before it notes that another has released it,
    and then forgets the lock. So it is noted again once the release has ended."""
    acquired = unordered(lock, *args, **options)
    if acquired:
        with lock._exclusive_access:
            lock._coord._acquired_locks.add(lock)
    return acquired


Etcd3Lock.acquire = acquire


def kill_leader():
    """The driver knows only one server: another one must lead."""
    host, port = sys.argv[1].split(":")
    client = Etcd3Client(host, int(port), api_path="/v3/")
    status = client.status()
    own = status["header"]["member_id"]
    if status["leader"] == own:
        other = next(member["ID"] for member in client.members() if member["ID"] != own)
        client.post(client.get_url("/maintenance/transfer-leadership"), json={"targetID": other})
    sys.stdout.write("kill\n")
    sys.stdout.flush()
    sys.stdin.readline()


class Result(unittest.TextTestResult):
    def startTest(self, test):
        super().startTest(test)
        if self.testsRun == 30:  # the tests go on meanwhile
            threading.Thread(target=kill_leader).start()

    def addSuccess(self, test):
        super().addSuccess(test)
        sys.stdout.write(f"passed: {test.id().split('.')[-1]}\n")
        sys.stdout.flush()


tests = unittest.defaultTestLoader.loadTestsFromTestCase(TestAPI)
sys.exit(not unittest.TextTestRunner(resultclass=Result).run(tests).wasSuccessful())
