"""Drives the package as test/clients/doc.go describes: with threads, or with --async in tasks."""

import asyncio
import contextlib
import json
import logging
import os
import sys
import threading
from collections.abc import Iterator

import veche
from veche._line import decode, encode

OUTCOMES = {veche.Deposed: "deposed", veche.OutcomeUnknown: "unknown", veche.Refused: "error"}
printing = threading.Lock()


def say(*words):
    with printing:
        sys.stdout.buffer.write(encode(*map(str, words)))
        sys.stdout.buffer.flush()


def show(verb, name, state):
    if isinstance(state, veche.View):
        if state.current:
            show(verb, name, state.state)
        else:
            say("stale", name)
    elif verb == "observe":
        say("members", name, *(word for member in state for word in member))
    else:
        say("value", name, *([] if state is None else [state]))


def show_readiness(label, readiness):
    say("readiness", label, *(["yes"] if readiness else ["no", readiness.reason]))


@contextlib.contextmanager
def reporting(name):
    try:
        yield
    except veche.Refused as error:
        say("failed", name, error)
    except veche.Closed:
        pass


@contextlib.contextmanager
def putting(name):
    try:
        yield
    except veche.Error as error:
        say("put", name, OUTCOMES[type(error)])
    else:
        say("put", name, "ok")


@contextlib.contextmanager
def inquiring(label: str) -> Iterator[list]:
    terms, words = [], []
    try:
        yield terms
    except veche.Refused as error:
        say("refused", label, error)
    except TimeoutError:
        say("unanswered", label)
    else:
        for t in terms:
            times = (round(time.timestamp() * 1000) if time else 0 for time in (t.since, t.until))
            words += [t.election, t.master, t.token, *times, t.reason or "", t.detail]
        say("terms", label, *words)


class Threads:
    def __init__(self, steward):
        self.steward = steward
        self.stops = {}  # by the command that calls them
        self.jobs = {}  # the latest term of each election, and the event that lets its job return

    def command(self, verb, name="", *args):
        if verb == "valid":
            say("valid", name, str(self.jobs[name][0].valid()).lower())
        elif verb == "deployed":
            say("deployed", name, str(self.steward.deployed()).lower())
        elif verb == "run":
            self.jobs[name][0].popen(["sleep", "600"])
        elif verb == "finish":
            self.jobs[name][1].set()
        elif verb in ("withdraw", "unobserve", "unfollow"):
            self.stops[verb, name]()
        elif verb in ("observe", "follow"):
            feed = getattr(self.steward, verb)(name)
            self.stops["un" + verb, name] = feed.close
            self.start(self.watch, verb, name, feed.views() if args else feed)
        else:
            self.start(getattr(self, verb), name, *args)

    def start(self, call, *args):
        threading.Thread(target=call, args=args, daemon=True).start()

    def lead(self, name, *value):
        campaign = self.steward.lead(name, *value)
        self.stops["withdraw", name] = campaign.resign
        with reporting(name):
            while True:
                self.hold(name, campaign)

    def also(self, name: str) -> None:
        self.hold(name, self.steward.lead(name))

    def lock(self, name: str) -> None:
        lock = self.steward.lock(name)
        self.stops["withdraw", name] = lock.resign
        with reporting(name):
            self.hold(name, lock)

    def once(self, name: str) -> None:
        self.steward.once(name, print)

    def hold(self, name: str, campaign: veche.Campaign) -> None:
        with campaign as term:
            self.jobs[name] = term, threading.Event()
            say("started", name, term.token)
            term.ended.wait()
            say("ended", name, term.token)
            self.jobs[name][1].wait()

    def join(self, name, *value):
        left = threading.Event()
        self.stops["withdraw", name] = left.set
        with reporting(name), self.steward.join(name, *value):
            say("joined", name)
            left.wait()

    def watch(self, verb, name, feed):
        with reporting(name):
            for state in feed:
                show(verb, name, state)

    def put(self, name, key, value):
        with putting(name):
            self.jobs[name][0].put(key, value)

    def ready(self, label, *ms):
        show_readiness(label, self.steward.ready(*(int(m) / 1000 for m in ms)))

    def history(self, label: str, *name: str) -> None:
        with inquiring(label) as terms:
            terms += self.steward.history(*name)

    def close(self, ms):
        with contextlib.suppress(TimeoutError):
            self.steward.close(int(ms) / 1000 if ms else None)
        say("closed")


class Tasks(Threads):
    def __init__(self, steward):
        super().__init__(steward)
        self.tasks = []
        self.loop = asyncio.new_event_loop()
        super().start(self.loop.run_forever)

    def command(self, *words):
        self.loop.call_soon_threadsafe(super().command, *words)

    def start(self, call, *args):
        self.tasks.append(asyncio.ensure_future(call(*args)))

    async def lead(self, name, *value):
        campaign = self.steward.lead(name, *value)
        self.stops["withdraw", name] = campaign.resign
        with reporting(name):
            while True:
                with contextlib.suppress(veche.Deposed):
                    async with campaign as term:
                        self.jobs[name] = term, asyncio.Event()
                        say("started", name, term.token)
                        try:
                            await asyncio.Event().wait()
                        finally:
                            say("ended", name, term.token)
                            await self.jobs[name][1].wait()

    async def join(self, name, *value):
        left = asyncio.Event()
        self.stops["withdraw", name] = left.set
        with reporting(name):
            async with self.steward.join(name, *value):
                say("joined", name)
                await left.wait()

    async def watch(self, verb, name, feed):
        with reporting(name):
            async for state in feed:
                show(verb, name, state)

    async def put(self, name, key, value):
        with putting(name):
            await self.jobs[name][0].aput(key, value)

    async def ready(self, label, *ms):
        show_readiness(label, await self.steward.aready(*(int(m) / 1000 for m in ms)))

    async def history(self, label: str, *name: str) -> None:
        with inquiring(label) as terms:
            terms += await self.steward.ahistory(*name)

    async def close(self, _):
        async with self.steward:
            pass
        say("closed")


def main():
    logging.basicConfig()
    try:
        settings = json.loads(os.environ.get("PUPPET_SETTINGS", "{}"))
        steward = veche.Steward(kill_overdue=False, **settings)  # transcripts let jobs outlast their terms
    except veche.Refused as error:
        say("fatal", error)
        return
    puppet = (Tasks if "--async" in sys.argv else Threads)(steward)
    say("ready")
    for line in sys.stdin.buffer:
        if line == b"quit\n":
            return
        puppet.command(*decode(line))
    os._exit(0)


main()
