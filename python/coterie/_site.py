"""The one node at which a client writes with EVENTUAL, and the client's writes that still wait in that node's backlog.

A node applies its backlog in order, and its reads see a prefix of the log. So whoever sees a client's write has seen the effects of all its earlier ones.
The vector clocks of merging.py rely on that, which is why these calls never move to another node.
"""

from __future__ import annotations

import collections
import os
import threading
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from ._cluster import NOT_EXECUTED, Cluster, backoff
from ._lanes import Lanes
from ._resp import Command, pack
from .errors import Cancelled, Error, OutcomeUnknown, ReplyError, Timeout
from .steps import NEVER, ORDINARY, Event, Steps, ahead, interruptible, now, sleep_until

_PASSING = (*NOT_EXECUTED, "TRYAGAIN")
_CATCH_UP_MS = 500  # how long a read waits for writes that have just left the backlog
_CAUGHT_UP_AFTER = 60.0


class Write(NamedTuple):
    key: bytes
    number: int  # rises with each write of the client
    change: Any


class Site:
    def __init__(self, cluster: Cluster, closed: Event, encode: Callable[[Any], Any]) -> None:
        self.id = os.urandom(16)
        self._cluster, self._closed, self._encode = cluster, closed, encode
        self._node = next(node for node in cluster.ranked if node.is_given)
        self._turns = Lanes(1)  # writes must reach the node in the order of their numbers
        self._number = 0
        self._lock = threading.Lock()
        self._waiting: collections.deque[Write] = collections.deque()
        self._waiting_by_key: dict[bytes, collections.deque[Write]] = {}
        self._applied_at = -NEVER  # when one of them was last found to have left the backlog
        self._failed: int | None = None  # the node's failed writes that are no news

    def write(self, key: bytes, change: Any, command: Callable[[int], Command], deadline: float) -> Steps[None]:
        """`command` gets the write's number. It may be stored twice, so it must ignore a number that it has seen."""
        turn = yield from ahead(self._turns.take(deadline), ORDINARY)
        try:
            if self._waiting or self._failed is None:
                yield from self._settle(1, deadline)
            self._number += 1
            # While the cluster is out of memory a script fails, but SET waits and holds up the backlog. This one changes nothing.
            wait_for_memory = ("EVENTUAL", "SET", key + b":none", "", "XX")
            yield from self._ask([wait_for_memory, ("EVENTUAL", *command(self._number))], deadline, writes=True)
            write = Write(key, self._number, change)
            with self._lock:
                self._waiting.append(write)
                self._waiting_by_key.setdefault(key, collections.deque()).append(write)
        finally:
            self._turns.give(turn)

    def read(self, key: bytes, command: Command, deadline: float) -> Steps[tuple[Any, list[Write]]]:
        """The reply from the node's own data, and this client's writes to the key that it may lack."""
        if self._waiting:
            yield from self._settle(1, deadline)
        with self._lock:
            waiting, age = list(self._waiting_by_key.get(key, ())), now() - self._applied_at
        if age < _CAUGHT_UP_AFTER:  # in a sharded cluster, the key's replica can be behind the backlog
            bounded = ("COTERIE", "READONLY", "MAXSTALE", int(age * 1000), "TIMEOUT", _CATCH_UP_MS)
            try:
                return (yield from self._ask([bounded, command, ("READWRITE",)], deadline))[1], waiting
            except ReplyError as error:
                if error.code != "STALE":
                    raise
                self._applied_at = -NEVER
        return (yield from self._ask([("READONLY",), command, ("READWRITE",)], deadline))[1], waiting

    def wait(self, until: float, deadline: Callable[[], float]) -> Steps[bool]:
        """Whether the writes that were made before have left the backlog by `until`. `deadline` gives the limit of one request."""
        last = self._number
        while True:
            failed = yield from self._settle(max(1, int(min(until - now(), 0.2) * 1000)), deadline())
            with self._lock:
                news, self._failed = failed - (self._failed or 0), failed
                is_done = not self._waiting or self._waiting[0].number > last
            if news > 0:
                raise Error(f"of the EVENTUAL writes at {self._node.address}, {news} failed, which may include this client's. COTERIE BACKLOG says why")
            if is_done or now() >= until:
                return is_done

    def _settle(self, wait_ms: int, deadline: float) -> Steps[int]:
        """Forgets the writes that have left the backlog, and returns how many writes of the node have ever failed."""
        with self._lock:
            last = self._waiting[-1].number if self._waiting else 0
        (backlog, failed), = yield from self._ask([("WAITEVENTUAL", wait_ms)], deadline)
        with self._lock:
            # The backlog holds the node's newest writes. So a write has left it if `backlog` later ones were stored before the question.
            while len(self._waiting) > backlog and self._waiting[backlog].number <= last:
                key = self._waiting.popleft().key
                self._waiting_by_key[key].popleft()
                if not self._waiting_by_key[key]:
                    del self._waiting_by_key[key]
                self._applied_at = now()
            if self._failed is None:
                self._failed = failed
        return int(failed)

    def _ask(self, commands: Sequence[Command], deadline: float, writes: bool = False) -> Steps[list[Any]]:
        """Repeats the commands until the node serves them. Raises the first error among the replies. Of writes, only the last one counts."""
        request, failures, may_be_stored = b"".join(pack(command, self._encode) for command in commands), 0, False
        problem: Exception = Timeout("no reply")
        while now() < deadline:
            connection, in_doubt = self._node.take(), may_be_stored
            try:
                if not connection.is_open:
                    yield from interruptible(self._cluster.greet(self._node, connection), self._closed, deadline=deadline)
                may_be_stored = writes
                replies = yield from interruptible(connection.ask(request, len(commands)), self._closed, deadline=deadline)
                may_be_stored = in_doubt
                for reply in replies[-1:] if writes else replies:
                    if isinstance(reply, ReplyError):
                        raise reply
                self._cluster.put_back(self._node, connection)
                return replies
            except BaseException as error:
                connection.close()  # it may still be READONLY
                if not isinstance(error, (OSError, Timeout)) and not (isinstance(error, ReplyError) and str(error).startswith(_PASSING)):
                    if may_be_stored and isinstance(error, Error) and not isinstance(error, Cancelled):
                        raise OutcomeUnknown(f"the write may have been stored: {error}") from None
                    raise
                problem = problem if isinstance(error, Timeout) else error
            yield from sleep_until(min(now() + backoff(failures, 0.02, 0.5), deadline))
            failures += 1
        if may_be_stored:
            raise OutcomeUnknown(f"the write may have been stored at {self._node.address}: {problem}")
        raise Timeout(f"the site's node {self._node.address} has not served the call in time ({problem})")
