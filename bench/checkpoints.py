"""The latency of SET at a fixed rate, without snapshots and while one follows another: one node, three nodes, and a Redis that syncs every write."""

import argparse
import threading
from contextlib import ExitStack, suppress

import redis

import servers
from harness import Background
from loads import LOADS, Figures, fill, lasting, send
from record import append, command_line
from runner import medians, parser_for, take_turns, within
from tables import print_figures


def measure(server: servers.Server, command: str, arguments: argparse.Namespace) -> Figures:
    """`command` starts a snapshot in the background."""
    clients = [redis.Redis("127.0.0.1", port) for port in server.pids]

    def keep_saving(stop: threading.Event) -> None:
        while not stop.wait(0.05):
            for client in clients:
                with suppress(redis.ResponseError):  # the last one is still under way
                    client.execute_command(command)

    def load() -> Figures:
        return send(server, server.leader_port(), LOADS["set"]._replace(keys=arguments.keys), "--rate", arguments.rate, *lasting(arguments.seconds))

    quiet = load()
    with Background(keep_saving):
        busy = load()
    servers.wait_for_files(server)
    return {"quiet_p50_ms": quiet["p50_ms"], "quiet_p99_ms": quiet["p99_ms"], "p50_ms": busy["p50_ms"], "p99_ms": busy["p99_ms"]}


def main() -> None:
    parser = parser_for("checkpoints", __doc__, rounds=5, seconds=3, seconds_min=0.1)
    parser.add_argument("--rate", type=within(int, 1), default=5000, help="writes a second")
    parser.add_argument("--keys", type=within(int, 1), default=1_000_000)
    arguments = parser.parse_args()
    with ExitStack() as stack:
        compared = {"one node": (servers.coterie(stack, nodes=1), "BGSAVE"), "three nodes": (servers.coterie(stack), "BGSAVE")}
        for name, program in list(servers.installed_peers().items())[:1]:
            compared[name] = servers.redis_always(stack, program), "BGREWRITEAOF"
        for server, _ in compared.values():
            fill(server, LOADS["set-pipelined"]._replace(keys=arguments.keys))
            servers.wait_for_files(server)
        rounds = take_turns(lambda name: measure(*compared[name], arguments), compared, arguments.rounds, alternate=False)
    rows = {name: medians(runs) for name, runs in rounds.items()}
    print_figures("Medians of the rounds: without snapshots, and during them", rows)
    append("checkpoints", command_line("checkpoints"), **vars(arguments), rows=rows)
