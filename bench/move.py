"""Slots move between two groups under load: the longest pause that a client sees, and the bytes a second."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import servers
from harness import Background, Cluster, wait_until
from record import append, command_line
from runner import medians, parser_for
from tables import print_figures

SLOTS = 16384
VALUE = "v" * 64
CHUNK = 10_000


def fill_queue(client: Any, count: int) -> None:
    for first in range(0, count, CHUNK):
        client.rpush("{hot}queue", *(f"{i}{VALUE}" for i in range(first, min(first + CHUNK, count))))


def fill_tag(client: Any, count: int) -> None:
    for first in range(0, count, CHUNK):
        client.mset({f"{{hot}}{i}": VALUE for i in range(first, min(first + CHUNK, count))})


def fill_tag_with_deadlines(client: Any, count: int) -> None:
    for first in range(0, count, CHUNK):
        client.eval("for i = ARGV[1], ARGV[2] do redis.call('SET', KEYS[1] .. i, ARGV[3], 'EX', 3600 + i % 3600) end",
                    1, "{hot}", first, min(first + CHUNK, count) - 1, VALUE)


CASES: dict[str, Callable[[Any, int], None]] = {
    "one list": fill_queue, "keys of one hash tag": fill_tag, "the same with deadlines": fill_tag_with_deadlines}


@contextlib.contextmanager
def queue_client(client: Any) -> Iterator[list[float]]:
    """Pushes and pops without a break. The list gets the seconds that each round trip has taken."""
    latencies: list[float] = []

    def work(stop: threading.Event) -> None:
        while not stop.is_set():
            pipeline = client.pipeline(transaction=False)
            for _ in range(16):
                pipeline.lpush("{hot}queue", VALUE).rpop("{hot}queue")
            began = time.monotonic()
            pipeline.execute()
            latencies.append(time.monotonic() - began)

    with Background(work):
        yield latencies


def move_all(cluster: Cluster, group: int) -> None:
    def has_all() -> bool:
        return any(one["id"] == group and one["slot_count"] == SLOTS for one in cluster[1].shard_list()["groups"])

    cluster[1].client().execute_command("COTERIE", "SHARD", "MOVE", f"0-{SLOTS - 1}", group)
    wait_until(has_all, "the slots to move", patience_s=600, step_s=0.05)


def measure(cluster: Cluster, target: int) -> dict[str, float]:
    size = sum(group["bytes"] for group in cluster.wait_settled()["groups"])
    with queue_client(cluster[1].client()) as moving:
        began = time.monotonic()
        move_all(cluster, target)
        seconds = time.monotonic() - began
        time.sleep(0.5)  # the source frees its memory
    with queue_client(cluster[1].client()) as still:
        time.sleep(seconds + 0.5)
    return {"pause_ms": max(moving) * 1000, "pause_without_move_ms": max(still) * 1000, "megabytes_per_s": size / seconds / 1e6}


def main() -> None:
    parser = parser_for("move", __doc__, rounds=5)
    parser.add_argument("--elements", type=int, default=1_000_000, help="of the list, or keys of the hash tag")
    arguments = parser.parse_args()
    results: dict[str, dict[str, float]] = {}
    for name, fill in CASES.items():
        with servers.started(shards=2) as cluster:
            move_all(cluster, 2)
            fill(cluster[1].client(), arguments.elements)
            time.sleep(2)  # the groups report their sizes once a second
            rounds = [measure(cluster, 3 - i % 2) for i in range(arguments.rounds)]
            locked_ms = max(one["longest_pause_ms"] for one in cluster[1].shard_list()["moved"] if one["keys"] > 0)
        results[name] = medians(rounds) | {"locked_ms": locked_ms}
    print_figures("The client's longest round trip and the speed, as medians over the rounds; the longest lock of the last two moves", results)
    append("move", command_line("move"), cases=results)
