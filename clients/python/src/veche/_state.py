"""What the application wants from its stewards, and what they have answered."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeVar

from ._calls import Calls
from ._errors import Closed, Error
from ._ready import CLOSED, Probes
from ._signal import Flag, Signal

if TYPE_CHECKING:
    from ._link import Held, Link

T = TypeVar("T")


@dataclass(eq=False)
class Entry:
    """This process's place in a queue."""

    line: tuple[str, ...]  # campaign or join, the name, and perhaps a value
    link: Link | None = None  # to which the line was last sent, unless that refused it
    held: Held | None = None  # from elected to done
    joined: bool = False
    error: Error | None = None  # why it is to leave
    guard: object = None  # makes it leave at the end of its block
    thread: int = field(default_factory=threading.get_ident)
    changed: Signal = field(default_factory=Signal)

    def send(self, link: Link) -> None:
        self.link = link
        link.process.send(*self.line)

    def cancel(self, why: Error) -> None:
        """End the wait, or tell the job to end. Its term is still extended."""
        self.error = self.error or why
        if self.held:
            self.held.ended.set()
        self.changed.notify()


@dataclass(eq=False)
class Topic:
    """The latest state of a queue or key, shared by all its readers."""

    view: tuple[list[str], bool] | None = None  # the latest words, and whether they are current
    orphan: bool = False  # the view is from a steward that has ended
    error: Error | None = None
    readers: set[Reader] = field(default_factory=set)

    def publish(self, words: list[str]) -> None:
        self.orphan = False
        self._show(words, True)

    def outdate(self) -> None:
        self._show(self.view[0] if self.view else [], False)

    def _show(self, words: list[str], current: bool) -> None:
        if self.view != (words, current):  # a new steward repeats the state
            self.view = words, current
            self.notify()

    def notify(self) -> None:
        for reader in list(self.readers):
            reader.changed.notify()


@dataclass(eq=False)
class Reader:
    """A loop over the states of a topic."""

    line: tuple[str, str]
    changed: Signal
    topic: Topic | None = None  # once it has subscribed


class State:
    """The state that outlives a steward's process.

    Its lock also guards all that it refers to, and the methods that change anything need it. Only the
    package's own threads take it; the application's use call.
    """

    link: Link  # with the latest process

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.lock = threading.RLock()  # finalizers may enter again
        self.calls = Calls(self.lock)
        self.entries: dict[str, Entry] = {}
        self.topics: dict[tuple[str, str], Topic] = {}  # by the line that starts them
        self.known = "nothing"  # the latest known line, for the next process
        self.probes = Probes()
        self.closing = Flag()
        self.idle = Flag()  # closing, and no campaign is left

    @property
    def forked(self) -> bool:
        return self.pid != os.getpid()

    def call(self, function: Callable[[], T]) -> T:
        """Return the result of a function that needs the lock."""
        self.check_process()
        return self.calls.call(function)

    def check_process(self) -> None:
        if self.forked:
            raise Closed("the steward belongs to the parent process")

    def check_open(self) -> None:
        if self.closing.is_set():
            raise Closed("the steward is closed")

    def connect(self, link: Link) -> None:
        """Repeat all requests to a new process, but no campaign whose job still runs."""
        self.link = link
        for entry in list(self.entries.values()):
            if not entry.held and not entry.error:
                entry.send(link)
        for line in list(self.topics):
            link.process.send(*line)

    def enter(self, entry: Entry) -> None:
        self.check_open()
        if entry.line[1] in self.entries:
            raise RuntimeError(f"this steward is already in the queue {entry.line[1]!r}")
        self.entries[entry.line[1]] = entry
        entry.send(self.link)

    def leave(self, entry: Entry) -> None:
        """Leave a queue and release the term, unless that is done. No job may be running."""
        if self.entries.get(entry.line[1]) is not entry:
            return
        if entry.link:
            entry.link.process.send("withdraw", entry.line[1])
        if entry.held:
            entry.held.release()
        del self.entries[entry.line[1]]
        self._close_if_idle()

    def subscribe(self, reader: Reader) -> Topic:
        self.check_open()
        if reader.line not in self.topics:
            self.topics[reader.line] = Topic()
            self.link.process.send(*reader.line)
        reader.topic = self.topics[reader.line]
        reader.topic.readers.add(reader)
        return reader.topic

    def unsubscribe(self, reader: Reader) -> None:
        if topic := reader.topic:
            topic.readers.remove(reader)
            if not topic.readers and not topic.error:
                del self.topics[reader.line]
                self.link.process.send("un" + reader.line[0], reader.line[1])

    def orphan_topics(self, seconds: float) -> None:
        """Outdate the views of a steward that has ended, unless its successor repeats them in time."""
        if self.closing.is_set() or not self.topics:
            return
        for topic in list(self.topics.values()):
            topic.orphan = True
        timer = threading.Timer(seconds, self.calls.post, [self._outdate_orphans])
        timer.daemon = True
        timer.start()

    def _outdate_orphans(self) -> None:
        for topic in list(self.topics.values()):
            if topic.orphan:
                topic.outdate()

    def close(self) -> None:
        """Tell all jobs to end. The steward's input is closed after the last one has."""
        self.closing.set()
        self.probes.disconnect(CLOSED.reason)
        for entry in list(self.entries.values()):
            entry.cancel(Closed("the steward is closed"))
        for topic in list(self.topics.values()):
            topic.notify()
        self._close_if_idle()

    def leave_groups(self) -> None:
        """Withdraw all members, which would otherwise stay for as long as the last job."""
        for entry in list(self.entries.values()):
            if entry.line[0] == "join":
                self.leave(entry)

    def _close_if_idle(self) -> None:
        if self.closing.is_set() and all(entry.line[0] != "campaign" for entry in self.entries.values()):
            if hasattr(self, "link"):  # it is missing if the start was interrupted
                self.link.process.close_input()
            self.idle.set()
