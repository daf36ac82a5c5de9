"""Applies the patches of a feed to the values of records.py. docs/reference/commands/feed.md defines their fields."""

from __future__ import annotations

import bisect
import json
from typing import Any

from .records import FIELD_TYPES, Fields

Patch = list[tuple[bytes, bytes]]


def patched(value: Any, patch: Patch, encoder: Any) -> Any:
    """Collections are changed in place."""
    fields = Fields()
    fields.add([word for pair in patch for word in pair])
    named, kind = fields.named, fields.named[b"type"]
    if kind == b"json":
        return _patched_document(value, patch)
    removed = [name[1:] if kind in FIELD_TYPES else encoder.decode(name[1:]) for name, _ in patch if name[:1] == b"-"]
    if kind in (b"hash", b"zset", b"set", *FIELD_TYPES):  # no name is both removed and added
        for name in removed:
            value.discard(name) if kind == b"set" else value.pop(name, None)
        value.update(fields.value(encoder.decode))
    elif kind == b"stream":
        ids: Any = _Ids(value, encoder)
        for name in removed:
            del value[bisect.bisect_left(ids, ids.parse(name)):bisect.bisect_right(ids, ids.parse(name))]
        del value[:bisect.bisect_left(ids, ids.parse(named.get(b"first", b"0-0")))]
        value.extend(fields.value(encoder.decode))
    elif b"start" in named:
        start = int(named[b"start"])
        if kind == b"list":
            value[start:start + int(named[b"removed"])] = fields.value(encoder.decode)
        else:  # the offset counts bytes, and may lie inside a character
            old, new = encoder.encode(value), fields.value(bytes)
            return encoder.decode(old[:start].ljust(start, b"\0") + new + old[start + len(new):])
    return value


class _Ids:
    """The ids of a stream's entries as numbers, for bisect."""

    def __init__(self, entries: list[Any], encoder: Any) -> None:
        self._entries, self._encoder = entries, encoder

    def parse(self, entry_id: Any) -> list[int]:
        return [int(part) for part in self._encoder.encode(entry_id).split(b"-")]

    def __len__(self) -> int:
        return len(self._entries)

    def __getitem__(self, at: int) -> list[int]:
        return self.parse(self._entries[at][0])


def _patched_document(document: Any, patch: Patch) -> Any:
    above_root = {"": document}
    for name, text in patch:
        if name[:1] not in (b"+", b"-"):
            continue
        *path, last = [step.replace("~1", "/").replace("~0", "~") for step in name[1:].decode().split("/")]
        parent: Any = above_root
        for step in path:
            parent = parent[int(step) if isinstance(parent, list) else step]
        if isinstance(parent, list):
            parent[int(last):int(last) + 1] = [json.loads(text)] if name[:1] == b"+" else []
        elif name[:1] == b"+":
            parent[last] = json.loads(text)
        else:
            parent.pop(last, None)
    return above_root[""]
