"""The logic of the service registry, as steps. registry.py has the classes for users, and lua/registry.lua the rules."""

from __future__ import annotations

import asyncio
import logging
import math
import threading
from typing import Any, NamedTuple

from .errors import Cancelled, Error, OutcomeUnknown, ReplyError, Timeout
from .lease import lease_end
from .objects import Name, Object, new_owner
from .registry_checks import CheckRun, HealthCheck
from .registry_picker import Instance, NoInstance, Picked, Picker
from .steps import FOLLOW_UP, NEVER, RENEWAL, Event, Steps, ahead, clean_up, now, sleep_until

_log = logging.getLogger("coterie")
_RETRY_PAUSE = 0.25


class InstanceReport(NamedTuple):
    instance: Instance
    state: str  # starting, up, failing or stopping
    in_state: float
    lease_left: float  # 0: the instance is in doubt. Its lease has ended, but perhaps only because the cluster was down
    owner: str


class CheckOptions(NamedTuple):
    check: HealthCheck | None
    interval: float
    timeout: float
    rise: int
    fall: int


class _Changes:
    """A waiter takes `next` before it looks at the state, and then waits for that event."""

    def __init__(self) -> None:
        self.next = Event()
        self._lock = threading.RLock()

    def announce(self) -> None:
        with self._lock:
            happened, self.next = self.next, Event()
        happened.set()


def _text(data: bytes) -> str:
    return data.decode("utf-8", "surrogateescape")


def _report(row: list[Any], time: float) -> InstanceReport:
    address, state, weight, zone, pairs, in_state_ms, lease_left_ms, owner = row[:8]
    metadata = {_text(name): _text(value) for name, value in zip(pairs[::2], pairs[1::2])}
    instance = Instance(_text(address), weight, _text(zone), metadata, time - in_state_ms / 1000 if state == b"up" else -math.inf)
    return InstanceReport(instance, _text(state), in_state_ms / 1000, lease_left_ms / 1000, _text(owner))


def _watch(service: Object, deadline: float | None) -> Steps[Any]:
    try:
        return (yield from service.repeat("watch", deadline=deadline))
    except OutcomeUnknown as error:  # it does not matter to the caller whether that call was executed
        raise Timeout("the cluster does not answer") from error


def _read(service: Object, deadline: float | None) -> Steps[tuple[bytes, list[InstanceReport]]]:
    version, rows = (yield from service.look("inspect", deadline=deadline))[:2]
    time = now()
    return version, [_report(row, time) for row in sorted(rows)]


def inspect(service: Object, deadline: float | None) -> Steps[list[InstanceReport]]:
    yield from _watch(service, deadline)  # a read sees the time of the newest write, which may be long ago
    return (yield from _read(service, deadline))[1]


def offered(reports: list[InstanceReport], known: list[Instance]) -> list[Instance]:
    return [report.instance for report in reports if report.state == "up" and (report.lease_left > 0 or report.instance in known)]


class Watch:
    def __init__(self, service: Object) -> None:
        self.instances: list[Instance] = []
        self.problem = "the cluster has not answered yet"  # empty: the last request has succeeded
        self.version = b""  # empty: no list yet
        self._service = service

    def next(self, deadline: float) -> Steps[list[Instance]]:
        """Errors are raised only before the first list. Later, the watcher keeps its list and tries again."""
        while True:
            try:
                if (yield from self._read_or_block(deadline)):
                    return list(self.instances)
            except Cancelled:
                raise
            except Error as error:
                if not self.version and not isinstance(error, Timeout):
                    raise
                if now() < deadline:
                    if not self.problem:
                        _log.warning("cannot read the list of %r, so the last one stays: %s", self._service.key, error)
                    self.problem = str(error)
                yield from sleep_until(min(now() + _RETRY_PAUSE, deadline))
            if now() >= deadline:
                raise Timeout(self.problem or "the list has not changed in time")

    def _read_or_block(self, deadline: float) -> Steps[bool]:
        calls = self._service.client.calls
        version, wait_ms = (yield from _watch(self._service, min(deadline, calls.deadline())))[:2]
        if version == self.version:
            self.problem = ""
            again = self._service.again("watch", still_waits=lambda reply, _: int(reply[1]) / 1000 if reply[0] == version else 0)
            yield from self._service.next_entry(self._service.key + b":changes", version, wait_ms / 1000, deadline, again)
            return False
        version, reports = yield from _read(self._service, min(deadline, calls.deadline()))
        instances = offered(reports, self.instances)
        changed = not self.version or instances != self.instances
        self.version, self.instances, self.problem = version, instances, ""
        return changed


class Balance:
    def __init__(self, service: Object, picker: Picker) -> None:
        self.stop = Event()
        self._picker = picker
        self._watch = Watch(service)
        self._changes = _Changes()
        self._refusal: Error | None = None
        self._has_list = False
        service.client.spawn(self._follow(), self.stop)

    def _follow(self) -> Steps[None]:
        while True:
            try:
                self._picker.update((yield from self._watch.next(NEVER)))
                self._has_list, self._refusal = True, None
                self._changes.announce()
            except Cancelled:
                raise
            except Error as error:
                self._refusal = error
                yield from sleep_until(now() + _RETRY_PAUSE)

    def pick(self, key: Name, deadline: float) -> Steps[Picked]:
        while not self.stop.is_set():
            changed = self._changes.next
            try:
                return self._picker.pick(key)
            except NoInstance:
                if not (yield from sleep_until(deadline, changed, self.stop)):
                    if self._has_list:
                        raise
                    raise self._refusal or Timeout(self._watch.problem or "the cluster has not answered yet") from None
        raise Cancelled("the balancer is closed")


class Keeper:
    """Keeps an instance registered, and runs its health check."""

    def __init__(self, service: Object, instance: Instance, ttl: float, checks: CheckOptions, loop: asyncio.AbstractEventLoop | None) -> None:
        # The cluster checks the lease too, but may not answer now.
        if not 0.1 <= ttl <= 3600:
            raise ValueError(f"ttl must be from 0.1 to 3600 seconds, not {ttl!r}")
        if not (0 < checks.interval < math.inf and checks.timeout > 0 and checks.rise >= 1 and checks.fall >= 1):
            raise ValueError("check_interval and check_timeout must be positive, and rise and fall at least 1")
        self.valid_until = -math.inf
        self._service, self._instance, self._ttl, self._checks, self._loop = service, instance, ttl, checks, loop
        self._owner = new_owner()
        self._health = "up" if checks.check is None else "starting"
        self._stopping = False
        self._sent = self._confirmed = ""  # the latest states that were sent, and that the cluster has accepted
        self._problem = ""
        self._check_failure = "the health check has not passed yet"
        self._renew_at = 0.0
        self._changes = _Changes()
        self._stop, self._ended = Event(), Event()
        self._has_left = False

    def _state(self) -> str:
        return "stopping" if self._stopping else self._health

    def start(self, deadline: float) -> Steps[Keeper]:
        try:
            error = yield from self._send(deadline)
        except BaseException:
            yield from clean_up(self._service.call("leave", self._owner, self._instance.address))
            raise
        if error and not isinstance(error, (Timeout, OutcomeUnknown)):
            raise error
        self._note(error)
        self._service.client.spawn(self._renew(), self._stop, at_end=self._ended.set)
        if self._checks.check is not None:
            self._service.client.spawn(self._check(self._checks.check), self._stop)
        return self

    def drain(self) -> None:
        self._stopping = True
        self._changes.announce()

    def wait_up(self, deadline: float) -> Steps[None]:
        while True:
            changed = self._changes.next
            if self._stopping or self._ended.is_set():
                raise Cancelled("the instance is stopping")
            if self._confirmed == "up" and now() < self.valid_until:
                return
            if not (yield from sleep_until(deadline, changed, self._ended)):
                raise Timeout(f"the instance is not up: {self._problem or self._check_failure}")

    def leave(self, deadline: float | None) -> Steps[None]:
        if self._has_left:
            return
        self._has_left = True
        self._stop.set()
        self.drain()
        deadline = self._service.client.calls.deadline(deadline)
        yield from sleep_until(deadline, self._ended)  # or a renewal that is under way would register again
        self.valid_until = -math.inf
        yield from ahead(self._service.call("leave", self._owner, self._instance.address, deadline=deadline), FOLLOW_UP)

    def _register(self, state: str, deadline: float) -> Steps[None]:
        instance = self._instance
        metadata = [word for name, value in instance.metadata.items() for word in ("META", name, value)]
        yield from self._service.call("register", self._owner, instance.address, round(self._ttl * 1000), state, "WEIGHT", instance.weight,
                                      "ZONE", instance.zone, *metadata, deadline=deadline)

    def _renew_or_register(self, state: str, deadline: float) -> Steps[None]:
        # Until it has registered once, the address may still belong to its predecessor.
        if self._confirmed:
            try:
                yield from self._service.call("renew", self._owner, self._instance.address, state, deadline=deadline)
                return
            except ReplyError as error:
                if error.code != "LOST":
                    raise
            _log.warning("the lease of %r was lost, so the instance registers again", self._instance.address)
        yield from self._register(state, deadline)

    def _send(self, deadline: float) -> Steps[Error | None]:
        sent_at, state = now(), self._state()
        self._sent = state
        try:
            yield from self._renew_or_register(state, deadline)
        except Cancelled:
            raise
        except Error as error:
            if isinstance(error, ReplyError) and error.code == "TAKEN":
                self.valid_until = -math.inf
            self._renew_at = now() + min(self._ttl / 10, 1.0)
            return error
        self._confirmed, self.valid_until, self._renew_at = state, lease_end(sent_at, self._ttl), sent_at + self._ttl / 3
        return None

    def _note(self, error: Error | None) -> None:
        if error and not self._problem:
            _log.warning("cannot register or renew %r, and will keep trying: %s", self._instance.address, error)
        self._problem = str(error) if error else ""
        self._changes.announce()

    def _renew(self) -> Steps[None]:
        while True:
            changed = self._changes.next
            if self._state() != self._sent or now() >= self._renew_at:
                self._note((yield from ahead(self._send(now() + max(self._ttl / 3, 3.0)), RENEWAL)))
            else:
                yield from sleep_until(self._renew_at, changed)

    def _check(self, check: HealthCheck) -> Steps[None]:
        timeout = min(self._checks.timeout, self._checks.interval)
        run: CheckRun | None = None
        contrary = 0  # results in a row that disagree with the state
        while True:
            began = now()
            is_fresh = run is None or run.done.is_set()
            if run is None or is_fresh:
                run = CheckRun(check, timeout, self._loop)
            passed = is_fresh and (yield from sleep_until(began + timeout, run.done)) and not run.failure
            if not passed:
                self._check_failure = run.failure or "the health check has not passed in time"
            contrary = 0 if passed == (self._health == "up") else contrary + 1
            if contrary >= (self._checks.rise if passed else self._checks.fall):
                if not passed:
                    _log.warning("%r is failing: %s", self._instance.address, self._check_failure)
                self._health, contrary = "up" if passed else "failing", 0
                self._changes.announce()
            yield from sleep_until(began + self._checks.interval)
