"""A client for a whole cluster, for threads (Client) and for asyncio (AsyncClient). See docs/develop/python-client.md.

It learns the members, prefers those in its own zone, and moves on when a node dies, falls silent or is drained. Writes are sent under ONCE and repeated
until they are answered, so the loss of a node shows neither as an error nor as a second execution.
"""

from __future__ import annotations

import asyncio
import logging
import math
import ssl
import sys
import threading
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, NoReturn, TypeVar, overload

from redis.commands.core import AsyncCoreCommands, CoreCommands
from redis.connection import Encoder

from . import _settings
from ._commands import Commands, Request
from ._resp import Argument, Command
from .calls import Calls
from .errors import Cancelled, Unsupported
from .steps import Duration, Event, Steps, T, deadline_in, interruptible, run, run_async, seconds

_log = logging.getLogger("coterie")
_Self = TypeVar("_Self")
_SelfPipeline = TypeVar("_SelfPipeline", bound="_BasePipeline")


class BaseClient:
    """What both clients share. Creating one sends nothing. Any number of threads or tasks may use it, and so may a forked child.

    urls         of some members. The login, the database and the use of TLS of the first hold for all. None: $COTERIE_URL, or else 127.0.0.1:7379
    zone         nodes in this zone are preferred
    timeout      the seconds after which a call gives up
    silence      the seconds without a reply after which a call also goes to another node
    hedge_after  the same for reads; None: as for writes
    max_calls    how many calls may be under way, each on its own connection. Further calls wait. Blocking commands do not count
    discover     False: use only the given addresses, as behind a proxy
    """

    def __init__(self, urls: str | Iterable[str] | None = None, *, zone: str | None = None, timeout: Duration = 15.0,
                 username: str | None = None, password: str | None = None,
                 ca_file: _settings.File = None, cert_file: _settings.File = None, key_file: _settings.File = None, ssl_context: ssl.SSLContext | None = None,
                 decode_responses: bool = False, encoding: str = "utf-8", encoding_errors: str = "strict",
                 silence: float = 0.5, hedge_after: float | None = 0.05, max_calls: int = 64, discover: bool = True) -> None:
        timeout = seconds(timeout)
        hedge_after = silence if hedge_after is None else hedge_after
        for name, value in ("timeout", timeout), ("silence", silence), ("hedge_after", hedge_after), ("max_calls", max_calls):
            if not isinstance(value, int if name == "max_calls" else (int, float)) or not 0 < value < math.inf:
                raise ValueError(f"{name} must be a positive number, not {value!r}")
        parsed = _settings.parse_urls(urls)
        settings = _settings.Settings([url.address for url in parsed], _settings.tls(parsed[0], ca_file, cert_file, key_file, ssl_context),
                                      _settings.greeting(parsed[0], username, password), zone or "", discover, timeout, silence, hedge_after, max_calls)
        self.zone = settings.zone
        self._encoder = Encoder(encoding, encoding_errors, decode_responses)
        self.calls = Calls(settings, self._encoder.encode)
        self._commands = Commands(self.calls, self._encoder)

    def spawn(self, steps: Steps[object], stop: Event, at_end: Callable[[], object] | None = None) -> None:
        """Runs the steps in a daemon thread or in a task, until they end, `stop` is set or the client is closed. Then it calls `at_end`."""
        raise NotImplementedError

    def _in_background(self, steps: Steps[object], stop: Event) -> Steps[None]:
        try:
            yield from interruptible(steps, stop, self.calls.closed)
        except Cancelled:
            pass
        except Exception:
            _log.exception("a recipe's work in the background has failed")

    def get_encoder(self) -> Any:
        return self._encoder

    def register_script(self, script: Any) -> Any:
        registered = super().register_script(self._encoder.encode(script))  # type: ignore[misc]  # redis-py's, in both clients
        return self._commands.scripts.setdefault(registered.sha, registered)

    def pubsub(self, **_: Any) -> NoReturn:
        raise Unsupported("a subscription would miss messages when this client moves to another node: subscribe with redis.Redis")

    def lock(self, *_: Any, **__: Any) -> NoReturn:
        raise Unsupported("use coterie.Lock(client, name), which renews itself and has a fencing token")


def _deadline(timeout: Duration | None) -> float | None:
    return None if timeout is None else deadline_in(timeout)


class Client(BaseClient, CoreCommands):  # type: ignore[type-arg]
    """Has redis-py's methods, such as incr() and hgetall(), with redis-py's replies.

    The methods below take commands as sequences of words, and return replies as they come: bytes, int, None and lists. They raise ReplyError for an error
    reply, Timeout if nothing was executed by the deadline, and OutcomeUnknown if a write may have been.
    """

    def run(self, steps: Steps[T], stop: Event | None = None) -> T:
        """Runs a recipe's logic (steps.py). Setting `stop` ends it with Cancelled."""
        return run(steps if stop is None else interruptible(steps, stop))

    def spawn(self, steps: Steps[object], stop: Event, at_end: Callable[[], object] | None = None) -> None:
        def work() -> None:
            run(self._in_background(steps, stop))
            if at_end:
                at_end()

        threading.Thread(target=work, name="coterie", daemon=True).start()

    def read(self, *command: Argument, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        """A command that changes nothing, and may therefore be sent several times."""
        return self.run(self.calls.read(command, _deadline(timeout)), stop)

    def write(self, *command: Argument, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        """Any command that reads or writes data and does not block. It is executed at most once."""
        return self.run(self.calls.write(command, _deadline(timeout)), stop)

    @overload
    def pipeline(self, *, transaction: bool = True) -> Pipeline: ...
    @overload
    def pipeline(self, commands: Iterable[Command], *, timeout: Duration | None = None, stop: Event | None = None) -> list[Any]: ...

    def pipeline(self, commands: Iterable[Command] | None = None, *, transaction: bool = True, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        """Such commands, sent together. Each is executed at most once, and in this order. Errors are among the replies.

        Without `commands` it returns a pipeline like redis-py's.
        """
        if commands is None:
            return Pipeline(self._commands, transaction)
        return self.run(self.calls.pipeline(commands, _deadline(timeout)), stop)

    def transaction(self, commands: Iterable[Command], *, timeout: Duration | None = None, stop: Event | None = None) -> list[Any]:
        """Such commands as one transaction. If one fails, all are undone, and a ReplyError with the code EXECABORT is raised."""
        return self.run(self.calls.transaction(commands, _deadline(timeout)), stop)

    def block(self, *command: Argument, blocks_for: float, stop: Event | None = None) -> Any:
        """A command that blocks for at most that long. It is never repeated: if its node fails or is drained, it ends with OutcomeUnknown or None."""
        return self.run(self.calls.block(command, blocks_for), stop)

    def execute_command(self, *arguments: Any, **options: Any) -> Any:
        return run(self._commands.execute(Request.of(arguments, options)))

    def close(self) -> None:
        """Closes the connections. Leases that are still held are lost."""
        self.calls.close()

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


# An event loop keeps only weak references to its tasks.
_tasks: set[asyncio.Task[None]] = set()


class AsyncClient(BaseClient, AsyncCoreCommands):  # type: ignore[type-arg]
    """The same as Client, with methods that are awaited. Cancelling a task ends its call."""

    async def run(self, steps: Steps[T], stop: Event | None = None) -> T:
        return await run_async(steps if stop is None else interruptible(steps, stop))

    def spawn(self, steps: Steps[object], stop: Event, at_end: Callable[[], object] | None = None) -> None:
        task = asyncio.get_running_loop().create_task(run_async(self._in_background(steps, stop)))
        _tasks.add(task)
        task.add_done_callback(_tasks.discard)
        if at_end:
            task.add_done_callback(lambda _: at_end and at_end())

    async def read(self, *command: Argument, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        return await self.run(self.calls.read(command, _deadline(timeout)), stop)

    async def write(self, *command: Argument, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        return await self.run(self.calls.write(command, _deadline(timeout)), stop)

    @overload
    def pipeline(self, *, transaction: bool = True) -> AsyncPipeline: ...
    @overload
    def pipeline(self, commands: Iterable[Command], *, timeout: Duration | None = None, stop: Event | None = None) -> Awaitable[list[Any]]: ...

    def pipeline(self, commands: Iterable[Command] | None = None, *, transaction: bool = True, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        if commands is None:
            return AsyncPipeline(self._commands, transaction)
        return self.run(self.calls.pipeline(commands, _deadline(timeout)), stop)

    async def transaction(self, commands: Iterable[Command], *, timeout: Duration | None = None, stop: Event | None = None) -> list[Any]:
        return await self.run(self.calls.transaction(commands, _deadline(timeout)), stop)

    async def block(self, *command: Argument, blocks_for: float, stop: Event | None = None) -> Any:
        return await self.run(self.calls.block(command, blocks_for), stop)

    async def execute_command(self, *arguments: Any, **options: Any) -> Any:
        return await run_async(self._commands.execute(Request.of(arguments, options)))

    async def close(self) -> None:
        self.calls.close()

    aclose = close

    async def __aenter__(self: _Self) -> _Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def check_kind(recipe: object, client: object, kind: type[BaseClient]) -> None:
    """Both modules use the same names, and with the wrong client a recipe would take a coroutine for an answer."""
    if not isinstance(client, kind):
        name = type(recipe).__name__.removeprefix("Async")
        own, other = ("coterie.asyncio", "coterie") if kind is AsyncClient else ("coterie", "coterie.asyncio")
        if not isinstance(client, BaseClient):
            raise TypeError(f"{own}.{name} needs a {own}.Client as its first argument, not a {type(client).__module__}.{type(client).__name__}")
        advice = f"use {other}.{name} with that client" if hasattr(sys.modules.get(other), name) else "create one for it"
        raise TypeError(f"{own}.{name} needs a {own}.Client, not a {other}.Client: {advice}")


class _BasePipeline(CoreCommands):  # type: ignore[type-arg]
    """Collects calls of redis-py's methods. As a transaction, it is undone if one of them fails."""

    def __init__(self, commands: Commands, is_atomic: bool) -> None:
        self._commands = commands
        self._is_atomic = is_atomic
        self._requests: list[Request] = []

    def execute_command(self: _SelfPipeline, *arguments: Any, **options: Any) -> _SelfPipeline:
        self._requests.append(self._commands.with_source(Request.of(arguments, options)))
        return self

    def __len__(self) -> int:
        return len(self._requests)

    def __bool__(self) -> bool:
        return True

    def watch(self, *names: Any) -> Any:
        return self.execute_command("WATCH", *names)

    def _steps(self, raise_on_error: bool) -> Steps[list[Any]]:
        requests, self._requests = self._requests, []
        return self._commands.execute_all(requests, self._is_atomic, raise_on_error)


class Pipeline(_BasePipeline):
    def execute(self, raise_on_error: bool = True) -> list[Any]:
        return run(self._steps(raise_on_error))

    def __enter__(self) -> Pipeline:
        return self

    def __exit__(self, *_: object) -> None:
        self._requests.clear()


class AsyncPipeline(_BasePipeline):
    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        return await run_async(self._steps(raise_on_error))

    async def __aenter__(self) -> AsyncPipeline:
        return self

    async def __aexit__(self, *_: object) -> None:
        self._requests.clear()

    def __await__(self) -> Any:
        """redis-py lets a program await each queued command."""
        return self.__aenter__().__await__()
