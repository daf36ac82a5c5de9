"""What clients cost a node and each other: the memory of an idle one, and how long a slow reader or a reply of 100 MB delays another.

Memory is the growth of the node's resident set, without the kernel's sockets. The delay is the longest round trip of a client that sends
one PING after the other meanwhile: the median and the largest of the rounds.
"""

import contextlib
import resource
import socket
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness import encode
from record import record
from runner import parser_for
from servers import resident_bytes_of, started

MEGABYTE = 1_000_000


def connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), timeout=30)


def ask(client: socket.socket, *words: bytes) -> None:
    """For commands that are answered with one line."""
    client.sendall(encode(*words))
    reply = client.recv(100)
    assert reply.startswith((b"+", b":")), reply


def idle_bytes(port: int, pid: int, count: int) -> int:
    """Of a client that has read a key."""
    before = resident_bytes_of(pid)
    with contextlib.ExitStack() as clients:
        for _ in range(count):
            ask(clients.enter_context(connect(port)), b"EXISTS", b"key")
        after = resident_bytes_of(pid)
    return (after - before) // count


def read(port: int, requests: bytes, megabytes: int, pause_s: float = 0) -> None:
    buffer = bytearray(64 << 10)
    left = megabytes * MEGABYTE
    with connect(port) as client:
        client.sendall(requests)
        while left > 0:
            received = client.recv_into(buffer)
            assert received > 0
            left -= received
            time.sleep(pause_s)
    time.sleep(0.05)  # freeing the reply counts too


def longest_delay_ms(port: int, disturb: Callable[[], None]) -> float:
    longest = 0.0
    with connect(port) as client, ThreadPoolExecutor(1) as thread:
        disturbance = thread.submit(disturb)
        while not disturbance.done():
            began = time.perf_counter()
            ask(client, b"PING")
            longest = max(longest, time.perf_counter() - began)
            time.sleep(0.0002)
        disturbance.result()
    return round(longest * 1000, 1)


def measure_delays(port: int, rounds: int) -> None:
    with connect(port) as client:
        ask(client, b"SET", b"string", b"x" * MEGABYTE)
        ask(client, b"SET", b"largest", b"x" * 32 * MEGABYTE)
        for _ in range(100):
            ask(client, b"RPUSH", b"list", *[b"x" * 1000] * 1000)
        ask(client, b"SAVE")  # so that no snapshot is under way
    cases: dict[str, Callable[[], None]] = {
        "undisturbed": lambda: time.sleep(0.3),
        "slow-reader": lambda: read(port, b"GET string\r\n" * 10, 10, pause_s=0.002),
        "100-mb-lrange": lambda: read(port, b"LRANGE list 0 -1\r\n", 100),
        "100-mb-mget": lambda: read(port, b"MGET" + b" string" * 100 + b"\r\n", 100),
        "100-mb-pipeline": lambda: read(port, b"GET string\r\n" * 100, 100),
        "3-largest-values-get": lambda: read(port, b"GET largest\r\n" * 3, 96),
        "3-largest-values-mget": lambda: read(port, b"MGET" + b" largest" * 3 + b"\r\n", 96),
    }
    for name, disturb in cases.items():
        delays = [longest_delay_ms(port, disturb) for _ in range(rounds)]
        record(f"clients-{name}", "bench/run clients", delay_ms=statistics.median(delays), delay_ms_max=max(delays))


def main() -> None:
    parser = parser_for("clients", __doc__, rounds=5)
    parser.add_argument("--idle", type=int, default=10_000, help="how many idle clients")
    arguments = parser.parse_args()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with started(1, ["--maxclients", str(arguments.idle + 10)]) as cluster:
        node = cluster[1]
        record("clients-idle", "bench/run clients", clients=arguments.idle, bytes_each=idle_bytes(node.resp_port, node.process.pid, arguments.idle))
        measure_delays(node.resp_port, arguments.rounds)
