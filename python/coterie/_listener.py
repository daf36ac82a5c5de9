"""Watches any number of streams and lists on one connection, and wakes those who wait for them.

It reads each key once under CLIENT TRACKING, and again when the node reports a change. On a new connection it reads all keys, so it misses nothing.
"""

from __future__ import annotations

import collections
import itertools
import logging
import threading
from typing import Any

from ._cluster import Cluster, Node, backoff, unavailable
from ._connection import Connection
from ._resp import Command, pack
from .errors import Refused, ReplyError
from .steps import Event, Steps, Wait, now, sleep_until

_log = logging.getLogger("coterie")
_BATCH = 250
# Without tracking it polls: the oldest keys each time, because their turn is next, and some of the others.
_POLL_INTERVAL, _POLLED_OLDEST, _POLLED_OTHERS = 0.05, 20, 100


def _entry_id(text: bytes) -> tuple[int, int]:
    time, _, number = text.partition(b"-")
    return int(time), int(number or 0)


class Sleeper:
    """Waits for an entry of a stream after the id `after`, or for an element of a list if that is None."""

    def __init__(self, key: bytes, after: bytes | None) -> None:
        self.key = key
        self.after = None if after is None else _entry_id(after)
        self.woken = Event()
        self.found: Any = None  # the entry's fields, the list's length, or the error with which the read was refused

    def wake(self, found: Any) -> None:
        self.found = found
        self.woken.set()


class _Key:
    def __init__(self, name: bytes, is_list: bool) -> None:
        self.read: Command = (b"LLEN", name) if is_list else (b"XREVRANGE", name, b"+", b"-", b"COUNT", b"1")
        self.sleepers: collections.OrderedDict[Sleeper, None] = collections.OrderedDict()
        self._newest: tuple[tuple[int, int], list[bytes]] = ((0, 0), [])

    def learn(self, reply: Any) -> None:
        if isinstance(reply, ReplyError):
            for sleeper in self.sleepers:
                sleeper.wake(reply)
        elif isinstance(reply, int):
            for sleeper in itertools.islice(self.sleepers, reply):
                sleeper.wake(reply)
        elif (newest := (_entry_id(reply[0][0]), reply[0][1]) if reply else ((0, 0), [])) != self._newest:
            self._newest = newest
            for sleeper in self.sleepers:
                self.offer_newest(sleeper)

    def offer_newest(self, sleeper: Sleeper) -> None:
        if sleeper.after is not None and self._newest[0] > sleeper.after:
            sleeper.wake(self._newest[1])


class Listener:
    """Callers hold `lock`, except for run()."""

    def __init__(self, cluster: Cluster, silence: float, lock: threading.RLock) -> None:
        self.keys: dict[bytes, _Key] = {}
        self._cluster, self._silence, self._lock = cluster, silence, lock
        self._unread: collections.OrderedDict[bytes, None] = collections.OrderedDict()
        self._unpolled: list[bytes] = []
        self._has_work = Event()
        self._failures = 0
        self._has_warned = False

    def add(self, sleeper: Sleeper) -> None:
        if sleeper.key not in self.keys:
            self.keys[sleeper.key] = _Key(sleeper.key, sleeper.after is None)
            self._read_soon(sleeper.key)
        self.keys[sleeper.key].sleepers[sleeper] = None
        self.keys[sleeper.key].offer_newest(sleeper)

    def remove(self, sleeper: Sleeper) -> None:
        others = self.keys[sleeper.key].sleepers
        del others[sleeper]
        if not others:
            del self.keys[sleeper.key]
            self._unread.pop(sleeper.key, None)
        elif isinstance(sleeper.found, (int, ReplyError)):  # it may have left the element to the next
            self._read_soon(sleeper.key)

    def _read_soon(self, name: bytes) -> None:
        if name in self.keys:
            self._unread[name] = None
            self._has_work.set()

    def run(self) -> Steps[None]:
        """Listens at one node, until that fails or nobody waits."""
        nodes = self._cluster.ranked
        node = nodes[self._failures % len(nodes) if nodes[0].is_broken else 0]
        connection = Connection(node.address)
        try:
            yield from self._listen(node, connection)
        except (OSError, Refused) as error:
            self._cluster.failed(node, error)
            self._failures += 1
            yield from sleep_until(now() + backoff(self._failures, 0.01, 0.5))
        finally:
            connection.close()

    def _listen(self, node: Node, connection: Connection) -> Steps[None]:
        yield from connection.unless_silent(self._cluster.greet(node, connection), self._patience())
        is_tracking = yield from self._track(connection)
        with self._lock:
            self._unread = collections.OrderedDict.fromkeys(self.keys)
        while True:
            if batch := self._next_batch(connection.take_pushes()):
                replies = yield from self._ask(connection, [key.read for key in batch])
                self._failures = 0
                with self._lock:
                    for key, reply in zip(batch, replies):
                        key.learn(reply)
            elif now() < (due := connection.active_at + (self._silence if is_tracking else _POLL_INTERVAL)):
                yield Wait(due, (connection.descriptor,), events=(self._has_work,))
            elif not self.keys:
                return
            else:
                self._cluster.close_spare()
                if is_tracking:  # a node that loses its majority says so itself, by invalidating all keys
                    yield from self._ask(connection, [(b"PING",)])
                else:
                    self._poll()

    def _track(self, connection: Connection) -> Steps[bool]:
        replies = yield from self._ask(connection, [(b"HELLO", b"3"), (b"CLIENT", b"TRACKING", b"ON")])
        refusal = next((reply for reply in replies if isinstance(reply, ReplyError)), None)
        if refusal and not self._has_warned:
            self._has_warned = True
            _log.warning("this client polls for its many waiters, which is slower. Give its user +client|tracking: %s", refusal)
        return refusal is None

    def _next_batch(self, pushes: list[list[Any]]) -> list[_Key]:
        with self._lock:
            for push in pushes:
                if push[0] == b"invalidate":
                    for name in self.keys if push[1] is None else push[1]:
                        self._read_soon(name)
            self._has_work = Event()
            return [self.keys[self._unread.popitem(last=False)[0]] for _ in range(min(len(self._unread), _BATCH))]

    def _poll(self) -> None:
        with self._lock:
            self._unpolled = self._unpolled or list(self.keys)
            for name in (*itertools.islice(self.keys, _POLLED_OLDEST), *self._unpolled[-_POLLED_OTHERS:]):
                self._read_soon(name)
            del self._unpolled[-_POLLED_OTHERS:]

    def _patience(self) -> float:
        """It grows, in case all nodes are merely slow."""
        return self._silence * (3 + min(self._failures, 10))

    def _ask(self, connection: Connection, commands: list[Command]) -> Steps[list[Any]]:
        request = b"".join([pack(command, bytes) for command in commands])
        replies = yield from connection.unless_silent(connection.ask(request, len(commands)), self._patience())
        if problem := unavailable(replies):
            raise ConnectionError(problem)
        return replies
