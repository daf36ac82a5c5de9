"""Limits how many calls are under way, and lets the urgent ones go first."""

from __future__ import annotations

import collections
import os
import threading

from .errors import Timeout
from .steps import FOLLOW_UP, ORDINARY, RENEWAL, Event, Steps, admitted_at, now, sleep_until, urgency

_REPLIES_PER_NAME = 128  # what the cluster stores
# How far a call may exceed max_calls, so that it need not wait until a long, less urgent one has ended.
_RESERVED = {RENEWAL: 4, FOLLOW_UP: 2, ORDINARY: 0}
# Busy workers send follow-ups without end, so after this many an ordinary call takes the place of one.
_FOLLOW_UPS_IN_A_ROW = 8

Ticket = tuple[bytes, bytes, bytes]  # ONCE name number


class Lane:
    """A name for ONCE. One call at a time uses it, so no reply is dropped while a retry may need it."""

    def __init__(self) -> None:
        self._name = b"py-" + os.urandom(12).hex().encode()
        self._number = 0

    def tickets(self, count: int) -> list[Ticket]:
        first, self._number = self._number + 1, self._number + count
        return [(b"ONCE", b"%b.%d" % (self._name, i // _REPLIES_PER_NAME), b"%d" % (first + i)) for i in range(count)]


class Lanes:
    def __init__(self, max_calls: int) -> None:
        self._lock = threading.RLock()
        self._free: list[Lane] = []
        self._max_calls = max_calls
        self._room = max_calls  # negative while reserved lanes are in use
        self._follow_ups = 0  # that have ended while the first ordinary call waited
        self._lines: dict[int, collections.OrderedDict[Event, list[Lane]]] = {rank: collections.OrderedDict() for rank in _RESERVED}

    @property
    def in_use(self) -> int:
        return self._max_calls - self._room

    def take(self, deadline: float) -> Steps[Lane]:
        """Among calls of the same urgency: first come, first served."""
        with self._lock:
            if self._room > 0 or self._room + _RESERVED[urgency.get()] > 0:
                self._room -= 1
                return self._free.pop() if self._free else Lane()
            turn, line = Event(), self._lines[urgency.get()]
            handed = line.setdefault(turn, [])
        try:
            if not (yield from sleep_until(deadline, turn)):
                raise Timeout("the call was not sent in time, because max_calls others were under way")
        except BaseException:
            with self._lock:
                line.pop(turn, None)
            if handed:
                self.give(handed[0])
            raise
        admitted_at.set(now())
        return handed[0]

    def give(self, lane: Lane) -> None:
        with self._lock:
            line = self._next_line()
            if line is None:
                self._room += 1
                return self._free.append(lane)
            turn, handed = line.popitem(last=False)
            handed.append(lane)
        turn.set()

    def _next_line(self) -> collections.OrderedDict[Event, list[Lane]] | None:
        if self._lines[RENEWAL]:
            return self._lines[RENEWAL]
        if self._room + _RESERVED[FOLLOW_UP] < 0:
            return None
        if self._lines[ORDINARY]:
            self._follow_ups += urgency.get() == FOLLOW_UP
            if self._follow_ups >= _FOLLOW_UPS_IN_A_ROW or (self._room >= 0 and not self._lines[FOLLOW_UP]):
                self._follow_ups = 0
                return self._lines[ORDINARY]
        return self._lines[FOLLOW_UP] or None
