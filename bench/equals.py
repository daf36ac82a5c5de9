"""Like with like: one node beside one Redis, and three nodes beside a Redis with two replicas that waits for two disks. All of them sync every write."""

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

WRITES = ["set", "set-pipelined", "multi", "eval", "set-16k", "set-1"]
# redis-benchmark cannot send WAITAOF, and Redis has no linearizable reads with replicas.
LOADS = {"one": [*WRITES, "set-redis-benchmark", "get", "get-pipelined"], "three": WRITES}


def compare(size: str, arguments: argparse.Namespace) -> dict[str, dict[str, Figures]]:
    program = servers.installed_peers()[arguments.peer]
    with ExitStack() as stack:
        if size == "one":
            ours = servers.of_cluster(stack.enter_context(closing(Cluster(1))).start())
            theirs = servers.redis_alone(stack, *servers.SYNC_ALWAYS, program=program)
        else:
            ours = servers.coterie(stack)
            theirs = servers.redis_with_replicas(stack, "WAITAOF 1 1 0", *servers.SYNC_ALWAYS, program=program)
        fill(ours)
        fill(theirs)
        columns = {"coterie": Column(ours, None), "peer": Column(theirs, None)}
        results = {name: summarize(take_turns(columns, ROWS[name], arguments)) for name in LOADS[size]}
    return results


def main() -> None:
    peers = [name for name in servers.installed_peers() if float(name.split()[1]) >= 7.2]
    parser = argparse.ArgumentParser(prog="bench/run equals", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="for a server and a row, in each round")
    parser.add_argument("--peer", choices=peers, default=next(iter(peers), None))
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds < 0.01:
        parser.error("--rounds takes 1 or more, --seconds 0.01 or more")
    if not peers:
        print("This benchmark is left out, because WAITAOF needs Redis 7.2. `./dev test --tier engines` installs a newer one.", file=sys.stderr)
        return
    sizes = {size: compare(size, arguments) for size in LOADS}
    rows = [[ROWS[name].title, *(f"{of[name]['peer']['ratio']:.2f}" if name in of else "-" for of in sizes.values())] for name in LOADS["one"]]
    print_table(f"Coterie's rate over that of {arguments.peer}", [["nodes", *sizes], *rows])
    append("equals", command_line("equals"), rounds=arguments.rounds, seconds=arguments.seconds, peer=arguments.peer, **sizes)


if __name__ == "__main__":
    main()
