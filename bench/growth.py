"""What a growing data set costs one node: keys of 16 bytes with values of 64, every write synced.

fill: rate, bytes written to the disk and resident bytes, for each million keys. start: from kill -9 to the first linearizable read, at 1, 5 and
10 million keys of that fill. flush: the longest wait for a PING after FLUSHALL, and the time until nine tenths of the memory are back. Beside it
the longest pause of a thread that only sleeps: a virtual machine can stand still while its host takes freed memory and blocks back.
tail: p99.9 of SET from 50 clients on a million keys, without snapshots and during them.
"""

import re
import socket
import statistics
import subprocess
import threading
import time

import servers
from harness import Background, Node, resident_bytes, wait_until
from record import record
from runner import parser_for

COMMAND = "bench/run growth"
PARTS = ("fill", "start", "flush", "tail")
MILLION = 1_000_000
START_AT = (MILLION, 5 * MILLION, 10 * MILLION)
DATA_BYTES = 16 + 64
PIPELINE = 1000
SETS = b"".join(b"*3\r\n$3\r\nSET\r\n$16\r\nkey:#########%03d\r\n$64\r\n%s\r\n" % (i, b"x" * 64) for i in range(PIPELINE))
REPLIES = b"+OK\r\n" * PIPELINE
FLUSH_PATIENCE_S = 15


def write_keys(node: Node, first: int, end: int) -> None:
    """Two pipelines are under way, so that the node never waits for this program."""
    with socket.create_connection(("127.0.0.1", node.resp_port), timeout=60) as connection, connection.makefile("rb") as replies:
        for key in range(first, end + PIPELINE, PIPELINE):
            if key < end:
                connection.sendall(SETS.replace(b"#########", b"%09d" % (key // PIPELINE)))
            if key > first and replies.read(len(REPLIES)) != REPLIES:
                raise RuntimeError(f"a SET was refused:\n{node.log_text()[-2000:]}")


def start(node: Node, keys: int, rounds: int) -> None:
    seconds = []
    for _ in range(rounds):
        node.kill()
        began = time.monotonic()
        node.start()
        wait_until(lambda: node.client().dbsize() == keys, "all keys", patience_s=120, step_s=0.005)
        seconds.append(round(time.monotonic() - began, 2))
    record(f"growth-start-{keys}", COMMAND, seconds=statistics.median(seconds), seconds_each=seconds,
           peak_resident_bytes_a_key=resident_bytes(node, "VmHWM") // keys)


def fill(node: Node, keys: int, parts: list[str], rounds: int) -> None:
    rates, written, resident = [], [], []
    written_bytes = 0  # by wchar: write_bytes counts a whole folio of the page cache for each small write
    for first in range(0, keys, MILLION):
        end = min(first + MILLION, keys)
        began, before = time.monotonic(), servers.io_counters(node.process.pid)["wchar"]
        write_keys(node, first, end)
        rates.append(round((end - first) / (time.monotonic() - began)))
        if "start" in parts and end in START_AT:
            wait_for_snapshot(node)  # or it would be written twice
        written_bytes += servers.io_counters(node.process.pid)["wchar"] - before
        written.append(round(written_bytes / (end * DATA_BYTES), 1))
        resident.append(resident_bytes(node) // end)
        if "start" in parts and end in START_AT:
            start(node, end, rounds)
    if "fill" in parts:
        record("growth-fill", COMMAND, keys=keys, keys_per_s=rates, disk_bytes_a_data_byte_so_far=written, resident_bytes_a_key=resident)


def wait_for_snapshot(node: Node) -> None:
    wait_until(lambda: not node.client().info("persistence")["rdb_bgsave_in_progress"], "the end of a snapshot", patience_s=120)


def flush(node: Node, keys: int, empty_bytes: int) -> None:
    wait_for_snapshot(node)
    client = node.client()
    client.ping()
    full_bytes = resident_bytes(node)
    pauses_s = [0.0]

    def note_pauses(stop: threading.Event) -> None:
        last = time.monotonic()
        while not stop.wait(0.001):
            pauses_s.append(time.monotonic() - last - 0.001)
            last = time.monotonic()

    with Background(note_pauses):
        began = time.monotonic()
        client.flushall()
        longest_s, back_s = time.monotonic() - began, None
        while back_s is None and (asked := time.monotonic()) < began + FLUSH_PATIENCE_S:
            client.ping()
            longest_s = max(longest_s, time.monotonic() - asked)
            if resident_bytes(node) - empty_bytes < (full_bytes - empty_bytes) / 10:
                back_s = round(time.monotonic() - began, 2)
    record("growth-flush", COMMAND, keys=keys, longest_wait_ms=round(longest_s * 1e3, 1), machine_pause_ms=round(max(pauses_s) * 1e3, 1), memory_back_s=back_s,
           resident_mb_before=full_bytes // MILLION, resident_mb_after=resident_bytes(node) // MILLION)


def p999_ms(node: Node, keys: int) -> float:
    """Of too few writes to make a snapshot due."""
    said = subprocess.run(["redis-benchmark", "-p", str(node.resp_port), "-t", "set", "-n", "50000", "-c", "50", "-r", str(keys), "-d", "64"],
                          capture_output=True, text=True, check=True)
    return next(float(ms) for percent, ms in re.findall(r"([\d.]+)% <= ([\d.]+) milliseconds", said.stdout) if float(percent) >= 99.9)


def tail(node: Node, keys: int, rounds: int) -> None:
    client = node.client()

    def save(stop: threading.Event) -> None:
        while not stop.wait(0.001):
            client.save()

    write_keys(node, 0, keys)
    client.save()
    without, during = [], []
    for _ in range(rounds):
        p999_ms(node, keys)  # meets the removal of what the last snapshot has replaced
        without.append(p999_ms(node, keys))
        with Background(save):
            during.append(p999_ms(node, keys))
    record("growth-tail", COMMAND, keys=keys, p999_ms=without, p999_ms_during_snapshots=during,
           ratio=round(statistics.median(during) / statistics.median(without), 2))


def key_count(text: str) -> int:
    """20M, 500k or 3000, in whole pipelines."""
    return max(1, round(float(text.replace("M", "e6").replace("k", "e3")) / PIPELINE)) * PIPELINE


def main() -> None:
    parser = parser_for("growth", __doc__, rounds=3)
    parser.add_argument("--keys", type=key_count, default="20M")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    arguments = parser.parse_args()
    if set(arguments.parts) != {"tail"}:
        with servers.started(1) as cluster:
            node = cluster[1]
            empty_bytes = resident_bytes(node)
            fill(node, arguments.keys, arguments.parts, arguments.rounds)
            if "flush" in arguments.parts:
                flush(node, arguments.keys, empty_bytes)
    if "tail" in arguments.parts:
        with servers.started(1) as cluster:
            tail(cluster[1], min(arguments.keys, MILLION), arguments.rounds)
