"""Converts between the cells of a typed column and stored values.

A stored value is bytes if it is the field of a hash or of a stream's entry, and otherwise a part of a document, as json.loads() returns it. A conversion
that would change a value raises ValueError.
"""

from __future__ import annotations

import base64
import datetime
import json
import math
import re
from collections.abc import Callable
from typing import Any

import pyarrow as pa

Convert = Callable[[Any], Any]

_INTEGER = re.compile(r"([+-]?[0-9]+)(\.0*)?")  # pandas turns integers into floats when one is missing
_NUMBER = re.compile(r"[+-]?(([0-9]+\.?[0-9]*|\.[0-9]+)(e[+-]?[0-9]+)?|nan|inf|infinity)", re.IGNORECASE)
_BOOLEANS = {"true": True, "false": False, "1": True, "0": False}

json_text = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False).encode


def shown(value: Any) -> str:
    """For a message: on one line, and short."""
    text = repr(value).removeprefix("b") if isinstance(value, bytes) else repr(value)
    return text if len(text) <= 100 else text[:100] + "..."


def text_of(stored: Any) -> str:
    if isinstance(stored, bytes):
        try:
            return stored.decode()
        except UnicodeDecodeError:
            raise ValueError(f"{shown(stored)} is not UTF-8, so it needs a binary column") from None
    return stored if isinstance(stored, str) else json_text(stored)


def is_text(kind: Any) -> bool:
    return bool(pa.types.is_string(kind) or pa.types.is_large_string(kind))


def is_bytes(kind: Any) -> bool:
    return bool(pa.types.is_binary(kind) or pa.types.is_large_binary(kind))


def _is_list(kind: Any) -> bool:
    return bool(pa.types.is_list(kind) or pa.types.is_large_list(kind))


def _is_moment(kind: Any) -> bool:
    return bool(pa.types.is_timestamp(kind) or pa.types.is_date(kind))


def _unsupported(kind: Any) -> TypeError:
    return TypeError(f"a column of the type {kind} is not supported: cast it to a string or a number")


def _misfit(stored: Any, kind: Any, advice: str = "") -> ValueError:
    return ValueError(f"{shown(stored)} does not fit the type {kind}{advice}")


def reader(kind: Any, is_closed: bool) -> Convert:
    """From a stored value to a cell. With `is_closed`, an object must have no member that its struct lacks, and a cell must be written as it was stored."""
    if is_text(kind):
        return lambda stored: None if stored is None else text_of(stored)
    if is_bytes(kind):
        return _read_bytes
    convert = _nested_reader(kind, is_closed) if pa.types.is_nested(kind) else _exact_reader(kind) if is_closed else _scalar_reader(kind)
    # A hash has no null, so programs store an empty string for it.
    return lambda stored: None if stored is None or stored == b"" else convert(stored)


def _read_bytes(stored: Any) -> bytes | None:
    try:
        return stored if stored is None or isinstance(stored, bytes) else base64.b64decode(stored, validate=True)
    except (ValueError, TypeError):
        raise _misfit(stored, "binary", ", which is Base64 in a document") from None


def _exact_reader(kind: Any) -> Convert:
    read, as_field, as_member = _scalar_reader(kind), field_writer(kind), member_writer(kind)

    def convert(stored: Any) -> Any:
        cell = read(stored)
        if (written := (as_field if isinstance(stored, bytes) else as_member)(cell)) != stored:
            raise _misfit(stored, kind, f", which would turn it into {shown(written)}")
        return cell

    return convert


def _scalar_reader(kind: Any) -> Convert:
    if pa.types.is_integer(kind):
        least = -2 ** (kind.bit_width - 1) if pa.types.is_signed_integer(kind) else 0
        allowed = range(least, least + 2 ** kind.bit_width)

        def parse(text: str) -> Any:
            return number if (match := _INTEGER.fullmatch(text)) and (number := int(match[1])) in allowed else None
    elif pa.types.is_float32(kind) or pa.types.is_float64(kind):
        def parse(text: str) -> Any:
            return float(text) if _NUMBER.fullmatch(text) else None
    elif pa.types.is_boolean(kind):
        def parse(text: str) -> Any:
            return _BOOLEANS.get(text.lower())
    elif _is_moment(kind) or pa.types.is_decimal(kind):
        def parse(text: str) -> Any:
            try:
                cell = pa.scalar(text, pa.string()).cast(kind)
            except pa.ArrowInvalid:
                return None
            return cell.value if pa.types.is_timestamp(kind) else cell.as_py()
    else:
        raise _unsupported(kind)
    advice = f", which is ISO 8601 {'with' if kind.tz else 'without'} a zone. Read Unix time as an integer" if pa.types.is_timestamp(kind) else ""

    def convert(stored: Any) -> Any:
        if (cell := parse(repr(stored) if type(stored) in (int, float) else text_of(stored))) is None:
            raise _misfit(stored, kind, advice)
        return cell

    return convert


def _nested_reader(kind: Any, is_closed: bool) -> Convert:
    build: Convert
    if _is_list(kind):
        element = reader(kind.value_type, is_closed)
        expected, build = "list", lambda stored: [element(item) for item in stored]
    elif pa.types.is_map(kind):
        name, element = reader(kind.key_type, is_closed), reader(kind.item_type, is_closed)
        expected, build = "dict", lambda stored: [(name(key), element(item)) for key, item in stored.items()]
    elif pa.types.is_struct(kind):
        members = {field.name: reader(field.type, is_closed) for field in kind}

        def struct(stored: dict[str, Any]) -> dict[str, Any]:
            if is_closed and (unknown := stored.keys() - members.keys()):
                raise ValueError(f"the schema has no member {shown(min(unknown))}")
            return {name: convert(stored.get(name)) for name, convert in members.items()}

        expected, build = "dict", struct
    else:
        raise _unsupported(kind)

    def convert(stored: Any) -> Any:
        try:
            parsed = json.loads(stored) if isinstance(stored, bytes) else stored
        except (ValueError, RecursionError):
            raise _misfit(stored, kind, ", because it is not JSON") from None
        if parsed is not None and type(parsed).__name__ != expected:
            raise _misfit(stored, kind)
        return None if parsed is None else build(parsed)

    return convert


def _json_number(number: float) -> float | str:
    """JSON has only finite numbers. Both engines and JavaScript parse these strings."""
    return number if math.isfinite(number) else "NaN" if math.isnan(number) else "Infinity" if number > 0 else "-Infinity"


def member_writer(kind: Any) -> Convert:
    """From a cell, as Arrow's to_pylist() returns it, to a part of a document."""
    convert = _member_writer(kind.value_type if pa.types.is_dictionary(kind) else kind)
    return lambda cell: None if cell is None else convert(cell)


def _member_writer(kind: Any) -> Convert:
    if is_text(kind) or pa.types.is_integer(kind) or pa.types.is_boolean(kind) or pa.types.is_null(kind):
        return lambda cell: cell
    if pa.types.is_float32(kind) or pa.types.is_float64(kind):
        return _json_number
    if is_bytes(kind):
        return lambda cell: base64.b64encode(cell).decode()
    if pa.types.is_timestamp(kind) and kind.tz:
        return lambda cell: cell.astimezone(datetime.timezone.utc).isoformat().replace("+00:00", "Z")
    if _is_moment(kind):
        return lambda cell: cell.isoformat()
    if pa.types.is_decimal(kind):
        return lambda cell: format(cell, "f")
    if _is_list(kind):
        element = member_writer(kind.value_type)
        return lambda cell: [element(item) for item in cell]
    if pa.types.is_map(kind):
        name, element = member_writer(kind.key_type), member_writer(kind.item_type)
        return lambda cell: {text_of(name(key)): element(item) for key, item in cell}
    if pa.types.is_struct(kind):
        members = {field.name: member_writer(field.type) for field in kind}
        return lambda cell: {name: convert(cell[name]) for name, convert in members.items()}
    raise _unsupported(kind)


def field_writer(kind: Any) -> Convert:
    """From a cell to the bytes of a hash's field, or None."""
    member = member_writer(kind)
    return lambda cell: cell if cell is None or isinstance(cell, bytes) else text_of(member(cell)).encode()
