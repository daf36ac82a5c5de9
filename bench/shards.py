"""What predicts how a sharded cluster scales: memory for each node, processor time for each request, and the price of a transaction across groups."""

import argparse
import concurrent.futures
import contextlib
import csv
import json
import pathlib
import socket
import statistics
import sys

from harness import BINARY, Cluster, Node, free_ports, wait_until
from loads import output_of
from record import append, command_line
from servers import processor_seconds
from tables import print_table

# Clusters that run at the same time, and the nodes and data groups of each. Each group has three copies. Three small clusters are perfect
# scaling, and share this machine's cores, caches and disk as the large one must.
SMALL, THREE_SMALL, LARGE = "3 nodes, 3 groups", "three such clusters", "9 nodes, 9 groups"
SHAPES = {"3 nodes, not sharded": (1, 3, 0), SMALL: (1, 3, 3), THREE_SMALL: (3, 3, 3), LARGE: (1, 9, 9)}
DIRECT_LOADS = {"SET": ("set", 1), "SET, pipelines of 16": ("set", 16), "GET": ("get", 1)}
# The command, the length of a pipeline, and the order that the client asks for. Each ONCE has a new name, so none is a repetition.
PLAIN_LOADS = {
    "GET": ("GET {key}", 1, "STRICT"),
    "SET": ("SET {key} {value}", 1, "STRICT"),
    "SET, pipelines of 16": ("SET {key} {value}", 16, "STRICT"),
    "SET, pipelines of 16, order within groups": ("SET {key} {value}", 16, "GROUP"),
    "GET, pipelines of 16": ("GET {key}", 16, "STRICT"),
    "MGET of 10 keys": ("MGET" + " {key}" * 10, 1, "STRICT"),
    "MGET of the same two keys": ("MGET b c", 1, "STRICT"),
    "SET under ONCE": ("ONCE {number:1000000000000} 1 SET {key} {value}", 1, "STRICT"),
}
Figures = dict[str, float]


def started(stack: contextlib.ExitStack, nodes: int, groups: int) -> tuple[Cluster, int]:
    """The cluster, and a port for clients that route directly."""
    cluster = stack.enter_context(contextlib.closing(Cluster(nodes, shards=groups)))
    ports = free_ports(nodes)
    for node, port in zip(cluster.nodes, ports):
        node.flags = ["--cluster-port", str(port)]
    cluster.start()
    if groups:
        wait_until(lambda: all(group["leader"] == group["nodes"][0] for group in cluster[1].shard_list()["groups"]), "the preferred leaders")
    return cluster, ports[0] if groups else cluster.leader().resp_port


def bench(node: Node, command: str, *flags: object) -> Figures:
    report = json.loads(output_of(BINARY, "bench", "--json", "--url", node.url(), "--timeout", "60s", "--value-bytes", 64, "--command", command, *flags))
    return {"per_s": report["per_second"], "p50_ms": report["latency_ms"]["p50"]}


def resident_mib(node: Node) -> float:
    assert node.process is not None
    return int(pathlib.Path(f"/proc/{node.process.pid}/statm").read_text().split()[1]) * 4096 / 2**20


def microseconds_a_request(clusters: list[tuple[Cluster, int]], load: tuple[str, int], arguments: argparse.Namespace) -> float:
    """Every three nodes get a load generator."""
    command, pipeline = load
    requests: int = arguments.requests * (1 if pipeline == 1 else 4)

    def spent() -> float:
        return sum(processor_seconds(node.process.pid) for cluster, _ in clusters for node in cluster.nodes if node.process is not None)

    def generate(target: tuple[Cluster, int]) -> None:
        cluster, port = target
        text = output_of("redis-benchmark", *(["--cluster"] if cluster.shards else []), "--csv", "-h", "127.0.0.1", "-p", port, "-t", command,
                         "-n", requests, "-c", 3 * arguments.clients_a_node, "-P", pipeline, "-r", 100_000, "-d", 64)
        if "rps" not in next(csv.DictReader(text.splitlines()[-2:])):
            sys.exit(f"redis-benchmark has printed no result: {text}")

    targets = [one for one in clusters for _ in range(len(one[0].nodes) // 3)]
    before = spent()
    with concurrent.futures.ThreadPoolExecutor(len(targets)) as pool:
        list(pool.map(generate, targets))
    return (spent() - before) / (requests * len(targets)) * 1e6


def processor_times(arguments: argparse.Namespace) -> dict[str, Figures]:
    rounds: dict[tuple[str, str], list[float]] = {}
    for _ in range(arguments.rounds):
        for shape, (count, nodes, groups) in SHAPES.items():  # one at a time, because idle nodes take processor time too
            with contextlib.ExitStack() as stack:
                clusters = [started(stack, nodes, groups) for _ in range(count)]
                for name, load in DIRECT_LOADS.items():
                    rounds.setdefault((name, shape), []).append(microseconds_a_request(clusters, load, arguments))

    def ratio(name: str, peer: str) -> float:
        return statistics.median(b / a for a, b in zip(rounds[name, peer], rounds[name, LARGE]))

    return {name: {shape: statistics.median(rounds[name, shape]) for shape in SHAPES}
            | {"9 ÷ 3": ratio(name, SMALL), "9 ÷ three times 3": ratio(name, THREE_SMALL)} for name in DIRECT_LOADS}


def leader_times(arguments: argparse.Namespace) -> dict[str, Figures]:
    """The price of routing alone: one data group has all slots, and its leader has all clients."""
    with contextlib.ExitStack() as stack:
        whole, sharded = started(stack, 3, 0)[0], started(stack, 3, 1)[0]
        leaders = whole.leader(), sharded[sharded[1].shard_list()["groups"][0]["leader"]]

        def microseconds(node: Node, command: str, pipeline: int) -> float:
            assert node.process is not None
            requests: int = arguments.requests * (1 if pipeline == 1 else 4)
            before = processor_seconds(node.process.pid)
            output_of("redis-benchmark", "-q", "-h", "127.0.0.1", "-p", node.resp_port, "-t", command, "-n", requests,
                      "-c", arguments.clients_a_node, "-P", pipeline, "-r", 100_000, "-d", 64)
            return (processor_seconds(node.process.pid) - before) / requests * 1e6

        times = {name: [[microseconds(node, *load) for node in leaders] for _ in range(arguments.rounds)] for name, load in DIRECT_LOADS.items()}
    return {name: {"not sharded": statistics.median(a for a, _ in both), "one data group": statistics.median(b for _, b in both),
                   "ratio": statistics.median(b / a for a, b in both)} for name, both in times.items()}


def memory(keys: int) -> Figures:
    """The mean resident memory of a node."""
    figures = {}
    for shape in SMALL, LARGE:
        _, nodes, groups = SHAPES[shape]
        with contextlib.ExitStack() as stack:
            cluster, port = started(stack, nodes, groups)
            output_of("redis-benchmark", "--cluster", "-q", "-h", "127.0.0.1", "-p", port, "-t", "set", "-n", keys, "-c", nodes, "-P", 128,
                      "-r", 10**9, "-d", 1000)
            figures[shape] = statistics.mean(resident_mib(node) for node in cluster.nodes)
    return figures


def beside_lost_group(cluster: Cluster, rounds: int, duration: tuple[str, str]) -> list[tuple[float, float]]:
    """Kills the majority of a group, but not that of the first one, which has the key b."""
    healthy, *others = cluster[1].shard_list()["groups"]
    lost = next(group for group in others if len(set(group["members"]) - set(healthy["members"])) >= 2)
    for number in sorted(set(lost["members"]) - set(healthy["members"]))[:2]:
        cluster[number].kill()
    node = cluster[healthy["leader"]]
    wait_until(lambda: any(group["leader"] is None for group in node.shard_list()["groups"]), "the loss of the group")

    def disturbed() -> float:
        with contextlib.ExitStack() as stack:
            for request in (b"MGET a b c d\r\n", b"MSET a x b x c x d x\r\n", b"DBSIZE\r\n") * 10:
                stack.enter_context(socket.create_connection(("127.0.0.1", node.resp_port))).sendall(request)
            figures = bench(node, "GET b", *duration)
        return figures["per_s"]

    # Requests outlast their connections, so the quiet rounds come first.
    quiet = [bench(node, "GET b", *duration)["per_s"] for _ in range(rounds)]
    return [(rate, disturbed()) for rate in quiet]


def plain_clients(arguments: argparse.Namespace) -> dict[str, Figures]:
    """Each pair in the same round. With four groups, the tag b is in the first and c in the second."""
    duration = ("--duration", f"{arguments.seconds * 1000:.0f}ms")
    with contextlib.ExitStack() as stack:
        sharded, _ = started(stack, 6, 4)
        whole, _ = started(stack, 3, 0)
        pairs: dict[str, list[tuple[float, float]]] = {}
        leaders = [group["leader"] for group in sharded[1].shard_list()["groups"][:2]]
        places = {"the leader of the first group": leaders[0], "the leader of the second": leaders[1],
                  "another node": min(set(range(1, 7)) - set(leaders))}
        for cluster in whole, sharded:
            bench(cluster.leader(), "SET {key} {value}", "--distribution", "sequential", "--requests", 100_000, "--pipeline", 16)
            cluster.leader().client().mset({"b": "x", "c": "x"})
        for seed in range(1, arguments.rounds + 1):
            for place, number in places.items():
                within, across = (bench(sharded[number], f"MULTI; INCR {{{{b}}{{key}}; INCR {{{{{tag}}}{{key}}; EXEC", "--clients", 1, *duration)["p50_ms"]
                                  for tag in "bc")
                pairs.setdefault(f"ms of a transaction at {place}: in the first group, in both", []).append((within, across))
            for name, (command, pipeline, order) in PLAIN_LOADS.items():
                sharded[1].client().execute_command("COTERIE", "SETLIMITS", "default", "ORDER", order)
                rates = [bench(node, command, "--pipeline", pipeline, "--seed", seed, *duration)["per_s"] for node in (whole.leader(), sharded[1])]
                pairs.setdefault(f"{name} a second at one node: not sharded, 4 groups on 6 nodes", []).append((rates[0], rates[1]))
        pairs["GET a second in a healthy group: alone, while clients ask for a lost group"] = beside_lost_group(sharded, arguments.rounds, duration)
    return {name: {"first": statistics.median(a for a, _ in both), "second": statistics.median(b for _, b in both),
                   "ratio": statistics.median(b / a for a, b in both)} for name, both in pairs.items()}


def show(title: str, rows: dict[str, Figures]) -> None:
    columns = list(next(iter(rows.values())))
    print_table(title, [["", *columns]] + [[name, *(f"{one[column]:,.2f}" for column in columns)] for name, one in rows.items()])


def main() -> int:
    parts = ("processor", "leader", "plain", "memory")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement with plain clients")
    parser.add_argument("--requests", type=int, default=40_000, help="for every three nodes, for the processor time; four times as many in pipelines")
    parser.add_argument("--clients-a-node", type=int, default=50, help="for the processor time: a larger cluster is built for more clients")
    parser.add_argument("--keys", type=int, default=500_000, help="of 1,000 bytes, for the memory")
    arguments = parser.parse_args()
    results: dict[str, dict[str, Figures]] = {}
    if "processor" in arguments.only:
        results["processor"] = processor_times(arguments)
        show("Microseconds of processor time of all nodes for one request of a client that routes directly", results["processor"])
    if "leader" in arguments.only:
        results["leader"] = leader_times(arguments)
        show("Microseconds of the leader's processor time for one request", results["leader"])
    if "plain" in arguments.only:
        results["plain"] = plain_clients(arguments)
        show("Plain clients", results["plain"])
    if "memory" in arguments.only:
        small, large = memory(arguments.keys).values()
        results["memory"] = {"MiB": {"3 nodes": small, "9 nodes": large, "9 ÷ 3": large / small}}
        show("Resident memory of a node, with three copies", results["memory"])
    append("shards", command_line("shards"), rounds=arguments.rounds, seconds=arguments.seconds, **results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
