"""Writes a second on three nodes without a feed, with one that covers other keys, and with one that records them all."""

import statistics
import sys

import servers
from harness import Cluster
from loads import LOADS, Load, coterie_bench, lasting
from record import append, command_line
from runner import median_ratio, parser_for, take_turns
from tables import print_figures

ROWS = ["user-set", "user-set-pipelined", "user-hset", "user-hset-pipelined", "user-hset-large"]
PREFIXES = {"no feed": None, "other keys": "order:", "recorded": "user:"}


def rate_of(cluster: Cluster, load: Load, prefix: str | None, seconds: float) -> float:
    leader = cluster.leader()
    admin = leader.client()
    if prefix is not None:
        admin.execute_command("FEED", "CREATE", "changes", "PREFIX", prefix)
    rate = coterie_bench(leader.url(), load, *lasting(seconds))["per_s"]
    if prefix == "user:" and admin.xlen("changes") == 0:
        sys.exit("the feed has recorded nothing")
    admin.execute_command("FEED", "DROP", "changes")
    return rate


def compare(load: Load, rounds: int, seconds: float) -> dict[str, float]:
    with servers.started() as cluster:
        rate_of(cluster, load, None, seconds)  # creates the keys
        rates = take_turns(lambda case: rate_of(cluster, load, PREFIXES[case], seconds), PREFIXES, rounds, alternate=False)
    without = rates.pop("no feed")
    return {"per_s": statistics.median(without)} | {case: median_ratio(each, without) for case, each in rates.items()}


def main() -> None:
    arguments = parser_for("feed", __doc__, rounds=5, seconds=2).parse_args()
    results = {LOADS[row].title: compare(LOADS[row], arguments.rounds, arguments.seconds) for row in ROWS}
    print_figures("The rate without a feed, and the rates with one as ratios to it", results)
    append("feed", command_line("feed"), rounds=arguments.rounds, seconds=arguments.seconds, loads=results)
