"""Which node leads the group of a command's key in a sharded cluster. Every node serves every command, so a wrong or old answer only costs a hop."""

from __future__ import annotations

import binascii
import bisect
from collections.abc import Callable, Sequence
from typing import Any

_SLOTS = 16384


def likely_slot(command: Sequence[Any], encode: Callable[[Any], Any]) -> int | None:
    """The slot of the word that is most likely the first key. None for messages, which keep their order only if they all go through one node."""
    if len(command) < 2:
        return None
    name = bytes(encode(command[0])).upper()
    if name == b"ONCE":
        return likely_slot(command[3:], encode)
    is_script = name.startswith((b"EVAL", b"FCALL"))
    if name in (b"PUBLISH", b"SPUBLISH", b"ONERROR") or (is_script and (len(command) < 4 or encode(command[2]) == b"0")):
        return None
    key = bytes(encode(command[3 if is_script else 1]))
    tag, closed, _ = key.partition(b"{")[2].partition(b"}")
    return binascii.crc_hqx(tag if tag and closed else key, 0) % _SLOTS


class SlotLeaders:
    def __init__(self, shards: dict[str, Any]) -> None:
        """`shards` is the object of that name in a node's status."""
        self._ranges: list[tuple[int, int, int]] = sorted(
            (last, first, group["leader"] or 0) for group in shards["groups"] for first, last in group.get("slot_ranges", ()))

    def leader_of(self, slot: int) -> int:
        """0 if it is not known."""
        place = bisect.bisect_left(self._ranges, (slot, 0, 0))
        return self._ranges[place][2] if place < len(self._ranges) and self._ranges[place][1] <= slot else 0
