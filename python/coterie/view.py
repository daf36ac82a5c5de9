"""Reads a view: the data at one revision. See docs/data/python-changes.md."""

from __future__ import annotations

import math
from collections.abc import AsyncIterator, Iterator
from typing import Any, TypeVar

from ._connection import Address
from ._resp import Argument, Command
from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import ReplyError, ViewLost
from .lease import Lease
from .objects import Name, to_bytes
from .records import Fields, Prefixes, Record, pairs, prefix_words
from .steps import Duration, Steps, clean_up, seconds, timed

_Self = TypeVar("_Self", bound="_View")


class _Scan:
    """One pass over a part of a view, or over one key."""

    def __init__(self, view: _View, subcommand: Command, options: Command) -> None:
        self.is_done = False
        self._view = view
        self._subcommand, self._options = subcommand, options
        self._cursor = b"0"
        self._fields = Fields()

    def next(self) -> Steps[list[Record]]:
        self._cursor, pieces = yield from self._view._read(("VIEW", *self._subcommand, self._cursor, *self._options))
        self.is_done = self._cursor == b"0"
        records = []
        for piece in pieces:
            if self._fields.add(piece):
                records.append(self._fields.record(self._view._decode))
                self._fields = Fields()
        return records


class _View:
    def __init__(self, client: BaseClient, prefixes: Prefixes, feed: Name | None, ttl: Duration) -> None:
        ttl = seconds(ttl)
        if not isinstance(ttl, (int, float)) or not 0 < ttl < math.inf:
            raise ValueError(f"ttl must be a positive number of seconds, not {ttl!r}")
        self._options: list[Argument] = [*prefix_words(prefixes), "TTL", math.ceil(ttl * 1000)]
        if feed is not None:
            self._options += "FEED", to_bytes(feed)
        self._base_client = client
        self._decode = client.get_encoder().decode
        self._id: str | None = None
        self._info: dict[bytes, Any] = {}
        self._lease: Lease | None = None
        self._lacking: set[Address] = set()

    @property
    def id(self) -> str:
        """With this, other processes can read the view: see attach()."""
        if self._id is None:
            raise ValueError("the view is not open: use it in a with statement, or call open()")
        return self._id

    @property
    def revision(self) -> int:
        return int(self._described(b"revision"))

    @property
    def time(self) -> int:
        """When it was opened, as Unix time in ms."""
        return int(self._described(b"time"))

    @property
    def position(self) -> str:
        """The changes after this position of the feed are exactly those that the view lacks."""
        position: bytes | None = self._described(b"position")
        if position is None:
            raise ValueError("the view has no position, because it was opened without feed=")
        return position.decode()

    def _described(self, name: bytes) -> Any:
        if not self._info:
            raise ValueError(f"the view {self.id} was opened elsewhere, and only that object knows its {name.decode()}")
        return self._info[name]

    def _attached(self: _Self, view_id: str) -> _Self:
        self._id = view_id
        return self

    def _open(self: _Self) -> Steps[_Self]:
        if self._id is not None:
            raise ValueError("a view is opened only once: create another one")
        reply, sent_at = yield from timed(self._base_client.calls.write(("VIEW", "OPEN", *self._options)))
        self._info = dict(pairs(reply))
        self._id = self._info[b"id"].decode()
        self._lease = Lease(self._base_client, self._renew, self._info[b"ttl"] / 1000, sent_at)
        return self

    def _renew(self, deadline: float) -> Steps[bool]:
        try:
            yield from self._base_client.calls.write(("VIEW", "RENEW", self.id), deadline)
        except ReplyError as error:
            if error.code != "NOVIEW":
                raise
            return False
        return True

    def _close(self) -> Steps[None]:
        lease, self._lease = self._lease, None
        if lease is not None and not lease.is_inherited:
            lease.stop()
            yield from clean_up(self._base_client.calls.write(("VIEW", "CLOSE", self.id)))

    def _read(self, command: Command) -> Steps[Any]:
        try:
            return (yield from self._base_client.calls.read_view(command, self._lacking))
        except ReplyError as error:
            if error.code != "NOVIEW":
                raise
            reason = self._lease.reason if self._lease else ""
            raise ViewLost(f"{error} ({reason or 'a view must stay open until all reading is done, and data frames read lazily'})") from None

    def _scan(self, part: int, parts: int, count: int) -> _Scan:
        return _Scan(self, ("SCAN", self.id), ("PART", part, parts, "COUNT", count))

    def _get(self, key: Name) -> Steps[Record | None]:
        scan, records = _Scan(self, ("GET", self.id, to_bytes(key)), ()), []
        while not scan.is_done:
            records += yield from scan.next()
        return records[0] if records else None


class View(_View):
    """The keys with these prefixes as they are when the view is opened. Without prefixes it has those of the feed, or else all keys.

    It renews itself until it is closed. If this process dies, it ends after `ttl` seconds. Reading raises ViewLost if the view is gone, so a scan that
    ends without an error is complete.
    """

    def __init__(self, client: Client, prefixes: Prefixes = (), *, feed: Name | None = None, ttl: Duration = 60.0) -> None:
        check_kind(self, client, Client)
        super().__init__(client, prefixes, feed, ttl)
        self.client = client

    @classmethod
    def attach(cls, client: Client, view_id: str) -> View:
        """A view that another process keeps open. This object reads it, but neither renews nor closes it."""
        return cls(client)._attached(view_id)

    def open(self) -> View:
        return self.client.run(self._open())

    def close(self) -> None:
        self.client.run(self._close())

    def records(self, part: int = 0, parts: int = 1, *, count: int = 1000) -> Iterator[Record]:
        """The keys of one of `parts` disjoint parts, in no particular order. It fetches `count` at a time."""
        scan = self._scan(part, parts, count)
        while not scan.is_done:
            yield from self.client.run(scan.next())

    def get(self, key: Name) -> Record | None:
        return self.client.run(self._get(key))

    def __iter__(self) -> Iterator[Record]:
        return self.records()

    def __enter__(self) -> View:
        return self.open() if self._id is None else self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncView(_View):
    """The same as View, for asyncio."""

    def __init__(self, client: AsyncClient, prefixes: Prefixes = (), *, feed: Name | None = None, ttl: Duration = 60.0) -> None:
        check_kind(self, client, AsyncClient)
        super().__init__(client, prefixes, feed, ttl)
        self.client = client

    @classmethod
    def attach(cls, client: AsyncClient, view_id: str) -> AsyncView:
        return cls(client)._attached(view_id)

    async def open(self) -> AsyncView:
        return await self.client.run(self._open())

    async def close(self) -> None:
        await self.client.run(self._close())

    async def records(self, part: int = 0, parts: int = 1, *, count: int = 1000) -> AsyncIterator[Record]:
        scan = self._scan(part, parts, count)
        while not scan.is_done:
            for record in await self.client.run(scan.next()):
                yield record

    async def get(self, key: Name) -> Record | None:
        return await self.client.run(self._get(key))

    def __aiter__(self) -> AsyncIterator[Record]:
        return self.records()

    async def __aenter__(self) -> AsyncView:
        return await self.open() if self._id is None else self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
