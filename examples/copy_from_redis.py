"""Copies all keys of a Redis server to a Coterie cluster, with their times to live.

    python3 examples/copy_from_redis.py 127.0.0.1:6379 127.0.0.1:7379

A key is copied by DUMP and RESTORE, and replaces one of its name. A list, set, sorted set or hash that is too large for that is copied in parts.
Keys that cannot be copied are named, and the exit code is 1. Stop the writers first: later changes are not copied.
"""

import itertools
import sys
import uuid
from collections.abc import Iterable, Iterator
from typing import Any

import redis

PAYLOAD_BYTES_MAX = 32 << 20  # of an argument
CHUNK = 1000  # keys or elements at a time
HASH_WITH_DEADLINES = (24, 25)  # the first byte of its payload


class LeftOut(Exception):
    """Why a key cannot be copied."""


def chunks(items: Iterable[Any]) -> Iterator[list[Any]]:
    rest = iter(items)
    while chunk := list(itertools.islice(rest, CHUNK)):
        yield chunk


def elements(source: Any, key: bytes) -> tuple[str, Iterable[tuple[Any, ...]]]:
    """The command that adds to such a key, and its arguments for each element."""
    kind = source.type(key).decode()
    if kind == "list":
        return "RPUSH", ((element,) for start in range(0, source.llen(key), CHUNK) for element in source.lrange(key, start, start + CHUNK - 1))
    if kind == "set":
        return "SADD", ((member,) for member in source.sscan_iter(key, count=CHUNK))
    if kind == "zset":
        return "ZADD", ((score, member) for member, score in source.zscan_iter(key, count=CHUNK))
    if kind == "hash":
        return "HSET", source.hscan_iter(key, count=CHUNK)
    raise LeftOut(f"a {kind} that is too large")


def copy_in_parts(source: Any, target: Any, key: bytes, left_ms: int) -> None:
    """Under another name first, so that nobody sees the key half copied."""
    command, additions = elements(source, key)
    partial = f"partial-copy:{uuid.uuid4()}"
    try:
        for chunk in chunks(additions):
            batch = target.pipeline(transaction=False)
            for arguments in chunk:
                batch.execute_command(command, partial, *arguments)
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
            if "too large" not in str(error):
                raise
    if payload[0] in HASH_WITH_DEADLINES:
        raise LeftOut("a hash with expiring fields that is too large")
    copy_in_parts(source, target, key, left_ms)


def main(source_address: str, target_address: str) -> int:
    copied, left = 0, 0
    for database in redis.Redis.from_url(f"redis://{source_address}").info("keyspace"):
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
