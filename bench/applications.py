"""What applications send, on three nodes of Coterie and on one Redis or Valkey that syncs every write.

The servers take turns. Rates are medians of the rounds, and a ratio is the median of the rounds' ratios.
"""

import argparse
import shutil
import statistics
import sys
import time
from contextlib import ExitStack
from typing import NamedTuple

import redis

import queues
import servers
from harness import BINARY
from loads import Figures, Load, fill, measure
from record import append, build_of, command_line
from tables import print_table, program
from throughput import Rounds, summarize


class Row(NamedTuple):
    title: str
    load: Load | None  # None: BullMQ
    generator: str = "coterie"
    leases: bool = False
    tls: bool = False

    def counts_in_mean(self) -> bool:
        return self.load is not None and self.load.clients == 50 and not self.leases and not self.tls


ROWS = {
    "set": Row("SET", Load("SET", 50)),
    "set-redis-benchmark": Row("SET, by redis-benchmark", Load("SET", 50), "redis-benchmark"),
    "set-pipelined": Row("SET, pipelines of 16", Load("SET", 50, 16)),
    "get": Row("GET", Load("GET", 50)),
    "get-pipelined": Row("GET, pipelines of 16", Load("GET", 50, 16)),
    "mixed": Row("90 % GET, 10 % SET", Load("mixed", 50)),
    "mixed-follower": Row("90 % GET, 10 % SET, at a follower", Load("mixed", 50, at_follower=True)),
    "mixed-pipelined": Row("90 % GET, 10 % SET, pipelines of 16", Load("mixed", 50, 16)),
    "multi": Row("MULTI; INCR; EXPIRE; EXEC", Load("MULTI", 50)),
    "eval": Row("EVAL with HSET, ZADD, HGET", Load("EVAL", 50)),
    "set-16k": Row("SET of 16 KB", Load("other-SET", 50, keys=1000, value_bytes=16384)),
    "set-1": Row("SET, 1 client", Load("SET", 1)),
    "get-1": Row("GET, 1 client", Load("GET", 1)),
    "get-1-follower": Row("GET, 1 client, at a follower", Load("GET", 1, at_follower=True)),
    "get-1-leases": Row("GET, 1 client, with leases", Load("GET", 1), leases=True),
    "get-1-follower-leases": Row("GET, 1 client, at a follower, with leases", Load("GET", 1, at_follower=True), leases=True),
    "mixed-leases": Row("90 % GET, 10 % SET, with leases", Load("mixed", 50), leases=True),
    "mixed-tls": Row("90 % GET, 10 % SET, with TLS", Load("mixed", 50), tls=True),
    "bullmq": Row("BullMQ, jobs added and worked off", None),
}
BULLMQ = argparse.Namespace(jobs=3000, payload_bytes=100, results=1000, npm_folder=queues.NPM_FOLDER)


class Column(NamedTuple):
    plain: servers.Server
    tls: servers.Server | None


def parse_arguments() -> argparse.Namespace:
    peers = servers.installed_peers()
    parser = argparse.ArgumentParser(prog="bench/run applications", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="for a server and a row, in each round")
    parser.add_argument("--rows", nargs="+", choices=ROWS, metavar="ROW", help=", ".join(ROWS))
    parser.add_argument("--peers", nargs="*", choices=peers, default=list(peers), metavar="PEER", help="installed: " + ", ".join(f"'{one}'" for one in peers))
    parser.add_argument("--before", type=program, action="append", default=[], metavar="BINARY", help="another Coterie, as one more column")
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds < 0.01:
        parser.error("--rounds takes 1 or more, --seconds 0.01 or more")
    arguments.peers = {name: peers[name] for name in arguments.peers}
    if arguments.rows is None:
        arguments.rows = list(ROWS)
        if not shutil.which("npm"):
            print("npm is not installed, so BullMQ is left out", file=sys.stderr)
            arguments.rows.remove("bullmq")
    return arguments


def start_servers(stack: ExitStack, arguments: argparse.Namespace) -> dict[str, Column]:
    with_tls = any(ROWS[row].tls for row in arguments.rows)
    binaries = {f"before {number}": binary for number, binary in enumerate(arguments.before, 1)} | {"coterie": BINARY}
    columns, certificates = {}, None
    for name, binary in binaries.items():
        secured, certificates = servers.coterie_with_tls(stack, binary) if with_tls else (None, None)
        columns[name] = Column(servers.coterie(stack, binary), secured)
        if secured:
            fill(secured)
    for name, peer in arguments.peers.items():
        if certificates and servers.has_tls(peer):
            columns[name] = Column(*servers.redis_with_tls(stack, certificates, *servers.SYNC_ALWAYS, program=peer))
        else:
            columns[name] = Column(servers.redis_alone(stack, *servers.SYNC_ALWAYS, program=peer), None)
    for column in columns.values():
        fill(column.plain)
    return columns


def set_leases(server: servers.Server, leases: bool) -> None:
    for port in server.pids:
        with redis.Redis("127.0.0.1", port) as client:
            if client.config_get("read-leases"):
                client.config_set("read-leases", "all" if leases else "off")


def measure_row(column: Column, row: Row, seconds: float) -> Figures | None:
    set_leases(column.plain, row.leases)
    if row.load is None:
        figures = {"per_s": queues.measure(queues.BULLMQ, column.plain, queues.Case(1, 50, 1), BULLMQ)["moved"]}
    elif server := column.tls if row.tls else column.plain:
        figures = measure(server, row.load, seconds, row.generator)
    else:
        return None
    if row.load and figures["per_s"] * row.load.value_bytes > 5e6 and row.load.command != "GET":
        time.sleep(0.6)  # Coterie puts a snapshot off until half a second after a burst
    servers.wait_for_files(column.plain)
    return figures


def take_turns(columns: dict[str, Column], row: Row, arguments: argparse.Namespace) -> Rounds:
    print(row.title, file=sys.stderr)
    names = list(columns)
    rounds: Rounds = {}
    for _ in range(arguments.rounds):
        for name in names:
            if figures := measure_row(columns[name], row, arguments.seconds):
                rounds.setdefault(name, []).append(figures)
        names.reverse()
    return rounds


def print_results(results: dict[str, dict[str, Figures]], names: list[str]) -> None:
    def rate(one: Figures | None) -> str:
        return f"{one['per_s'] / 1000:.1f}" + (f" ({one['ratio']:.2f}x)" if "ratio" in one else "") if one else "-"

    def times(one: Figures) -> str:
        return " / ".join(f"{one[name]:.1f}" if name in one else "-" for name in ("leader_us", "follower_us", "generator_us"))

    rates = [[ROWS[row].title, *(rate(summary.get(name)) for name in names)] for row, summary in results.items()]
    if counted := [summary for row, summary in results.items() if ROWS[row].counts_in_mean()]:
        means = ["" if name == "coterie" else f"({statistics.geometric_mean(one[name]['ratio'] for one in counted):.2f}x)" for name in names]
        rates.append(["geometric mean: 50 clients, default settings", *means])
    print_table("Thousands of requests a second (Coterie's rate over this one), from 50 clients unless stated", [["", *names], *rates])
    print_table("Microseconds of processor time a request: leader / each follower / generator",
                [["", *names], *([ROWS[row].title, *(times(summary.get(name, {})) for name in names)] for row, summary in results.items())])
    print("coterie: three nodes, fsync always. Redis and Valkey: one process, appendfsync always. Generator: coterie bench, unless stated.")


def main() -> None:
    arguments = parse_arguments()
    if "bullmq" in arguments.rows:
        queues.install_bullmq(BULLMQ.npm_folder)
    with ExitStack() as stack:
        columns = start_servers(stack, arguments)
        # In the order of ROWS, because BullMQ begins by removing all keys.
        results = {name: summarize(take_turns(columns, row, arguments)) for name, row in ROWS.items() if name in arguments.rows}
    print_results(results, list(columns))
    builds = {f"before {number}": build_of(binary) for number, binary in enumerate(arguments.before, 1)}
    append("applications", command_line("applications"), rounds=arguments.rounds, seconds=arguments.seconds, before_builds=builds, rows=results)


if __name__ == "__main__":
    main()
