"""SET and linearizable GET on three nodes of Coterie, beside Redis and etcd: requests a second, latency, processor time a request.

The servers take turns, so that whatever else the machine does meets all. Figures are medians of the rounds, and a ratio is the median of the
rounds' ratios.
"""

import argparse
import re
import statistics
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from typing import NamedTuple

import servers
from harness import BINARY
from loads import Figures, Load, fill, measure
from record import append, build_of, command_line
from tables import print_table, program


class Row(NamedTuple):
    title: str
    load: Load
    ratios_min: dict[str, float]  # the goal: Coterie's rate over that of these servers
    p50_ms_max: float | None = None


ROWS = {
    "set-50": Row("SET, 50 clients", Load("SET", 50), {"redis-always": 1.0}),
    "set-256": Row("SET, 256 clients", Load("SET", 256), {"redis": 1.0}),
    "set-pipelined": Row("SET, 50 clients, pipelines of 16", Load("SET", 50, 16), {"redis-always": 1.5, "redis": 0.85}),
    "set-1": Row("SET, 1 client", Load("SET", 1), {}, p50_ms_max=0.30),
    "get-50": Row("GET, 50 clients", Load("GET", 50), {"redis": 1.1}),
    "get-pipelined": Row("GET, 50 clients, pipelines of 16", Load("GET", 50, 16), {"redis": 1.0}),
}
SERVERS: dict[str, tuple[str, Callable[[ExitStack], servers.Server]]] = {
    "coterie": ("three nodes, fsync always", servers.coterie),
    "redis": ("one redis-server without persistence", servers.redis_alone),
    "redis-always": ("one redis-server, appendfsync always", servers.redis_always),
    "redis-wait": ("redis-server with two replicas, no persistence; WAIT 2 behind each SET or pipeline", servers.redis_wait),
    "etcd": ("three members, through gRPC", servers.etcd),
}
BEYOND_REDIS_BENCHMARK = {"redis-wait", "etcd"}
Rounds = dict[str, list[Figures]]  # of a row, by server


def name_and_port(text: str) -> tuple[str, int]:
    name, _, port = text.partition("=")
    if name in ("", "before", *SERVERS) or not port.isdecimal() or not 0 < int(port) < 65536:
        raise argparse.ArgumentTypeError("write NAME=PORT, with a name that no other column has")
    return name, int(port)


def setting(text: str) -> str:
    if not re.fullmatch(r"[a-z][a-z-]*=.+", text):
        raise argparse.ArgumentTypeError("write NAME=VALUE, as in io-uring=off")
    checked = subprocess.run([BINARY, "serve", "--check-config", f"--{text}"], capture_output=True, text=True)
    if checked.returncode != 0:
        raise argparse.ArgumentTypeError(checked.stderr.strip())
    return text


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/run throughput", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="for a server and a row, in each round")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS), metavar="ROW", help=", ".join(ROWS))
    parser.add_argument("--servers", nargs="+", choices=SERVERS, metavar="SERVER", help=", ".join(SERVERS))
    parser.add_argument("--before", type=program, metavar="BINARY", help="another Coterie, as one more column")
    parser.add_argument("--setting", type=setting, action="append", default=[], metavar="NAME=VALUE",
                        help="this Coterie with a setting changed, as one more column: io-uring=off")
    parser.add_argument("--also", type=name_and_port, action="append", default=[], metavar="NAME=PORT",
                        help="a server that runs on 127.0.0.1 and knows PING, SET and GET; 100,000 keys are written to it")
    parser.add_argument("--generator", choices=["coterie", "redis-benchmark"], default="coterie")
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds < 0.01:
        parser.error("--rounds takes 1 or more, --seconds 0.01 or more")
    possible = [name for name in SERVERS if arguments.generator == "coterie" or name not in BEYOND_REDIS_BENCHMARK]
    arguments.servers = arguments.servers or possible
    if impossible := set(arguments.servers) - set(possible):
        parser.error(f"redis-benchmark cannot measure {' and '.join(sorted(impossible))}")
    return arguments


def take_turns(columns: dict[str, servers.Server], arguments: argparse.Namespace) -> dict[str, Rounds]:
    names = list(columns)
    results: dict[str, Rounds] = {row: {name: [] for name in names} for row in arguments.rows}
    for number in range(arguments.rounds):
        print(f"round {number + 1} of {arguments.rounds}", file=sys.stderr)
        for row, rounds in results.items():
            for name in names:
                rounds[name].append(measure(columns[name], ROWS[row].load, arguments.seconds, arguments.generator))
        names.reverse()  # what a server does after its turn shall not always meet the same other one
    return results


def summarize(rounds: Rounds) -> dict[str, Figures]:
    summary = {}
    for name, runs in rounds.items():
        figures = {figure: statistics.median(run[figure] for run in runs) for figure in runs[0]}
        rates = [run["per_s"] for run in runs]
        figures |= {"per_s_min": min(rates), "per_s_max": max(rates)}
        if name != "coterie" and "coterie" in rounds:
            figures["ratio"] = statistics.median(ours["per_s"] / rate for ours, rate in zip(rounds["coterie"], rates))
        summary[name] = {figure: round(value, None if figure.startswith("per_s") else 3) for figure, value in figures.items()}
    return summary


def goals(row: Row, summary: dict[str, Figures]) -> str:
    verdict = {True: "met", False: "missed"}
    said = [f">= {least}x {name}: {verdict[summary[name]['ratio'] >= least]}" for name, least in row.ratios_min.items() if "ratio" in summary.get(name, {})]
    if row.p50_ms_max and "coterie" in summary:
        p50 = summary["coterie"]["p50_ms"]
        said.append(f"p50 <= {row.p50_ms_max:.2f} ms: {verdict[p50 <= row.p50_ms_max]} ({p50:.3f})")
    return "; ".join(said)


def print_results(results: dict[str, dict[str, Figures]], names: list[str]) -> None:
    def table(cell: Callable[[Figures], str]) -> list[list[str]]:
        return [["", *names], *([ROWS[row].title, *map(cell, summary.values())] for row, summary in results.items())]

    def some(*figures: str) -> list[list[str]]:
        return table(lambda one: " / ".join(f"{one[figure]:.2f}" if figure in one else "-" for figure in figures))

    rates = table(lambda one: f"{one['per_s'] / 1000:.1f}" + (f" ({one['ratio']:.2f}x)" if "ratio" in one else ""))
    goal_column = ["goal", *(goals(ROWS[row], summary) for row, summary in results.items())]
    print_table("Thousands of requests a second (Coterie's rate over this one)", [[*line, goal] for line, goal in zip(rates, goal_column)])
    print_table("Milliseconds in a closed loop, which understates pauses: p50 / p99", some("p50_ms", "p99_ms"))
    print_table("Microseconds of processor time a request: leader / each follower / generator", some("leader_us", "follower_us", "generator_us"))
    for name in names:
        if name in SERVERS:
            print(f"{name}: {SERVERS[name][0]}")


def main() -> None:
    arguments = parse_arguments()
    with ExitStack() as stack:
        columns = {"before": servers.coterie(stack, arguments.before)} if arguments.before else {}
        columns |= {name: start(stack) for name, (_, start) in SERVERS.items() if name in arguments.servers}
        columns |= {one: servers.coterie(stack, flags=[f"--{one}"]) for one in arguments.setting}
        columns |= {name: servers.running(port) for name, port in arguments.also}
        print(f"about {arguments.rounds * len(arguments.rows) * len(columns) * arguments.seconds:.0f} s, once the keys are written", file=sys.stderr)
        for server in columns.values():
            fill(server)
        results = {row: summarize(rounds) for row, rounds in take_turns(columns, arguments).items()}
    print_results(results, list(columns))
    print(f"generator: {arguments.generator}, one thread. Where its time a request is near 1 / rate, it is the limit and not the server.")
    append("throughput", command_line("throughput"), generator=arguments.generator, rounds=arguments.rounds, seconds=arguments.seconds, rows=results,
           before_build=arguments.before and build_of(arguments.before))


if __name__ == "__main__":
    main()
