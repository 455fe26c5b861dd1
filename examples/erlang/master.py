#!/usr/bin/env python3
"""One of several processes is the master: the one that has created a key in Veche. The key lasts
as long as a lease that the master renews. Then another process creates it.

    python3 master.py KEY NAME HOST:PORT...

A master that cannot renew its lease is ended by the kernel, and has to be started again.
The programs that it has started are not stopped.
"""
import base64
import http.client
import json
import os
import signal
import sys
import threading
import time

TTL = 5  # seconds from the latest renewal to the end of the lease
MARGIN = 1  # seconds by which the work ends earlier
FAILURES = OSError, http.client.HTTPException, ValueError


def work(token):
    while True:
        print(name, "leads, token", token, flush=True)
        time.sleep(1)


def campaign():
    """Returns when this process is the master. Its token is larger than those of all before it."""
    while True:
        try:
            sent = time.monotonic()
            lease = post("lease/grant", {"TTL": TTL})["ID"]
            no_key = {"key": encode(key), "target": "CREATE", "create_revision": 0}
            put = {"key": encode(key), "value": encode(name), "lease": lease}
            answer = post("kv/txn", {"compare": [no_key], "success": [{"request_put": put}]})
            revision = int(answer["header"]["revision"])
            if answer.get("succeeded"):
                end_in_time(sent)
                threading.Thread(target=renew, args=[lease], daemon=True).start()
                return revision
            wait_for_delete(revision + 1)
        except FAILURES as error:
            print(endpoints[-1], repr(error), file=sys.stderr)
            time.sleep(1)


def wait_for_delete(revision):
    watch = {"key": encode(key), "start_revision": revision, "filters": ["NOPUT"]}
    try:
        for answer in stream("watch", {"create_request": watch}, timeout=60):
            if "events" in answer["result"] or "canceled" in answer["result"]:
                return
    except TimeoutError:
        pass  # the key may still exist, or the connection is dead


def renew(lease):
    while True:
        time.sleep(TTL / 5)
        try:
            sent = time.monotonic()
            if "TTL" not in post("lease/keepalive", {"ID": lease})["result"]:
                os._exit(1)  # the lease has ended
            end_in_time(sent)
        except FAILURES as error:
            print(endpoints[-1], repr(error), file=sys.stderr)


def end_in_time(sent):
    """Has the kernel end this process before the lease can end, unless it is called again.
    The server has renewed the lease after the time sent."""
    left = sent + TTL - MARGIN - time.monotonic()
    signal.setitimer(signal.ITIMER_REAL, max(left, 0.001))


def post(path, request):
    return next(stream(path, request, timeout=1))


def stream(path, request, timeout):
    """Yields the messages of the answer. After a failure it is another server's turn."""
    connection = http.client.HTTPConnection(endpoints[0], timeout=timeout)
    try:
        connection.request("POST", "/v3/" + path, json.dumps(request))
        for line in connection.getresponse():
            answer = json.loads(line)
            if "error" in answer or "code" in answer:
                raise OSError(line.decode())
            yield answer
        raise OSError("the answer has ended")
    except FAILURES:
        endpoints.append(endpoints.pop(0))
        raise
    finally:
        connection.close()


def encode(text):
    return base64.b64encode(text.encode()).decode()


if __name__ == "__main__":
    key, name, *endpoints = sys.argv[1:]
    work(campaign())
