"""One run of a load generator against a server, in a closed loop. Keys have 16 bytes. Usually there are 100,000, with values of 64 bytes."""

import csv
import json
import random
import resource
import subprocess
import sys
from collections.abc import Callable
from typing import NamedTuple

from harness import BINARY
from servers import Server, processor_seconds

KEYS, VALUE_BYTES = 100_000, 64
Figures = dict[str, float]
SCRIPT = "redis.call('HSET', KEYS[1], 'data', ARGV[1]) redis.call('ZADD', KEYS[2], ARGV[2], KEYS[1]) return redis.call('HGET', KEYS[1], 'data')"
TEMPLATES = {
    "SET": ["SET {key} {value}"],
    "GET": ["GET {key}"],
    "mixed": ["9: GET {key}", "1: SET {key} {value}"],
    "MULTI": ["MULTI; INCR count:{key}; EXPIRE count:{same-key} 3600; EXEC"],
    "EVAL": [f'EVAL "{SCRIPT}" 2 job:{{key}} jobs {{value}} {{number:1000000}}'],
    "other-SET": ["SET other:{key} {value}"],  # leaves the values that GET reads as they are
}


class Load(NamedTuple):
    command: str  # one of TEMPLATES
    clients: int
    pipeline: int = 1
    at_follower: bool = False  # if the server has one
    keys: int = KEYS
    value_bytes: int = VALUE_BYTES


def output_of(*words: object) -> str:
    command = [str(word) for word in words]
    said = subprocess.run(command, capture_output=True, text=True)
    if said.returncode != 0:
        sys.exit(f"{' '.join(command)}\nended with {said.returncode}: {said.stdout}{said.stderr}")
    return said.stdout


def coterie_bench(server: Server, port: int, load: Load, *flags: object) -> Figures:
    templates, together = TEMPLATES[load.command], 1
    if load.command not in ("GET", "mixed") and server.after_writes:
        # One WAIT behind a whole pipeline, as an application would send it.
        templates, together = [f"{templates[0]}; " * load.pipeline + server.after_writes], load.pipeline
    url = f"{server.scheme}://{server.login}127.0.0.1:{port}"
    report = json.loads(output_of(BINARY, "bench", "--json", "--url", url, *server.flags, "--command", *templates, "--timeout", "30s",
                                  "--clients", load.clients, "--pipeline", load.pipeline // together, "--keys", load.keys, "--value-bytes", load.value_bytes,
                                  "--seed", random.getrandbits(32), *flags))
    return {"requests": report["succeeded"] * together, "per_s": report["per_second"] * together,
            "p50_ms": report["latency_ms"]["p50"], "p99_ms": report["latency_ms"]["p99"]}


def redis_benchmark(port: int, load: Load, requests: int) -> Figures:
    text = output_of("redis-benchmark", "--csv", "-h", "127.0.0.1", "-p", port, "-t", load.command, "-n", requests, "-c", load.clients, "-P", load.pipeline,
                     "-r", KEYS, "-d", VALUE_BYTES)
    row = next(csv.DictReader(text.splitlines()[-2:]))
    return {"requests": requests, "per_s": float(row["rps"]), "p50_ms": float(row["p50_latency_ms"]), "p99_ms": float(row["p99_latency_ms"])}


def fill(server: Server) -> None:
    """Writes every key, so that each GET finds a value and each SET replaces one."""
    requests = KEYS // 16 if server.after_writes else KEYS
    coterie_bench(server, server.leader_port(), Load("SET", 50, 16), "--requests", requests, "--distribution", "sequential")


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


def measure(server: Server, load: Load, seconds: float, generator: str = "coterie") -> Figures:
    """per_s, p50_ms, p99_ms; and processor time a request, of those that are known: generator_us, leader_us, follower_us (their mean)."""
    leader = server.leader_port()
    port = next((other for other in server.pids if other != leader and load.at_follower), leader)
    if generator == "coterie":
        return with_processor_time(server, leader, lambda: coterie_bench(server, port, load, "--duration", f"{seconds * 1000:.0f}ms"))
    rate = coterie_bench(server, port, load, "--duration", "200ms")["per_s"]  # redis-benchmark knows no duration
    return with_processor_time(server, leader, lambda: redis_benchmark(port, load, round(rate * seconds) + 1))
