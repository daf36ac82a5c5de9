"""Payloads, results and progress of jobs. The queue stores bytes, so JSON is only text on which its clients agree."""

from __future__ import annotations

import json
from typing import Any

from .errors import BadValue
from .objects import to_bytes

BYTES_MAX = 16 << 20  # as in queue_core.lua


class Reject(Exception):
    """A handler raises it for a job that cannot succeed. The job becomes a dead letter at once."""


class BadResult(Reject, TypeError, ValueError):
    """The result cannot be stored. Another attempt would repeat the work, and fail in the same way."""


def to_data(value: object, is_json: bool) -> bytes:
    """Unless `is_json`, bytes and text stay as they are."""
    if not is_json and isinstance(value, (bytes, str)):
        return to_bytes(value)
    return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def result_data(result: object, is_json: bool) -> bytes:
    try:
        data = b"" if result is None and not is_json else to_data(result, is_json)
    except (TypeError, ValueError, RecursionError) as error:
        raise BadResult(f"the result of a job must be {'' if is_json else 'bytes, text or '}a value that JSON can hold: {error}") from None
    if len(data) > BYTES_MAX:
        raise BadResult("the result of a job may have at most 16 MiB")
    return data


def _refuse_constant(name: str) -> None:
    raise ValueError(f"it has {name}")


def from_json(data: bytes, what: str) -> Any:
    """No bytes at all are None: that is the result of a command without output, and the default payload of a schedule."""
    try:
        return json.loads(data.decode(), parse_constant=_refuse_constant) if data else None
    except (ValueError, RecursionError) as error:
        raise BadValue(f"{what} is not JSON: {error}") from None


def progress_from(data: bytes) -> Any:
    """Workers in other languages may report plain text."""
    try:
        return from_json(data, "the progress")
    except BadValue:
        return data.decode(errors="backslashreplace")
