"""redis-py's command methods on top of calls.py: chooses how a command is sent, and converts its reply as redis-py does."""

from __future__ import annotations

import contextlib
import weakref
from collections.abc import Sequence
from typing import Any, NamedTuple

import redis
from redis.client import EMPTY_RESPONSE, NEVER_DECODE

from ._watch import Watch
from .calls import Calls, checked_command, keyword
from .errors import ReplyError, Unsupported
from .steps import NEVER, Steps, now

# A read that is missing here is sent as a write, which is slower but just as safe.
READS = frozenset("""
    BITCOUNT BITFIELD_RO BITPOS DBSIZE DIGEST DUMP EVALSHA_RO EXISTS EXPIRETIME FCALL_RO GEODIST GEOHASH GEOPOS GEORADIUS_RO GEORADIUSBYMEMBER_RO GEOSEARCH
    GET GETBIT GETRANGE HEXISTS HEXPIRETIME HGET HGETALL HKEYS HLEN HMGET HPEXPIRETIME HPTTL HRANDFIELD HSCAN HSTRLEN HTTL HVALS KEYS LCS LINDEX LLEN LPOS
    LRANGE MGET PEXPIRETIME PFCOUNT PTTL RANDOMKEY SCAN SCARD SDIFF SINTER SINTERCARD SISMEMBER SMEMBERS SMISMEMBER SORT_RO SRANDMEMBER SSCAN STRLEN SUBSTR
    SUNION TOUCH TTL TYPE XLEN XPENDING XRANGE XREVRANGE ZCARD ZCOUNT ZDIFF ZINTER ZINTERCARD ZLEXCOUNT ZMSCORE ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE
    ZRANK ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK ZSCAN ZSCORE ZUNION
    JSON.ARRINDEX JSON.ARRLEN JSON.GET JSON.MGET JSON.OBJKEYS JSON.OBJLEN JSON.RESP JSON.STRLEN JSON.TYPE
""".split())
# These change nothing either, and any node may answer them.
_QUESTIONS = frozenset(["PING", "ECHO", "INFO", "COMMAND", "OBJECT", "XINFO", "CONFIG GET", "COTERIE STATUS", "MEMORY USAGE", "ACL WHOAMI", "FUNCTION LIST",
                        "FUNCTION DUMP", "SCRIPT EXISTS", "JSON.DEBUG"])
_CONTAINERS = frozenset(name.split()[0] for name in _QUESTIONS if " " in name)
# Where a blocking command has its timeout.
_TIMEOUT_AT = {"BLPOP": -1, "BRPOP": -1, "BLMOVE": -1, "BRPOPLPUSH": -1, "BZPOPMIN": -1, "BZPOPMAX": -1, "BLMPOP": 1, "BZMPOP": 1}


class Request(NamedTuple):
    """A call of one of redis-py's methods."""

    name: str  # redis-py's name for it, which may have two words: "SCRIPT LOAD"
    words: list[Any]
    options: dict[str, Any]

    @classmethod
    def of(cls, arguments: Sequence[Any], options: dict[str, Any]) -> Request:
        name = (arguments[0].decode() if isinstance(arguments[0], bytes) else arguments[0]).upper()
        return cls(name, list(checked_command([*name.split(), *arguments[1:]])), options)

    def is_read(self) -> bool:
        first = self.words[0]
        return first in READS or first in _QUESTIONS or (len(self.words) > 1 and first in _CONTAINERS and f"{first} {keyword(self.words[1])}" in _QUESTIONS)


def _timeout_place(words: list[Any]) -> tuple[int, int] | None:
    """For a command that blocks: the index of its timeout, and how many of its units make a second."""
    if words[0] in _TIMEOUT_AT and len(words) > 2:
        return _TIMEOUT_AT[words[0]], 1
    if words[0] in ("XREAD", "XREADGROUP"):
        for at in range(1 if words[0] == "XREAD" else 4, len(words) - 1):
            if keyword(words[at]) in ("BLOCK", "STREAMS"):
                return (at + 1, 1000) if keyword(words[at]) == "BLOCK" else None
    return None


class Commands:
    def __init__(self, calls: Calls, encoder: Any) -> None:
        self.scripts: weakref.WeakValueDictionary[str, Any] = weakref.WeakValueDictionary()  # from register_script(), by their hash
        self.calls = calls
        self.encoder = encoder
        self.callbacks = dict(redis.Redis().response_callbacks)  # it opens no connection

    def execute(self, request: Request) -> Steps[Any]:
        try:
            if request.is_read():
                reply = yield from self.calls.read(request.words)
            elif place := _timeout_place(request.words):
                reply = yield from self._block(request.words, *place)
            else:
                reply = yield from self.calls.write(request.words)
        except ReplyError as error:
            if EMPTY_RESPONSE in request.options:
                return request.options[EMPTY_RESPONSE]
            if str(error).startswith("ERR 'once' cannot hold"):
                raise Unsupported(f"this client cannot send {request.name}, which ONCE cannot hold: use redis.Redis with the address of one node") from None
            raise
        return self._converted(request, reply)

    def execute_all(self, requests: list[Request], is_atomic: bool, raise_on_error: bool, watch: Watch | None) -> Steps[list[Any]]:
        # redis-py answers a request such as MGET without keys itself.
        commands = [request.words for request in requests if EMPTY_RESPONSE not in request.options]
        if watch:
            replies = yield from self.calls.watched_transaction(watch, commands)
        elif is_atomic:
            replies = yield from self.calls.transaction(commands)
        elif commands and all(request.is_read() for request in requests):
            replies = yield from self.calls.reads(commands)
        else:
            replies = yield from self.calls.pipeline(commands)
        for reply in replies:
            if raise_on_error and isinstance(reply, ReplyError):
                raise reply
        rest = iter(replies)
        return [request.options[EMPTY_RESPONSE] if EMPTY_RESPONSE in request.options else self._converted(request, next(rest)) for request in requests]

    def with_source(self, request: Request) -> Request:
        """Within a pipeline it is too late to load a script that turns out to be missing."""
        script = self.scripts.get(request.words[1]) if request.name == "EVALSHA" and len(request.words) > 1 else None
        return request if script is None else request._replace(words=["EVAL", script.script, *request.words[2:]])

    def _block(self, words: list[Any], place: int, per_second: int) -> Steps[Any]:
        """Goes on at another node if the command has ended early without taking anything."""
        seconds = 0.0
        with contextlib.suppress(TypeError, ValueError):  # the node says what is wrong with it
            seconds = max(float(words[place]) / per_second, 0.0)
        end = now() + seconds if seconds > 0 else NEVER
        while (reply := (yield from self.calls.block(words, end - now()))) is None and (left := end - now()) > 0.01:
            if end != NEVER:
                words[place] = round(left, 3) if per_second == 1 else round(left * per_second)
        return reply

    def _converted(self, request: Request, reply: Any) -> Any:
        if isinstance(reply, ReplyError):
            return reply
        options = request.options
        if self.encoder.decode_responses and NEVER_DECODE not in options:
            reply = self._decoded(reply)
        callback = self.callbacks.get(request.name)
        if callback is None:
            return reply
        return callback(reply, **{key: value for key, value in options.items() if key not in ("keys", NEVER_DECODE)})

    def _decoded(self, reply: Any) -> Any:
        return [self._decoded(element) for element in reply] if isinstance(reply, list) else self.encoder.decode(reply)
