"""A lock, a read-write lock and a semaphore, all first come, first served. See docs/recipes/lock.md.

Any number of threads or tasks may use one of these objects. They are not reentrant: a second acquire() waits like anybody else's.
"""

from __future__ import annotations

import asyncio
import threading
from typing import Any, Generic, TypeVar

from ._line import BaseHeld, Contender, Grant, Line, LockState
from ._resp import Argument
from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import ReplyError
from .objects import Name, to_bytes
from .steps import Duration, Event

__all__ = ["Contender", "LockState", "Held", "Lock", "ReadWriteLock", "Semaphore", "AsyncHeld", "AsyncLock", "AsyncReadWriteLock", "AsyncSemaphore"]

_Self = TypeVar("_Self")
_Held = TypeVar("_Held", bound=BaseHeld)


class Held(BaseHeld):
    """As a context manager it releases at the end of the block, and raises a ReplyError with the code LOST if the lease was lost before."""

    def __init__(self, client: Client, grant: Grant) -> None:
        super().__init__(grant)
        self._client = client

    def fenced(self, *command: Argument, timeout: Duration | None = None) -> Any:
        """Sends a read or a write under FENCE. A ReplyError with the code STALETOKEN: a later holder has sent one, and this one was not executed."""
        return self._client.run(self._fenced(command, timeout))

    def release(self, timeout: Duration | None = None) -> bool:
        """Hands the lock to the next waiter. False: the lease was lost before. After an exception the lease ends by itself."""
        return self._client.run(self._release(timeout))

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self._client.run(self._exit(kind is None))


class AsyncHeld(BaseHeld):
    def __init__(self, client: AsyncClient, grant: Grant) -> None:
        super().__init__(grant)
        self._client = client

    async def fenced(self, *command: Argument, timeout: Duration | None = None) -> Any:
        return await self._client.run(self._fenced(command, timeout))

    async def release(self, timeout: Duration | None = None) -> bool:
        return await self._client.run(self._release(timeout))

    async def __aenter__(self: _Self) -> _Self:
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._client.run(self._exit(kind is None))


def _not_held(user: str) -> ReplyError:
    return ReplyError(f"LOST this {user} does not hold the lock, or its lease has ended. If another {user} has acquired it, release what acquire() returned")


class _BaseLock(Generic[_Held]):
    def __init__(self, client: BaseClient, name: Name, ttl: Duration, value: Name, options: tuple[Argument, ...]) -> None:
        self._line, self._value = Line(client, "lock", name, ttl, options), to_bytes(value)
        self._entered: list[tuple[object, _Held]] = []  # by `with lock:`, and by which thread or task
        self._acquired: dict[_Held, object] = {}  # all that are not released, and by which thread or task
        self._guard = threading.RLock()

    def _note(self, user: object, held: _Held) -> _Held:
        with self._guard:
            self._acquired[held] = user
        held._at_release = lambda: self._forget(held)
        held.on_lost(held._at_release)
        return held

    def _forget(self, held: _Held) -> None:
        with self._guard:
            self._acquired.pop(held, None)

    def _own(self, user: object) -> _Held | None:
        """Never that of another thread or task: a caller whose lease was lost would release its successor's."""
        with self._guard:
            return next((held for held, owner in reversed(self._acquired.items()) if owner is user), None)

    def _push(self, user: object, held: _Held) -> _Held:
        with self._guard:
            self._entered.append((user, held))
        return held

    def _pop(self, user: object) -> _Held:
        """A block may also be left by another thread or task than the one that entered it, as in a generator."""
        with self._guard:
            return self._entered.pop(max((at for at, entry in enumerate(self._entered) if entry[0] is user), default=-1))[1]


class _Lock(_BaseLock[Held]):
    def __init__(self, client: Client, name: Name, ttl: Duration, value: Name, options: tuple[Argument, ...]) -> None:
        check_kind(self, client, Client)
        super().__init__(client, name, ttl, value, options)
        self._client = client

    def acquire(self, timeout: Duration | None = None, stop: Event | None = None) -> Held:
        """Waits for its turn. Without a timeout it waits for as long as it takes, provided that the cluster answers its first request.

        Raises Timeout or Cancelled, and has then left the line. A ReplyError with the code MISMATCH: the present holders use another number of permits.
        """
        return self._note(threading.current_thread(), Held(self._client, self._client.run(self._line.acquire(self._value, timeout), stop)))

    def try_acquire(self) -> Held | None:
        """Does not wait, and overtakes nobody."""
        grant = self._client.run(self._line.try_acquire(self._value))
        return self._note(threading.current_thread(), Held(self._client, grant)) if grant else None

    def release(self, timeout: Duration | None = None) -> None:
        """Releases what this thread has last acquired with this object. Raises a ReplyError with the code LOST if it holds nothing."""
        held = self._own(threading.current_thread())
        if held is None or not held.release(timeout):
            raise _not_held("thread")

    def inspect(self) -> LockState:
        return self._client.run(self._line.inspect())

    def __enter__(self) -> Held:
        return self._push(threading.current_thread(), self.acquire())

    def __exit__(self, kind: object, *_: object) -> None:
        self._pop(threading.current_thread()).__exit__(kind)


class _AsyncLock(_BaseLock[AsyncHeld]):
    def __init__(self, client: AsyncClient, name: Name, ttl: Duration, value: Name, options: tuple[Argument, ...]) -> None:
        check_kind(self, client, AsyncClient)
        super().__init__(client, name, ttl, value, options)
        self._client = client

    async def acquire(self, timeout: Duration | None = None, stop: Event | None = None) -> AsyncHeld:
        return self._note(asyncio.current_task(), AsyncHeld(self._client, await self._client.run(self._line.acquire(self._value, timeout), stop)))

    async def try_acquire(self) -> AsyncHeld | None:
        grant = await self._client.run(self._line.try_acquire(self._value))
        return self._note(asyncio.current_task(), AsyncHeld(self._client, grant)) if grant else None

    async def release(self, timeout: Duration | None = None) -> None:
        held = self._own(asyncio.current_task())
        if held is None or not await held.release(timeout):
            raise _not_held("task")

    async def inspect(self) -> LockState:
        return await self._client.run(self._line.inspect())

    async def __aenter__(self) -> AsyncHeld:
        return self._push(asyncio.current_task(), await self.acquire())

    async def __aexit__(self, kind: object, *_: object) -> None:
        await self._pop(asyncio.current_task()).__aexit__(kind)


def _permits(permits: int) -> tuple[Argument, ...]:
    if not isinstance(permits, int) or not 1 <= permits <= 10_000:
        raise ValueError(f"permits must be a whole number from 1 to 10000, not {permits!r}")
    if permits == 1:
        return ()
    return "PERMITS", permits


class Lock(_Lock):
    """One holder at a time. A dead holder keeps others out for `ttl` seconds. inspect() shows `value`."""

    def __init__(self, client: Client, name: Name, *, ttl: Duration = 15.0, value: Name = b"") -> None:
        super().__init__(client, name, ttl, value, ())


class Semaphore(_Lock):
    """At most `permits` holders at a time."""

    def __init__(self, client: Client, name: Name, permits: int, *, ttl: Duration = 15.0, value: Name = b"") -> None:
        super().__init__(client, name, ttl, value, _permits(permits))


class ReadWriteLock:
    """Any number of readers, or one writer. `read` and `write` are used like a Lock. A reader that arrives after a waiting writer waits behind it."""

    def __init__(self, client: Client, name: Name, *, ttl: Duration = 15.0, value: Name = b"") -> None:
        check_kind(self, client, Client)
        self.read = _Lock(client, name, ttl, value, ("SHARED",))
        self.write = Lock(client, name, ttl=ttl, value=value)
        self.inspect = self.write.inspect


class AsyncLock(_AsyncLock):
    def __init__(self, client: AsyncClient, name: Name, *, ttl: Duration = 15.0, value: Name = b"") -> None:
        super().__init__(client, name, ttl, value, ())


class AsyncSemaphore(_AsyncLock):
    def __init__(self, client: AsyncClient, name: Name, permits: int, *, ttl: Duration = 15.0, value: Name = b"") -> None:
        super().__init__(client, name, ttl, value, _permits(permits))


class AsyncReadWriteLock:
    def __init__(self, client: AsyncClient, name: Name, *, ttl: Duration = 15.0, value: Name = b"") -> None:
        check_kind(self, client, AsyncClient)
        self.read = _AsyncLock(client, name, ttl, value, ("SHARED",))
        self.write = AsyncLock(client, name, ttl=ttl, value=value)
        self.inspect = self.write.inspect
