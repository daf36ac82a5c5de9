"""A circuit breaker that all its users share. The rules are in lua/breaker.lua. See docs/recipes/circuit-breaker.md."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import AsyncIterator, Iterator
from typing import NamedTuple, Union

from .client import AsyncClient, BaseClient, Client, check_kind
from .errors import Error
from .objects import Name, Object, library, object_key
from .steps import FOLLOW_UP, Duration, Steps, ahead, now, seconds

_log = logging.getLogger("coterie")
_REPORT_PATIENCE = 3.0
_Errors = Union[type[Exception], tuple[type[Exception], ...]]


class BreakerOpen(Error):
    """The call was not made. The next probe may pass in `retry_after` seconds. If one is under way, its success closes the breaker earlier."""

    def __init__(self, message: str, retry_after: float = 0.0) -> None:
        super().__init__(message)
        self.retry_after = retry_after


class BreakerState(NamedTuple):
    state: str  # "closed", "open" or "half-open"
    failures: int  # in a row
    retry_after: float  # 0: a call would pass


def _milliseconds(name: str, duration: Duration) -> int:
    time = seconds(duration)
    if not isinstance(time, (int, float)) or not 0.001 <= time <= 86400:
        raise ValueError(f"{name} is a number of seconds from 0.001 to 86400, not {duration!r}")
    return round(time * 1000)


class _CircuitBreaker:
    def __init__(self, client: BaseClient, name: Name, failures: int, open_for: Duration, probe_timeout: Duration, errors: _Errors) -> None:
        if type(failures) is not int or not 1 <= failures <= 10**9:
            raise ValueError(f"failures is a whole number from 1 to 1000000000, not {failures!r}")
        kinds = errors if isinstance(errors, tuple) else (errors,)
        if not kinds or not all(isinstance(kind, type) and issubclass(kind, Exception) for kind in kinds):
            raise TypeError(f"errors is a class of exceptions or a tuple of them, such as (OSError, ValueError), not {errors!r}")
        self._name, self._errors = name, errors
        self._object = Object(client, library("breaker"), object_key("breaker", name))
        self._settings = ("FAILURES", failures, "OPEN", _milliseconds("open_for", open_for), "PROBE", _milliseconds("probe_timeout", probe_timeout))

    def admit(self) -> Steps[bytes]:
        ticket, state, wait_ms, *_ = yield from self._object.call("admit", *self._settings)
        if not ticket:
            raise BreakerOpen(f"the breaker {self._name!r} is {state.decode()}; try again in {wait_ms / 1000} s", wait_ms / 1000)
        return bytes(ticket)

    def report(self, ticket: bytes, raised: BaseException | None) -> Steps[None]:
        """The call has been made, so trouble with the cluster must not hide its result."""
        if isinstance(raised, BreakerOpen) or not (raised is None or isinstance(raised, Exception)):
            verb = "cancel"  # the service was not asked, or the caller did not wait for it
        else:
            verb = "fail" if isinstance(raised, self._errors) else "succeed"
        try:
            yield from ahead(self._object.call(verb, ticket, deadline=now() + _REPORT_PATIENCE), FOLLOW_UP)
        except Error as error:
            _log.warning("the breaker %r may not have recorded the outcome of a call: %s", self._name, error)

    def reset(self) -> Steps[None]:
        yield from self._object.call("reset")

    def inspect(self) -> Steps[BreakerState]:
        state, failures, wait_ms, *_ = yield from self._object.look("inspect")
        return BreakerState(state.decode(), failures, wait_ms / 1000)


class CircuitBreaker:
    """Opens after `failures` failed calls in a row, and refuses calls for `open_for` seconds. Then one call passes as a probe, and its success closes it.

    probe_timeout  the seconds after which another probe may pass if the last has not ended
    errors         the exceptions that count as failures. Any other exception is an answer of the service, and counts as a success
    """

    def __init__(self, client: Client, name: Name, *, failures: int = 5, open_for: Duration = 30.0, probe_timeout: Duration = 60.0,
                 errors: _Errors = Exception) -> None:
        check_kind(self, client, Client)
        self._client, self._logic = client, _CircuitBreaker(client, name, failures, open_for, probe_timeout, errors)

    @contextlib.contextmanager
    def guard(self) -> Iterator[None]:
        """For `with`, or as a decorator. Raises BreakerOpen, or runs the block and records how it has ended."""
        ticket = self._client.run(self._logic.admit())
        try:
            yield
        except BaseException as raised:
            self._client.run(self._logic.report(ticket, raised))
            raise
        self._client.run(self._logic.report(ticket, None))

    def reset(self) -> None:
        """Closes the breaker. It ignores the results of calls that are under way."""
        self._client.run(self._logic.reset())

    def inspect(self) -> BreakerState:
        return self._client.run(self._logic.inspect())


class AsyncCircuitBreaker:
    """The same as coterie.CircuitBreaker, for asyncio."""

    def __init__(self, client: AsyncClient, name: Name, *, failures: int = 5, open_for: Duration = 30.0, probe_timeout: Duration = 60.0,
                 errors: _Errors = Exception) -> None:
        check_kind(self, client, AsyncClient)
        self._client, self._logic = client, _CircuitBreaker(client, name, failures, open_for, probe_timeout, errors)

    @contextlib.asynccontextmanager
    async def guard(self) -> AsyncIterator[None]:
        ticket = await self._client.run(self._logic.admit())
        try:
            yield
        except GeneratorExit:  # the task was destroyed, so nothing more can be awaited
            raise
        except BaseException as raised:
            await self._client.run(self._logic.report(ticket, raised))
            raise
        await self._client.run(self._logic.report(ticket, None))

    async def reset(self) -> None:
        await self._client.run(self._logic.reset())

    async def inspect(self) -> BreakerState:
        return await self._client.run(self._logic.inspect())
