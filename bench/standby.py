"""A standby cluster: its first copy, its lag under a steady rate of writes, the follower's memory, and the pause of a planned switch."""

import argparse
import contextlib
import json
import statistics
import subprocess
import sys
import time

import servers
from delay_line import distant_port
from harness import BINARY, Cluster, wait_until
from loads import Figures, Load, bench_command, lasting, output_of
from record import append, command_line
from runner import medians, parser_for, within
from servers import resident_bytes_of
from tables import print_figures

# The number of data groups, and the round trip between the follower and the primary in milliseconds.
LAYOUTS = {"not sharded": (0, 0), "two groups": (2, 0), "not sharded, 80 ms apart": (0, 80), "two groups, 80 ms apart": (2, 80)}


def lags_under_load(primary: Cluster, standby: Cluster, arguments: argparse.Namespace) -> list[int]:
    writes = Load("SET of 1 kB", ["SET key:{key} {value}"], keys=arguments.keys, value_bytes=1000)
    command = bench_command(primary.leader().url(), writes, "--rate", arguments.rate, *lasting(arguments.seconds))
    client, lags = standby[1].client(), []
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as load:
        while load.poll() is None:
            lags.append(client.info("persistence")["standby_lag_ms"])
            time.sleep(0.037)  # out of step with the rounds
    if load.returncode != 0:
        sys.exit("the load has failed")
    return lags


def one_round(primary: Cluster, standby: Cluster, primary_url: str, arguments: argparse.Namespace) -> Figures:
    """Ends with the roles exchanged."""
    clusters = ["--from", primary_url, "--url", standby[1].url()]
    old_until, began = standby[1].status()["standby"]["until_ms"], time.monotonic()
    with subprocess.Popen([BINARY, "standby", "follow", *clusters], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as follower:
        try:
            wait_until(lambda: standby[1].status()["standby"]["until_ms"] > old_until, "the follower to catch up", 600)
            start_s = time.monotonic() - began
            wait_until(lambda: standby[1].client().info("persistence")["standby_lag_ms"] < 1_000, "the usual lag", 60)
            lags = lags_under_load(primary, standby, arguments)
            memory = resident_bytes_of(follower.pid) / resident_bytes_of(primary[1].process.pid)
            pause_ms = json.loads(output_of(BINARY, "standby", "switch", "--json", *clusters))["pause_ms"]
        finally:
            follower.terminate()
    return {"start_s": start_s, "lag_ms": statistics.median(lags), "lag_max_ms": max(lags), "memory": memory, "pause_ms": pause_ms}


def measure(groups: int, round_trip_ms: int, arguments: argparse.Namespace) -> Figures:
    with contextlib.ExitStack() as stack:
        east, west = (servers.new_cluster(stack, shards=groups) for _ in range(2))
        client = east.start()[1].client()
        for first in range(0, arguments.keys, 1_000):
            client.mset({f"key:{number:012}": "v" * 1_000 for number in range(first, first + 1_000)})
        output_of(BINARY, "standby", "create", "--from", east[1].url(), "--url", west.start()[1].url())
        urls = {one: f"redis://127.0.0.1:{distant_port(stack, one[1].resp_port, round_trip_ms)}" if round_trip_ms else one[1].url() for one in (east, west)}
        roles = [(west, east) if number % 2 else (east, west) for number in range(arguments.rounds)]
        rounds = [one_round(primary, standby, urls[primary], arguments) for primary, standby in roles]
    return medians(rounds) | {"first_copy_s": rounds[0]["start_s"], "start_s": medians(rounds[1:])["start_s"]}


def main() -> None:
    parser = parser_for("standby", __doc__, seconds=5)
    parser.add_argument("--rounds", type=within(int, 2), default=5)
    parser.add_argument("--keys", type=int, default=200_000, help="of 1 kB")
    parser.add_argument("--rate", type=int, default=5_000, help="writes a second")
    arguments = parser.parse_args()
    results = {name: measure(*layout, arguments) for name, layout in LAYOUTS.items()}
    print_figures("Medians over the rounds. `memory` is the follower's over a node's", results)
    append("standby", command_line("standby"), rounds=arguments.rounds, seconds=arguments.seconds, layouts=results)
