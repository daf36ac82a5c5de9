"""Keeps a lease alive in the background, and tells its holder when it has ended."""

from __future__ import annotations

import asyncio
import contextvars
import logging
import os
import threading
from collections.abc import Callable

from .client import AsyncClient, BaseClient
from .errors import Cancelled, Error, ReplyError
from .steps import NEVER, RENEWAL, Event, Steps, ahead, interruptible, now, sleep_until

_log = logging.getLogger("coterie")

# What the holder gives up of a lease. docs/recipes/functions.md says why.
_MARGIN_SHARE, _MARGIN_SECONDS = 0.02, 0.002
_YOUTH = 0.1
_ABANDONED = "the renewals have ended with the client or its event loop"


def lease_end(sent_at: float, ttl: float) -> float:
    """Until when a holder may rely on a lease whose request it sent at that time."""
    return sent_at + ttl * (1 - _MARGIN_SHARE) - _MARGIN_SECONDS


class _YoungLeases:
    """Most leases end within moments. Only those that are still held after up to _YOUTH seconds get a thread or a task."""

    def __init__(self) -> None:
        self._reset()
        os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        self._lock = threading.RLock()
        self._leases: dict[Lease, tuple[asyncio.AbstractEventLoop | None, contextvars.Context]] = {}
        self._has_timer = False

    def add(self, lease: Lease, loop: asyncio.AbstractEventLoop | None) -> None:
        with self._lock:
            if not self._has_timer:
                timer = threading.Timer(_YOUTH, self._start_all)
                timer.name, timer.daemon = "coterie", True
                timer.start()
                self._has_timer = True
            self._leases[lease] = loop, contextvars.copy_context()

    def discard(self, lease: Lease) -> None:
        with self._lock:
            self._leases.pop(lease, None)

    def _start_all(self) -> None:
        with self._lock:
            leases, self._leases, self._has_timer = self._leases, {}, False
        for lease, (loop, context) in leases.items():
            try:
                if loop is None:
                    lease._start()
                else:
                    loop.call_soon_threadsafe(lease._start, context=context)
            except RuntimeError as error:  # the loop is closed, or the process can start no thread
                lease.lose(f"{_ABANDONED}: {error}")


_young = _YoungLeases()


class Lease:
    """A lease that renews itself, in a thread or a task of the client, after each third of its time to live, and ahead of other calls.

    `sent_at` is what timed() says of the request that granted it. `renew(deadline)` extends the lease. If the lease is gone, it returns False or raises
    a ReplyError with the code LOST. After any other error it is called again, for as long as the lease is valid.
    """

    def __init__(self, client: BaseClient, renew: Callable[[float], Steps[object]], ttl: float, sent_at: float) -> None:
        self.lost = Event()  # set when the lease ends other than by stop(), even if a renewal hangs
        self.reason = ""  # why it was lost
        self._renew = renew
        self._ttl = ttl
        self._sent_at = sent_at
        self._ended_at = NEVER
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._callbacks: list[Callable[[], object]] = []
        self._stop = Event()
        self._client = client
        if sent_at + ttl / 3 < now() + 5 * _YOUTH:
            self._start()
        else:
            _young.add(self, asyncio.get_running_loop() if isinstance(client, AsyncClient) else None)

    def _start(self) -> None:
        if not self._stop.is_set():
            self._client.spawn(self._keep(), self._stop, at_end=lambda: self.lose(_ABANDONED))

    @property
    def valid_until(self) -> float:
        """When the lease ends unless it is renewed, as a value of coterie.now(). In the past once it is lost or stopped."""
        return -NEVER if self.is_inherited else min(lease_end(self._sent_at, self._ttl), self._ended_at)

    @property
    def is_inherited(self) -> bool:
        """Whether this is a forked child of the holder. It would not learn of a release or a loss, so the lease is not valid here."""
        return self._pid != os.getpid()

    def valid(self) -> bool:
        """Whether the lease still holds, by the local clock and without I/O. Once False, it stays False."""
        if self.is_inherited:  # a thread that no longer exists may hold the lock
            return False
        with self._lock:
            return now() < self.valid_until

    def on_lost(self, callback: Callable[[], object]) -> None:
        """Calls it once when the lease is lost, in the keeper's thread or task, or at once if the lease is lost already."""
        with self._lock:
            if not self.lost.is_set():
                self._callbacks.append(callback)
                return
        callback()

    def stop(self) -> None:
        """Ends the renewals, without I/O and without setting `lost`. Call it before the release."""
        with self._lock:
            self._ended_at = min(self._ended_at, now())
        self._stop.set()
        _young.discard(self)

    def lose(self, reason: str) -> None:
        """Ends the lease as lost. It is for a holder that has learnt of the loss from another reply."""
        with self._lock:
            if self._ended_at != NEVER:
                return
            self._ended_at, self.reason = now(), reason
            self.lost.set()
        self._stop.set()
        for callback in self._callbacks:
            try:
                callback()
            except Exception:
                _log.exception("a callback for a lost lease has failed")

    def _keep(self) -> Steps[None]:
        self.lose((yield from self._renew_while_valid()))

    def _renew_while_valid(self) -> Steps[str]:
        due, problem = self._sent_at + self._ttl / 3, "this process was paused or busy"
        while True:
            yield from sleep_until(min(due, self.valid_until))
            sent_at, deadline = now(), self.valid_until
            if sent_at >= deadline:
                return f"the lease was not renewed in time: {problem}"
            try:
                if (yield from ahead(interruptible(self._renew(deadline), deadline=deadline), RENEWAL)) is False:
                    return "the cluster no longer knows the lease"
            except Cancelled:
                raise
            except Error as error:
                if isinstance(error, ReplyError) and error.code == "LOST":
                    return str(error)
                due, problem = now() + self._ttl / 20, str(error)
                continue
            with self._lock:
                if now() < deadline:
                    self._sent_at = sent_at
            due, problem = sent_at + self._ttl / 3, "this process was paused or busy"
