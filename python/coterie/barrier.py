"""A reusable barrier, single or double. The rules are in lua/barrier.lua. See docs/recipes/barrier.md."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, NamedTuple, TypeVar

from ._resp import Argument
from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import Error, OutcomeUnknown, ReplyError, Timeout
from .lease import Lease
from .objects import Name, Object, library, new_owner, object_key, to_bytes
from .steps import FOLLOW_UP, Duration, Event, Steps, ahead, clean_up, deadline_in, now, seconds, timed

# For arriving and departing, whatever the caller's timeout.
_REQUEST_TIME = 5.0

_C = TypeVar("_C", bound=BaseClient)


class BarrierBroken(Error):
    """A member has died or given up, or this member's own lease has ended. The barrier can be used again."""


class Passage(NamedTuple):
    token: int  # the same for all members of a generation, and higher in each later one
    rank: int  # from 1 to the count, in the order of arrival


class BarrierMember(NamedTuple):
    owner: str
    rank: int
    finished: bool  # it waits to leave a double barrier
    lease_left: float


class Generation(NamedTuple):
    """The members that meet at the barrier in one round."""

    token: int
    state: str  # "gathering", "inside", "passed" or "broken"
    expected: int  # the barrier's count
    double: bool
    arrived: int
    finished: int
    reason: str  # why it is broken
    members: list[BarrierMember]  # at most 100 of those that have not departed


class _Standing(NamedTuple):
    """What the functions tell a member."""

    state: bytes
    token: int
    rank: int
    reason: bytes
    wait_ms: int
    stream: bytes
    after: bytes
    sent_at: float

    def broken(self) -> BarrierBroken:
        return BarrierBroken(f"the barrier is broken: {_text(self.reason)}")


def _text(data: bytes) -> str:
    return data.decode(errors="backslashreplace")


class _Member:
    def __init__(self, barrier: Object) -> None:
        self.barrier = barrier
        self._owner = new_owner()

    def ask(self, verb: str, *arguments: Argument, deadline: float) -> Steps[_Standing]:
        call = (self.barrier.repeat(verb, self._owner, deadline=deadline) if verb in ("renew", "finish")
                else self.barrier.call(verb, self._owner, *arguments, deadline=deadline))
        try:
            reply, sent_at = yield from timed(call)
        except ReplyError as error:
            if error.code == "LOST":
                raise BarrierBroken(str(error)) from None
            raise
        state, token, rank, reason, wait_ms, stream, after, *_ = reply
        return _Standing(state, token, rank, reason, wait_ms, stream, after, sent_at)

    def depart(self) -> Steps[_Standing]:
        return ahead(self.ask("depart", deadline=now() + _REQUEST_TIME), FOLLOW_UP)

    def reach(self, goal: bytes, deadline: float, verb: str, *arguments: Argument) -> Steps[_Standing]:
        """Calls `verb`, and waits for the state `goal`. Unless that is "inside" and reached, the member departs."""
        try:
            standing = yield from self._follow(goal, deadline, verb, arguments)
        except Timeout:  # it has never arrived
            raise
        except BaseException:
            yield from clean_up(self.depart(), _REQUEST_TIME)
            raise
        if standing is None:
            return (yield from self._give_up())
        if standing.state != b"inside":
            yield from clean_up(self.depart(), _REQUEST_TIME)
        if standing.state == b"broken":
            raise standing.broken()
        return standing

    def _follow(self, goal: bytes, deadline: float, verb: str, arguments: tuple[Argument, ...]) -> Steps[_Standing | None]:
        """None: it must give up."""
        until = max(deadline, now() + _REQUEST_TIME)
        while True:
            try:
                asking = self.ask(verb, *arguments, deadline=until)
                standing = yield from (asking if verb == "arrive" else ahead(asking, FOLLOW_UP))
            except (Timeout, OutcomeUnknown):
                if verb == "arrive":
                    raise
            else:
                if standing.state in (goal, b"broken"):
                    return standing
                # That news is final. If thousands of members asked again, the leases of the last ones might end first.
                if (yield from self._sleep(standing, deadline)) == [b"state", b"passed"]:
                    return standing._replace(state=b"passed")
            if now() >= deadline:
                return None
            # `finish` renews the lease too, and can be repeated.
            verb, arguments, until = "finish" if verb == "finish" else "renew", (), deadline

    def _sleep(self, standing: _Standing, deadline: float) -> Steps[list[bytes]]:
        def still_waits(reply: list[Any], _: float) -> float:
            return float(reply[4]) / 1000 if reply[0] == standing.state else 0

        again = self.barrier.again("renew", self._owner, still_waits=still_waits)
        return (yield from self.barrier.next_entry(standing.stream, standing.after, standing.wait_ms / 1000, deadline, again))

    def _give_up(self) -> Steps[_Standing]:
        """The cluster decides between the last arrival and this departure, for all members alike."""
        try:
            standing = yield from self.depart()
        except (Timeout, OutcomeUnknown) as error:
            raise OutcomeUnknown(f"the cluster does not answer, so the others may or may not have passed the barrier: {error}") from None
        if standing.state == b"passed":
            return standing
        if standing.reason != to_bytes(self._owner) + b" has given up":
            raise standing.broken()
        raise Timeout("the other members did not come to the barrier in time")


class _BaseInside(Generic[_C]):
    """A member inside a double barrier. It renews its lease until it leaves."""

    def __init__(self, client: _C, member: _Member, standing: _Standing, ttl: float, timeout: Duration | None) -> None:
        self.token = standing.token
        self.rank = standing.rank
        self._client = client
        self._member = member
        self._timeout = timeout
        self._has_left = False
        self._lease = Lease(client, self._renew, ttl, standing.sent_at)
        self.lost = self._lease.lost  # set when its lease ends, or a renewal finds the barrier broken

    def valid(self) -> bool:
        """By the local clock, without I/O."""
        return self._lease.valid()

    def on_lost(self, callback: Callable[[], object]) -> None:
        self._lease.on_lost(callback)

    def _renew(self, deadline: float) -> Steps[None]:
        try:
            standing = yield from self._member.ask("renew", deadline=deadline)
            if standing.state == b"broken":
                raise standing.broken()
        except BarrierBroken as error:
            raise ReplyError("LOST " + str(error).removeprefix("LOST ")) from None

    def _leave(self, timeout: Duration | None) -> Steps[None]:
        deadline = deadline_in(timeout)
        if self._has_left:
            raise RuntimeError("this member has already left the barrier")
        if not self.valid():  # its work may have been cut short, so the others must not pass
            yield from self._abort()
            raise BarrierBroken(self._lease.reason or "the lease was not renewed in time")
        self._has_left = True
        self._lease.stop()
        yield from self._member.reach(b"passed", deadline, "finish")

    def _abort(self) -> Steps[None]:
        if not self._has_left:
            self._has_left = True
            self._lease.stop()
            yield from clean_up(self._member.depart(), _REQUEST_TIME)

    def _exit(self, has_failed: bool) -> Steps[None]:
        return self._abort() if has_failed or self._has_left else self._leave(self._timeout)


class Inside(_BaseInside[Client]):
    """As a context manager it leaves at the end, with the timeout of enter(). An exception breaks the barrier instead."""

    def leave(self, timeout: Duration | None = None, stop: Event | None = None) -> None:
        """Waits until all members have called it. It raises what Barrier.wait() raises."""
        self._client.run(self._leave(timeout), stop)

    def abort(self) -> None:
        """Breaks the barrier, unless this member has left."""
        self._client.run(self._abort())

    def __enter__(self) -> Inside:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self._client.run(self._exit(kind is not None))


class AsyncInside(_BaseInside[AsyncClient]):
    async def leave(self, timeout: Duration | None = None, stop: Event | None = None) -> None:
        await self._client.run(self._leave(timeout), stop)

    async def abort(self) -> None:
        await self._client.run(self._abort())

    async def __aenter__(self) -> AsyncInside:
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._client.run(self._exit(kind is not None))


class _BaseBarrier(Generic[_C]):
    _kind: type[_C]

    def __init__(self, client: _C, name: Name, count: int, *, ttl: Duration = 15.0) -> None:
        check_kind(self, client, self._kind)
        ttl = seconds(ttl)
        if not isinstance(count, int) or not 1 <= count <= 10_000:
            raise ValueError(f"count must be a whole number from 1 to 10,000, not {count!r}")
        if not 0.1 <= ttl <= 86_400:
            raise ValueError(f"ttl must be from 0.1 to 86,400 seconds, not {ttl!r}")
        self._object = Object(client, library("barrier"), object_key("barrier", name))
        self._client = client
        self._count = count
        self._ttl = ttl

    def _wait(self, timeout: Duration | None) -> Steps[Passage]:
        standing = yield from _Member(self._object).reach(b"passed", deadline_in(timeout), "arrive", self._count, round(self._ttl * 1000))
        return Passage(standing.token, standing.rank)

    def _enter(self, member: _Member, timeout: Duration | None) -> Steps[_Standing]:
        return member.reach(b"inside", deadline_in(timeout), "arrive", self._count, round(self._ttl * 1000), "DOUBLE")

    def _inspect(self) -> Steps[list[Generation]]:
        return [
            Generation(token, _text(state), count, bool(double), arrived, finished, _text(reason),
                       [BarrierMember(_text(owner), rank, bool(done), left_ms / 1000) for owner, rank, done, left_ms, *_ in members])
            for token, state, count, double, arrived, finished, reason, members, *_ in (yield from self._object.look("inspect"))
        ]


class Barrier(_BaseBarrier[Client]):
    """Nobody passes until `count` members have arrived. Each call of wait() or enter() is a member of its own, whose death is noticed after `ttl` seconds."""

    _kind = Client

    def wait(self, timeout: Duration | None = None, stop: Event | None = None) -> Passage:
        """Waits until all have arrived. Giving up breaks the barrier for the others.

        Raises Timeout, Cancelled, BarrierBroken, OutcomeUnknown if the cluster has stopped answering, and a ReplyError with the code MISMATCH if those who
        wait expect another count or the other kind of barrier.
        """
        return self._client.run(self._wait(timeout), stop)

    def enter(self, timeout: Duration | None = None, stop: Event | None = None) -> Inside:
        """The same for a double barrier, whose members also wait for each other before they leave."""
        member = _Member(self._object)
        return Inside(self._client, member, self._client.run(self._enter(member, timeout), stop), self._ttl, timeout)

    def inspect(self) -> list[Generation]:
        """The generations that still have members, oldest first: about ten at most."""
        return self._client.run(self._inspect())


class AsyncBarrier(_BaseBarrier[AsyncClient]):
    """The same as Barrier, with methods that are awaited."""

    _kind = AsyncClient

    async def wait(self, timeout: Duration | None = None, stop: Event | None = None) -> Passage:
        return await self._client.run(self._wait(timeout), stop)

    async def enter(self, timeout: Duration | None = None, stop: Event | None = None) -> AsyncInside:
        member = _Member(self._object)
        return AsyncInside(self._client, member, await self._client.run(self._enter(member, timeout), stop), self._ttl, timeout)

    async def inspect(self) -> list[Generation]:
        return await self._client.run(self._inspect())
