"""Turns the records of a view into Arrow batches."""

from __future__ import annotations

import dataclasses
import itertools
import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import pyarrow as pa

from ..errors import BadValue
from ..objects import Name, to_bytes
from ..records import Record
from ..view import View
from . import cells
from .access import Access, access_of
from .cells import shown
from .inference import infer

_BATCH_ROWS = 2000


def positive(name: str, number: object) -> None:
    if not isinstance(number, int) or number < 1:
        raise ValueError(f"{name} must be a positive integer, not {number!r}")


def _as_json(kind: str, value: Any) -> str:
    """Bytes that are not UTF-8 become surrogates."""
    def text(stored: bytes) -> str:
        return stored.decode("utf-8", "surrogateescape")

    def fields(stored: dict[bytes, bytes]) -> dict[str, str]:
        return {text(name): text(field) for name, field in stored.items()}

    if kind == "hash":
        value = fields(value)
    elif kind in ("list", "set"):
        value = [text(element) for element in (sorted(value) if kind == "set" else value)]
    elif kind == "zset":
        value = {text(member): score if math.isfinite(score) else str(score) for member, score in value.items()}
    elif kind == "stream":
        value = [{"id": text(entry_id), "fields": fields(entry)} for entry_id, entry in value]
    elif kind != "json":
        value = text(value)
    return cells.json_text(value)


class Cells:
    """Makes the cells for keys and values. A cell that cannot be made is None, and the reason is added to `problems`.

    fields     the typed columns. None: a value is one cell of JSON text
    is_closed  a value must have no field besides those, and no cell may be respelled
    binary     keys and JSON text are bytes, and need not be UTF-8
    """

    def __init__(self, fields: Sequence[Any] | None, is_closed: bool, binary: bool) -> None:
        self._readers = [(field.name, field.name.encode(), cells.reader(field.type, is_closed)) for field in fields or ()]
        self._names = {name for reader in self._readers for name in reader[:2]} if is_closed else None
        self._binary = binary

    def text(self, stored: bytes | None, what: str, problems: list[str]) -> bytes | str | None:
        try:
            return stored if stored is None or self._binary else stored.decode()
        except UnicodeDecodeError:
            problems.append(f"the {what} is not UTF-8, so it needs binary=True")
            return None

    def raw(self, kind: str, value: Any, problems: list[str]) -> bytes | str | None:
        return self.text(_as_json(kind, value).encode("utf-8", "surrogateescape"), "value", problems)

    def typed(self, kind: str, value: Any, problems: list[str]) -> list[Any]:
        if kind not in ("hash", "json") or not isinstance(value, dict):
            problems.append(f"only hashes and JSON objects have columns, and this is a {'document of another kind' if kind == 'json' else kind}")
            return [None] * len(self._readers)
        if self._names is not None and not self._names.issuperset(value):
            problems.append(f"the schema has no field {shown(min(value.keys() - self._names))}")
        row = []
        for name, field, convert in self._readers:
            try:
                row.append(convert(value.get(field if kind == "hash" else name)))
            except ValueError as error:
                problems.append(f"in the field {shown(name)}, {error}")
                row.append(None)
        return row


def with_errors(fields: Sequence[Any], errors: str | None) -> Any:
    """The schema of a frame. Any cell may be null."""
    columns = [*((field.name, field.type) for field in fields), *([] if errors is None else [(errors, pa.string())])]
    names = [name for name, _ in columns]
    if twice := [name for name in names if names.count(name) > 1]:
        raise ValueError(f"two columns would be named {twice[0]!r}: choose another name with key= or errors=")
    return pa.schema(columns)


def checked(row: list[Any], problems: list[str], errors: str | None, what: str, name: bytes, advice: str = "") -> list[Any]:
    """Raises the problems, or appends them as the last cell."""
    if problems:
        message = f"{what} {shown(name)}: {'; '.join(problems)}"
        if errors is None:
            raise BadValue(f"{message}. {advice}To read such rows with null cells, name a column for this message with errors=")
        row.append(message)
    elif errors is not None:
        row.append(None)
    return row


def batches_of(rows: Iterable[list[Any]], schema: Any) -> Iterator[Any]:
    remaining = iter(rows)
    while some := list(itertools.islice(remaining, _BATCH_ROWS)):
        # An array above 2 GiB comes in chunks, which only a table accepts.
        yield from pa.Table.from_arrays([pa.array(column, field.type) for column, field in zip(zip(*some), schema)], schema=schema).to_batches()


def _records(access: Access, view_id: str, prefix: bytes, part: int, parts: int) -> Iterator[Record]:
    return (record for record in View.attach(access.client(), view_id).records(part, parts) if record.key.startswith(prefix))


@dataclasses.dataclass(frozen=True)
class ViewReading:
    """All that a task needs to read its part of a view. It holds no secret."""

    view_id: str
    prefix: bytes
    parts: int
    schema: Any  # of the frame: the key, the value's columns, and perhaps the errors
    is_raw: bool
    is_inferred: bool
    errors: str | None

    def batches(self, access: Access, part: int) -> Iterator[Any]:
        return batches_of(self._rows(_records(access, self.view_id, self.prefix, part, self.parts)), self.schema)

    def _rows(self, records: Iterable[Record]) -> Iterator[list[Any]]:
        key, *fields = list(self.schema)[:None if self.errors is None else -1]
        make = Cells(None if self.is_raw else fields, self.is_inferred, cells.is_bytes(key.type))
        advice = "" if self.is_raw else "Choose the keys with prefix=, or use raw=True. "
        if self.is_inferred:
            advice += "The schema was inferred: give one, or infer it from all keys with sample=None. "
        for record in records:
            problems: list[str] = []
            row: list[Any] = [make.text(record.key, "key", problems)]
            if self.is_raw:
                row += record.type, make.raw(record.type, record.value, problems), record.revision, record.expires
            else:
                row += make.typed(record.type, record.value, problems)
            yield checked(row, problems, self.errors, "the key", record.key, advice)


def plan(view: View, fields: Sequence[Any] | None, *, prefix: Name, key: str, raw: bool, binary: bool, errors: str | None, sample: int | None,
         partitions: int) -> tuple[Access, ViewReading]:
    """Checks the options of read(), and infers the fields unless they are given."""
    if not isinstance(view, View):
        raise TypeError(f"a frame is read from an open coterie.View, not from {type(view).__name__}")
    positive("partitions", partitions)
    if sample is not None:
        positive("sample", sample)
    if raw and fields is not None:
        raise ValueError("give either a schema or raw=True")
    access, text = access_of(view.client), pa.binary() if binary else pa.string()
    is_inferred = fields is None and not raw
    if raw:
        fields = list(pa.schema([("type", pa.string()), ("value", text), ("revision", pa.int64()), ("expires", pa.int64())]))
    elif fields is None:
        fields = infer(itertools.islice(_records(access, view.id, to_bytes(prefix), 0, 1), sample))
    elif any(field.name == key and (cells.is_text(field.type) or cells.is_bytes(field.type)) for field in fields[:1]):
        text, fields = fields[0].type, fields[1:]  # the schema of a frame that was read before
    Cells(fields, False, binary)  # refuses types that are not supported
    return access, ViewReading(view.id, to_bytes(prefix), partitions, with_errors([pa.field(key, text), *fields], errors), raw, is_inferred, errors)
