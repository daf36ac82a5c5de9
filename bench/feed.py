"""Writes a second on three nodes without a feed, with one that covers other keys, and with one that records them all."""

import argparse
import contextlib
import json
import statistics
import sys

from harness import BINARY, Cluster
from loads import output_of
from record import append, command_line
from tables import print_table

# The command, the number of clients and the depth of their pipelines.
LOADS = {
    "SET": ("SET user:{key} {value}", 50, 1),
    "SET, pipelines of 16": ("SET user:{key} {value}", 50, 16),
    "HSET, small hashes": ("HSET user:h:{key} name {value} mail {key}", 50, 1),
    "HSET, small hashes, pipelines of 16": ("HSET user:h:{key} name {value} mail {key}", 50, 16),
    "HSET, one large hash": ("HSET user:all {key} {value}", 50, 1),
}
PREFIXES = {"no feed": None, "other keys": "order:", "recorded": "user:"}


def rate_of(cluster: Cluster, load: tuple[str, int, int], prefix: str | None, seconds: float) -> float:
    leader = cluster.leader()
    admin = leader.client()
    if prefix is not None:
        admin.execute_command("FEED", "CREATE", "changes", "PREFIX", prefix)
    command, clients, pipeline = load
    report = json.loads(output_of(BINARY, "bench", "--json", "--url", f"redis://127.0.0.1:{leader.resp_port}", "--timeout", "30s", "--keys", 100_000,
                                  "--value-bytes", 64, "--command", command, "--clients", clients, "--pipeline", pipeline,
                                  "--duration", f"{seconds * 1000:.0f}ms"))
    if prefix == "user:" and admin.xlen("changes") == 0:
        sys.exit("the feed has recorded nothing")
    admin.execute_command("FEED", "DROP", "changes")
    return float(report["per_second"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement")
    arguments = parser.parse_args()
    results: dict[str, dict[str, float]] = {}
    for name, load in LOADS.items():
        with contextlib.closing(Cluster(3)) as cluster:
            rate_of(cluster.start(), load, None, arguments.seconds)  # creates the keys
            rounds = [{case: rate_of(cluster, load, prefix, arguments.seconds) for case, prefix in PREFIXES.items()} for _ in range(arguments.rounds)]
        results[name] = {"per_s": statistics.median(one["no feed"] for one in rounds)} | {
            case: statistics.median(one[case] / one["no feed"] for one in rounds) for case in ("other keys", "recorded")}
    print_table("Medians over the rounds, as ratios to the rate without a feed", [["", "no feed, per s", "feed of other keys", "recorded"]] + [
        [name, f"{one['per_s']:,.0f}", f"{one['other keys']:.2f}", f"{one['recorded']:.2f}"] for name, one in results.items()])
    append("feed", command_line("feed"), rounds=arguments.rounds, seconds=arguments.seconds, loads=results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
