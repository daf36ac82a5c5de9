"""Like with like: one node beside one Redis, and three nodes beside a Redis with two replicas that waits for two disks. All of them sync every write.

Two nodes with a witness are compared with the three nodes.
"""

import argparse
import sys
from contextlib import ExitStack, closing

import servers
from applications import ROWS, Column, take_turns
from harness import Cluster
from loads import Figures, fill
from record import append, command_line
from tables import print_table
from throughput import summarize

WRITES = ["set", "set-pipelined", "multi", "eval", "set-16k"]
# redis-benchmark cannot send WAITAOF, and Redis has no linearizable reads with replicas. A single client of WAITAOF gets only a few replies a
# second from it, which says nothing about its speed.
LOADS = {"one": [*WRITES, "set-redis-benchmark", "set-1", "get", "get-pipelined"], "three": WRITES}


def start_servers(stack: ExitStack, size: str, program: str) -> dict[str, servers.Server]:
    if size == "one":
        return {"coterie": servers.of_cluster(stack.enter_context(closing(Cluster(1))).start()),
                "peer": servers.redis_alone(stack, *servers.SYNC_ALWAYS, program=program)}
    with_witness = stack.enter_context(closing(Cluster(3)))
    with_witness[3].flags = ["--witness"]
    return {"witness": servers.of_cluster(with_witness.start()), "coterie": servers.coterie(stack),
            "peer": servers.redis_with_replicas(stack, "WAITAOF 1 1 0", *servers.SYNC_ALWAYS, program=program)}


def compare(size: str, arguments: argparse.Namespace) -> dict[str, dict[str, Figures]]:
    with ExitStack() as stack:
        columns = {name: Column(server, None) for name, server in start_servers(stack, size, servers.installed_peers()[arguments.peer]).items()}
        for column in columns.values():
            fill(column.plain)
        results = {name: summarize(take_turns(columns, ROWS[name], arguments)) for name in LOADS[size]}
    return results


def main() -> None:
    peers = servers.peers_with_waitaof()
    parser = argparse.ArgumentParser(prog="bench/run equals", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="for a server and a row, in each round")
    parser.add_argument("--peer", choices=peers, default=next(iter(peers), None))
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds < 0.01:
        parser.error("--rounds takes 1 or more, --seconds 0.01 or more")
    if not peers:
        print(servers.NO_WAITAOF, file=sys.stderr)
        return
    sizes = {size: compare(size, arguments) for size in LOADS}
    rows = [[ROWS[name].title, *(f"{of[name]['peer']['ratio']:.2f}" if name in of else "-" for of in sizes.values())] for name in LOADS["one"]]
    print_table(f"Coterie's rate over that of {arguments.peer}", [["nodes", *sizes], *rows])
    print_table("The rate with a witness over that of three nodes with data",
                [["", "ratio"], *([ROWS[name].title, f"{1 / row['witness']['ratio']:.2f}"] for name, row in sizes["three"].items())])
    append("equals", command_line("equals"), rounds=arguments.rounds, seconds=arguments.seconds, peer=arguments.peer, **sizes)


if __name__ == "__main__":
    main()
