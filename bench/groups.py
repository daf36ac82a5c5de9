"""What many groups cost on three nodes: syncs and processor time for a SET, and traffic, processor time and disk space while they are idle."""

import argparse
import contextlib
import re
import statistics
import sys
import threading

from harness import Cluster
from loads import output_of
from metrics_page import metrics
from record import append, command_line
from servers import processor_seconds
from shards import Figures, show

SHAPES = {"not sharded": 0, "1 data group": 1, "12 data groups": 12}


def spent_seconds(cluster: Cluster) -> float:
    return sum(processor_seconds(node.process.pid) for node in cluster.nodes if node.process is not None)


def syncs(cluster: Cluster) -> float:
    return float(sum(metrics(node)["sync_duration_seconds_count"] for node in cluster.nodes))


def peer_bytes(cluster: Cluster) -> int:
    """What the open links between the nodes have carried, without the headers of TCP and IP."""
    ports = " or ".join(f"sport = :{node.peer_port}" for node in cluster.nodes)
    return sum(map(int, re.findall(r"bytes_(?:received|acked):(\d+)", output_of("ss", "-tinH", ports))))


def under_load(groups: int, arguments: argparse.Namespace) -> Figures:
    """All clients are at the leader of the first group. The first round does not count, because the logs grow in it."""
    with contextlib.closing(Cluster(3, shards=groups)) as cluster:
        cluster.start()
        node = cluster[cluster[1].shard_list()["groups"][0]["leader"]] if groups else cluster.leader()
        rounds = []
        for _ in range(arguments.rounds + 1):
            syncs_before, seconds_before = syncs(cluster), spent_seconds(cluster)
            table = output_of("redis-benchmark", "--csv", "-h", "127.0.0.1", "-p", node.resp_port, "-t", "set", "-n", arguments.requests,
                              "-c", arguments.clients, "-r", 100_000, "-d", 64)
            rounds.append({"processor µs for a SET": (spent_seconds(cluster) - seconds_before) / arguments.requests * 1e6,
                           "syncs for 1,000 SETs": (syncs(cluster) - syncs_before) / arguments.requests * 1e3,
                           "SETs a second": float(table.splitlines()[-1].split('"')[3])})
    return {name: statistics.median(one[name] for one in rounds[1:]) for name in rounds[0]}


def while_idle(groups: int, seconds: float) -> Figures:
    with contextlib.closing(Cluster(3)) as cluster:
        cluster.start().shard("add", groups).check_returncode()
        cluster.wait_settled()
        threading.Event().wait(seconds)  # the groups come to rest
        bytes_before, seconds_before = peer_bytes(cluster), spent_seconds(cluster)
        threading.Event().wait(seconds)
        return {"kB a second, all links": (peer_bytes(cluster) - bytes_before) / seconds / 1e3,
                "% of a core for a node": (spent_seconds(cluster) - seconds_before) / seconds / len(cluster.nodes) * 100,
                "MB on the fullest disk": max(int(output_of("du", "-sB1", node.data).split()[0]) for node in cluster.nodes) / 1e6}


def main() -> int:
    parts = ("load", "idle")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=30_000, help="in each round")
    parser.add_argument("--clients", type=int, default=50)
    parser.add_argument("--idle-groups", type=int, default=64)
    parser.add_argument("--idle-seconds", type=float, default=10)
    arguments = parser.parse_args()
    results: dict[str, dict[str, Figures]] = {}
    if "load" in arguments.only:
        load = results["load"] = {shape: under_load(groups, arguments) for shape, groups in SHAPES.items()}
        _, one, twelve = load.values()
        load["12 ÷ 1"] = {name: twelve[name] / one[name] for name in one}
        show(f"{arguments.clients} plain clients, summed over three nodes", load)
    if "idle" in arguments.only:
        results["idle"] = {f"{arguments.idle_groups} data groups": while_idle(arguments.idle_groups, arguments.idle_seconds)}
        show("Without clients", results["idle"])
    append("groups", command_line("groups"), rounds=arguments.rounds, **results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
