"""One node whose collections are larger than its memory: one list, or ten hashes, sets or sorted sets, of elements with 100 bytes.

It is filled, killed and restarted. Then random commands run in turn on it and on Kvrocks, if that is installed. Neither compresses, and both sync.
Members are added in the order of their hashes, which is quickest. Use --limited-by with a cgroup, or Kvrocks has no hard limit, and reads
from the page cache.
"""

import argparse
import contextlib
import ctypes
import pathlib
import shutil
import socket
import statistics
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from harness import Cluster, wait_until
from heap_load import resident_bytes
from record import command_line, record
from tiering import kvrocks, limited, load, median_ratio

ELEMENT_BYTES = 100
BATCH = 500


class Shape(NamedTuple):
    keys: int
    adds: str
    name_bytes: int  # of a field or member, without the digit of its key
    commands: dict[str, str]  # templates of `coterie bench`; # is the digit of the key, and @ a random rank


SHAPES = {
    "list": Shape(1, "RPUSH", 99, {"RPUSH; LPOP": "RPUSH c# {value}; LPOP c#"}),
    "hashes": Shape(10, "HSET", 15, {"HGET": "HGET c# #{key}", "HSET": "HSET c# #{key} {value}"}),
    "sets": Shape(10, "SADD", 99, {"SISMEMBER": "SISMEMBER c# #{key}"}),
    "sorted-sets": Shape(10, "ZADD", 99, {"ZSCORE": "ZSCORE c# #{key}", "ZRANGE": "ZRANGE c# @ +inf BYSCORE LIMIT 0 10", "ZADD": "ZADD c# @ #{key}"}),
}


def bulk(text: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(text), text)


def in_order_of_hashes(names: list[bytes]) -> list[bytes]:
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype, xxh3.argtypes = ctypes.c_uint64, [ctypes.c_char_p, ctypes.c_size_t]
    return sorted(names, key=lambda name: int(xxh3(name, len(name))))


def requests_to_fill(shape: Shape, key: int, count: int) -> Iterator[bytes]:
    names = [b"%dkey:%0*d" % (key, shape.name_bytes - 4, number) for number in range(count)]
    if shape.adds != "RPUSH":
        names = in_order_of_hashes(names)
    value = bulk(b"v" * (ELEMENT_BYTES - 1 - shape.name_bytes)) if shape.adds == "HSET" else b""
    for first in range(0, count, BATCH):
        elements = [bulk(name) + value for name in names[first:first + BATCH]]
        if shape.adds == "ZADD":
            elements = [bulk(b"%d" % score) + element for score, element in enumerate(elements, first)]
        words = 2 + len(elements) * (2 if shape.adds in ("HSET", "ZADD") else 1)
        yield b"*%d\r\n" % words + bulk(shape.adds.encode()) + bulk(b"c%d" % key) + b"".join(elements)


def fill(port: int, shape: Shape, count: int) -> None:
    with socket.create_connection(("127.0.0.1", port), timeout=120) as connection, connection.makefile("rb") as replies:
        def await_replies(number: int) -> None:
            for _ in range(number):
                reply = replies.readline()
                assert reply.startswith(b":"), reply

        for key in range(shape.keys):
            unanswered = 0
            for request in requests_to_fill(shape, key, count):
                connection.sendall(request)
                unanswered += 1
                if unanswered == 16:
                    await_replies(8)
                    unanswered = 8
            await_replies(unanswered)


def run(port: int, shape: Shape, template: str, count: int) -> dict[str, Any]:
    first, *others = (template.replace("#", str(key)).replace("@", f"{{number:{count}}}") for key in range(shape.keys))
    mix = [word for other in others for word in ("--command", other)]
    value_bytes = ELEMENT_BYTES - (1 + shape.name_bytes if shape.adds == "HSET" else 0)
    return load(port, first, count, *mix, "--key-bytes", shape.name_bytes, "--duration", "2s", size=value_bytes + 25)


def disk_traffic(pid: int) -> list[int]:
    figures = dict(line.split(": ") for line in pathlib.Path(f"/proc/{pid}/io").read_text().splitlines())
    return [int(figures[name]) for name in ("read_bytes", "write_bytes")]


def measure(options: argparse.Namespace, cluster: Cluster, peer: int | None, shape: Shape, template: str, count: int) -> dict[str, Any]:
    node, rounds, requests = cluster[1], [], 0
    traffic = [0, 0]
    for _ in range(options.rounds):
        before = disk_traffic(node.process.pid)
        report = run(node.resp_port, shape, template, count)
        node.client(socket_timeout=600).save()  # so that all changed blocks are counted
        traffic = [total + after - earlier for total, earlier, after in zip(traffic, before, disk_traffic(node.process.pid))]
        requests += report["succeeded"]
        one = {"coterie": report["per_second"]}
        if peer:
            one["kvrocks"] = run(peer, shape, template, count)["per_second"]
        if shape.adds == "RPUSH":
            one["short"] = run(node.resp_port, shape, template.replace("c#", "short"), count)["per_second"]
        rounds.append(one)
    return {"per_s": round(statistics.median(one["coterie"] for one in rounds)), "over_kvrocks": median_ratio(rounds, "coterie", "kvrocks"),
            "over_short": median_ratio(rounds, "coterie", "short"), "read_bytes": traffic[0] // requests, "written_bytes": traffic[1] // requests}


def measure_shape(options: argparse.Namespace, name: str) -> None:
    shape = SHAPES[name]
    count = int(options.times * (options.limit << 20) / ELEMENT_BYTES / shape.keys)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(contextlib.closing(Cluster(1, ["--tiering", "yes", "--snapshot-compression", "no"])))
        node = cluster[1]
        node.started_by = limited(options, "coterie")
        cluster.start()
        wait_until(lambda: node.client().info("tiering")["tiering_in_force"], "tiering")
        began = time.monotonic()
        fill(node.resp_port, shape, count)
        peak, killed = resident_bytes(node, "VmHWM"), time.monotonic()
        node.kill()
        node.start()
        wait_until(lambda: node.client().dbsize() == shape.keys, "the restart", 600)
        figures = {"load_s": round(killed - began, 1), "restart_s": round(time.monotonic() - killed, 1), "peak_resident_mib": peak >> 20,
                   "counted_mib": node.client().info("memory")["mem_counted_for_evict"] >> 20}
        print(name, figures, flush=True)
        peer = None
        if shutil.which("kvrocks"):
            # It cannot start its threads under prlimit.
            limits = argparse.Namespace(limit=options.limit, limited_by="" if options.limited_by.startswith("prlimit") else options.limited_by)
            peer = stack.enter_context(kvrocks(limits, cluster.directory, lambda port: fill(port, shape, count), syncs="yes"))
        commands = {title: measure(options, cluster, peer, shape, template, count) for title, template in shape.commands.items()}
        record("collections", command_line("collections"), shape=name, limit_mib=options.limit, data_mib=round(options.times * options.limit),
               **figures, commands=commands)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=list(SHAPES), default=list(SHAPES))
    parser.add_argument("--limit", type=int, default=512, help="MiB of memory")
    parser.add_argument("--times", type=float, default=8, help="the size of the elements over that memory")
    parser.add_argument("--limited-by", default="prlimit --data={bytes}", help="what starts a server; may contain {node} and {bytes}")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    for name in options.only:
        measure_shape(options, name)


if __name__ == "__main__":
    main()
