"""Sharded clusters: what predicts how they scale (`shards`), and what many groups cost (`groups`)."""

import argparse
import concurrent.futures
import contextlib
import re
import socket
import statistics
import time

import servers
from loads import LOADS, Figures, Load, coterie_bench, lasting, output_of, redis_benchmark
from harness import Cluster, Node, metrics, open_cluster_ports, wait_until
from record import append, command_line
from runner import median_ratio, medians, parser_for, take_turns
from servers import cluster_seconds, processor_seconds, resident_bytes_of
from tables import print_figures

# Clusters that run at the same time, and the nodes and data groups of each. Each group has three copies. Three small clusters are perfect
# scaling, and share this machine's cores, caches and disk as the large one must.
SMALL, THREE_SMALL, LARGE = "3 nodes, 3 groups", "three such clusters", "9 nodes, 9 groups"
SHAPES = {"3 nodes, not sharded": (1, 3, 0), SMALL: (1, 3, 3), THREE_SMALL: (3, 3, 3), LARGE: (1, 9, 9)}
GROUPS = {"not sharded": 0, "1 data group": 1, "12 data groups": 12}
DIRECT_LOADS = [LOADS[name] for name in ("set", "set-pipelined", "get")]
PLAIN_LOADS = [LOADS[name] for name in ("get", "set", "set-pipelined", "set-group-order", "get-pipelined", "mget", "mget-same", "once")]


def started(stack: contextlib.ExitStack, nodes: int, groups: int) -> tuple[Cluster, int]:
    """The cluster, and a port for clients that route directly."""
    cluster = servers.new_cluster(stack, nodes=nodes, shards=groups)
    ports = open_cluster_ports(cluster)
    cluster.start()
    return cluster, ports[0] if groups else cluster.leader().resp_port


def first_leader(cluster: Cluster) -> Node:
    """Of the first data group, or of a cluster without shards."""
    return cluster[cluster[1].shard_list()["groups"][0]["leader"]] if cluster.shards else cluster.leader()


def requests_of(load: Load, arguments: argparse.Namespace) -> int:
    return int(arguments.requests) * (1 if load.pipeline == 1 else 4)


def of_pair(names: tuple[str, str], first: list[float], second: list[float]) -> Figures:
    return {names[0]: statistics.median(first), names[1]: statistics.median(second), "ratio": median_ratio(second, first)}


def microseconds_a_request(clusters: dict[Cluster, int], load: Load, arguments: argparse.Namespace) -> float:
    """Every three nodes get a load generator."""
    requests = requests_of(load, arguments)

    def generate(cluster: Cluster) -> None:
        redis_benchmark(clusters[cluster], load._replace(clients=3 * arguments.clients_a_node), requests, *(["--cluster"] if cluster.shards else []))

    targets = [cluster for cluster in clusters for _ in range(len(cluster.nodes) // 3)]
    before = cluster_seconds(*clusters)
    with concurrent.futures.ThreadPoolExecutor(len(targets)) as pool:
        list(pool.map(generate, targets))
    return (cluster_seconds(*clusters) - before) / (requests * len(targets)) * 1e6


def processor_times(arguments: argparse.Namespace) -> dict[str, Figures]:
    def turn(shape: str) -> Figures:
        """One shape runs at a time, because idle nodes take processor time too."""
        count, nodes, groups = SHAPES[shape]
        with contextlib.ExitStack() as stack:
            clusters = dict(started(stack, nodes, groups) for _ in range(count))
            times = {load.title: microseconds_a_request(clusters, load, arguments) for load in DIRECT_LOADS}
        return times

    rounds = take_turns(turn, SHAPES, arguments.rounds, alternate=False)
    results = {}
    for load in DIRECT_LOADS:
        times = {shape: [run[load.title] for run in runs] for shape, runs in rounds.items()}
        results[load.title] = {shape: statistics.median(each) for shape, each in times.items()} | {
            "9 ÷ 3": median_ratio(times[LARGE], times[SMALL]), "9 ÷ three times 3": median_ratio(times[LARGE], times[THREE_SMALL])}
    return results


def leader_times(arguments: argparse.Namespace) -> dict[str, Figures]:
    """The price of routing alone: one data group has all slots, and its leader has all clients."""
    def microseconds(node: Node, load: Load) -> float:
        requests, before = requests_of(load, arguments), processor_seconds(node.process.pid)
        redis_benchmark(node.resp_port, load._replace(clients=arguments.clients_a_node), requests)
        return (processor_seconds(node.process.pid) - before) / requests * 1e6

    results = {}
    with contextlib.ExitStack() as stack:
        leaders = [first_leader(started(stack, 3, groups)[0]) for groups in (0, 1)]
        for load in DIRECT_LOADS:
            times = take_turns(lambda node: microseconds(node, load), leaders, arguments.rounds, alternate=False)
            results[load.title] = of_pair(("not sharded", "one data group"), *times.values())
    return results


def memory(arguments: argparse.Namespace) -> dict[str, Figures]:
    sizes = []
    for shape in SMALL, LARGE:
        _, nodes, groups = SHAPES[shape]
        with contextlib.ExitStack() as stack:
            cluster, port = started(stack, nodes, groups)
            redis_benchmark(port, LOADS["set"]._replace(clients=nodes, pipeline=128, keys=10**9, value_bytes=1000), arguments.keys, "--cluster")
            sizes.append(statistics.mean(resident_bytes_of(node.process.pid) / 2**20 for node in cluster.nodes))
    small, large = sizes
    return {"MiB": {"3 nodes": small, "9 nodes": large, "9 ÷ 3": large / small}}


def beside_lost_group(cluster: Cluster, rounds: int, duration: tuple[str, str]) -> tuple[list[float], list[float]]:
    """Kills the majority of a group, but not that of the first one, which has the key b."""
    healthy, *others = cluster[1].shard_list()["groups"]
    lost = next(group for group in others if len(set(group["members"]) - set(healthy["members"])) >= 2)
    for number in sorted(set(lost["members"]) - set(healthy["members"]))[:2]:
        cluster[number].kill()
    node = cluster[healthy["leader"]]
    wait_until(lambda: any(group["leader"] is None for group in node.shard_list()["groups"]), "the loss of the group")

    def rate() -> float:
        return coterie_bench(node.url(), Load("one key", ["GET b"]), *duration)["per_s"]

    def disturbed() -> float:
        with contextlib.ExitStack() as stack:
            for request in (b"MGET a b c d\r\n", b"MSET a x b x c x d x\r\n", b"DBSIZE\r\n") * 10:
                stack.enter_context(socket.create_connection(("127.0.0.1", node.resp_port))).sendall(request)
            per_s = rate()
        return per_s

    # Requests outlast their connections, so the quiet rounds come first.
    return [rate() for _ in range(rounds)], [disturbed() for _ in range(rounds)]


def plain_clients(arguments: argparse.Namespace) -> dict[str, Figures]:
    """Each pair in the same round. With four groups, the tag b is in the first and c in the second."""
    duration = lasting(arguments.seconds)
    pairs: dict[str, tuple[list[float], list[float]]] = {}

    def add_pair(name: str, values: list[float]) -> None:
        for side, value in zip(pairs.setdefault(name, ([], [])), values):
            side.append(value)

    transactions = [Load("a transaction", [f"MULTI; INCR {{{{b}}{{key}}; INCR {{{{{tag}}}{{key}}; EXEC"], clients=1) for tag in "bc"]
    with contextlib.ExitStack() as stack:
        sharded, _ = started(stack, 6, 4)
        whole, _ = started(stack, 3, 0)
        leaders = [group["leader"] for group in sharded[1].shard_list()["groups"][:2]]
        places = {"the leader of the first group": leaders[0], "the leader of the second": leaders[1],
                  "another node": min(set(range(1, 7)) - set(leaders))}
        for cluster in whole, sharded:
            coterie_bench(cluster.leader().url(), LOADS["set-pipelined"], "--distribution", "sequential", "--requests", 100_000)
            cluster.leader().client().mset({"b": "x", "c": "x"})
        for seed in range(1, arguments.rounds + 1):
            for place, number in places.items():
                add_pair(f"ms of a transaction at {place}: in the first group, in both",
                         [coterie_bench(sharded[number].url(), load, *duration)["p50_ms"] for load in transactions])
            for load in PLAIN_LOADS:
                sharded[1].client().execute_command("COTERIE", "SETLIMITS", "default", "ORDER", load.order)
                add_pair(f"{load.title} a second at one node: not sharded, 4 groups on 6 nodes",
                         [coterie_bench(node.url(), load, "--seed", seed, *duration)["per_s"] for node in (whole.leader(), sharded[1])])
        pairs["GET a second in a healthy group: alone, while clients ask for a lost group"] = beside_lost_group(sharded, arguments.rounds, duration)
    return {name: of_pair(("first", "second"), *both) for name, both in pairs.items()}


def main() -> None:
    """Memory for each node, processor time for each request, and the price of a transaction across groups."""
    parts = {"processor": (processor_times, "Microseconds of processor time of all nodes for one request of a client that routes directly"),
             "leader": (leader_times, "Microseconds of the leader's processor time for one request"),
             "plain": (plain_clients, "Plain clients"),
             "memory": (memory, "Mean resident memory of a node, with three copies")}
    parser = parser_for("shards", main.__doc__, rounds=5, seconds=2, parts=parts)
    parser.add_argument("--requests", type=int, default=40_000, help="for every three nodes, for the processor time; four times as many in pipelines")
    parser.add_argument("--clients-a-node", type=int, default=50, help="for the processor time: a larger cluster is built for more clients")
    parser.add_argument("--keys", type=int, default=500_000, help="of 1,000 bytes, for the memory")
    arguments = parser.parse_args()
    results = {}
    for name, (measure, title) in parts.items():
        if name in arguments.only:
            results[name] = measure(arguments)
            print_figures(title, results[name])
    append("shards", command_line("shards"), rounds=arguments.rounds, seconds=arguments.seconds, **results)


def syncs(cluster: Cluster) -> float:
    return float(sum(metrics(node)["sync_duration_seconds_count"] for node in cluster.nodes))


def peer_bytes(cluster: Cluster) -> int:
    """What the open links between the nodes have carried, without the headers of TCP and IP."""
    ports = " or ".join(f"sport = :{node.peer_port}" for node in cluster.nodes)
    return sum(map(int, re.findall(r"bytes_(?:received|acked):(\d+)", output_of("ss", "-tinH", ports))))


def under_load(groups: int, arguments: argparse.Namespace) -> Figures:
    """All clients are at the leader of the first group. The first round does not count, because the logs grow in it."""
    rounds = []
    with servers.started(shards=groups) as cluster:
        node = first_leader(cluster)
        for _ in range(arguments.rounds + 1):
            syncs_before, seconds_before = syncs(cluster), cluster_seconds(cluster)
            rate = redis_benchmark(node.resp_port, LOADS["set"]._replace(clients=arguments.clients), arguments.requests)["per_s"]
            rounds.append({"processor µs for a SET": (cluster_seconds(cluster) - seconds_before) / arguments.requests * 1e6,
                           "syncs for 1,000 SETs": (syncs(cluster) - syncs_before) / arguments.requests * 1e3, "SETs a second": rate})
    return medians(rounds[1:])


def while_idle(groups: int, seconds: float) -> Figures:
    with servers.started() as cluster:
        cluster.shard("add", groups).check_returncode()
        cluster.wait_settled()
        time.sleep(seconds)  # the groups come to rest
        bytes_before, seconds_before = peer_bytes(cluster), cluster_seconds(cluster)
        time.sleep(seconds)
        return {"kB a second, all links": (peer_bytes(cluster) - bytes_before) / seconds / 1e3,
                "% of a core for a node": (cluster_seconds(cluster) - seconds_before) / seconds / len(cluster.nodes) * 100,
                "MB on the fullest disk": max(int(output_of("du", "-sB1", node.data).split()[0]) for node in cluster.nodes) / 1e6}


def many_groups() -> None:
    """On three nodes: syncs and processor time for a SET, and traffic, processor time and disk space while the groups are idle."""
    parser = parser_for("groups", many_groups.__doc__, rounds=5, parts=("load", "idle"))
    parser.add_argument("--requests", type=int, default=30_000, help="in each round")
    parser.add_argument("--clients", type=int, default=50)
    parser.add_argument("--idle-groups", type=int, default=64)
    parser.add_argument("--idle-seconds", type=float, default=10)
    arguments = parser.parse_args()
    results: dict[str, dict[str, Figures]] = {}
    if "load" in arguments.only:
        load = results["load"] = {shape: under_load(groups, arguments) for shape, groups in GROUPS.items()}
        _, one, twelve = load.values()
        load["12 ÷ 1"] = {name: twelve[name] / one[name] for name in one}
        print_figures(f"{arguments.clients} plain clients, summed over three nodes", load)
    if "idle" in arguments.only:
        results["idle"] = {f"{arguments.idle_groups} data groups": while_idle(arguments.idle_groups, arguments.idle_seconds)}
        print_figures("Without clients", results["idle"])
    append("groups", command_line("groups"), rounds=arguments.rounds, **results)
