"""Reads a change feed in whole transactions, from any position. See docs/data/python-changes.md."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Iterator, MutableMapping
from typing import Any, NamedTuple

from ._patches import patched
from ._resp import Argument
from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import Cancelled, OutcomeUnknown, Overtaken, Timeout
from .objects import Name, to_bytes
from .records import Change, Prefixes, change_of, pairs, prefix_words
from .steps import Duration, Event, Steps, deadline_in, now

_LONGEST_BLOCK = 10.0


class FeedInfo(NamedTuple):
    prefixes: list[Any]
    max_bytes: int
    whole_bytes: int
    bytes: int
    length: int
    first_position: str  # before the oldest change that the feed still has
    position: str  # after the newest


class Batch(NamedTuple):
    """The changes of some whole transactions."""

    changes: list[Change]
    position: str  # where to resume after them
    behind: int  # how many changes the feed had after that position

    def transactions(self) -> list[list[Change]]:
        ends = [i + 1 for i, change in enumerate(self.changes) if change.end]
        return [self.changes[first:end] for first, end in zip([0, *ends], ends)]


class _Feed:
    def __init__(self, client: BaseClient, name: Name) -> None:
        self.name = to_bytes(name)
        self._calls = client.calls
        self._encoder = client.get_encoder()
        self._decode = self._encoder.decode

    def apply(self, change: Change, copy: MutableMapping[Any, Any]) -> None:
        if change.op == "put":
            copy[change.key] = change.value
        elif change.op == "delete":
            copy.pop(change.key, None)
        elif change.op == "flush":
            copy.clear()
        elif change.patch is not None and change.key in copy:
            copy[change.key] = patched(copy[change.key], change.patch, self._encoder)
        else:
            problem = f"the copy lacks {change.key!r}, which a patch changes" if change.patch else f"the feed has a {change.op} in place of the changed data"
            raise Overtaken(f"OVERTAKEN {problem}: start again from a view")

    def create(self, prefixes: Prefixes, max_bytes: int | None, whole_bytes: int | None) -> Steps[str]:
        command: list[Argument] = ["FEED", "CREATE", self.name, *prefix_words(prefixes)]
        for option, limit in ("MAXBYTES", max_bytes), ("WHOLE", whole_bytes):
            if limit is not None:
                command += [option, limit]
        position: bytes = yield from self._calls.write(command)
        return position.decode()

    def drop(self) -> Steps[bool]:
        return bool((yield from self._calls.write(("FEED", "DROP", self.name))))

    def info(self) -> Steps[FeedInfo]:
        info = dict(pairs((yield from self._calls.read(("FEED", "INFO", self.name)))))
        return FeedInfo([self._decode(prefix) for prefix in info[b"prefixes"]], info[b"max-bytes"], info[b"whole-bytes"], info[b"bytes"], info[b"length"],
                        info[b"first-position"].decode(), info[b"position"].decode())

    def read(self, position: str, count: int, until: str | None, wait: Duration | None) -> Steps[Batch]:
        deadline = deadline_in(wait)
        batch = yield from self._page(position, count, until)

        def block() -> Steps[bool]:
            nonlocal batch
            while not batch.changes and (seconds := min(deadline - now(), _LONGEST_BLOCK)) > 0:
                reply = None
                with contextlib.suppress(OutcomeUnknown, Timeout):  # its node has failed, or it has got no connection
                    reply = yield from self._calls.block((*self._command(position, count, None), "BLOCK", int(seconds * 1000) + 1), seconds)
                batch = self._batch(reply) if reply else (yield from self._page(position, count, None))
            return bool(batch.changes)

        while not batch.changes and until is None and now() < deadline:
            before = batch
            yield from self._calls.waiting.one_for_all((self.name, batch.position), block(), deadline)
            if batch is before:
                batch = yield from self._page(position, count, None)
        return (yield from self._completed(batch, until))

    def _completed(self, batch: Batch, until: str | None) -> Steps[Batch]:
        """Adds the rest of the last transaction. Only the server makes positions, so the page in which it ends is read again up to that change."""
        count = 1
        while batch.changes and not batch.changes[-1].end:
            page = yield from self._page(batch.position, count, until)
            if not page.changes:
                raise ValueError(f"the position {batch.position} is inside a transaction: for `until`, use the position of a batch or of a view")
            wanted = next((i + 1 for i, change in enumerate(page.changes) if change.end), len(page.changes))
            if wanted < len(page.changes):
                page = yield from self._page(batch.position, wanted, until)
            batch.changes.extend(page.changes)
            batch, count = page._replace(changes=batch.changes), min(4 * count, 1000)
        return batch

    def _page(self, position: str, count: int, until: str | None) -> Steps[Batch]:
        return self._batch((yield from self._calls.read(self._command(position, count, until))))

    def _command(self, position: str, count: int, until: str | None) -> list[Argument]:
        if not isinstance(position, (str, bytes)):
            raise TypeError(f"a position is a str from create(), info(), a batch or a view of the feed, not {position!r}")
        return ["FEED", "READ", self.name, position, "COUNT", count, *(() if until is None else ("UNTIL", until))]

    def _batch(self, reply: list[Any]) -> Batch:
        position, behind, entries = reply
        return Batch([change_of(fields, self._decode) for _, fields in entries], position.decode(), behind)


class Feed:
    """A feed by its name. Creating this object sends nothing, and it remembers no position: store that together with your results."""

    def __init__(self, client: Client, name: Name) -> None:
        check_kind(self, client, Client)
        self.client, self._logic = client, _Feed(client, name)
        self.name = self._logic.name

    def create(self, prefixes: Prefixes, *, max_bytes: int | None = None, whole_bytes: int | None = None) -> str:
        """Creates the feed unless it exists with these prefixes, and returns the position after its newest change."""
        return self.client.run(self._logic.create(prefixes, max_bytes, whole_bytes))

    def drop(self) -> bool:
        return self.client.run(self._logic.drop())

    def info(self) -> FeedInfo:
        return self.client.run(self._logic.info())

    def read(self, position: str, *, count: int = 1000, until: str | None = None, wait: Duration | None = 0, stop: Event | None = None) -> Batch:
        """At most `count` changes after the position, and the rest of the last one's transaction. Raises Overtaken if some of them are gone.

        It waits `wait` seconds for the first change (None: without limit), and then returns an empty batch. With `until` it does not wait.
        """
        return self.client.run(self._logic.read(position, count, until, wait), stop)

    def apply(self, change: Change, copy: MutableMapping[Any, Any]) -> None:
        """Makes the change in a copy of the values by their keys, without I/O. Raises Overtaken if that takes more than the feed tells."""
        self._logic.apply(change, copy)

    def follow(self, position: str, *, count: int = 1000, until: str | None = None, stop: Event | None = None) -> Iterator[Batch]:
        """Batches that are not empty, until the position `until` is reached or `stop` is set."""
        with _ended_by(stop):
            while (batch := self.read(position, count=count, until=until, wait=None, stop=stop)).changes:
                position = batch.position
                yield batch


class AsyncFeed:
    """The same as Feed, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name) -> None:
        check_kind(self, client, AsyncClient)
        self.client, self._logic = client, _Feed(client, name)
        self.name = self._logic.name

    async def create(self, prefixes: Prefixes, *, max_bytes: int | None = None, whole_bytes: int | None = None) -> str:
        return await self.client.run(self._logic.create(prefixes, max_bytes, whole_bytes))

    async def drop(self) -> bool:
        return await self.client.run(self._logic.drop())

    async def info(self) -> FeedInfo:
        return await self.client.run(self._logic.info())

    async def read(self, position: str, *, count: int = 1000, until: str | None = None, wait: Duration | None = 0, stop: Event | None = None) -> Batch:
        return await self.client.run(self._logic.read(position, count, until, wait), stop)

    def apply(self, change: Change, copy: MutableMapping[Any, Any]) -> None:
        self._logic.apply(change, copy)

    async def follow(self, position: str, *, count: int = 1000, until: str | None = None, stop: Event | None = None) -> AsyncIterator[Batch]:
        with _ended_by(stop):
            while (batch := await self.read(position, count=count, until=until, wait=None, stop=stop)).changes:
                position = batch.position
                yield batch


@contextlib.contextmanager
def _ended_by(stop: Event | None) -> Iterator[None]:
    try:
        yield
    except Cancelled:
        if stop is None or not stop.is_set():
            raise
