"""Copies all keys of a Redis or Valkey server to a Coterie cluster, with their times to live, and its function libraries.

    python3 examples/copy_from_redis.py 127.0.0.1:6379 127.0.0.1:7379

A key is copied by DUMP and RESTORE, and replaces one of its name. If the target finds its payload too large or too new, it is copied in parts.
What cannot be copied is named, and the exit code is 1. Stop the writers first: later changes are not copied.
"""

import itertools
import sys
import uuid
from collections.abc import Iterable, Iterator
from typing import Any

import redis

PAYLOAD_BYTES_MAX = 32 << 20  # of an argument
CHUNK = 1000  # keys or elements at a time
STRING_PART_BYTES = 1 << 20
HASH_WITH_DEADLINES = (22, 24, 25)  # the first byte of its payload: of Valkey, and two of Redis

Command = tuple[Any, ...]


class LeftOut(Exception):
    """Why a key cannot be copied."""


def chunks(items: Iterable[Any]) -> Iterator[list[Any]]:
    rest = iter(items)
    while chunk := list(itertools.islice(rest, CHUNK)):
        yield chunk


def stream_commands(source: Any, key: bytes, name: str) -> Iterator[Command]:
    source.set_response_callback("XRANGE", lambda reply, **_: reply)  # a dictionary would lose fields that an entry has twice
    start = b"-"
    while entries := source.execute_command("XRANGE", key, start, "+", "COUNT", CHUNK):
        yield from (("XADD", name, entry, *fields) for entry, fields in entries)
        start = b"(" + entries[-1][0]
    if start == b"-":
        yield "XADD", name, "MAXLEN", 0, "0-1", "", ""  # makes an empty stream
    about = source.xinfo_stream(key)
    counters = ("ENTRIESADDED", about["entries-added"], "MAXDELETEDID", about["max-deleted-entry-id"]) if "entries-added" in about else ()
    yield "XSETID", name, about["last-generated-id"], *counters
    for group in source.xinfo_groups(key):
        read = group.get("entries-read")
        yield "XGROUP", "CREATE", name, group["name"], group["last-delivered-id"], "ENTRIESREAD", -1 if read is None else read
        yield from (("XGROUP", "CREATECONSUMER", name, group["name"], one["name"]) for one in source.xinfo_consumers(key, group["name"]))
        start = b"-"
        while pending := source.xpending_range(key, group["name"], start, "+", CHUNK):
            for one in pending:
                entry, idle_ms, count = one["message_id"], one["time_since_delivered"], ("RETRYCOUNT", one["times_delivered"], "FORCE")
                if idle_ms < 0:  # XNACK has released it
                    yield "XNACK", name, group["name"], "FAIL", "IDS", 1, entry, *count
                else:
                    yield "XCLAIM", name, group["name"], one["consumer"], 0, entry, "IDLE", idle_ms, "JUSTID", *count
            start = b"(" + pending[-1]["message_id"]


def hash_commands(source: Any, key: bytes, name: str, with_deadlines: bool) -> Iterator[Command]:
    for pairs in chunks(source.hscan_iter(key, count=CHUNK)):
        fields = [field for field, _ in pairs]
        deadlines = source.execute_command("HPEXPIRETIME", key, "FIELDS", len(fields), *fields) if with_deadlines else [-1] * len(fields)
        for (field, value), deadline_ms in zip(pairs, deadlines):
            if deadline_ms != -2:  # else it has just expired
                yield "HSET", name, field, value
            if deadline_ms > 0:
                yield "HPEXPIREAT", name, deadline_ms, "FIELDS", 1, field


def commands(source: Any, key: bytes, name: str, payload: bytes) -> Iterable[Command]:
    """The commands that make a copy of the key under that name."""
    kind = source.type(key).decode()
    if kind == "string":
        starts = range(0, source.strlen(key), STRING_PART_BYTES)
        return (("SETRANGE", name, start, source.getrange(key, start, start + STRING_PART_BYTES - 1)) for start in starts)
    if kind == "list":
        return (("RPUSH", name, element) for start in range(0, source.llen(key), CHUNK) for element in source.lrange(key, start, start + CHUNK - 1))
    if kind == "set":
        return (("SADD", name, member) for member in source.sscan_iter(key, count=CHUNK))
    if kind == "zset":
        return (("ZADD", name, score, member) for member, score in source.zscan_iter(key, count=CHUNK))
    if kind == "hash":
        return hash_commands(source, key, name, payload[0] in HASH_WITH_DEADLINES)
    if kind == "stream":
        return stream_commands(source, key, name)
    if kind == "ReJSON-RL":
        return [("JSON.SET", name, "$", source.execute_command("JSON.GET", key, "."))]
    raise LeftOut(f"a value of the type {kind} cannot be copied in parts")


def copy_in_parts(source: Any, target: Any, key: bytes, payload: bytes, left_ms: int) -> None:
    """Under another name first, so that nobody sees the key half copied."""
    partial = f"partial-copy:{uuid.uuid4()}"
    target.set_response_callback("XCLAIM", lambda reply, **_: reply)  # the library would expect entries, not ids
    try:
        for chunk in chunks(commands(source, key, partial, payload)):
            batch = target.pipeline(transaction=False)
            for command in chunk:
                if any(isinstance(word, bytes) and len(word) > PAYLOAD_BYTES_MAX for word in command):
                    raise LeftOut("one of its elements has more than 32 MiB")
                batch.execute_command(*command)
            batch.execute()
        batch = target.pipeline(transaction=True).rename(partial, key)
        if left_ms:
            batch.pexpire(key, left_ms)
        batch.execute()
    finally:
        target.delete(partial)


def copy(source: Any, target: Any, key: bytes) -> None:
    payload, left_ms = source.pipeline(transaction=True).dump(key).pttl(key).execute()
    if payload is None or left_ms in (0, -2):
        return  # it has expired
    left_ms = max(left_ms, 0)  # 0: it does not expire
    if len(payload) <= PAYLOAD_BYTES_MAX:
        try:
            target.restore(key, left_ms, payload, replace=True)
            return
        except redis.ResponseError as error:
            if str(error) == "Bad data format":
                raise LeftOut(f"the target cannot read this value of the type {source.type(key).decode()}") from error
            if not any(cause in str(error) for cause in ("too large", "payload version", "JSON document")):
                raise
    copy_in_parts(source, target, key, payload, left_ms)


def copy_functions(source: Any, target: Any) -> int:
    """Returns how many libraries were left out."""
    left = 0
    if source.info("memory").get("number_of_libraries"):
        for library in source.execute_command("FUNCTION", "LIST", "WITHCODE"):
            try:
                target.execute_command("FUNCTION", "LOAD", "REPLACE", library[-1])
            except redis.ResponseError as error:
                print(f"left out: the library {library[1]!r}: {error}", file=sys.stderr)
                left += 1
    return left


def main(source_address: str, target_address: str) -> int:
    copied, left = 0, copy_functions(*(redis.Redis.from_url(f"redis://{address}") for address in (source_address, target_address)))
    for database in redis.Redis.from_url(f"redis://{source_address}").info("keyspace") or ["db0"]:  # a proxy may leave the section out
        number = database.removeprefix("db")
        source, target = (redis.Redis.from_url(f"redis://{address}/{number}") for address in (source_address, target_address))
        for key in source.scan_iter(count=CHUNK):
            try:
                copy(source, target, key)
                copied += 1
            except (LeftOut, redis.ResponseError) as error:
                print(f"left out: {key!r} in database {number}: {error}", file=sys.stderr)
                left += 1
    print(f"{copied} keys copied, {left} left out")
    return 1 if left else 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], sys.argv[2]))
