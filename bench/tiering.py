"""One node that holds more data than its memory. All values differ, none is compressed, and the node's reads bypass the page cache.

cold: loads the data, kills the node and waits until it serves. Then it reads at random, in turn with Kvrocks and fio if they are installed, and
measures p99 of hot reads beside that load, and beside as many hot reads. Use --limited-by with a cgroup, or Kvrocks reads from the page cache.
hot: GET and SET of a few keys beside cold data, over a node that has all those data in memory.
checkpoint: what SAVE writes after a hundredth of the keys has changed, with and without tiering. space: the disk space during overwrites, without the log.
"""

import argparse
import contextlib
import json
import pathlib
import shlex
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import redis

import servers
from harness import Node, free_ports, resident_bytes, wait_until
from loads import Figures, Load, coterie_bench, lasting
from record import command_line, record
from runner import median_ratio, medians, parser_for, take_turns

VALUE_BYTES = 4096
HOT_KEYS = 1000
PREFIX_BYTES = 25  # of the key and the number that make a value differ from all others
SET = "SET {key} {same-key}{number:1000000000}{value}"
GET = "GET {key}"


def send(port: int, load: Load, *flags: object) -> Figures:
    return coterie_bench(f"redis://127.0.0.1:{port}", load, "--seed", time.monotonic_ns() % 1_000_000, *flags)


def load_of(command: str, keys: int, size: int = VALUE_BYTES, clients: int = 50, pipeline: int = 1) -> Load:
    return Load(command[:3], [command], clients, pipeline, keys, size - PREFIX_BYTES)


def rate(port: int, command: str, keys: int) -> float:
    return send(port, load_of(command, keys), "--warm-up", "300ms", *lasting(2))["per_s"]


def fill(port: int, keys: int, size: int = VALUE_BYTES) -> None:
    send(port, load_of(SET, keys, size, clients=8, pipeline=32 * VALUE_BYTES // size), "--requests", keys, "--distribution", "sequential")


def add_limit_options(parser: argparse.ArgumentParser, mebibytes: int) -> None:
    parser.add_argument("--limit", type=int, default=mebibytes, help="MiB of memory for each server")
    parser.add_argument("--limited-by", default="prlimit --data={bytes}", help="what starts a server; may contain {node} and {bytes}")


def limited(options: argparse.Namespace, name: str, mebibytes: int = 0) -> list[str]:
    return shlex.split(options.limited_by.format(node=name, bytes=(mebibytes or options.limit) << 20))


@contextlib.contextmanager
def limited_node(started_by: list[str], tiering: str = "yes", compression: str = "no", waits_for_tiering: bool = True) -> Iterator[Node]:
    with contextlib.ExitStack() as stack:
        cluster = servers.new_cluster(stack, flags=["--tiering", tiering, "--snapshot-compression", compression], nodes=1)
        node = cluster[1]
        node.started_by = started_by
        try:
            cluster.start()
            if tiering == "yes" and waits_for_tiering:
                wait_until(lambda: node.client().info("tiering")["tiering_in_force"], "tiering")
            yield node
        except (redis.RedisError, subprocess.CalledProcessError, AssertionError, SystemExit):
            print(node.log_text()[-3000:])
            raise


@contextlib.contextmanager
def filled(options: argparse.Namespace, keys: int, tiering: str = "yes", size: int = VALUE_BYTES) -> Iterator[Node]:
    started_by = limited(options, "coterie") if tiering == "yes" else limited(options, "plain", 16 << 10)  # a cgroup costs time, too
    with limited_node(started_by, tiering, waits_for_tiering=False) as node:
        fill(node.resp_port, keys, size)
        yield node


def restart(node: Node, keys: int, began: float) -> Figures:
    """Kills a node that has been loaded since `began`, and waits until it has its keys again."""
    peak, killed = resident_bytes(node, "VmHWM"), time.monotonic()
    node.kill()
    node.start()
    wait_until(lambda: node.client().dbsize() == keys, "the restart", 600)
    figures = {"load_s": round(killed - began, 1), "restart_s": round(time.monotonic() - killed, 1), "peak_resident_mib": peak >> 20,
               "counted_mib": node.client().info("memory")["mem_counted_for_evict"] >> 20}
    print(figures, flush=True)
    return figures


@contextlib.contextmanager
def kvrocks(options: argparse.Namespace, directory: pathlib.Path, fill_at: Callable[[int], None], syncs: str = "no") -> Iterator[int]:
    port = free_ports(1)[0]
    settings = {"bind": "127.0.0.1", "port": port, "dir": directory / "kvrocks", "workers": 8, "rocksdb.compression": "no", "rocksdb.block_size": 4096,
                "rocksdb.block_cache_size": options.limit // 2, "rocksdb.write_buffer_size": options.limit // 16, "rocksdb.wal_size_limit_mb": 0,
                "rocksdb.wal_ttl_seconds": 0, "rocksdb.write_options.sync": syncs, "compaction-checker-cron": '""'}
    (directory / "kvrocks.conf").write_text("".join(f"{name} {value}\n" for name, value in settings.items()))
    with subprocess.Popen([*limited(options, "kvrocks"), "kvrocks", "-c", directory / "kvrocks.conf"], stdout=subprocess.DEVNULL) as process:
        try:
            client = redis.Redis("127.0.0.1", port)
            wait_until(client.ping, "Kvrocks")
            fill_at(port)
            wait_until(lambda: client.info("rocksdb")["num_running_compactions"] == 0, "its compactions", 600, 1)
            yield port
        finally:
            process.kill()


def disk_rate(data: pathlib.Path) -> float:
    names = ":".join(sorted(path.name for path in data.glob("*.values"))[:-1][:200])
    words = f"fio --name=reads --readonly --filename={names} --rw=randread --bs=4k --direct=1 --ioengine=libaio --iodepth=50 --runtime=2 --time_based"
    return float(json.loads(subprocess.check_output([*words.split(), "--output-format=json"], cwd=data))["jobs"][0]["read"]["iops"])


def over(rounds: list[Figures], upper: str, lower: str) -> float | None:
    """None if `lower` is a peer that is not installed."""
    return round(median_ratio((one[upper] for one in rounds), (one[lower] for one in rounds)), 3) if lower in rounds[0] else None


def hot_p99(port: int) -> float:
    return 1000 * send(port, load_of(GET, HOT_KEYS, clients=4), "--warm-up", "500ms", *lasting(1))["p99_ms"]


def cold(options: argparse.Namespace) -> None:
    keys, began = int(options.gigabytes * 1e9 / VALUE_BYTES), time.monotonic()
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(filled(options, keys))
        figures = restart(node, keys, began)
        peer = stack.enter_context(kvrocks(options, node.cluster.directory, lambda port: fill(port, keys))) if shutil.which("kvrocks") else None
        rounds = []
        for _ in range(options.rounds):
            one = {"cold": rate(node.resp_port, GET, keys), "p99": hot_p99(node.resp_port)}
            one["hot"] = rate(node.resp_port, GET, HOT_KEYS)
            for name, others in ("p99_beside", keys), ("p99_beside_hot", HOT_KEYS):
                with ThreadPoolExecutor() as pool:
                    pool.submit(rate, node.resp_port, GET, others)
                    one[name] = hot_p99(node.resp_port)
            rounds.append(one | ({"kvrocks": rate(peer, GET, keys)} if peer else {}) | ({"disk": disk_rate(node.data)} if shutil.which("fio") else {}))
        figures |= medians(rounds)
        record("tiering-cold", command_line("tiering"), keys=keys, **{name: round(value, 1) for name, value in figures.items()},
               over_kvrocks=over(rounds, "cold", "kvrocks"), over_disk=over(rounds, "cold", "disk"),
               p99_ratio=over(rounds, "p99_beside", "p99"), hot_over_disk=over(rounds, "hot", "disk"),
               p99_over_beside_hot=over(rounds, "p99_beside", "p99_beside_hot"))


def hot(options: argparse.Namespace) -> None:
    keys = (options.limit << 20) // VALUE_BYTES
    with filled(options, keys) as tiered, filled(options, keys, "no") as plain:
        for command in (GET, SET):
            rates = take_turns(lambda node: rate(node.resp_port, command, HOT_KEYS), [tiered, plain], options.rounds, alternate=False)
            record("tiering-hot", command_line("tiering"), load=command[:3], ratio=round(median_ratio(rates[tiered], rates[plain]), 3))


def bytes_in(data: pathlib.Path, pattern: str) -> int:
    total = 0
    for path in data.glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def checkpoint(options: argparse.Namespace) -> None:
    for tiering, size in ("yes", VALUE_BYTES), ("no", 200):
        keys, shares = int(2e9 / size), []
        with filled(options, keys, tiering, size) as node:
            client = node.client(socket_timeout=600)
            client.save()
            for _ in range(options.rounds):
                before = client.info("tiering").get("tiering_written_bytes", 0)
                send(node.resp_port, load_of(SET, keys, size, pipeline=16), "--requests", keys // 100)
                client.save()
                written = client.info("tiering").get("tiering_written_bytes", 0) - before + max(node.data.glob("*.snap")).stat().st_size
                shares.append(round(100 * written / 2e9, 2))
        record("tiering-checkpoint", command_line("tiering"), tiering=tiering, value_bytes=size, percent_written=statistics.median(shares), most=max(shares))


def space(options: argparse.Namespace) -> None:
    keys, most = int(2e9 / VALUE_BYTES), 0
    with filled(options, keys) as node, ThreadPoolExecutor() as pool:
        writes = pool.submit(send, node.resp_port, load_of(SET, keys), *lasting(options.seconds), "--rate", options.rate)
        while not writes.done():
            most = max(most, bytes_in(node.data, "*") - bytes_in(node.data, "*.log"))
            time.sleep(0.5)
        record("tiering-space", command_line("tiering"), peak_over_data=round(most / 2e9, 2),
               times_overwritten=round(writes.result()["per_s"] * options.seconds / keys, 1))


def main() -> None:
    parts = {"cold": cold, "hot": hot, "checkpoint": checkpoint, "space": space}
    parser = parser_for("tiering", __doc__, rounds=5, parts=parts)
    add_limit_options(parser, 1024)
    parser.add_argument("--gigabytes", type=float, default=10, help="for cold")
    parser.add_argument("--seconds", type=int, default=3600, help="for space")
    parser.add_argument("--rate", type=int, default=0, help="of the writes for space; 0: as fast as possible")
    options = parser.parse_args()
    if options.gigabytes * 1e9 < 0.9 * (options.limit << 20):
        parser.error("these data fit into memory: raise --gigabytes, or lower --limit")
    for name, part in parts.items():
        if name in options.only:
            part(options)
