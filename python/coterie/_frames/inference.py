"""Finds for each field the narrowest column type that holds all its values."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

import pyarrow as pa

from ..errors import BadValue
from ..records import Record
from .cells import shown

COLUMNS_MAX = 1000

# Stricter than what a given schema accepts: "007" and "+49" are a code and a telephone number, and "12e45" may be a hash.
_INTEGER = re.compile(rb"0|-?[1-9][0-9]*")
_FRACTION = re.compile(rb"-?(0|[1-9][0-9]*)(\.[0-9]+|(\.[0-9]+)?[eE][+-][0-9]+)")
_DECIMAL = re.compile(rb"(?!-0\.0*$)-?(0|[1-9][0-9]*)\.([0-9]+)")
_DECIMAL_DIGITS = 18  # which leaves room for products


def _kind_of_text(text: str) -> str:
    return "not finite" if text in ("NaN", "Infinity", "-Infinity") else "text"


def _kind_of_integer(number: int) -> str:
    return "small" if abs(number) <= 2 ** 53 else "large" if -2 ** 63 <= number < 2 ** 63 else "text"


def _kind_of_field(stored: bytes) -> str:
    if _INTEGER.fullmatch(stored):
        return _kind_of_integer(int(stored)) if len(stored) <= 20 else "text"
    if _FRACTION.fullmatch(stored):
        return "float"
    if stored in (b"true", b"false"):
        return "bool"
    try:
        return _kind_of_text(stored.decode())
    except UnicodeDecodeError:
        return "bytes"


def _scale_of(stored: bytes) -> int | None:
    match = _DECIMAL.fullmatch(stored)
    return len(match[2]) if match and len(match[1] + match[2]) <= _DECIMAL_DIGITS else None


class Shape:
    """What has been seen at one place of the values."""

    def __init__(self) -> None:
        self._kinds: set[str] = set()
        self._members: dict[str, Shape] = {}
        self._element: Shape | None = None
        self.respelled: bytes | None = None  # a number that a float would write in another way
        self._scales: set[int | None] = set()  # for each number, how many decimals it has; None: a decimal would write it in another way

    def add(self, stored: Any) -> None:
        if stored is None or stored == b"":
            return
        if isinstance(stored, bytes):
            self._kinds.add(kind := _kind_of_field(stored))
            if self.respelled is None and kind in ("small", "float") and repr(float(stored)).encode() != stored:
                self.respelled = stored
            self._scales.add(_scale_of(stored))
        elif isinstance(stored, dict):
            self._kinds.add("object")
            for name, member in stored.items():
                if len(self._members) <= COLUMNS_MAX:
                    self._members.setdefault(name, Shape()).add(member)
        elif isinstance(stored, list):
            self._kinds.add("array")
            self._element = self._element or Shape()
            for element in stored:
                self._element.add(element)
        elif isinstance(stored, str):
            self._kinds.add(_kind_of_text(stored))
        else:
            self._kinds.add("bool" if isinstance(stored, bool) else "float" if isinstance(stored, float) else _kind_of_integer(stored))

    def type(self) -> Any:
        """Values of mixed kinds become text."""
        kinds = self._kinds
        if "bytes" in kinds:
            return pa.binary()
        if kinds and kinds <= {"small", "large"}:
            return pa.int64()
        if self.respelled and kinds == {"float"} and len(self._scales) == 1 and None not in self._scales:
            return pa.decimal128(_DECIMAL_DIGITS, *self._scales)
        if kinds - {"not finite"} and kinds <= {"small", "float", "not finite"}:
            return pa.float64()
        if kinds == {"bool"}:
            return pa.bool_()
        if kinds == {"array"} and self._element:
            return pa.list_(self._element.type())
        if kinds == {"object"} and 0 < len(self._members) <= COLUMNS_MAX:
            return pa.struct([(name, self._members[name].type()) for name in sorted(self._members)])
        return pa.string()


def infer(records: Iterable[Record]) -> list[Any]:
    """Arrow fields, sorted by name. What cannot be a row or a column is passed over here, and reported when it is read."""
    shapes: dict[str, Shape] = {}
    for record in records:
        for name, stored in record.value.items() if record.type in ("hash", "json") and isinstance(record.value, dict) else ():
            if isinstance(name, str) or _kind_of_field(name) != "bytes":
                shapes.setdefault(name if isinstance(name, str) else name.decode(), Shape()).add(stored)
            if len(shapes) > COLUMNS_MAX:
                raise BadValue(f"with the key {shown(record.key)}, there are more than {COLUMNS_MAX} different fields: give a schema, or use raw=True")
    for name, shape in shapes.items():
        if shape.respelled and shape.type() == pa.float64():
            raise BadValue(f"no type of number keeps the field {shown(name)} as it is: a float would turn {shown(shape.respelled)} into "
                           f"{float(shape.respelled)}. Give a schema in which it is a double to accept that, or a string")
    return [pa.field(name, shapes[name].type()) for name in sorted(shapes)]
