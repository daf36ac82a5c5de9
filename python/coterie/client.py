"""A client for a whole cluster, for threads (Client) and for asyncio (AsyncClient). See docs/develop/python-client.md.

It learns the members, prefers those in its own zone, and moves on when a node dies, falls silent or is drained. Writes are sent under ONCE and repeated
until they are answered, so the loss of a node shows neither as an error nor as a second execution.
"""

from __future__ import annotations

import asyncio
import inspect
import logging
import math
import ssl
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any, NoReturn, TypeVar, overload

from redis.commands.core import AsyncCoreCommands, CoreCommands
from redis.connection import Encoder

from . import _redis_options, _settings
from ._commands import Commands, Request
from ._resp import Argument, Command
from .calls import Calls
from .errors import Cancelled, Timeout, Unsupported, WatchError
from .pipeline import AsyncPipeline as AsyncPipeline, Pipeline as Pipeline, RedisMethods
from .steps import Duration, Event, Steps, T, deadline_in, interruptible, now, run, run_async, seconds

_log = logging.getLogger("coterie")
_Self = TypeVar("_Self", bound="BaseClient")


class BaseClient(RedisMethods):
    """What both clients share. Creating one sends nothing. Any number of threads or tasks may use it, and so may a forked child.

    urls         of some members. The first holds for all, but each may have its own login. None: $COTERIE_URL, or else 127.0.0.1:7379
    zone         nodes in this zone are preferred
    timeout      the seconds after which a call gives up
    silence      the seconds without a reply after which a call also goes to another node
    hedge_after  the same for reads; None: as for writes
    max_calls    how many calls may be under way, each on its own connection. Further calls wait. Renewals and waiters have a few more
    discover     False: use only the given addresses, as behind a proxy

    It also takes the usual arguments of redis.Redis, such as host, port, db, ssl and socket_timeout.
    """

    def __init__(self, urls: str | Iterable[str] | None = None, port: int | None = None, db: int | None = None, *, zone: str | None = None,
                 timeout: Duration = 15.0, username: str | None = None, password: str | None = None, password_file: _settings.File = None,
                 ca_file: _settings.File = None, cert_file: _settings.File = None, key_file: _settings.File = None, ssl_context: ssl.SSLContext | None = None,
                 decode_responses: bool = False, encoding: str = "utf-8", encoding_errors: str = "strict",
                 silence: float = 0.5, hedge_after: float | None = 0.05, max_calls: int = 64, discover: bool = True, **redis_options: Any) -> None:
        urls = _redis_options.with_address(urls, redis_options.pop("host", None), port, redis_options.pop("ssl", None),
                                           redis_options.pop("unix_socket_path", None))
        own = {"timeout": seconds(timeout), "max_calls": max_calls, "ca_file": ca_file, "cert_file": cert_file, "key_file": key_file}
        limit, max_calls, ca_file, cert_file, key_file = _redis_options.merged(own, BaseClient.__init__.__kwdefaults__, redis_options).values()
        if db is not None and not str(db).isdecimal():
            raise ValueError(f"db is a number such as 0 or 1, not {db!r}")
        hedge_after = silence if hedge_after is None else hedge_after
        for name, value in ("timeout", limit), ("silence", silence), ("hedge_after", hedge_after), ("max_calls", max_calls):
            if not isinstance(value, int if name == "max_calls" else (int, float)) or not 0 < value < math.inf:
                raise ValueError(f"{name} must be a positive number, not {value!r}")
        parsed = _settings.parse_urls(urls, username=username, password=password, ca_file=ca_file, cert_file=cert_file, key_file=key_file, zone=zone,
                                      db=None if db is None else int(db), password_file=password_file,
                                      discover=discover, timeout=limit, decode_responses=decode_responses, encoding=encoding, encoding_errors=encoding_errors)
        self.zone: str = _settings.shared(parsed[0], "zone")
        discover, limit = (_settings.shared(parsed[0], name) for name in ("discover", "timeout"))
        settings = _settings.Settings(parsed, _settings.tls(parsed[0], ssl_context), self.zone, discover, limit, silence, hedge_after, max_calls)
        self._encoder = Encoder(*(_settings.shared(parsed[0], name) for name in ("encoding", "encoding_errors", "decode_responses")))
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

    @classmethod
    def from_url(cls: type[_Self], url: str, **options: Any) -> _Self:
        return cls(url, **options)

    def pubsub(self, **_: Any) -> NoReturn:
        raise Unsupported("a subscription would miss messages when this client moves to another node: subscribe with redis.Redis")

    def lock(self, *_: Any, **__: Any) -> NoReturn:
        raise Unsupported("use coterie.Lock(client, name), which renews itself and has a fencing token")


def _deadline(timeout: Duration | None) -> float | None:
    return None if timeout is None else deadline_in(timeout)


def _refuse_watches(watches: Command) -> None:
    if watches:
        raise TypeError("to watch keys, give transaction() a function in place of a list of commands")


def _attempts(timeout: Duration | None, stop: Event | None) -> Iterator[None]:
    deadline = deadline_in(timeout)
    while not (stop and stop.is_set()):
        yield
        if now() >= deadline:
            raise Timeout("the watched keys kept changing, so the transaction was not executed")
    raise Cancelled("the call was stopped")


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
    def pipeline(self, transaction: bool = True, shard_hint: object = None) -> Pipeline: ...
    @overload
    def pipeline(self, commands: Iterable[Command], *, timeout: Duration | None = None, stop: Event | None = None) -> list[Any]: ...

    def pipeline(self, commands: Any = None, shard_hint: object = None, *,  # type: ignore[misc]  # the first argument has two meanings
                 transaction: bool = True, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        """Such commands, sent together. Each is executed at most once, and in this order. Errors are among the replies.

        Without `commands` it returns a pipeline like redis-py's.
        """
        if commands is None or isinstance(commands, int):
            return Pipeline(self._commands, transaction if commands is None else bool(commands))
        return self.run(self.calls.pipeline(commands, _deadline(timeout)), stop)

    def transaction(self, commands: Iterable[Command] | Callable[[Pipeline], Any], *watches: Argument, value_from_callable: bool = False,
                    watch_delay: float | None = None, shard_hint: object = None, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        """Such commands as one transaction. If one fails, all are undone, and a ReplyError with the code EXECABORT is raised.

        Given a function and keys, it calls the function with a pipeline that watches them, until the transaction succeeds, as redis-py does.
        """
        if not callable(commands):
            _refuse_watches(watches)
            return self.run(self.calls.transaction(commands, _deadline(timeout)), stop)
        for _ in _attempts(timeout, stop):
            try:
                with self.pipeline() as pipeline:
                    if watches:
                        pipeline.watch(*watches)
                    value = commands(pipeline)
                    replies = pipeline.execute()
                    return value if value_from_callable else replies
            except WatchError:
                time.sleep(watch_delay or 0)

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
    def pipeline(self, transaction: bool = True, shard_hint: object = None) -> AsyncPipeline: ...
    @overload
    def pipeline(self, commands: Iterable[Command], *, timeout: Duration | None = None, stop: Event | None = None) -> Awaitable[list[Any]]: ...

    def pipeline(self, commands: Any = None, shard_hint: object = None, *,  # type: ignore[misc]  # the first argument has two meanings
                 transaction: bool = True, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        if commands is None or isinstance(commands, int):
            return AsyncPipeline(self._commands, transaction if commands is None else bool(commands))
        return self.run(self.calls.pipeline(commands, _deadline(timeout)), stop)

    async def transaction(self, commands: Iterable[Command] | Callable[[AsyncPipeline], Any], *watches: Argument, value_from_callable: bool = False,
                          watch_delay: float | None = None, shard_hint: object = None, timeout: Duration | None = None, stop: Event | None = None) -> Any:
        if not callable(commands):
            _refuse_watches(watches)
            return await self.run(self.calls.transaction(commands, _deadline(timeout)), stop)
        for _ in _attempts(timeout, stop):
            try:
                async with self.pipeline() as pipeline:
                    if watches:
                        await pipeline.watch(*watches)
                    value = commands(pipeline)
                    value = await value if inspect.isawaitable(value) else value
                    replies = await pipeline.execute()
                    return value if value_from_callable else replies
            except WatchError:
                await asyncio.sleep(watch_delay or 0)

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

    def __await__(self) -> Any:
        """redis-py lets a program await a new client."""
        return self.__aenter__().__await__()


def check_kind(recipe: object, client: object, kind: type[BaseClient]) -> None:
    """Both modules use the same names, and with the wrong client a recipe would take a coroutine for an answer."""
    if not isinstance(client, kind):
        name = type(recipe).__name__.removeprefix("Async")
        own, other = ("coterie.asyncio", "coterie") if kind is AsyncClient else ("coterie", "coterie.asyncio")
        if not isinstance(client, BaseClient):
            raise TypeError(f"{own}.{name} needs a {own}.Client as its first argument, not a {type(client).__module__}.{type(client).__name__}")
        advice = f"use {other}.{name} with that client" if hasattr(sys.modules.get(other), name) else "create one for it"
        raise TypeError(f"{own}.{name} needs a {own}.Client, not a {other}.Client: {advice}")
