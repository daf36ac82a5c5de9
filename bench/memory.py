"""How much of a node's memory the data can use, and whether the node stays within its limit. The nodes do not sync.

capacity: fills the cluster with one shape of data until the first refusal, and gives the size of those keys in Redis. That size is measured on a
sixteenth of them. rounds: fills it, deletes nine tenths, and repeats with longer values; in turn beside a snapshot, a backup and a follower's
return. shrink: resident memory a minute after nine tenths of the keys were deleted, and p99 of GET during defragmentation over p99 afterwards.
"""

import argparse
import contextlib
import itertools
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterable, Iterator

import redis

import servers
from heap_load import SIZES, HeapLoad, send_all
from harness import BINARY, MIB, Cluster, bulk, resident_bytes, wait_until
from record import command_line, record
from runner import parser_for
from tiering import add_limit_options, limited

SAMPLE_DIVISOR = 16
PATIENCE_S = 300


def shape(command: str, words: Iterable[object]) -> bytes:
    """A request with a place for the number of its key."""
    parts = [bulk(str(word).encode()) for word in words]
    return b"*%d\r\n%s$16\r\nkey:%%012d\r\n%s" % (2 + len(parts), bulk(command.encode()), b"".join(parts))


SHAPES = {
    "strings-64": shape("SET", ["v" * 64]),
    "strings-1000": shape("SET", ["v" * 1000]),
    "counters-with-ttl": shape("SET", [12345, "EX", 86400]),
    "sorted-sets-50": shape("ZADD", (word for i in range(50) for word in (i * 7, f"user{i:04}"))),
    "hashes-10": shape("HSET", (word for i in range(10) for word in (f"field{i}", f"value{i:03}"))),
    "sets-20-words": shape("SADD", (f"word{i:02}" for i in range(20))),
    "lists-100-numbers": shape("RPUSH", range(10_000, 10_100)),
    "sets-100-numbers": shape("SADD", range(100_000, 100_100)),
    "hashes-100-numbers": shape("HSET", (word for i in range(100) for word in (i, 1000 + i))),
}


@contextlib.contextmanager
def limited_cluster(options: argparse.Namespace) -> Iterator[Cluster]:
    limit = options.limit * MIB
    with contextlib.closing(Cluster(options.nodes, ["--fsync", "never"], options.shards)) as cluster:
        cluster.client_options = {"socket_timeout": PATIENCE_S}
        for node in cluster.nodes:
            node.started_by = limited(options, str(node.number))
        try:
            if cluster.start()[1].client().info("memory")["memory_limit_of_node"] != limit:
                raise SystemExit("--limited-by does not limit the nodes to --limit")
            yield cluster
        except (redis.RedisError, AssertionError):
            for node in cluster.nodes:
                print(f"--- node {node.number}\n{node.log_text()[-2000:]}")
            raise


def peak_mib(cluster: Cluster) -> int:
    assert all(node.alive() for node in cluster.nodes), "a node has died"
    return int(max(resident_bytes(node, "VmHWM") for node in cluster.nodes) // MIB)


def write_keys(client: "redis.Redis[str]", request: bytes, most: int) -> int:
    """Returns how many were written before the first refusal."""
    for first in range(0, most, 1000):
        executed = send_all(client, [request % key for key in range(first, min(first + 1000, most))])
        if not all(executed):
            return first + int(executed.index(False))
    return most


def capacity(options: argparse.Namespace) -> None:
    peer, program = next(iter(servers.installed_peers().items()))
    for name in options.shapes:
        with limited_cluster(options) as cluster:
            keys = write_keys(cluster.leader().client(), SHAPES[name], 1 << 40)
            peak = peak_mib(cluster)
        with contextlib.ExitStack() as stack:
            client = redis.Redis("127.0.0.1", servers.redis_alone(stack, program=program).leader_port(), decode_responses=True)
            empty = client.info("memory")["used_memory"]
            write_keys(client, SHAPES[name], keys // SAMPLE_DIVISOR)
            size = (client.info("memory")["used_memory"] - empty) * SAMPLE_DIVISOR // MIB
        record("memory-capacity", command_line("memory"), shape=name, keys=keys, peer=peer, mib_in_peer=size,
               share_of_limit=round(size / options.limit, 3), peak_resident_mib=peak)


@contextlib.contextmanager
def backing_up(cluster: Cluster) -> Iterator[None]:
    place = cluster.directory / "backup"
    with subprocess.Popen([BINARY, "backup", "--url", cluster.leader().url(), "--to", place], stdout=subprocess.DEVNULL) as backup:
        yield
    assert backup.returncode == 0, "the backup has failed"
    shutil.rmtree(place)


def rounds(options: argparse.Namespace) -> None:
    """Each disturbance begins when the cluster is full, and overlaps with the deletions and the next fill."""
    with limited_cluster(options) as cluster:
        load, peak, client = HeapLoad(), 0, cluster[1].client()
        load.fill(client, SIZES[0])
        for number, size in enumerate(itertools.islice(itertools.cycle(SIZES), 1, 1 + options.rounds)):
            away = cluster.nodes[-1] if number % 3 == 2 and options.nodes > 2 else None
            if away:
                away.kill()
            elif number % 3 == 0:
                with contextlib.suppress(redis.ResponseError):  # one is under way
                    client.bgsave()
            with backing_up(cluster) if number % 3 == 1 else contextlib.nullcontext():
                load.thin_out(client)
                load.fill(client, size)
            if away:
                wait_until(away.start().ready, "the follower to return", patience_s=PATIENCE_S)
            peak = max(peak, peak_mib(cluster))
            print(f"round {number + 1}: values of {size} bytes, at most {peak} MiB so far", flush=True)
        for node in cluster.nodes:
            wait_until(lambda: node.client().dbsize() == load.keys(), "all keys")
        record("memory-rounds", command_line("memory"), rounds=options.rounds, peak_resident_mib=peak)


def shrink(options: argparse.Namespace) -> None:
    with limited_cluster(options) as cluster:
        load, client = HeapLoad(), cluster.leader().client()
        load.fill(client, SIZES[0])
        load.thin_out(client)
        waits: dict[int, list[float]] = {0: [], 1: []}
        end = time.monotonic() + 60
        while time.monotonic() < end:
            running = client.info("memory")["active_defrag_running"]
            for _ in range(200):
                began = time.perf_counter()
                client.get("key")
                waits[running].append(time.perf_counter() - began)
        usual, during = (round(statistics.quantiles(each, n=100)[98] * 1e6) if each else None for each in waits.values())
        record("memory-shrink", command_line("memory"), data_mib=client.info("memory")["mem_counted_for_evict"] // MIB,
               resident_mib=max(map(resident_bytes, cluster.nodes)) // MIB, usual_p99_us=usual, p99_us_while_defragmenting=during,
               reads_while_defragmenting=len(waits[1]))


def main() -> None:
    parts = {"capacity": capacity, "rounds": rounds, "shrink": shrink}
    parser = parser_for("memory", __doc__, rounds=50, parts=parts)
    add_limit_options(parser, 1024)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--shards", type=int, default=0)
    parser.add_argument("--shapes", nargs="+", choices=SHAPES, default=SHAPES)
    options = parser.parse_args()
    for name, part in parts.items():
        if name in options.only:
            part(options)
