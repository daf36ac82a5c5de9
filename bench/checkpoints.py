"""The latency of SET at a fixed rate, without snapshots and while one follows another: one node, three nodes, and a Redis that syncs every write."""

import argparse
import statistics
import threading
from contextlib import ExitStack, closing, suppress

import redis

import servers
from harness import Background, Cluster
from loads import Figures, Load, coterie_bench
from record import append, command_line
from tables import print_table


def measure(server: servers.Server, command: str, arguments: argparse.Namespace) -> Figures:
    """`command` starts a snapshot in the background."""
    clients = [redis.Redis("127.0.0.1", port) for port in server.pids]

    def keep_saving(stop: threading.Event) -> None:
        while not stop.wait(0.05):
            for client in clients:
                with suppress(redis.ResponseError):  # the last one is still under way
                    client.execute_command(command)

    def load() -> Figures:
        return coterie_bench(server, server.leader_port(), Load("SET", 50, keys=arguments.keys), "--rate", arguments.rate,
                             "--duration", f"{arguments.seconds * 1000:.0f}ms")

    quiet = load()
    with Background(keep_saving):
        busy = load()
    servers.wait_for_files(server)
    return {"quiet_p50_ms": quiet["p50_ms"], "quiet_p99_ms": quiet["p99_ms"], "p50_ms": busy["p50_ms"], "p99_ms": busy["p99_ms"]}


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/run checkpoints", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
    parser.add_argument("--rate", type=int, default=5000, help="writes a second")
    parser.add_argument("--keys", type=int, default=1_000_000)
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.rate, arguments.keys) < 1 or arguments.seconds < 0.1:
        parser.error("--rounds, --rate and --keys take 1 or more, --seconds 0.1 or more")
    with ExitStack() as stack:
        compared = {"one node": (servers.of_cluster(stack.enter_context(closing(Cluster(1))).start()), "BGSAVE"),
                    "three nodes": (servers.coterie(stack), "BGSAVE")}
        for name, program in list(servers.installed_peers().items())[:1]:
            compared[name] = servers.redis_alone(stack, *servers.SYNC_ALWAYS, program=program), "BGREWRITEAOF"
        for server, _ in compared.values():
            coterie_bench(server, server.leader_port(), Load("SET", 50, 16, keys=arguments.keys), "--requests", arguments.keys, "--distribution", "sequential")
            servers.wait_for_files(server)
        rounds = [{name: measure(server, command, arguments) for name, (server, command) in compared.items()} for _ in range(arguments.rounds)]
    rows = {name: {figure: statistics.median(one[name][figure] for one in rounds) for figure in figures} for name, figures in rounds[0].items()}
    print_table("Milliseconds, medians of the rounds", [["", "p50", "p99", "p50 during snapshots", "p99 during snapshots"],
                                                        *([name, *(f"{value:.1f}" for value in row.values())] for name, row in rows.items())])
    append("checkpoints", command_line("checkpoints"), **vars(arguments), rows=rows)


if __name__ == "__main__":
    main()
