"""A backup under write load beside Redis' BGSAVE: its time, the node's memory, and the writers' latency."""

import argparse
import contextlib
import json
import pathlib
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable

import redis

import servers
from harness import BINARY, Background, RedisServer, wait_until
from loads import LOADS, Figures, Load, bench_command, lasting, output_of
from record import append, command_line
from runner import medians, parser_for
from tables import print_figures


def writes(arguments: argparse.Namespace) -> Load:
    return LOADS["set"]._replace(clients=32, keys=arguments.megabytes * 1_000_000 // arguments.value_bytes, value_bytes=arguments.value_bytes)


def fill(port: int, arguments: argparse.Namespace) -> None:
    """With random hex digits: the values of `coterie bench` repeat, which would flatter the compression."""
    keys, client = writes(arguments).keys, redis.Redis("127.0.0.1", port)
    for first in range(0, keys, 500):
        client.mset({f"key:{key:012}": random.randbytes(arguments.value_bytes // 2).hex() for key in range(first, min(first + 500, keys))})


def memory_bytes(pid: int) -> int:
    """Of the process and its children. Pages that they share count once."""
    total = 0
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        total = servers.resident_bytes_of(pid)
        for child in children:
            words = pathlib.Path(f"/proc/{child}/smaps_rollup").read_text().split()
            total += int(words[words.index("Private_Dirty:") + 1]) * 1024 if words else 0
    return total


def under_load(port: int, pid: int, arguments: argparse.Namespace, work: Callable[[], object]) -> Figures:
    """The load lasts as long as the work."""
    client, peak = redis.Redis("127.0.0.1", port), [0]

    def watch_memory(stop: threading.Event) -> None:
        while not stop.wait(0.25):
            peak[0] = max(peak[0], memory_bytes(pid))

    before = client.info("stats")["total_commands_processed"]
    load = subprocess.Popen(bench_command(f"redis://127.0.0.1:{port}", writes(arguments), "--rate", arguments.rate, *lasting(3600)), stdout=subprocess.PIPE)
    try:
        with Background(watch_memory):
            wait_until(lambda: client.info("stats")["total_commands_processed"] > before + 100, "the load to begin")
            began = time.monotonic()
            work()
            seconds = time.monotonic() - began
    finally:
        load.send_signal(signal.SIGINT)
        report = json.loads(load.communicate()[0])
    return {"seconds": seconds, "p99_ms": report["latency_ms"]["p99"], "memory_bytes": max(peak[0], memory_bytes(pid))}


def measure(port: int, pid: int, arguments: argparse.Namespace, save: Callable[[], int]) -> Figures:
    """`save` returns the stored bytes. Memory is compared with that before the first round, since allocators keep what they have taken."""
    rounds, stored = [], []
    quiet = [under_load(port, pid, arguments, lambda: time.sleep(arguments.seconds)) for _ in range(arguments.rounds)]
    for _ in range(arguments.rounds):
        rounds.append(under_load(port, pid, arguments, lambda: stored.append(save())))
    return {"seconds": medians(rounds)["seconds"], "stored_bytes": stored[-1], "p99_ms": medians(rounds)["p99_ms"], "quiet_p99_ms": medians(quiet)["p99_ms"],
            "memory_bytes": max(one["memory_bytes"] for one in rounds), "quiet_memory_bytes": quiet[-1]["memory_bytes"]}


def of_coterie(arguments: argparse.Namespace) -> Figures:
    with servers.started(arguments.nodes) as cluster:
        node, place = cluster.leader(), cluster.directory / "backup"
        fill(node.resp_port, arguments)
        node.client(socket_timeout=600).save()  # so that the node's own next snapshot is far away

        def save() -> int:
            report = output_of(BINARY, "backup", "--url", f"redis://127.0.0.1:{node.resp_port}", "--to", place / str(time.monotonic_ns()), "--json")
            return int(json.loads(report)["stored_bytes"])

        figures = measure(node.resp_port, node.process.pid, arguments, save)
        output_of(BINARY, "backup", "verify", "--from", max(place.iterdir()))
        return figures


def of_redis(arguments: argparse.Namespace) -> Figures:
    with contextlib.closing(RedisServer()) as server:
        server.wait_ready()
        fill(server.port, arguments)
        client = redis.Redis("127.0.0.1", server.port)

        def save() -> int:
            client.bgsave()
            wait_until(lambda: not client.info("persistence")["rdb_bgsave_in_progress"], "the end of BGSAVE", patience_s=3600)
            if client.info("persistence")["rdb_last_bgsave_status"] != "ok":
                sys.exit("BGSAVE failed")
            return (pathlib.Path(server.directory) / "dump.rdb").stat().st_size

        return measure(server.port, server.process.pid, arguments, save)


def main() -> None:
    parser = parser_for("backup", __doc__, rounds=3)
    parser.add_argument("--megabytes", type=int, default=2000, help="of all values")
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--rate", type=int, default=5000, help="writes a second")
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement without a backup")
    parser.add_argument("--nodes", type=int, default=1, help="of Coterie; each holds all data, and the leader is backed up")
    arguments = parser.parse_args()
    results = {}
    for name, run in (("coterie backup", of_coterie), ("redis BGSAVE", of_redis)):
        results[name] = run(arguments)
        print(name, json.dumps(results[name]), file=sys.stderr)  # each takes minutes
    print_figures("Medians over the rounds, and the most memory. `quiet` is without a backup", results)
    append("backup", command_line("backup"), servers=results)
