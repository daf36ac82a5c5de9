"""Loads shaped like production, on three nodes that are plain, sharded or tiered, and near to each other or far apart.

Each ratio compares them with one Redis that syncs every write, and that is as far from the clients as the nodes are from each other. A wrong result
ends the run with exit code 1.
"""

import argparse
import asyncio
import pathlib
import selectors
import statistics
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from typing import NamedTuple

import redis

import servers
from harness import BINARY, free_ports_for_up, wait_until
from production_loads.driver import Load, Outcome, WrongResult, connected, measure
from production_loads.messages import Jobs, Stream
from production_loads.prose import Prose
from production_loads.skewed import Leaderboard, RateLimiter, Sessions
from record import append, command_line
from runner import median_ratio, parser_for, within
from tables import print_table

LOADS: dict[str, type[Load]] = {"jobs": Jobs, "sessions": Sessions, "limiter": RateLimiter, "leaderboard": Leaderboard, "stream": Stream, "search": Prose}
SHAPES = {"plain": "--", "sharded": "--shards 4 --", "tiered": "-- --tiering yes --tiering-cache 1mb"}  # flags of `coterie up`


class Target(NamedTuple):
    name: str
    ports: tuple[int, ...]
    folder: pathlib.Path | None = None  # of `coterie up`; none: the distance lies between the server and its clients

    def set_distance(self, milliseconds: int) -> None:
        if self.folder:
            subprocess.run([BINARY, "link", "delay", f"{milliseconds}ms", "--data", self.folder], check=True, stdout=subprocess.DEVNULL)


class Row(NamedTuple):
    load: str
    shape: str
    distance_ms: int
    ratio: float
    per_s: float
    p99_ms: float
    errors: int
    peer: str
    peer_per_s: float
    peer_generator_share: float


def start_cluster(stack: ExitStack, shape: str) -> Target:
    folder, port = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="coterie-bench-"))), free_ports_for_up()
    with open(folder / "said", "w") as said:
        process = subprocess.Popen([BINARY, "up", "--relay", "--port", str(port), "--data", str(folder), *SHAPES[shape].split(), "--election-timeout", "1s"],
                                   stdout=said, stderr=said)
    stack.callback(process.wait)
    stack.callback(process.terminate)
    wait_until(lambda: "\nready\n" in (folder / "said").read_text() or process.poll() is not None, f"the {shape} cluster", patience_s=120)
    if process.poll() is not None:
        sys.exit((folder / "said").read_text())
    return Target(shape, (port, port + 1, port + 2), folder)


def start_peer(stack: ExitStack, load: type[Load]) -> Target:
    """A Redis that has the feature, or else a single node of Coterie."""
    for name, program in list(servers.installed_peers().items())[:1]:
        port = servers.redis_always(stack, program).leader_port()
        with redis.Redis("127.0.0.1", port) as client:
            try:
                client.execute_command(load.needs)
                return Target(name, (port,))
            except redis.ResponseError:
                pass
    return Target("one node", (servers.coterie(stack, nodes=1).leader_port(),))


async def rows_at(distance_ms: int, name: str, loads: dict[Target, Load], arguments: argparse.Namespace) -> list[Row]:
    peer, *clusters = turns = list(loads)
    outcomes: dict[Target, list[Outcome]] = {target: [] for target in loads}
    errors_before = {target: len(load.errors) for target, load in loads.items()}
    for _ in range(arguments.rounds):
        for target in turns:
            target.set_distance(distance_ms)
            try:
                outcomes[target].append(await measure(loads[target], target.ports, arguments.seconds, 0 if target.folder else distance_ms / 1000))
            except WrongResult as wrong:
                raise WrongResult(f"{target.name}, {distance_ms} ms: {wrong}") from None
        turns.reverse()

    def median(target: Target, field: str) -> float:
        return float(statistics.median(getattr(one, field) for one in outcomes[target]))

    rates = {target: [one.per_s for one in each] for target, each in outcomes.items()}
    return [Row(name, target.name, distance_ms, median_ratio(rates[target], rates[peer]),
                median(target, "per_s"), median(target, "p99_ms"), len(loads[target].errors) - errors_before[target],
                peer.name, median(peer, "per_s"), median(peer, "generator_share")) for target in clusters]


async def run_load(name: str, arguments: argparse.Namespace) -> list[Row]:
    print(LOADS[name].title, file=sys.stderr)
    with ExitStack() as stack:
        loads = {target: LOADS[name]() for target in [start_peer(stack, LOADS[name]), *(start_cluster(stack, shape) for shape in arguments.shapes)]}
        for target, load in loads.items():
            async with connected(target.ports, 1) as [client]:
                await load.prepare(client)
        rows = [row for distance in arguments.distances for row in await rows_at(distance, name, loads, arguments)]
        for target, load in loads.items():
            target.set_distance(0)
            if load.errors:
                print(f"  {target.name}: {len(load.errors)} errors, such as: {load.errors[0]}", file=sys.stderr)
            async with connected(target.ports, 1) as [client]:
                try:
                    await load.check(client)
                except WrongResult as wrong:
                    raise WrongResult(f"{target.name}, at the end: {wrong}") from None
    return rows


def print_rows(rows: list[Row]) -> None:
    def cells(row: Row) -> list[str]:
        return [f"{LOADS[row.load].title}, {row.shape}, {row.distance_ms} ms", f"{row.ratio:#.2g}", f"{row.per_s:,.0f}", f"{row.p99_ms:,.0f}", str(row.errors),
                row.peer, f"{row.peer_per_s:,.0f}{'*' if row.peer_generator_share > 0.8 else ''}"]

    print_table("Steps a second over those of the peer, the worst first",
                [["", "ratio", "a second", "p99, ms", "errors", "peer", "its rate"], *map(cells, sorted(rows, key=lambda row: row.ratio))])
    print("* The generator took nearly a whole core, so the peer could do more, and the ratio is too high.")


def parse_arguments() -> argparse.Namespace:
    parser = parser_for("production", __doc__)
    parser.add_argument("--short", action="store_true", help="three rounds of 1.5 seconds, which take about ten minutes in all")
    parser.add_argument("--rounds", type=within(int, 1), help="by default 5")
    parser.add_argument("--seconds", type=within(float, 0.01, 60), help="for a server in each round; by default 5")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--shapes", nargs="+", choices=SHAPES, default=list(SHAPES))
    parser.add_argument("--distances", nargs="+", type=within(int, 0, 500), default=[0, 2, 40], metavar="MS", help="round trips; by default 0 2 40")
    arguments = parser.parse_args()
    arguments.rounds = (3 if arguments.short else 5) if arguments.rounds is None else arguments.rounds
    arguments.seconds = (1.5 if arguments.short else 5) if arguments.seconds is None else arguments.seconds
    return arguments


def main() -> None:
    arguments = parse_arguments()
    rows: list[Row] = []
    # epoll would round each wait up to a whole millisecond.
    with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(selectors.SelectSelector())) as runner:
        for name in arguments.loads:
            try:
                rows += runner.run(run_load(name, arguments))
            except WrongResult as wrong:
                sys.exit(f"wrong result: {LOADS[name].title}, {wrong}")
    print_rows(rows)
    append("production", command_line("production"), rounds=arguments.rounds, seconds=arguments.seconds, rows=[row._asdict() for row in rows])
