"""The logic of locks, semaphores and elections: a line whose first places hold. Its rules are in lua/line.lua."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from ._resp import Argument
from .client import BaseClient
from .errors import OutcomeUnknown, ReplyError, Timeout
from .lease import Lease, lease_end
from .objects import Name, Object, library, new_owner, object_key, to_bytes
from .steps import FOLLOW_UP, RENEWAL, Duration, Event, Steps, ahead, clean_up, deadline_in, now, seconds, sleep_until, timed

_PAUSE = 0.02  # after a failure, so that the next attempt is not made in a tight loop


class Contender(NamedTuple):
    """A holder or a waiter."""

    owner: str
    value: bytes
    shared: bool
    token: int  # 0: it waits
    permit: int  # 0: it waits, or it is a reader
    age: float  # for how many seconds it has held or waited
    lease_left: float


class LockState(NamedTuple):
    """The counts are complete. The lists have the first 100 of each, in the order of arrival."""

    permits: int  # 0: nobody holds or waits
    holder_count: int
    waiter_count: int
    holders: list[Contender]
    waiters: list[Contender]


class Grant(NamedTuple):
    line: Line
    owner: str
    token: int
    permit: int
    lease: Lease
    may_return: bool


class Line:
    def __init__(self, client: BaseClient, recipe: str, name: Name, ttl: Duration, options: tuple[Argument, ...] = ()) -> None:
        ttl = seconds(ttl)
        if not 0.1 <= ttl <= 86400:
            raise ValueError(f"ttl must be from 0.1 to 86400 seconds, not {ttl!r}")
        self.object = Object(client, library(recipe), object_key(recipe, name))
        self.ttl_ms = round(ttl * 1000)
        self.options = options

    def acquire(self, value: Name, timeout: Duration | None) -> Steps[Grant]:
        grant = yield from (self.try_acquire(value) if seconds(timeout) == 0 else _Request(self, value, True, deadline_in(timeout)).run())
        if grant is None:
            raise Timeout(f"TAKEN others held {self.object.key.decode(errors='backslashreplace')!r} until the wait timed out")
        return grant

    def try_acquire(self, value: Name) -> Steps[Grant | None]:
        return _Request(self, value, False, self.object.client.calls.deadline()).run()

    def inspect(self) -> Steps[LockState]:
        def contenders(rows: list[Any]) -> list[Contender]:
            return [Contender(row[0].decode(errors="surrogateescape"), row[1], bool(row[2]), row[3], row[4], row[5] / 1000, row[6] / 1000) for row in rows]

        reply = yield from self.object.look("inspect")
        return LockState(reply[0], reply[1], reply[2], contenders(reply[3]), contenders(reply[4]))


class _Request:
    """One call of acquire() or try_acquire(), from joining the line until it holds or has left."""

    def __init__(self, line: Line, value: Name, waits: bool, deadline: float) -> None:
        self._line, self._object, self._ttl = line, line.object, line.ttl_ms / 1000
        self._arguments: list[Argument] = [line.ttl_ms, *line.options]
        if value:
            self._arguments += ["VALUE", to_bytes(value)]
        if not waits:
            self._arguments.append("TRY")
        self._waits, self._deadline = waits, deadline
        self._owner = ""
        self._in_line = False  # or it may be
        self._may_return = False  # a late copy of acquire could put it back into the line. Cancelling it after it has left prevents that
        self._token = self._permit = 0
        self._wait = 0.0
        self._sent_at = 0.0  # of the request that last extended its lease

    def run(self) -> Steps[Grant | None]:
        """None: others hold it."""
        try:
            yield from self._join()
            while not (self._token and now() < lease_end(self._sent_at, self._ttl)):
                if not (yield from self._step()):
                    break
            else:
                return self._grant()
        except BaseException:
            yield from self._leave()
            raise
        yield from self._leave()
        return None

    def _join(self) -> Steps[None]:
        """With a new owner, so that nothing meant for an earlier request can reach this one."""
        self._owner, self._in_line = new_owner(), True
        try:
            yield from self._ask("acquire", *self._arguments)
        except (ReplyError, Timeout):
            self._in_line = False
            raise
        self._in_line = self._waits or self._token > 0

    def _ask(self, verb: str, *arguments: Argument) -> Steps[None]:
        def note_doubt() -> None:
            self._may_return |= verb == "acquire"

        reply, self._sent_at = yield from timed(self._object.repeat(verb, self._owner, *arguments, deadline=self._deadline, on_doubt=note_doubt))
        self._token, self._permit, self._wait = reply[0], reply[1], reply[2] / 1000

    def _still_waits(self, reply: list[int], sent_at: float) -> float:
        self._sent_at = sent_at
        return 0 if reply[0] else reply[2] / 1000

    def _step(self) -> Steps[bool]:
        """False: it gives up."""
        if not self._in_line and not self._waits and self._wait > 0:
            return False
        if self._in_line and not self._token:
            again = self._object.again("renew", self._owner, 0, still_waits=self._still_waits)
            news = yield from self._object.next_entry(self._object.key + b":wake:" + to_bytes(self._owner), b"0", self._wait, self._deadline, again)
            self._token, self._permit = (int(news[1]), int(news[3])) if news else (0, 0)
            # If half of its lease is gone, it renews first, so that it starts with time to work.
            if self._token and now() < self._sent_at + self._ttl / 2:
                return True
        if now() >= self._deadline:
            return False
        self._token, self._wait = 0, 0.0
        try:
            yield from (ahead(self._ask("renew", 0), FOLLOW_UP) if self._in_line else self._join())
        except ReplyError as error:
            if error.code != "LOST":
                raise
            self._in_line = False
        except (OutcomeUnknown, Timeout):
            # A deadline that merely fell into a renewal says nothing about the cluster.
            if not self._waits or now() >= max(self._deadline, lease_end(self._sent_at, self._ttl)):
                raise
            yield from sleep_until(min(now() + _PAUSE, self._deadline))
        return True

    def _leave(self) -> Steps[None]:
        def cancel() -> Steps[None]:
            for _ in range(self._in_line + self._may_return):
                yield from self._object.repeat("cancel", self._owner)

        return clean_up(cancel())

    def _grant(self) -> Grant:
        lock, owner, token = self._object, self._owner, self._token
        lease = Lease(lock.client, lambda deadline: lock.repeat("renew", owner, token, deadline=deadline), self._ttl, self._sent_at)
        return Grant(self._line, owner, token, self._permit, lease, self._may_return)


class BaseHeld:
    """A lock or a permit that was acquired. It renews its lease until it is released, or its client is closed.

    token     higher than the token of every earlier holder. Readers that overlap share one token
    permit    which of a semaphore's permits this is, from 1. It is 1 for a lock, and 0 for a reader
    lost      an Event that is set when the lease is lost, even if the cluster cannot be reached
    resource  what fenced() names: the object's key, with the permit's number for a semaphore
    """

    def __init__(self, grant: Grant) -> None:
        self.owner, self.token, self.permit = grant.owner, grant.token, grant.permit
        self.lost: Event = grant.lease.lost
        self._object, self._lease, self._may_return = grant.line.object, grant.lease, grant.may_return
        self.resource = self._object.key + (b":%d" % self.permit if "PERMITS" in grant.line.options else b"")
        self._held_to_the_end: bool | None = None  # None: not released yet
        self._at_release: Callable[[], object] = lambda: None

    def valid(self) -> bool:
        """By the local clock and without I/O. Once False, it stays False."""
        return self._lease.valid()

    @property
    def valid_until(self) -> float:
        """When the lease ends unless it is renewed, as a value of coterie.now()."""
        return self._lease.valid_until

    def on_lost(self, callback: Callable[[], object]) -> None:
        self._lease.on_lost(callback)

    def _fenced(self, command: tuple[Argument, ...], timeout: Duration | None) -> Steps[Any]:
        return self._object.client.calls.write(("FENCE", self.resource, self.token, *command), deadline_in(timeout))

    def _release(self, timeout: Duration | None) -> Steps[bool]:
        if self._lease.is_inherited:  # the parent still relies on it
            return False
        if self._held_to_the_end is None:
            self._held_to_the_end = self._lease.valid()
            self._lease.stop()
            self._at_release()
            if not (yield from ahead(self._object.call("release", self.owner, self.token, deadline=deadline_in(timeout)), RENEWAL)):
                self._held_to_the_end = False
            if self._may_return:
                yield from clean_up(self._object.repeat("cancel", self.owner))
        return self._held_to_the_end

    def _exit(self, reports_loss: bool) -> Steps[None]:
        """If the cluster does not answer, the lease ends by itself."""
        if self._held_to_the_end is None and not self._lease.is_inherited:
            yield from clean_up(self._release(None))
            if reports_loss and not self._held_to_the_end:
                raise ReplyError(f"LOST the lock was lost before the block ended: {self._lease.reason.removeprefix('LOST ') or 'its lease had ended'}")
