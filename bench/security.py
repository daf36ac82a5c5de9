"""What security costs: the request rate with TLS, with encryption at rest and as a user with key patterns, over the rate without.

The servers take turns, and a ratio is the median of the rounds' ratios. Connections are opened before the clock starts, and stay open.
"""

import argparse
import dataclasses
import pathlib
import secrets
import statistics
import sys
import tempfile
from contextlib import ExitStack
from typing import NamedTuple

import redis

import servers
from loads import Load, fill, measure
from record import append, command_line
from tables import print_table

ROWS = {
    "set": ("SET", Load("SET", 50)),
    "set-pipelined": ("SET, pipelines of 16", Load("SET", 50, 16)),
    "get": ("GET", Load("GET", 50)),
    "get-pipelined": ("GET, pipelines of 16", Load("GET", 50, 16)),
}
# The pattern that matches comes last.
USER_RULES = ["on", ">secret", "~session:*", "%R~config:*", "~queue:*:jobs", "~key:*", "+@read", "+@write"]


class Comparison(NamedTuple):
    title: str
    baseline: str


COMPARISONS = {
    "tls": Comparison("TLS", "coterie"),
    "redis-tls": Comparison("TLS, redis-server", "redis"),
    "encrypted": Comparison("encryption at rest", "coterie"),
    "user": Comparison("user with key patterns", "coterie"),
}
Rates = dict[str, list[float]]  # of a row: by server, one for each round


def start_servers(stack: ExitStack) -> dict[str, servers.Server]:
    """In the order of their turns, each near its baseline."""
    tls, certificates = servers.coterie_with_tls(stack)

    plain = servers.coterie(stack)
    with redis.Redis("127.0.0.1", plain.leader_port()) as client:
        client.execute_command("ACL", "SETUSER", "app", *USER_RULES)
    user = dataclasses.replace(plain, login="app:secret@")

    key = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())) / "key"
    key.touch(0o600)
    key.write_text(secrets.token_hex(32))
    encrypted = servers.coterie(stack, flags=["--encryption-key-file", str(key)])

    redis_plain, redis_tls = servers.redis_with_tls(stack, certificates)
    for server in (tls, plain, encrypted, redis_plain):
        fill(server)
    return {"tls": tls, "coterie": plain, "user": user, "encrypted": encrypted, "redis": redis_plain, "redis-tls": redis_tls}


def take_turns(all_servers: dict[str, servers.Server], arguments: argparse.Namespace) -> dict[str, Rates]:
    names = list(all_servers)
    results: dict[str, Rates] = {row: {} for row in arguments.rows}
    for number in range(arguments.rounds):
        print(f"round {number + 1} of {arguments.rounds}", file=sys.stderr)
        for row, rates in results.items():
            load = ROWS[row][1]
            for name in names:
                if name != "encrypted" or load.command == "SET":  # reads do not touch the disk
                    rates.setdefault(name, []).append(measure(all_servers[name], load, arguments.seconds)["per_s"])
        names.reverse()
    return results


def summarize(rates: Rates) -> dict[str, dict[str, float]]:
    summary: dict[str, dict[str, float]] = {name: {"per_s": round(statistics.median(rounds))} for name, rounds in rates.items()}
    for name in COMPARISONS.keys() & rates.keys():
        ratios = [rate / baseline for rate, baseline in zip(rates[name], rates[COMPARISONS[name].baseline])]
        summary[name] |= {"ratio": round(statistics.median(ratios), 3), "ratio_min": round(min(ratios), 3), "ratio_max": round(max(ratios), 3)}
    return summary


def missed_goals(load: Load, summary: dict[str, dict[str, float]]) -> str:
    goals = {"tls": max(summary["redis-tls"]["ratio"], 0.8 if load.pipeline > 1 else 0), "encrypted": 0.9, "user": 0.95}
    missed = [f"{name} < {least:.2f}" for name, least in goals.items() if name in summary and summary[name]["ratio"] < least]
    return "missed: " + ", ".join(missed) if missed else "met"


def print_results(results: dict[str, dict[str, dict[str, float]]]) -> None:
    def ratio(figures: dict[str, float] | None) -> str:
        return "{ratio:.2f} ({ratio_min:.2f} to {ratio_max:.2f})".format(**figures) if figures else "-"

    print_table("Rate over the rate without, for 50 clients: median (lowest to highest round)", [
        ["", *(one.title for one in COMPARISONS.values()), "goals"],
        *([ROWS[row][0], *(ratio(summary.get(name)) for name in COMPARISONS), missed_goals(ROWS[row][1], summary)] for row, summary in results.items())])
    names = ["coterie", "tls", "encrypted", "user", "redis", "redis-tls"]
    print_table("Thousands of requests a second", [
        ["", *names],
        *([ROWS[row][0], *(f"{summary[name]['per_s'] / 1000:.1f}" if name in summary else "-" for name in names)] for row, summary in results.items())])
    print("Coterie: three nodes, fsync always; with TLS, the links between them use it too. Redis: one redis-server without persistence.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/run security", description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1, help="for a server and a row, in each round")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS), metavar="ROW", help=", ".join(ROWS))
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds < 0.01:
        parser.error("--rounds takes 1 or more, --seconds 0.01 or more")
    with ExitStack() as stack:
        results = {row: summarize(rates) for row, rates in take_turns(start_servers(stack), arguments).items()}
    print_results(results)
    append("security", command_line("security"), rounds=arguments.rounds, seconds=arguments.seconds, rows=results)


if __name__ == "__main__":
    main()
