#!/usr/bin/env python3
"""Writes the data of a released version, for every later one to open.

  make.py COTERIE FOLDER [LEVEL]     COTERIE: the released program; FOLDER: named after its commit; LEVEL: its feature level, if 4 or more

FOLDER gets data.tar.xz, the data directory of a single node with a snapshot and a log behind it, and expected.json: up to which entry it
was applied, and the digest of the state there. What is in it is said by fill() and expected(), and with a LEVEL by
newer_types.py, whose answers are recorded too; test_released.py checks it.
Needs python3-redis."""

import contextlib
import json
import pathlib
import sys
import tarfile

import redis

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))
import harness  # noqa: E402
import newer_types  # noqa: E402

LATE = 4102444800  # 2100
PREFIXES = ("in_snapshot", "in_log")


def connect(port):
    client = redis.Redis(port=port, socket_timeout=60)
    client.response_callbacks.pop("SET", None)  # it would turn a token into True
    return client


def fill(r):
    for i in range(70):  # more log than is kept in memory, so that a snapshot is made
        r.set(f"big:{i % 3}", b"x" * 1_000_000)
    harness.wait_until(lambda: json.loads(r.execute_command("COTERIE", "STATUS"))["snapshot"] > 0, "a snapshot")
    r.mset({f"k:{i}": f"v{i}" for i in range(300)})
    r.set(b"binary\x00\xff\r\n", bytes(range(256)))
    r.rpush("list", *range(200))
    r.lpush("list", "first")
    r.hset("hash", mapping={f"f{i}": f"v{i}" for i in range(100)})
    r.sadd("set", *[f"m{i}" for i in range(100)])
    r.set("expires", "late", exat=LATE)
    r.set("gone", "early", px=1)
    r.set("token", r.execute_command("SET", "lock", "owner", "NX", "EXAT", LATE, "TOKEN"))
    r.execute_command("FENCE", "lock", int(r.get("token")), "INCR", "fenced")
    r.execute_command("ONCE", "client-1", 7, "INCR", "once")
    # What later feature levels answer otherwise: a key that came and went under WATCH, and reads whose replies are kept.
    with r.pipeline() as watcher:
        watcher.watch("visited")
        r.set("visited", 5)
        r.delete("visited")
        watcher.multi()
        watcher.incr("executed")
        with contextlib.suppress(redis.WatchError):  # from feature level 2 on
            watcher.execute()
    r.setnx("executed", 1)
    with r.pipeline() as reads:
        reads.execute_command("SCAN", 0, "COUNT", 7)
        reads.execute_command("RANDOMKEY")
        reads.execute()


def expected(r):
    """What is asked, what comes, what should."""
    yield "dbsize", r.dbsize(), 3 + 300 + 10
    yield "big", {r.get(f"big:{i}") for i in range(3)}, {b"x" * 1_000_000}
    yield "keys", r.mget([f"k:{i}" for i in range(300)]), [b"v%d" % i for i in range(300)]
    yield "binary", r.get(b"binary\x00\xff\r\n"), bytes(range(256))
    yield "list", r.lrange("list", 0, -1), [b"first"] + [b"%d" % i for i in range(200)]
    yield "hash", r.hgetall("hash"), {b"f%d" % i: b"v%d" % i for i in range(100)}
    yield "set", r.smembers("set"), {b"m%d" % i for i in range(100)}
    yield "expires", r.expiretime("expires"), LATE
    yield "gone", r.get("gone"), None
    yield "lock", r.get("lock"), b"owner"
    yield "fenced", r.execute_command("FENCE", "lock", int(r.get("token")), "GET", "fenced"), b"1"
    with contextlib.suppress(redis.ResponseError):  # an hour later: its reply is not kept any more
        r.execute_command("ONCE", "client-1", 7, "INCR", "once")
    yield "once", r.get("once"), b"1"
    yield "executed", r.get("executed"), b"1"


def main():
    program, folder = sys.argv[1], pathlib.Path(sys.argv[2])
    folder.mkdir(parents=True, exist_ok=True)
    cluster = harness.Cluster(1)
    cluster.binary = program
    try:
        r = connect(cluster.start()[1].resp_port)
        level = int(sys.argv[3]) if len(sys.argv) > 3 else 1
        do = newer_types.connect(cluster[1].resp_port)
        if level >= 4:
            newer_types.fill(do, level, PREFIXES[0])
        fill(r)
        if level >= 4:
            newer_types.fill(do, level, PREFIXES[1])
        answers = newer_types.answers(do, PREFIXES) if level >= 4 else []
        wrong = [name for name, got, want in expected(r) if got != want]
        assert not wrong, wrong
        status = cluster[1].status("DIGEST")
        cluster[1].kill()  # the log stays as a loss of the process leaves it
        about = {"applied": status["applied"], "digest": status["state_digest"], "answers": answers}
        (folder / "expected.json").write_text(json.dumps(about, indent=1) + "\n")
        with tarfile.open(folder / "data.tar.xz", "w:xz", preset=9) as archive:
            archive.add(cluster[1].data, "data")
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
