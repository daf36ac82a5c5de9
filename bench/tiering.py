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
from typing import Any

import redis

from harness import BINARY, Cluster, free_ports, wait_until
from heap_load import resident_bytes
from record import command_line, record

PARTS = ("cold", "hot", "checkpoint", "space")
VALUE_BYTES = 4096
HOT_KEYS = 1000
SET = "SET {key} {same-key}{number:1000000000}{value}"
GET = "GET {key}"


def load(port: int, command: str, keys: int, *flags: object, size: int = VALUE_BYTES) -> dict[str, Any]:
    words = [BINARY, "bench", "--json", "--url", f"redis://127.0.0.1:{port}", "--command", command, "--keys", keys, "--value-bytes", size - 25,
             "--timeout", "60s", "--seed", time.monotonic_ns() % 1_000_000, *flags]
    report: dict[str, Any] = json.loads(subprocess.run(list(map(str, words)), check=True, stdout=subprocess.PIPE).stdout)
    return report


def rate(port: int, command: str, keys: int) -> float:
    return float(load(port, command, keys, "--warm-up", "300ms", "--duration", "2s")["per_second"])


def fill(port: int, keys: int, size: int = VALUE_BYTES) -> None:
    load(port, SET, keys, "--requests", keys, "--distribution", "sequential", "--clients", 8, "--pipeline", 32 * VALUE_BYTES // size, size=size)


def limited(options: argparse.Namespace, name: str, mebibytes: int = 0) -> list[str]:
    return shlex.split(options.limited_by.format(node=name, bytes=(mebibytes or options.limit) << 20))


@contextlib.contextmanager
def filled(options: argparse.Namespace, keys: int, tiering: str = "yes", size: int = VALUE_BYTES) -> Iterator[Cluster]:
    with contextlib.closing(Cluster(1, ["--tiering", tiering, "--snapshot-compression", "no"])) as cluster:
        cluster[1].started_by = limited(options, "coterie") if tiering == "yes" else limited(options, "plain", 16 << 10)  # a cgroup costs time, too
        try:
            fill(cluster.start()[1].resp_port, keys, size)
            yield cluster
        except (redis.RedisError, subprocess.CalledProcessError, AssertionError):
            print(cluster[1].log_text()[-3000:])
            raise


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


def median_ratio(rounds: list[dict[str, float]], upper: str, lower: str) -> float | None:
    return round(statistics.median(one[upper] / one[lower] for one in rounds), 3) if lower in rounds[0] else None


def hot_p99(port: int) -> float:
    return 1000 * float(load(port, GET, HOT_KEYS, "--clients", 4, "--warm-up", "500ms", "--duration", "1s")["latency_ms"]["p99"])


def cold(options: argparse.Namespace) -> None:
    keys, began = int(options.gigabytes * 1e9 / VALUE_BYTES), time.monotonic()
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(filled(options, keys))[1]
        peak, killed = resident_bytes(node, "VmHWM"), time.monotonic()
        node.kill()
        node.start()
        wait_until(lambda: node.client().dbsize() == keys, "the restart", 600)
        figures = {"load_s": killed - began, "restart_s": time.monotonic() - killed, "peak_resident_mib": peak >> 20,
                   "counted_mib": node.client().info("memory")["mem_counted_for_evict"] >> 20}
        print(figures, flush=True)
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
        figures |= {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}
        record("tiering-cold", command_line("tiering"), keys=keys, **{name: round(value, 1) for name, value in figures.items()},
               over_kvrocks=median_ratio(rounds, "cold", "kvrocks"), over_disk=median_ratio(rounds, "cold", "disk"),
               p99_ratio=median_ratio(rounds, "p99_beside", "p99"), hot_over_disk=median_ratio(rounds, "hot", "disk"),
               p99_over_beside_hot=median_ratio(rounds, "p99_beside", "p99_beside_hot"))


def hot(options: argparse.Namespace) -> None:
    keys = (options.limit << 20) // VALUE_BYTES
    with filled(options, keys) as tiered, filled(options, keys, "no") as plain:
        for command in (GET, SET):
            rounds = [{name: rate(one[1].resp_port, command, HOT_KEYS) for name, one in (("tiered", tiered), ("plain", plain))} for _ in range(options.rounds)]
            record("tiering-hot", command_line("tiering"), load=command[:3], ratio=median_ratio(rounds, "tiered", "plain"))


def bytes_in(data: pathlib.Path, pattern: str) -> int:
    total = 0
    for path in data.glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def checkpoint(options: argparse.Namespace) -> None:
    for tiering, size in ("yes", VALUE_BYTES), ("no", 200):
        keys, shares = int(2e9 / size), []
        with filled(options, keys, tiering, size) as cluster:
            node, client = cluster[1], cluster[1].client(socket_timeout=600)
            client.save()
            for _ in range(options.rounds):
                before = client.info("tiering").get("tiering_written_bytes", 0)
                load(node.resp_port, SET, keys, "--requests", keys // 100, "--pipeline", 16, size=size)
                client.save()
                written = client.info("tiering").get("tiering_written_bytes", 0) - before + max(node.data.glob("*.snap")).stat().st_size
                shares.append(round(100 * written / 2e9, 2))
        record("tiering-checkpoint", command_line("tiering"), tiering=tiering, value_bytes=size, percent_written=statistics.median(shares), most=max(shares))


def space(options: argparse.Namespace) -> None:
    keys, most = int(2e9 / VALUE_BYTES), 0
    with filled(options, keys) as cluster, ThreadPoolExecutor() as pool:
        writes = pool.submit(load, cluster[1].resp_port, SET, keys, "--duration", f"{options.seconds}s", "--rate", options.rate)
        while not writes.done():
            most = max(most, bytes_in(cluster[1].data, "*") - bytes_in(cluster[1].data, "*.log"))
            time.sleep(0.5)
        record("tiering-space", command_line("tiering"), peak_over_data=round(most / 2e9, 2),
               times_overwritten=round(writes.result()["per_second"] * options.seconds / keys, 1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--limit", type=int, default=1024, help="MiB of memory")
    parser.add_argument("--limited-by", default="prlimit --data={bytes}", help="what starts a server; may contain {node} and {bytes}")
    parser.add_argument("--gigabytes", type=float, default=10, help="for cold")
    parser.add_argument("--seconds", type=int, default=3600, help="for space")
    parser.add_argument("--rate", type=int, default=0, help="of the writes for space; 0: as fast as possible")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if options.gigabytes * 1e9 < 0.9 * (options.limit << 20):
        parser.error("these data fit into memory: raise --gigabytes, or lower --limit")
    for name, part in zip(PARTS, (cold, hot, checkpoint, space)):
        if name in options.only:
            part(options)


if __name__ == "__main__":
    main()
