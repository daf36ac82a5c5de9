"""How logic is written once, for threads and for asyncio.

Whatever waits is a generator of the type Steps[T]. It calls other such generators with `yield from`, and never blocks. `client.run(steps)` drives it
to its end: the plain client blocks the thread, and the asyncio client returns a coroutine. A recipe is therefore its logic and two thin classes:

    class _Latch:
        def __init__(self, client: BaseClient, name: Name) -> None:
            self.object = Object(client, library("latch"), object_key("latch", name))

        def wait(self, timeout: float | None) -> Steps[None]:
            deadline, owner = deadline_in(timeout), new_owner()
            try:
                while wait_ms := (yield from self.object.call("enter", owner, deadline=deadline)):
                    yield from self.object.wait(self.object.key + b":wake", wait_ms / 1000, deadline)
            except BaseException:  # also Timeout, OutcomeUnknown, Cancelled, KeyboardInterrupt and a cancelled task
                yield from clean_up(self.object.call("leave", owner))
                raise

    class Latch:
        def __init__(self, client: Client, name: Name) -> None:
            check_kind(self, client, Client)
            self._client, self._logic = client, _Latch(client, name)

        def wait(self, timeout: float | None = None, stop: Event | None = None) -> None:
            self._client.run(self._logic.wait(timeout), stop)

    class AsyncLatch:  # coterie.asyncio exports it as Latch
        ...
        async def wait(self, timeout: float | None = None, stop: Event | None = None) -> None:
            await self._client.run(self._logic.wait(timeout), stop)

An interruption is raised inside the generator, where it waits, and the generator may go on with further steps to clean up. A write that was interrupted
is not executed after a later write of the same client, so a late request cannot undo the clean-up.

Times are seconds. A deadline is a value of now(). See also objects.py (calling functions), lease.py (renewing) and BaseClient.spawn (background work).
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import datetime
import functools
import math
import queue
import select
import socket
import sys
import threading
import time
from collections.abc import Callable, Generator
from typing import Any, NamedTuple, TypeVar, Union, overload

from .errors import Cancelled, Error, Timeout

T = TypeVar("T")
Duration = Union[float, datetime.timedelta]
NEVER = math.inf
# The system's timers stand still while the machine is suspended, so no single wait is longer than this.
_LONGEST_WAIT = 10.0
_LONGEST_WATCHED_WAIT = 86400.0

# The clock of deadlines and leases. On Linux it counts the time during which the machine is suspended.
now: Callable[[], float] = functools.partial(time.clock_gettime, getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))

# How urgent a call is: it keeps a holder's lease; it continues or ends what an earlier call has begun; or neither.
RENEWAL, FOLLOW_UP, ORDINARY = range(3)
urgency = contextvars.ContextVar("coterie.urgency", default=ORDINARY)
# When a call of this thread or task last left the line for a connection.
admitted_at = contextvars.ContextVar("coterie.admitted_at", default=-NEVER)


@overload
def seconds(duration: Duration) -> float: ...
@overload
def seconds(duration: None) -> None: ...


def seconds(duration: Duration | None) -> float | None:
    return duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration


def deadline_in(timeout: Duration | None) -> float:
    """The deadline of a wait. None means no limit."""
    timeout = seconds(timeout)
    if timeout is not None and not timeout >= 0:
        raise ValueError(f"a timeout is a number of seconds that is not negative, not {timeout!r}")
    return NEVER if timeout is None else now() + timeout


class Event:
    """A flag that is set once. Any thread, task or signal handler may set it, and both threads and tasks can wait for it."""

    def __init__(self) -> None:
        self._is_set = False
        self._lock = threading.RLock()
        self._listeners: dict[Callable[[], object], None] = {}

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        with self._lock:
            self._is_set = True
            while self._listeners:
                self._listeners.popitem()[0]()

    def wait(self, timeout: Duration | None = None) -> bool:
        """Blocks the thread. False: the timeout came first."""
        return run(sleep_until(deadline_in(timeout), self))

    async def wait_async(self, timeout: Duration | None = None) -> bool:
        return await run_async(sleep_until(deadline_in(timeout), self))

    def _listen(self, wake: Callable[[], object]) -> None:
        with self._lock:
            self._listeners[wake] = None
            if self._is_set:
                self.set()

    def _forget(self, wake: Callable[[], object]) -> None:
        with self._lock:
            self._listeners.pop(wake, None)


class Wait(NamedTuple):
    """What a generator yields. It is resumed when the first of these happens, or earlier."""

    until: float = NEVER
    readable: tuple[int, ...] = ()
    writable: tuple[int, ...] = ()
    events: tuple[Event, ...] = ()
    is_watched: bool = False  # another thread sets one of the events if `until` passes while the machine is suspended

    def or_else(self, other: Wait) -> Wait:
        return Wait(min(self.until, other.until), self.readable + other.readable, self.writable + other.writable, self.events + other.events,
                    self.is_watched or other.is_watched)


Steps = Generator[Wait, None, T]
NEXT_TURN = Wait(-NEVER)  # only lets other threads or tasks run


def sleep_until(deadline: float, *events: Event) -> Steps[bool]:
    """True as soon as one of the events is set, or False at the deadline."""
    while not any(event.is_set() for event in events):
        if now() >= deadline:
            return False
        yield Wait(deadline, events=events)
    return True


def interruptible(steps: Steps[T], *stops: Event, deadline: float = NEVER) -> Steps[T]:
    """Raises Cancelled inside `steps` when one of the events is set, or Timeout at the deadline. That happens once, so the clean-up is not disturbed."""
    if any(stop.is_set() for stop in stops):
        raise Cancelled("the call was stopped before it began")
    limit: Wait | None = Wait(deadline, events=stops)
    thrown: BaseException | None = None
    while True:
        try:
            wait = next(steps) if thrown is None else steps.throw(thrown)
        except StopIteration as end:
            result: T = end.value
            return result
        thrown = None
        try:
            yield wait if limit is None else wait.or_else(limit)
            if limit is not None and any(stop.is_set() for stop in stops):
                raise Cancelled("the call was stopped")
            if limit is not None and now() >= deadline:
                raise Timeout("the deadline has passed")
        except BaseException as interruption:
            thrown, limit = interruption, None


def ahead(steps: Steps[T], rank: int) -> Steps[T]:
    """The calls of these steps overtake less urgent ones that wait for a connection. `rank` is RENEWAL or FOLLOW_UP."""
    before = urgency.set(rank)
    try:
        return (yield from steps)
    finally:
        try:
            urgency.reset(before)
        except ValueError:
            pass  # the generator is being destroyed outside its task


def timed(call: Steps[T]) -> Steps[tuple[T, float]]:
    """The reply of one call, and the time from which a lease that it grants counts: before it was sent, but after it has waited for a connection."""
    began = now()
    reply = yield from call
    return reply, max(began, admitted_at.get())


def clean_up(steps: Steps[Any], patience: float = 3.0) -> Steps[None]:
    """Runs steps whose failure must not hide the error that is being handled. What they leave behind must expire by itself."""
    if isinstance(sys.exc_info()[1], GeneratorExit):
        return  # nothing drives the caller any more
    with contextlib.suppress(Error):
        yield from ahead(interruptible(steps, deadline=now() + patience), FOLLOW_UP)


def _time_left(wait: Wait) -> float:
    return min(max(wait.until - now(), 0.0), _LONGEST_WATCHED_WAIT if wait.is_watched or wait.until == NEVER else _LONGEST_WAIT)


def _poll(wait: Wait, *more_readable: int) -> None:
    poll = select.poll()
    for descriptor in wait.readable + more_readable:
        poll.register(descriptor, select.POLLIN)
    for descriptor in wait.writable:
        poll.register(descriptor, select.POLLOUT | (select.POLLIN if descriptor in wait.readable else 0))
    poll.poll(_time_left(wait) * 1000)


def _block_with_events(wait: Wait) -> None:
    with contextlib.ExitStack() as stack:
        wake: Callable[[], object]
        block: Callable[[], object]
        if wait.readable or wait.writable:
            try:
                ours, theirs = (stack.enter_context(end) for end in socket.socketpair())
            except OSError:  # the process has no descriptors left, so the events are polled
                return _poll(wait.or_else(Wait(now() + 0.02)))
            wake, block = lambda: theirs.send(b"!"), lambda: _poll(wait, ours.fileno())
        else:
            gate: queue.SimpleQueue[None] = queue.SimpleQueue()  # unlike threading.Event, it may be used in a signal handler
            stack.enter_context(contextlib.suppress(queue.Empty))
            wake, block = lambda: gate.put(None), lambda: gate.get(timeout=_time_left(wait))
        for event in wait.events:
            stack.callback(event._forget, wake)
            event._listen(wake)
        block()


def run(steps: Steps[T]) -> T:
    """Drives the steps in this thread."""
    thrown: BaseException | None = None
    while True:
        try:
            wait = next(steps) if thrown is None else steps.throw(thrown)
        except StopIteration as end:
            result: T = end.value
            return result
        thrown = None
        try:
            if wait.events:
                _block_with_events(wait)
            else:
                _poll(wait)
        except BaseException as interruption:
            thrown = interruption


async def _suspend(wait: Wait) -> None:
    loop = asyncio.get_running_loop()
    woken = loop.create_future()

    def wake() -> None:
        if not woken.done():
            woken.set_result(None)

    def wake_from_any_thread() -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(wake)

    timer = loop.call_later(_time_left(wait), wake)
    try:
        for descriptor in wait.readable:
            loop.add_reader(descriptor, wake)
        for descriptor in wait.writable:
            loop.add_writer(descriptor, wake)
        for event in wait.events:
            event._listen(wake_from_any_thread)
        await woken
    finally:
        timer.cancel()
        for descriptor in wait.readable:
            loop.remove_reader(descriptor)
        for descriptor in wait.writable:
            loop.remove_writer(descriptor)
        for event in wait.events:
            event._forget(wake_from_any_thread)


async def run_async(steps: Steps[T]) -> T:
    """Drives the steps in this task."""
    thrown: BaseException | None = None
    while True:
        try:
            wait = next(steps) if thrown is None else steps.throw(thrown)
        except StopIteration as end:
            result: T = end.value
            return result
        thrown = None
        try:
            await (asyncio.sleep(0) if wait is NEXT_TURN else _suspend(wait))
        except GeneratorExit:  # the task was destroyed, so nothing more can be awaited
            with contextlib.suppress(RuntimeError):
                steps.close()
            raise
        except BaseException as interruption:
            thrown = interruption
