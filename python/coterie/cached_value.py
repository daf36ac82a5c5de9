"""A value that is expensive to get, cached in the cluster and loaded by one caller at a time. The rules are in lua/cache.lua.

See docs/recipes/cached-value.md.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Awaitable, Callable
from typing import NamedTuple

from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import Error, OutcomeUnknown, ReplyError, Timeout
from .lease import Lease
from .objects import Name, Object, library, new_owner, object_key, to_bytes
from .steps import Duration, Event, Steps, clean_up, deadline_in, seconds, timed

_log = logging.getLogger("coterie")


class CacheState(NamedTuple):
    state: str  # "fresh", "stale" or "missing"
    size: int
    fresh_for: float
    kept_for: float
    loader: str | None
    lease_left: float
    waiters: int


class _CachedValue:
    def __init__(self, client: BaseClient, name: Name, ttl: Duration, stale: Duration, lease: Duration) -> None:
        ttl, stale, lease = seconds(ttl), seconds(stale), seconds(lease)
        for what, value, least in ("ttl", ttl, 0.001), ("stale", stale, 0), ("lease", lease, 0.1):
            if not least <= value < math.inf:
                raise ValueError(f"{what} is a number of seconds, at least {least}, not {value!r}")
        self.object = Object(client, library("cache"), object_key("cache", name))
        self.times = (round(ttl * 1000), "STALE", round(stale * 1000))
        self.lease_ms = round(lease * 1000)

    def set(self, value: bytes | str) -> Steps[None]:
        yield from self.object.call("set", to_bytes(value), *self.times)

    def invalidate(self) -> Steps[bool]:
        return bool((yield from self.object.call("invalidate")))

    def inspect(self) -> Steps[CacheState]:
        state, size, fresh_ms, kept_ms, loader, lease_ms, waiters, *_ = yield from self.object.look("inspect")
        return CacheState(state.decode(), size, fresh_ms / 1000, kept_ms / 1000, loader.decode(errors="backslashreplace") or None, lease_ms / 1000, waiters)


class _Lookup:
    """One call of get(). The loader runs between find() and store(), and end() always follows."""

    def __init__(self, cache: _CachedValue) -> None:
        self._cache = cache
        self._owner = ""  # set while the cluster may count this call as a waiter or as the loader
        self._lease: Lease | None = None

    def find(self, timeout: Duration | None) -> Steps[bytes | None]:
        """None: it is this caller's turn to load."""
        shared, lease_ms, deadline = self._cache.object, self._cache.lease_ms, deadline_in(timeout)
        request_deadline = deadline if timeout else None
        reply = yield from shared.look("get", deadline=request_deadline)
        if reply[0] == b"miss":
            owner = self._owner = new_owner()
        while reply[0] not in (b"fresh", b"stale"):
            try:
                reply, sent_at = yield from timed(shared.call("claim", owner, lease_ms, deadline=request_deadline))
            except OutcomeUnknown as error:  # end() undoes it
                raise Timeout(f"the cluster did not answer in time: {error}") from None
            if reply[0] == b"load":
                self._lease = Lease(shared.client, lambda until: shared.call("renew", owner, lease_ms, deadline=until), lease_ms / 1000, sent_at)
                return None
            if reply[0] == b"wait":
                again = shared.again("claim", owner, lease_ms, still_waits=lambda answer, _: int(answer[1]) / 1000 if answer[0] == b"wait" else 0)
                yield from shared.wait(shared.key + b":wake:" + to_bytes(owner), reply[1] / 1000, deadline, again)
        self._owner = ""
        return bytes(reply[1])

    def store(self, loaded: bytes | str) -> Steps[bytes]:
        value = to_bytes(loaded)
        try:
            yield from self._cache.object.call("store", self._owner, value, *self._cache.times)
            self._owner = ""
        except Error as error:
            code = error.code if isinstance(error, ReplyError) else ""
            if code == "INVALID":
                raise
            _log.log(logging.INFO if code == "LOST" else logging.WARNING, "the value of %r was loaded, but not cached: %s", self._cache.object.key, error)
        return value

    def end(self) -> Steps[None]:
        if self._lease:
            self._lease.stop()
        if self._owner:
            yield from clean_up(self._cache.object.call("release", self._owner))


class CachedValue:
    """A value that is fresh for `ttl` seconds. For `stale` seconds more it is served while another caller reloads it.

    A loader that dies keeps the others waiting for `lease` seconds at most.
    """

    def __init__(self, client: Client, name: Name, ttl: Duration, *, stale: Duration = 0.0, lease: Duration = 10.0) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, _CachedValue(client, name, ttl, stale, lease)

    def get(self, load: Callable[[], bytes | str], *, timeout: Duration | None = None, stop: Event | None = None) -> bytes:
        """The cached value, or else that of `load`. If `load` raises, so does this call, and a waiting caller takes over.

        `timeout` and `stop` end the wait for another loader, but do not interrupt `load`.
        """
        lookup = _Lookup(self._logic)
        try:
            found = self._client.run(lookup.find(timeout), stop)
            return self._client.run(lookup.store(load())) if found is None else found
        finally:
            self._client.run(lookup.end())

    def set(self, value: bytes | str) -> None:
        """A load that is in progress can then no longer store its value."""
        self._client.run(self._logic.set(value))

    def invalidate(self) -> bool:
        """Whether there was a value. A load that is in progress can then no longer store its value."""
        return self._client.run(self._logic.invalidate())

    def inspect(self) -> CacheState:
        return self._client.run(self._logic.inspect())


class AsyncCachedValue:
    """The same as coterie.CachedValue, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name, ttl: Duration, *, stale: Duration = 0.0, lease: Duration = 10.0) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, _CachedValue(client, name, ttl, stale, lease)

    async def get(self, load: Callable[[], Awaitable[bytes | str]], *, timeout: Duration | None = None, stop: Event | None = None) -> bytes:
        lookup = _Lookup(self._logic)
        try:
            found = await self._client.run(lookup.find(timeout), stop)
            return await self._client.run(lookup.store(await load())) if found is None else found
        finally:
            await self._client.run(lookup.end())

    async def set(self, value: bytes | str) -> None:
        await self._client.run(self._logic.set(value))

    async def invalidate(self) -> bool:
        return await self._client.run(self._logic.invalidate())

    async def inspect(self) -> CacheState:
        return await self._client.run(self._logic.inspect())
