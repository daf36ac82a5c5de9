"""redis-py's pipelines and its json(), for both clients."""

from __future__ import annotations

from json import JSONDecoder, JSONEncoder
from typing import Any, TypeVar

from redis.commands.core import CoreCommands
from redis.commands.json import JSON
from redis.commands.json.commands import JSONCommands

from ._commands import Commands, Request
from ._watch import Watch
from .errors import Error
from .steps import Steps, run, run_async

_Self = TypeVar("_Self", bound="_BasePipeline")


class RedisMethods:
    """What redis-py's clients and pipelines have besides their commands."""

    _commands: Commands

    def get_encoder(self) -> Any:
        return self._commands.encoder

    @property
    def response_callbacks(self) -> dict[str, Any]:
        return self._commands.callbacks

    def set_response_callback(self, command: str, callback: Any) -> None:
        self._commands.callbacks[command.upper()] = callback

    def register_script(self, script: Any) -> Any:
        registered = super().register_script(self._commands.encoder.encode(script))  # type: ignore[misc]  # redis-py's
        registered.first = self._commands.scripts.setdefault(registered.sha, registered)  # its source stays known for as long as any of them lives
        return registered

    def json(self, encoder: JSONEncoder = JSONEncoder(), decoder: JSONDecoder = JSONDecoder()) -> Any:
        return _Json(self, encoder=encoder, decoder=decoder)


class _BasePipeline(RedisMethods, CoreCommands):  # type: ignore[type-arg]
    """Collects calls of redis-py's methods. As a transaction, it is undone if one of them fails. Between watch() and multi(), calls are executed at once."""

    def __init__(self, commands: Commands, transaction: bool) -> None:
        self.transaction = transaction
        self.explicit_transaction = False
        self._commands = commands
        self._requests: list[Request] = []
        self._watch: Watch | None = None

    def _run(self, steps: Steps[Any]) -> Any:
        raise NotImplementedError

    def execute_command(self, *arguments: Any, **options: Any) -> Any:
        if self.watching and not self.explicit_transaction:
            return self.immediate_execute_command(*arguments, **options)
        return self.pipeline_execute_command(*arguments, **options)

    def immediate_execute_command(self, *arguments: Any, **options: Any) -> Any:
        return self._run(self._commands.execute(Request.of(arguments, options)))

    def pipeline_execute_command(self: _Self, *arguments: Any, **options: Any) -> _Self:
        self._requests.append(self._commands.with_source(Request.of(arguments, options)))
        return self

    @property
    def command_stack(self) -> list[tuple[tuple[Any, ...], dict[str, Any]]]:
        return [(tuple(request.words), request.options) for request in self._requests]

    @property
    def watching(self) -> bool:
        return self._watch is not None

    def __len__(self) -> int:
        return len(self._requests)

    def __bool__(self) -> bool:
        return True

    def pipeline(self: _Self, transaction: bool = True, shard_hint: object = None) -> _Self:
        return type(self)(self._commands, transaction)

    def multi(self) -> None:
        if self.explicit_transaction or self._requests:
            raise Error("call multi() only once, and before the commands of the transaction")
        self.explicit_transaction = True

    def watch(self, *names: Any) -> Any:
        """execute() then raises redis.WatchError if one of these keys has changed, or their node has failed. In both cases nothing was executed."""
        if self.explicit_transaction:
            raise Error("call watch() before multi()")
        self._watch = self._watch or Watch()
        return self._run(self._commands.calls.watch(self._watch, names))

    def _unwatch(self) -> bool:
        watch, self._watch = self._watch, None
        if watch:
            watch.close()
        return True

    def _reset(self) -> None:
        self._requests, self.explicit_transaction = [], False
        self._unwatch()

    def _steps(self, raise_on_error: bool) -> Steps[list[Any]]:
        requests, is_atomic, watch = self._requests, self.transaction or self.explicit_transaction, self._watch
        self._watch = None
        self._reset()
        return self._commands.execute_all(requests, is_atomic, raise_on_error, watch)


class Pipeline(_BasePipeline):
    def _run(self, steps: Steps[Any]) -> Any:
        return run(steps)

    def execute(self, raise_on_error: bool = True) -> list[Any]:
        return run(self._steps(raise_on_error))

    def unwatch(self) -> Any:
        return self._unwatch()

    def reset(self) -> None:
        self._reset()

    close = discard = reset

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._reset()


class AsyncPipeline(_BasePipeline):
    def _run(self, steps: Steps[Any]) -> Any:
        return run_async(steps)

    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        return await run_async(self._steps(raise_on_error))

    async def unwatch(self) -> Any:
        return self._unwatch()

    async def reset(self) -> Any:  # type: ignore[override]
        self._reset()

    aclose = close = discard = reset

    async def __aenter__(self: _Self) -> _Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self._reset()

    def __await__(self) -> Any:
        """redis-py lets a program await each queued command."""
        return self.__aenter__().__await__()


class _JsonPipeline(JSONCommands, Pipeline):  # type: ignore[misc]  # get() and set() are those of JSON, as in redis-py
    pass


class _AsyncJsonPipeline(JSONCommands, AsyncPipeline):  # type: ignore[misc]
    pass


class _Json(JSON):
    def pipeline(self: Any, transaction: bool = True, shard_hint: object = None) -> Any:
        kind = _AsyncJsonPipeline if isinstance(self.client.pipeline(), AsyncPipeline) else _JsonPipeline
        pipeline: Any = kind(self.client._commands, transaction)
        pipeline._encode, pipeline._decode = self._encode, self._decode
        return pipeline
