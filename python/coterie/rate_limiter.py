"""A rate limiter that all its users share. The rules are in lua/limiter.lua. See docs/recipes/rate-limiter.md."""

from __future__ import annotations

import dataclasses
import math
from typing import NamedTuple

from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import Timeout
from .objects import Name, Object, library, object_key
from .steps import Duration, Event, Steps, clean_up, deadline_in, now, seconds, sleep_until

_LONGEST_WAIT = 100 * 366 * 86400


@dataclasses.dataclass(frozen=True)
class Admission:
    """It is true if the call is allowed."""

    allowed: bool
    retry_after: float  # if it is not: in how many seconds it would be, unless others come first
    available: int  # the cost that could pass now

    def __bool__(self) -> bool:
        return self.allowed


class LimiterState(NamedTuple):
    rate: int  # these three are those of the last call that passed
    per: float
    burst: int
    available: int
    wait: float  # for a cost of 1


class _RateLimiter:
    def __init__(self, client: BaseClient, name: Name, rate: int, per: Duration, burst: int | None) -> None:
        per = seconds(per)
        if not (0 < per < math.inf and math.isclose(per * 1000, round(per * 1000))):
            raise ValueError(f"per is a number of seconds in whole milliseconds, not {per!r}")
        self._object = Object(client, library("limiter"), object_key("limiter", name))
        self._rate = (rate, round(per * 1000), "BURST", rate if burst is None else burst)

    def try_acquire(self, cost: int) -> Steps[Admission]:
        taken, wait_ms, available, *_ = yield from self._object.call("take", *self._rate, "COST", cost)
        return Admission(taken == 1, wait_ms / 1000, available)

    def acquire(self, cost: int, timeout: Duration | None) -> Steps[None]:
        deadline = deadline_in(timeout)
        patience_ms = int(min(_LONGEST_WAIT if timeout is None else seconds(timeout), _LONGEST_WAIT) * 1000)
        taken, wait_ms, _, ticket, *_ = yield from self._object.call("take", *self._rate, "COST", cost, "WAIT", patience_ms,
                                                                     deadline=deadline if timeout else None)
        if not taken:
            raise Timeout(f"the next turn is in {wait_ms / 1000} s, which is too late")
        try:
            yield from sleep_until(now() + wait_ms / 1000)
        except BaseException:
            yield from clean_up(self._object.call("cancel", ticket))
            raise

    def inspect(self) -> Steps[LimiterState | None]:
        fields = yield from self._object.look("inspect")
        return LimiterState(fields[0], fields[1] / 1000, fields[2], fields[3], fields[4] / 1000) if fields else None


class RateLimiter:
    """Allows a cost of `rate` in each `per` seconds, and after a rest up to `burst` at once (by default, `rate`)."""

    def __init__(self, client: Client, name: Name, rate: int, per: Duration = 1.0, *, burst: int | None = None) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, _RateLimiter(client, name, rate, per, burst)

    def try_acquire(self, cost: int = 1) -> Admission:
        """Does not wait, and uses nothing up if it is not allowed."""
        return self._client.run(self._logic.try_acquire(cost))

    def acquire(self, cost: int = 1, *, timeout: Duration | None = None, stop: Event | None = None) -> None:
        """Reserves the next turn, and sleeps until then. Raises Timeout at once if the turn would come too late."""
        self._client.run(self._logic.acquire(cost, timeout), stop)

    def inspect(self) -> LimiterState | None:
        """None: the limiter is idle, and its whole burst is available."""
        return self._client.run(self._logic.inspect())


class AsyncRateLimiter:
    """The same as coterie.RateLimiter, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name, rate: int, per: Duration = 1.0, *, burst: int | None = None) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, _RateLimiter(client, name, rate, per, burst)

    async def try_acquire(self, cost: int = 1) -> Admission:
        return await self._client.run(self._logic.try_acquire(cost))

    async def acquire(self, cost: int = 1, *, timeout: Duration | None = None, stop: Event | None = None) -> None:
        await self._client.run(self._logic.acquire(cost, timeout), stop)

    async def inspect(self) -> LimiterState | None:
        return await self._client.run(self._logic.inspect())
