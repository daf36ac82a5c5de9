"""How much data of each shape a node holds, with and without tiering. It is filled until it refuses a write, or has eight times its memory.

Only the text of keys and elements counts, and nothing is compressed. The last part measures what compression saves of repetitive JSON.
"""

import argparse
import itertools
import json
import random
import socket
from collections.abc import Callable, Iterator

from harness import Node, encode
from large_collections import in_order_of_hashes
from record import command_line, record
from runner import parser_for
from tiering import add_limit_options, limited, limited_node

Words = list[bytes]
Requests = Iterator[tuple[Words, int]]  # each with the bytes that it adds
TIMES_MAX = 8
RANDOM = random.Random(1)


def each_key(command: bytes, elements: Callable[[], Words]) -> Requests:
    for number in itertools.count():
        words = [b"key:%012d" % number, *elements()]
        yield [command, *words], sum(map(len, words))


def strings(size: int) -> Callable[[int], Requests]:
    return lambda _: each_key(b"SET", lambda: [RANDOM.randbytes(size)])


def hashes(size: int) -> Callable[[int], Requests]:
    return lambda _: each_key(b"HSET", lambda: [word for field in range(10) for word in (b"f%d" % field, RANDOM.randbytes(size - 2))])


def one_collection(command: bytes, size: int, total: int) -> Requests:
    """Sorted members are added most quickly."""
    names = [b"%0*d" % (size, number) for number in range(total // size + 1)]
    if command != b"RPUSH":
        names = in_order_of_hashes(names)
    for first in range(0, len(names), 500):
        batch = names[first:first + 500]
        elements = [word for score, name in enumerate(batch, first) for word in (b"%d" % score, name)] if command == b"ZADD" else batch
        yield [command, b"all", *elements], size * len(batch)


def stream(_: int) -> Requests:
    while True:
        yield [b"XADD", b"all", b"*", b"f", RANDOM.randbytes(399)], 400


def documents(_: int) -> Requests:
    for number in itertools.count():
        text = json.dumps([RANDOM.randbytes(50).hex() for _ in range(20_000)]).encode()
        yield [b"JSON.SET", b"key:%d" % number, b"$", text], len(text)


def vectors(_: int) -> Requests:
    for number in itertools.count():
        yield [b"VADD", b"all", b"FP32", bytes(byte & 63 for byte in RANDOM.randbytes(1024)), b"%d" % number, b"NOQUANT"], 1024


SHAPES: dict[str, Callable[[int], Requests]] = {
    "strings of 100 bytes": strings(100),
    "strings of 400 bytes": strings(400),
    "strings of 4 KB": strings(4_000),
    "hashes of ten fields of 10 bytes": hashes(10),
    "hashes of ten fields of 100 bytes": hashes(100),
    "one list, with elements of 100 bytes": lambda total: one_collection(b"RPUSH", 100, total),
    "one set, the same": lambda total: one_collection(b"SADD", 100, total),
    "one sorted set, the same": lambda total: one_collection(b"ZADD", 100, total),
    "one stream, with entries of 400 bytes": stream,
    "documents of 2 MB": documents,
    "one vector set, with 256 dimensions": vectors,
}


def fill(node: Node, requests: Requests, bytes_max: int) -> int:
    """Returns the bytes that the node has taken."""
    taken = 0
    with socket.create_connection(("127.0.0.1", node.resp_port), timeout=120) as connection, connection.makefile("rb") as replies:
        while taken < bytes_max:
            sizes: list[int] = []
            batch = bytearray()
            for words, size in requests:
                batch += encode(*words)
                sizes.append(size)
                if len(batch) >= 500_000:
                    break
            connection.sendall(batch)
            for size in sizes:
                reply = replies.readline()
                if reply.startswith(b"-OOM"):
                    return taken
                assert not reply.startswith(b"-"), reply
                if reply.startswith(b"$"):
                    replies.readline()
                taken += size
    return taken


def held_mib(options: argparse.Namespace, shape: str, tiering: str) -> int:
    bytes_max = (options.limit << 20) * (TIMES_MAX if tiering == "yes" else 1)
    with limited_node(limited(options, "coterie"), tiering) as node:
        return int(min(fill(node, SHAPES[shape](bytes_max), bytes_max), bytes_max) >> 20)


def bytes_of_json(options: argparse.Namespace, compression: str) -> int:
    def orders() -> Words:
        return [json.dumps([{"id": RANDOM.randrange(10**6), "status": RANDOM.choice(["open", "paid", "shipped"]), "currency": "EUR",
                             "cents": RANDOM.randrange(10**4), "warehouse": f"north-{RANDOM.randrange(9)}"} for _ in range(40)]).encode()]

    with limited_node(limited(options, "coterie"), "yes", compression) as node:
        fill(node, each_key(b"SET", orders), 32 << 20)
        node.client().save()
        return int(node.client().info("tiering")["tiering_file_bytes"])


def main() -> None:
    parser = parser_for("shapes", __doc__)
    add_limit_options(parser, 128)
    options = parser.parse_args()
    held = {}
    for shape in SHAPES:
        held[shape] = {"without": held_mib(options, shape, "no"), "with": held_mib(options, shape, "yes")}
        print(shape, held[shape], flush=True)
    record("shapes", command_line("shapes"), limit_mib=options.limit, held_mib_max=options.limit * TIMES_MAX, held_mib=held,
           compressed_json=round(bytes_of_json(options, "yes") / bytes_of_json(options, "no"), 2))
