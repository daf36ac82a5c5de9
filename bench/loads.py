"""The table of loads, and the generators that send them: `coterie bench` and redis-benchmark. Keys have 16 bytes."""

import csv
import json
import pathlib
import random
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from harness import BINARY, ROOT
from servers import Server, processor_seconds

KEYS, VALUE_BYTES = 100_000, 64
Figures = dict[str, float]


class Load(NamedTuple):
    title: str
    templates: Sequence[str]  # of `coterie bench`
    clients: int = 50
    pipeline: int = 1
    keys: int = KEYS
    value_bytes: int = VALUE_BYTES
    generator: str = "coterie"  # or redis-benchmark, or bullmq
    at_follower: bool = False  # if the server has one
    leases: bool = False
    tls: bool = False
    order: str = "STRICT"  # that the clients of a sharded cluster ask for


SCRIPT = "redis.call('HSET', KEYS[1], 'data', ARGV[1]) redis.call('ZADD', KEYS[2], ARGV[2], KEYS[1]) return redis.call('HGET', KEYS[1], 'data')"
SET, GET, MIXED = ["SET {key} {value}"], ["GET {key}"], ["9: GET {key}", "1: SET {key} {value}"]
SET_USER, HSET_USER = ["SET user:{key} {value}"], ["HSET user:h:{key} name {value} mail {key}"]

# They run in this order, because BullMQ begins by removing all keys. The training of the optimized build and the choice of hot sources use them too.
APPLICATIONS = {
    "set": Load("SET", SET),
    "set-redis-benchmark": Load("SET, by redis-benchmark", SET, generator="redis-benchmark"),
    "set-pipelined": Load("SET, pipelines of 16", SET, pipeline=16),
    "get": Load("GET", GET),
    "get-pipelined": Load("GET, pipelines of 16", GET, pipeline=16),
    "mixed": Load("90 % GET, 10 % SET", MIXED),
    "mixed-follower": Load("90 % GET, 10 % SET, at a follower", MIXED, at_follower=True),
    "mixed-pipelined": Load("90 % GET, 10 % SET, pipelines of 16", MIXED, pipeline=16),
    "multi": Load("MULTI; INCR; EXPIRE; EXEC", ["MULTI; INCR count:{key}; EXPIRE count:{same-key} 3600; EXEC"]),
    "eval": Load("EVAL with HSET, ZADD, HGET", [f'EVAL "{SCRIPT}" 2 job:{{key}} jobs {{value}} {{number:1000000}}']),
    "set-16k": Load("SET of 16 KB", ["SET other:{key} {value}"], keys=1000, value_bytes=16384),  # leaves the values that GET reads as they are
    "set-1": Load("SET, 1 client", SET, clients=1),
    "get-1": Load("GET, 1 client", GET, clients=1),
    "get-1-follower": Load("GET, 1 client, at a follower", GET, clients=1, at_follower=True),
    "get-1-leases": Load("GET, 1 client, with leases", GET, clients=1, leases=True),
    "get-1-follower-leases": Load("GET, 1 client, at a follower, with leases", GET, clients=1, at_follower=True, leases=True),
    "mixed-leases": Load("90 % GET, 10 % SET, with leases", MIXED, leases=True),
    "mixed-tls": Load("90 % GET, 10 % SET, with TLS", MIXED, tls=True),
    "bullmq": Load("BullMQ, jobs added and worked off", [], generator="bullmq"),
}
LOADS = APPLICATIONS | {
    "set-256": Load("SET, 256 clients", SET, clients=256),
    "set-group-order": Load("SET, pipelines of 16, order within groups", SET, pipeline=16, order="GROUP"),
    "mget": Load("MGET of 10 keys", ["MGET" + " {key}" * 10]),
    "mget-same": Load("MGET of the same two keys", ["MGET b c"]),
    "once": Load("SET under ONCE", ["ONCE {number:1000000000000} 1 SET {key} {value}"]),  # each has a new name, so none is a repetition
    "user-set": Load("SET", SET_USER),
    "user-set-pipelined": Load("SET, pipelines of 16", SET_USER, pipeline=16),
    "user-hset": Load("HSET, small hashes", HSET_USER),
    "user-hset-pipelined": Load("HSET, small hashes, pipelines of 16", HSET_USER, pipeline=16),
    "user-hset-large": Load("HSET, one large hash", ["HSET user:all {key} {value}"]),
}
# For the training and the hot sources. Each runs on many small collections and on a few large ones.
DATA_TYPES = [
    ["3: RPUSH list:{key} {value}", "LPOP list:{key}", "LRANGE list:{key} 0 9", "LMOVE list:{key} list:{key} LEFT RIGHT"],
    ["3: HSET hash:{key} {number:5000} {value}", "HGET hash:{key} {number:5000}", "HINCRBY hash:{key} count 1", "HDEL hash:{key} {number:5000}"],
    ["3: SADD set:{key} m{number:5000}", "SISMEMBER set:{key} m{number:5000}", "SREM set:{key} m{number:5000}"],
    ["3: ZADD sorted:{key} {number:9999} m{number:5000}", "ZSCORE sorted:{key} m{number:5000}", "ZRANGE sorted:{key} 0 9", "ZPOPMIN sorted:{key}"],
    ["3: XADD stream:{key} * field {value}", "XRANGE stream:{key} - + COUNT 5", "PUBLISH {key} {value}"],
    ["SET cache:{key} {value} PX 200", "MGET cache:{key} {key}", "DEL cache:{key}", "EXISTS cache:{key}", "INCR number:{key}"],
]


def output_of(*words: object, **options: Any) -> str:
    command = [str(word) for word in words]
    said: subprocess.CompletedProcess[str] = subprocess.run(command, capture_output=True, text=True, **options)
    if said.returncode != 0:
        sys.exit(f"{' '.join(command)}\nended with {said.returncode}: {said.stdout}{said.stderr}")
    return said.stdout


def timed_program(*words: object, **options: Any) -> tuple[float, int]:
    """The seconds, and the peak memory of the largest process in bytes. GNU time measures it, because a child of Python inherits Python's own peak."""
    with tempfile.NamedTemporaryFile() as report:
        began = time.monotonic()
        output_of("/usr/bin/time", "-f", "%M", "-o", report.name, *words, **options)
        return time.monotonic() - began, 1024 * int(report.read())


def built(target: str) -> pathlib.Path:
    """Builds a program of micro/ beside the server."""
    build = pathlib.Path(BINARY).parent
    output_of("cmake", "--build", build, "--target", target)
    return build / target


def cases_of(target: str, *words: object) -> list[dict[str, Any]]:
    """Runs a program of micro/ that prints a line of JSON for each case."""
    lines = output_of(built(target), *words, cwd=ROOT).splitlines()
    return [{name: value for name, value in json.loads(line).items() if name != "bench"} for line in lines]


def lasting(seconds: float) -> tuple[str, str]:
    return "--duration", f"{seconds * 1000:.0f}ms"


def bench_command(url: str, load: Load, *flags: object) -> list[str]:
    words = [BINARY, "bench", "--json", "--url", url, "--command", *load.templates, "--timeout", "60s", "--clients", load.clients,
             "--pipeline", load.pipeline, "--keys", load.keys, "--value-bytes", load.value_bytes, *flags]
    return [str(word) for word in words]


def coterie_bench(url: str, load: Load, *flags: object) -> Figures:
    report = json.loads(output_of(*bench_command(url, load, *flags)))
    return {"requests": report["succeeded"], "per_s": report["per_second"], "p50_ms": report["latency_ms"]["p50"], "p99_ms": report["latency_ms"]["p99"]}


def redis_benchmark(port: int, load: Load, requests: int, *flags: str) -> Figures:
    """Sends redis-benchmark's own form of a SET or GET. A load without templates has its command in `flags`."""
    test = ["-t", load.templates[0].split()[0]] if load.templates else []
    text = output_of("redis-benchmark", "--csv", "-h", "127.0.0.1", "-p", port, *test, "-n", requests, "-c", load.clients, "-P", load.pipeline,
                     "-r", load.keys, "-d", load.value_bytes, *flags)
    # The command comes first, and the quotes in it are not escaped.
    rate, _, _, p50, _, p99, _ = map(float, next(csv.reader(text.splitlines()[-1:]))[-7:])
    return {"requests": requests, "per_s": rate, "p50_ms": p50, "p99_ms": p99}


def send(server: Server, port: int, load: Load, *flags: object) -> Figures:
    """With a new seed, and with what the server needs: its login, its certificates, and its command behind writes."""
    together = 1
    if server.after_writes and load.templates not in (GET, MIXED):
        # One WAIT behind a whole pipeline, as an application would send it.
        together = load.pipeline
        load = load._replace(templates=[f"{load.templates[0]}; " * together + server.after_writes], pipeline=1)
    figures = coterie_bench(f"{server.scheme}://{server.login}127.0.0.1:{port}", load, *server.flags, "--seed", random.getrandbits(32), *flags)
    return figures | {name: figures[name] * together for name in ("requests", "per_s")}


def fill(server: Server, load: Load = LOADS["set-pipelined"]) -> None:
    """Writes every key, so that each GET finds a value and each SET replaces one."""
    requests = load.keys // load.pipeline if server.after_writes else load.keys
    send(server, server.leader_port(), load, "--requests", requests, "--distribution", "sequential")


def with_processor_time(server: Server, port: int, run: Callable[[], Figures]) -> Figures:
    def seconds() -> Figures:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        spent = {"generator_us": children.ru_utime + children.ru_stime}
        if server.pids:
            spent["leader_us"] = processor_seconds(server.pids[port])
        if followers := [processor_seconds(pid) for other, pid in server.pids.items() if other != port]:
            spent["follower_us"] = sum(followers) / len(followers)
        return spent

    before = seconds()
    figures = run()
    requests = figures.pop("requests")
    return figures | {name: (after - before[name]) * 1e6 / requests for name, after in seconds().items()}


def measure(server: Server, load: Load, seconds: float) -> Figures:
    """per_s, p50_ms, p99_ms; and processor time a request, of those that are known: generator_us, leader_us, follower_us (their mean)."""
    leader = server.leader_port()
    port = next((other for other in server.pids if other != leader and load.at_follower), leader)
    if load.generator == "coterie":
        return with_processor_time(server, leader, lambda: send(server, port, load, *lasting(seconds)))
    rate = send(server, port, load, *lasting(0.2))["per_s"]  # redis-benchmark knows no duration
    return with_processor_time(server, leader, lambda: redis_benchmark(port, load, round(rate * seconds) + 1))
