"""One node whose collections are larger than its memory: one list, or ten hashes, sets or sorted sets, of elements with 100 bytes.

It is filled, killed and restarted. Then random commands run in turn on it and on Kvrocks, if that is installed. Neither compresses, and both sync.
Members are added in the order of their hashes, which is quickest. Use --limited-by with a cgroup, or Kvrocks has no hard limit, and reads
from the page cache.
"""

import argparse
import contextlib
import ctypes
import shutil
import socket
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from harness import Node, bulk
from loads import Figures, Load, lasting
from record import command_line, record
from runner import medians, parser_for
from servers import io_counters
from tiering import add_limit_options, kvrocks, limited, limited_node, over, restart, send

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


def run(port: int, shape: Shape, template: str, count: int) -> Figures:
    templates = [template.replace("#", str(key)).replace("@", f"{{number:{count}}}") for key in range(shape.keys)]
    value_bytes = ELEMENT_BYTES - (1 + shape.name_bytes if shape.adds == "HSET" else 0)
    return send(port, Load(template, templates, keys=count, value_bytes=value_bytes), "--key-bytes", shape.name_bytes, *lasting(2))


def measure(options: argparse.Namespace, node: Node, peer: int | None, shape: Shape, template: str, count: int) -> dict[str, Any]:
    rounds, requests, traffic = [], 0, {"read_bytes": 0, "write_bytes": 0}
    for _ in range(options.rounds):
        before = io_counters(node.process.pid)
        report = run(node.resp_port, shape, template, count)
        node.client(socket_timeout=600).save()  # so that all changed blocks are counted
        after = io_counters(node.process.pid)
        traffic = {name: total + after[name] - before[name] for name, total in traffic.items()}
        requests += int(report["requests"])
        one = {"coterie": report["per_s"]}
        if peer:
            one["kvrocks"] = run(peer, shape, template, count)["per_s"]
        if shape.adds == "RPUSH":
            one["short"] = run(node.resp_port, shape, template.replace("c#", "short"), count)["per_s"]
        rounds.append(one)
    return {"per_s": round(medians(rounds)["coterie"]), "over_kvrocks": over(rounds, "coterie", "kvrocks"),
            "over_short": over(rounds, "coterie", "short"),
            "read_bytes": traffic["read_bytes"] // requests, "written_bytes": traffic["write_bytes"] // requests}


def measure_shape(options: argparse.Namespace, name: str) -> None:
    shape = SHAPES[name]
    count = int(options.times * (options.limit << 20) / ELEMENT_BYTES / shape.keys)
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(limited_node(limited(options, "coterie")))
        began = time.monotonic()
        fill(node.resp_port, shape, count)
        figures = restart(node, shape.keys, began)
        peer = None
        if shutil.which("kvrocks"):
            # It cannot start its threads under prlimit.
            limits = argparse.Namespace(limit=options.limit, limited_by="" if options.limited_by.startswith("prlimit") else options.limited_by)
            peer = stack.enter_context(kvrocks(limits, node.cluster.directory, lambda port: fill(port, shape, count), syncs="yes"))
        commands = {title: measure(options, node, peer, shape, template, count) for title, template in shape.commands.items()}
        record("collections", command_line("collections"), shape=name, limit_mib=options.limit, data_mib=round(options.times * options.limit),
               **figures, commands=commands)


def main() -> None:
    parser = parser_for("collections", __doc__, rounds=3, parts=SHAPES)
    add_limit_options(parser, 512)
    parser.add_argument("--times", type=float, default=8, help="the size of the elements over that memory")
    options = parser.parse_args()
    for name in options.only:
        measure_shape(options, name)
