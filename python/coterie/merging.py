"""A value and a set that take writes at a site that is cut off, and merge them afterwards. See docs/recipes/merging.md.

Each write has a dot: the name of its writer, and a number that rises. It carries a vector clock of the dots that the writer has seen, and replaces only
those (dotted version vectors, and the observed-remove set).
Writes arrive in causal order (_site.py). So nothing needs a tombstone, and a clock needs entries only for the dots that still exist.
Each version of a value has a name of its own in its dot. A read can lack a writer's earlier versions while it shows a later one, as after a restart of a
node that is cut off, and its clock must not cover those.

An object is one hash. Its field "writers" has the last dots of its latest writers, by which a repeated write is ignored. A value has a field "=DOT" for
each version, and a set has a field "=MEMBER" with the dots of its adds. A clock is written as "WRITER:NUMBER WRITER:NUMBER".
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from ._resp import Argument, Command
from .client import AsyncClient, BaseClient, Client, check_kind
from .objects import Name, object_key
from .steps import Duration, Steps, deadline_in

Clock = Mapping[str, int]

_WRITERS_MAX, _VERSIONS_MAX, _ADDS_MAX = 64, 100, 16
_EMPTY_FOR = 7 * 86400  # the seconds after which an empty object is forgotten

# These are scripts, because a site that is cut off could not load a missing library of functions. Each write stores one in the backlog, so they are short.
_BEGIN = """#!lua
local key, me, number, seen = KEYS[1], ARGV[1], ARGV[2], ARGV[3]
local function covers(clock, dot)
  local writer, n = dot:match('(%x+):(%d+)')
  return tonumber(clock:match(writer .. ':(%d+)') or 0) >= tonumber(n)
end
local mine = me .. ':' .. number
local function rewrite(field, dots, dropped, most)
  for dot in (redis.call('HGET', key, field) or ''):gmatch('%S+') do
    if #dots < most and not covers(dropped, dot) then dots[#dots + 1] = dot end
  end
  if #dots > 0 then redis.call('HSET', key, field, table.concat(dots, ' ')) else redis.call('HDEL', key, field) end
end
if covers(redis.call('HGET', key, 'writers') or '', mine) then return end
"""
_END = f"""
rewrite('writers', {{mine}}, mine, {_WRITERS_MAX})
if redis.call('HLEN', key) > 1 then redis.call('PERSIST', key) else redis.call('EXPIRE', key, {_EMPTY_FOR}) end"""
_WRITE = _BEGIN + f"""for _, field in ipairs(redis.call('HKEYS', key)) do
  if field ~= 'writers' and covers(seen, field) then redis.call('HDEL', key, field) end
end
if ARGV[4] then
  if redis.call('HLEN', key) > {_VERSIONS_MAX} then
    return redis.error_reply('FULL the value has {_VERSIONS_MAX} versions. Read it, and write with the clock of that read')
  end
  redis.call('HSET', key, '=' .. ARGV[5] .. ':' .. number, ARGV[4])
end""" + _END
_ADD = _BEGIN + f"rewrite('=' .. ARGV[4], {{mine}}, mine, {_ADDS_MAX})" + _END
_REMOVE = _BEGIN + f"rewrite('=' .. ARGV[4], {{}}, seen, {_ADDS_MAX})" + _END


class Versions(NamedTuple):
    values: list[Any]  # none if nothing is stored, and several after concurrent writes. Their order means nothing
    clock: dict[str, int]  # a write with this clock replaces them all


def _parse(clock: bytes | None) -> dict[str, int]:
    return {writer: int(number) for writer, number in re.findall(r"(\w+):(\d+)", (clock or b"").decode())}


def _checked(clock: Clock) -> dict[str, int]:
    if not isinstance(clock, Mapping) or not all(isinstance(writer, str) and re.fullmatch("[0-9a-f]{16}", writer) and type(number) is int
                                                 and 0 < number < 2**53 for writer, number in clock.items()):
        raise ValueError(f"the clock must be the `clock` of a read(), or {{}} to replace nothing, not {clock!r}")
    return dict(clock)


class _Merging:
    def __init__(self, client: BaseClient, kind: str, name: Name) -> None:
        self._calls, self._encoder, self._key = client.calls, client.get_encoder(), object_key(kind, name)
        self._writer()  # refuses a client with several URLs

    def _writer(self) -> str:
        """It differs between objects, so the clock of another object replaces nothing."""
        return hashlib.blake2b(self._key, key=self._calls.site.id, digest_size=8).hexdigest()

    def _version_name(self, number: int) -> str:
        return hashlib.blake2b(f"{self._writer()}:{number}".encode(), digest_size=8).hexdigest()

    def _write(self, script: str, seen: Clock, *data: bytes) -> Steps[None]:
        def command(number: int) -> Command:
            name = [self._version_name(number)] if script == _WRITE and data else []
            return ("EVAL", script, 1, self._key, self._writer(), number, " ".join(f"{writer}:{n}" for writer, n in seen.items()), *data, *name)

        return self._calls.site.write(self._key, (script, seen, *data), command, self._calls.deadline())

    def _read(self, *only: bytes) -> Steps[tuple[dict[bytes, bytes], list[tuple[int, Any]]]]:
        """The stored fields without their "=", and the numbers and changes of this client's writes that they lack."""
        names = [b"writers", *(b"=" + name for name in only)]
        command: list[Argument] = ["HMGET", self._key, *names] if only else ["HGETALL", self._key]
        reply, waiting = yield from self._calls.site.read(self._key, command, self._calls.deadline())
        fields = dict(zip(names, reply) if only else zip(reply[::2], reply[1::2]))
        applied = _parse(fields.pop(b"writers", None)).get(self._writer(), 0)
        return ({name[1:]: value for name, value in fields.items() if value is not None},
                [(write.number, write.change) for write in waiting if write.number > applied])

    def wait(self, timeout: Duration | None) -> Steps[bool]:
        return self._calls.site.wait(deadline_in(timeout), self._calls.deadline)


class _VersionedValue(_Merging):
    def read(self) -> Steps[Versions]:
        fields, waiting = yield from self._read()
        versions = {dot: value for name, value in fields.items() for dot in _parse(name).items()}
        for number, (_, seen, *value) in waiting:
            versions = {(writer, n): kept for (writer, n), kept in versions.items() if n > seen.get(writer, 0)}
            if value:
                versions[self._version_name(number), number] = value[0]
        dots = sorted(versions, key=lambda dot: (dot[1], dot[0]))
        return Versions([self._encoder.decode(versions[dot]) for dot in dots], dict(dots))

    def write(self, clock: Clock, *value: Argument) -> Steps[None]:
        return self._write(_WRITE, _checked(clock), *(bytes(self._encoder.encode(one)) for one in value))


class _AddWinsSet(_Merging):
    def _adds(self, *only: bytes) -> Steps[dict[bytes, dict[str, int]]]:
        fields, waiting = yield from self._read(*only)
        adds, me = {member: _parse(dots) for member, dots in fields.items()}, self._writer()
        for number, (script, seen, member) in waiting:
            dots = adds.get(member, {})
            adds[member] = {**dots, me: number} if script == _ADD else {writer: n for writer, n in dots.items() if n > seen.get(writer, 0)}
        return adds

    def members(self) -> Steps[set[Any]]:
        return {self._encoder.decode(member) for member, dots in (yield from self._adds()).items() if dots}

    def add(self, member: Argument) -> Steps[None]:
        return self._write(_ADD, {}, bytes(self._encoder.encode(member)))

    def remove(self, member: Argument) -> Steps[bool]:
        encoded = bytes(self._encoder.encode(member))
        if seen := (yield from self._adds(encoded)).get(encoded):
            yield from self._write(_REMOVE, seen, encoded)
        return bool(seen)


class VersionedValue:
    """A value that keeps all concurrent writes as versions. The client has one URL: that of its site's node. No method but wait() needs a majority."""

    def __init__(self, client: Client, name: Name) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, _VersionedValue(client, "versions", name)

    def read(self) -> Versions:
        """What the site knows, with this client's own writes."""
        return self._client.run(self._logic.read())

    def write(self, value: Argument, clock: Clock) -> None:
        """Replaces the versions of the read that has returned `clock`. All others stay beside the new one."""
        self._client.run(self._logic.write(clock, value))

    def delete(self, clock: Clock) -> None:
        """Removes the versions of the read that has returned `clock`."""
        self._client.run(self._logic.write(clock))

    def wait(self, timeout: Duration | None = None) -> bool:
        """Waits until the cluster has applied this client's writes. False: the timeout came first. Raises Error if a write of the node has failed."""
        return self._client.run(self._logic.wait(timeout))


class AddWinsSet:
    """A set in which an add wins over a concurrent removal. The client has one URL: that of its site's node. No method but wait() needs a majority."""

    def __init__(self, client: Client, name: Name) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, _AddWinsSet(client, "set", name)

    def members(self) -> set[Any]:
        """What the site knows, with this client's own writes."""
        return self._client.run(self._logic.members())

    def add(self, member: Argument) -> None:
        self._client.run(self._logic.add(member))

    def remove(self, member: Argument) -> bool:
        """Undoes the adds that members() would show now. False: there are none."""
        return self._client.run(self._logic.remove(member))

    def wait(self, timeout: Duration | None = None) -> bool:
        """The same as VersionedValue.wait()."""
        return self._client.run(self._logic.wait(timeout))


class AsyncVersionedValue:
    """The same as coterie.VersionedValue, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, _VersionedValue(client, "versions", name)

    async def read(self) -> Versions:
        return await self._client.run(self._logic.read())

    async def write(self, value: Argument, clock: Clock) -> None:
        await self._client.run(self._logic.write(clock, value))

    async def delete(self, clock: Clock) -> None:
        await self._client.run(self._logic.write(clock))

    async def wait(self, timeout: Duration | None = None) -> bool:
        return await self._client.run(self._logic.wait(timeout))


class AsyncAddWinsSet:
    """The same as coterie.AddWinsSet, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, _AddWinsSet(client, "set", name)

    async def members(self) -> set[Any]:
        return await self._client.run(self._logic.members())

    async def add(self, member: Argument) -> None:
        await self._client.run(self._logic.add(member))

    async def remove(self, member: Argument) -> bool:
        return await self._client.run(self._logic.remove(member))

    async def wait(self, timeout: Duration | None = None) -> bool:
        return await self._client.run(self._logic.wait(timeout))
