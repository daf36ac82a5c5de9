"""The records of views and the changes of feeds. The server sends both as the same list of names and values: see docs/data/feeds.md."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple, Union

from .objects import Name, to_bytes

Prefixes = Union[Name, Iterable[Name]]
Decode = Callable[[bytes], Any]
FIELD_TYPES = (b"vectorset", b"MBbloom--")  # their values are dictionaries of bytes (docs/formats/search.md)


class Record(NamedTuple):
    """A key with its whole value. Strings are bytes, or str if the client has decode_responses."""

    key: Any
    type: str  # string, hash, list, set, zset, stream or json
    value: Any  # in that order: a string, a dict, a list, a set, a dict of scores, a list of (id, dict), what json.loads() returns
    revision: int
    expires: int | None  # Unix time in ms


class Change(NamedTuple):
    """What a transaction did to one key."""

    op: str  # put, delete, patch, reload, flush or reset
    key: Any  # None for flush and reset
    type: str | None
    value: Any  # as in Record. None unless op is put
    revision: int
    expires: int | None
    time: int  # Unix time in ms
    event: str  # the name of the keyspace notification
    end: bool  # whether it is the last change of its transaction
    patch: list[tuple[bytes, bytes]] | None  # if op is patch: all fields of the entry


def pairs(flat: Sequence[Any]) -> list[tuple[Any, Any]]:
    return list(zip(flat[::2], flat[1::2]))


def prefix_words(prefixes: Prefixes) -> list[bytes]:
    return [word for prefix in ([prefixes] if isinstance(prefixes, (str, bytes)) else prefixes) for word in (b"PREFIX", to_bytes(prefix))]


class Fields:
    """The fields of one entry, or of the consecutive pieces of a large value."""

    def __init__(self) -> None:
        self.named: dict[bytes, bytes] = {}
        self._elements: list[tuple[bytes, bytes]] = []
        self._texts: list[bytes] = []

    def add(self, flat: Sequence[bytes]) -> bool:
        """Returns whether the value is complete."""
        for name, value in zip(flat[::2], flat[1::2]):
            if name[:1] == b"+":
                self._elements.append((name[1:], value))
            elif name == b"value":
                self._texts.append(value)
            else:
                self.named[name] = value
        return self.named.pop(b"more", b"0") != b"1"

    def record(self, decode: Decode) -> Record:
        return Record(decode(self.named[b"key"]), self.named[b"type"].decode(), self.value(decode), int(self.named[b"revision"]), self.expires())

    def expires(self) -> int | None:
        return int(self.named[b"expires"]) if b"expires" in self.named else None

    def value(self, decode: Decode) -> Any:
        kind = self.named[b"type"]
        if kind == b"hash":
            return {decode(name): decode(value) for name, value in self._elements}
        if kind in FIELD_TYPES:
            return dict(self._elements)
        if kind == b"json":
            return json.loads(b"".join(self._texts))
        if kind == b"list":
            return [decode(value) for _, value in self._elements]
        if kind == b"set":
            return {decode(name) for name, _ in self._elements}
        if kind == b"zset":
            return {decode(name): float(value) for name, value in self._elements}
        if kind == b"stream":
            entries: dict[bytes, dict[Any, Any]] = {}
            for name, value in self._elements:
                entry_id, _, field = name.partition(b" ")
                entries.setdefault(entry_id, {})[decode(field)] = decode(value)
            return [(decode(entry_id), fields) for entry_id, fields in entries.items()]
        return decode(b"".join(self._texts))


def change_of(flat: Sequence[bytes], decode: Decode) -> Change:
    fields = Fields()
    fields.add(flat)
    named = fields.named
    op = named[b"op"].decode()
    return Change(op, decode(named[b"key"]) if b"key" in named else None, named[b"type"].decode() if b"type" in named else None,
                  fields.value(decode) if op == "put" else None, int(named[b"revision"]), fields.expires(), int(named[b"time"]),
                  named[b"event"].decode(), named[b"end"] == b"1", pairs(flat) if op == "patch" else None)
