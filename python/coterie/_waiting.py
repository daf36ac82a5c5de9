"""How the recipes wait for a wake-up. See docs/decisions/0056-recipes.md.

The first few waiters of a client block on connections of their own, which is fastest. All others sleep, and two threads work for them: one watches their
keys (_listener.py), and one sends in batches the calls that they would otherwise wake up for, such as the renewal of a place in a line.
"""

from __future__ import annotations

import collections
import contextlib
import itertools
import logging
import math
import threading
from collections.abc import Callable, Hashable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

from ._cluster import Cluster
from ._listener import Listener, Sleeper
from ._resp import Command, pack
from .errors import Cancelled, Error, OutcomeUnknown, ReplyError, Timeout
from .steps import NEVER, RENEWAL, Event, Steps, Wait, ahead, interruptible, now, run, sleep_until

if TYPE_CHECKING:
    from .calls import Calls

_log = logging.getLogger("coterie")
BLOCKED_MAX = 4
_BATCH = 250
_LOOKOUTS = 4  # at each end of the line for one list
_PAUSE = 0.02  # after a failure, so that the next attempt is not made in a tight loop


class Again(NamedTuple):
    """The call that a waiter makes when its time is up. It is sent without ONCE, so a second or a late copy must do no harm.

    `still_waits(reply, sent_at)` is called in another thread. It returns for how many more seconds to wait, or 0 if the waiter must ask for itself.
    """

    command: Command
    still_waits: Callable[[Any, float], float]


class _Waiter(Sleeper):
    def __init__(self, key: bytes, after: bytes | None, deadline: float, again: Again | None, encode: Callable[[Any], Any]) -> None:
        super().__init__(key, after)
        self.deadline, self.again = deadline, again
        self.request = pack(again.command, encode) if again else b""
        self.period = self.due = 0.0


class Waiting:
    def __init__(self, calls: Calls, cluster: Cluster, closed: Event, silence: float, encode: Callable[[Any], Any]) -> None:
        self._calls, self._closed, self._encode = calls, closed, encode
        self._lock = threading.RLock()
        self._listener = Listener(cluster, silence, self._lock)
        self._blocked = 0
        self._running: set[Callable[[], Steps[None]]] = set()
        self._rounds: dict[float, collections.OrderedDict[_Waiter, None]] = {}  # by when they are due
        self._has_new_round = Event()
        self._answered_at = -NEVER  # batches that are merely late go on, since single calls would cost far more
        self._turns: dict[Hashable, collections.OrderedDict[Event, None]] = {}

    def entry(self, stream: bytes, after: bytes, at_most: float, deadline: float, again: Again | None) -> Steps[list[bytes]]:
        with self._own_connection(stream) as has_one:
            if not has_one:
                with self._among_sleepers(_Waiter(stream, after, deadline, again, self._encode), at_most) as waiter:
                    if not isinstance(found := (yield from self._sleep(waiter)), ReplyError):
                        return list(found or ())
            # Also after a refused read: the user may be allowed only this command.
            reply = yield from self._block(lambda ms: ("XREAD", "BLOCK", ms, "STREAMS", stream, after), at_most, deadline)
        return list(reply[0][1][-1][1]) if reply else []

    def element(self, wake_list: bytes, at_most: float, deadline: float, again: Again | None) -> Steps[bytes | None]:
        with self._own_connection(wake_list) as has_one:
            if not has_one:
                with self._among_sleepers(_Waiter(wake_list, None, deadline, again, self._encode), at_most) as waiter, contextlib.suppress(ReplyError):
                    if not isinstance(found := (yield from self._sleep(waiter)), ReplyError):
                        return (yield from self._pop(wake_list, deadline)) if found else None
            reply = yield from self._block(lambda ms: ("BLPOP", wake_list, f"{ms / 1000:.3f}"), at_most, deadline)
        return bytes(reply[1]) if reply else None

    def one_for_all(self, subject: Hashable, wait: Steps[bool], deadline: float) -> Steps[None]:
        """Of those who wait for the same thing, one at a time runs its `wait`. When that returns True, the waits of all end."""
        turn, has_happened = Event(), False
        with self._lock:
            line = self._turns.setdefault(subject, collections.OrderedDict())
            line[turn] = None
            next(iter(line)).set()
        try:
            if (yield from sleep_until(deadline, turn)) and turn in line:
                has_happened = yield from wait
        finally:
            with self._lock:
                line.pop(turn, None)
                while has_happened and line:
                    line.popitem(last=False)[0].set()
                if line:
                    next(iter(line)).set()
                elif self._turns.get(subject) is line:
                    del self._turns[subject]

    @contextlib.contextmanager
    def _own_connection(self, key: bytes) -> Iterator[bool]:
        with self._lock:
            has_one = self._blocked < BLOCKED_MAX and key not in self._listener.keys
            self._blocked += has_one
        try:
            yield has_one
        finally:
            with self._lock:
                self._blocked -= has_one

    def _block(self, command: Callable[[int], Command], at_most: float, deadline: float) -> Steps[Any]:
        seconds = max(min(at_most, deadline - now()), 0.0)
        try:
            return (yield from self._calls.block(command(math.ceil(seconds * 1000) + 1), seconds, deadline))
        except (OutcomeUnknown, Timeout):
            yield from sleep_until(min(now() + _PAUSE, deadline))
            return None

    def _pop(self, wake_list: bytes, deadline: float) -> Steps[bytes | None]:
        element: bytes | None = None
        with contextlib.suppress(OutcomeUnknown, Timeout):
            element = yield from self._calls.write(("LPOP", wake_list), deadline)
        return element

    @contextlib.contextmanager
    def _among_sleepers(self, waiter: _Waiter, at_most: float) -> Iterator[_Waiter]:
        with self._lock:
            for work in {self._listener.run, self._next_round} - self._running:
                threading.Thread(target=self._keep_running, args=(work,), name="coterie-waiting", daemon=True).start()
                self._running.add(work)
            self._listener.add(waiter)
            self._plan(waiter, now(), at_most)
        try:
            yield waiter
        finally:
            with self._lock:
                waiter.woken.set()
                self._listener.remove(waiter)
                if waiter.due in self._rounds:
                    self._rounds[waiter.due].pop(waiter, None)

    def _sleep(self, waiter: _Waiter) -> Steps[Any]:
        while not waiter.woken.is_set() and now() < waiter.deadline:
            if self._closed.is_set():
                raise Cancelled("the client was closed")
            yield Wait(waiter.deadline, events=(waiter.woken, self._closed), is_watched=True)
        return waiter.found

    def _keep_running(self, work: Callable[[], Steps[None]]) -> None:
        while True:
            with self._lock:
                if self._closed.is_set() or not self._listener.keys:
                    return self._running.remove(work)
            try:
                run(interruptible(work(), self._closed))
            except Cancelled:
                pass
            except Exception:
                _log.exception("the work for the client's waiters has failed, and begins again")
                self._closed.wait(1)

    def _plan(self, waiter: _Waiter, start: float, period: float) -> None:
        """Up to a quarter early, so that many waiters are due at once."""
        grid = 2.0 ** (math.frexp(period)[1] - 3)
        waiter.period, waiter.due = period, (start + period) // grid * grid
        if waiter.due not in self._rounds:
            self._rounds[waiter.due] = collections.OrderedDict()
            self._has_new_round.set()
        self._rounds[waiter.due][waiter] = None

    def _next_round(self) -> Steps[None]:
        with self._lock:
            self._has_new_round = Event()
            due, batch = min(self._rounds, default=NEVER), []
            if due <= now():
                waiters = self._rounds[due]
                batch = [waiters.popitem(last=False)[0] for _ in range(min(len(waiters), _BATCH))]
                if not waiters:
                    del self._rounds[due]
        if batch:
            yield from self._ask_for(batch)
        else:
            yield Wait(due, events=(self._has_new_round,))

    def _ask_for(self, batch: list[_Waiter]) -> Steps[None]:
        """If that fails, they wake up while their leases still have time, and each deals with its own error."""
        sent_at, replies, unplanned = now(), {}, dict.fromkeys(batch)
        try:
            if requests := list(dict.fromkeys([waiter.request for waiter in batch if waiter.again])):
                deadline = max(batch[0].due, self._answered_at) + min(max(min([waiter.period for waiter in batch]), 1.0), 5.0)
                with contextlib.suppress(Error):
                    replies = dict(zip(requests, (yield from ahead(self._calls.repeatable_batch(requests, deadline), RENEWAL))))
                    self._answered_at = now()
            with self._lock:
                for waiter in batch:
                    if not waiter.woken.is_set() and sent_at < waiter.deadline and (period := self._further_wait(waiter, replies, sent_at)) > 0:
                        self._plan(waiter, sent_at, period)
                        del unplanned[waiter]
        finally:
            for waiter in unplanned:
                waiter.woken.set()

    def _further_wait(self, waiter: _Waiter, replies: dict[bytes, Any], sent_at: float) -> float:
        if waiter.again:
            reply = replies.get(waiter.request)
            return 0 if reply is None or isinstance(reply, ReplyError) else waiter.again.still_waits(reply, sent_at)
        # Those who wait for one list stand in for each other. The newest know best when to ask again, and waking the oldest gives each its turn.
        line = self._listener.keys[waiter.key].sleepers
        if waiter.after is not None or waiter in itertools.islice(line, _LOOKOUTS) or waiter in itertools.islice(reversed(line), _LOOKOUTS):
            return 0
        return max(waiter.period, 1.0)
