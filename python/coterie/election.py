"""Leader election: candidates take office in the order of their arrival, and anybody can observe who leads. See docs/recipes/election.md."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Iterator
from typing import NamedTuple

from ._line import Line, LockState
from .client import AsyncClient, Client, check_kind
from .errors import OutcomeUnknown, Timeout
from .lock import AsyncHeld, Held
from .objects import Name
from .steps import Duration, Event, Steps, deadline_in, now, seconds


class Leader(NamedTuple):
    token: int  # of its term; higher than those of all earlier terms
    owner: str
    value: bytes


class Term(Held):
    """A term of office. As a context manager it resigns at the end of the block. A loss raises nothing there, since that is how terms often end."""

    resign = Held.release

    def __exit__(self, *_: object) -> None:
        self._client.run(self._exit(False))


class AsyncTerm(AsyncHeld):
    resign = AsyncHeld.release

    async def __aexit__(self, *_: object) -> None:
        await self._client.run(self._exit(False))


def _leader(line: Line) -> Steps[Leader | None]:
    holders = (yield from line.inspect()).holders
    return Leader(holders[0].token, holders[0].owner, holders[0].value) if holders else None


def _observe(line: Line, known: int | None, timeout: Duration | None, has_answered: bool = False) -> Steps[Leader | None]:
    """With `known` None it does not wait. Once the cluster has answered, an outage is waited out."""
    deadline = deadline_in(timeout)
    while True:
        with contextlib.suppress(*((OutcomeUnknown, Timeout) if has_answered else ())):
            token, owner, value, wait_ms, change, *_ = yield from line.object.repeat("observe", deadline=None if seconds(timeout) == 0 else deadline)
            if token != known:
                return Leader(token, owner.decode(errors="surrogateescape"), value) if token else None
            has_answered = True
            again = line.object.again("observe", still_waits=lambda reply, _: int(reply[3]) / 1000 if reply[0] == known else 0)
            yield from line.object.next_entry(line.object.key + b":changes", change, wait_ms / 1000, deadline, again)
        if now() >= deadline:
            raise Timeout("no change of leader was seen before the wait ended")


class Election:
    """A dead leader is replaced after `ttl` seconds. Any number of threads may use an Election."""

    def __init__(self, client: Client, name: Name, *, ttl: Duration = 15.0) -> None:
        check_kind(self, client, Client)
        self._client, self._line = client, Line(client, "election", name, ttl)

    def campaign(self, value: Name = b"", timeout: Duration | None = None, stop: Event | None = None) -> Term:
        """Waits until it leads, as Lock.acquire() does. Observers see `value` (at most 4 KiB), such as the leader's address."""
        return Term(self._client, self._client.run(self._line.acquire(value, timeout), stop))

    def try_campaign(self, value: Name = b"") -> Term | None:
        grant = self._client.run(self._line.try_acquire(value))
        return Term(self._client, grant) if grant else None

    def leader(self) -> Leader | None:
        return self._client.run(_leader(self._line))

    def observe(self, known: int = 0, timeout: Duration | None = None, stop: Event | None = None) -> Leader | None:
        """Waits until the leader is another than the one with the token `known` (0: nobody), and returns it. Terms that have ended meanwhile are skipped."""
        return self._client.run(_observe(self._line, known, timeout), stop)

    def changes(self, stop: Event | None = None) -> Iterator[Leader | None]:
        """The present leader, and then each change."""
        known = None
        while True:
            leader = self._client.run(_observe(self._line, known, None, known is not None), stop)
            known = leader.token if leader else 0
            yield leader

    def inspect(self) -> LockState:
        """The leader is the holder, and the other candidates are the waiters."""
        return self._client.run(self._line.inspect())


class AsyncElection:
    def __init__(self, client: AsyncClient, name: Name, *, ttl: Duration = 15.0) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._line = client, Line(client, "election", name, ttl)

    async def campaign(self, value: Name = b"", timeout: Duration | None = None, stop: Event | None = None) -> AsyncTerm:
        return AsyncTerm(self._client, await self._client.run(self._line.acquire(value, timeout), stop))

    async def try_campaign(self, value: Name = b"") -> AsyncTerm | None:
        grant = await self._client.run(self._line.try_acquire(value))
        return AsyncTerm(self._client, grant) if grant else None

    async def leader(self) -> Leader | None:
        return await self._client.run(_leader(self._line))

    async def observe(self, known: int = 0, timeout: Duration | None = None, stop: Event | None = None) -> Leader | None:
        return await self._client.run(_observe(self._line, known, timeout), stop)

    async def changes(self, stop: Event | None = None) -> AsyncIterator[Leader | None]:
        known = None
        while True:
            leader = await self._client.run(_observe(self._line, known, None, known is not None), stop)
            known = leader.token if leader else 0
            yield leader

    async def inspect(self) -> LockState:
        return await self._client.run(self._line.inspect())
