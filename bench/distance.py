"""Three nodes that are far apart, beside etcd and beside a Redis with two replicas that waits for two disks. The same delay lies between the nodes of each.

Redis takes writes only at its primary, so its clients at a follower cross that distance themselves. It has no linearizable reads.
"""

import argparse
import functools
import sys
from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import NamedTuple

import servers
from delay_line import distant_port
from harness import Cluster
from loads import Figures, Load, coterie_bench
from record import append, command_line
from tables import print_table
from throughput import Rounds, summarize

KEYS = 1000
ROWS = {"SET, 1 client at the leader": Load("SET", 1, keys=KEYS), "SET, 1 client at a follower": Load("SET", 1, at_follower=True, keys=KEYS),
        "SET, 50 clients at the leader": Load("SET", 50, keys=KEYS), "SET, 50 clients at a follower": Load("SET", 50, at_follower=True, keys=KEYS),
        "GET, 50 clients at a follower": Load("GET", 50, at_follower=True, keys=KEYS)}


class Distant(NamedTuple):
    server: servers.Server
    port_at_follower: Callable[[], int]


def with_followers(server: servers.Server) -> Distant:
    return Distant(server, lambda: min(set(server.pids) - {server.leader_port()}))


def start_servers(stack: ExitStack, round_trip_ms: float, redis_program: str) -> dict[str, Distant]:
    route = functools.partial(distant_port, stack, round_trip_ms=round_trip_ms)
    cluster = stack.enter_context(closing(Cluster(3)))
    for node in cluster.nodes:
        node.flags = ["--peer-listen", node.peer_address()]
        node.peer_port = route(node.peer_port)
        node.flags += ["--announce-peer", node.peer_address()]
    primary = servers.redis_with_replicas(stack, "WAITAOF 1 1 0", *servers.SYNC_ALWAYS, program=redis_program, route=route)
    far_from_primary = route(primary.leader_port())
    return {"coterie": with_followers(servers.of_cluster(cluster.start())), "etcd": with_followers(servers.etcd(stack, route)),
            "redis": Distant(primary, lambda: far_from_primary)}


def take_turns(columns: dict[str, Distant], load: Load, arguments: argparse.Namespace) -> Rounds:
    # A single client of WAITAOF gets only a few replies a second, whatever the distance.
    suits_redis = load.command == "SET" and load.clients > 1
    rounds: Rounds = {name: [] for name in columns if name != "redis" or suits_redis}
    names = list(rounds)
    for _ in range(arguments.rounds):
        for name in names:
            server, port_at_follower = columns[name]
            port = port_at_follower() if load.at_follower else server.leader_port()
            rounds[name].append(coterie_bench(server, port, load, "--duration", f"{arguments.seconds * 1000:.0f}ms"))
        names.reverse()
    return rounds


def compare(round_trip_ms: float, arguments: argparse.Namespace) -> dict[str, dict[str, Figures]]:
    print(f"{round_trip_ms:g} ms between the nodes", file=sys.stderr)
    with ExitStack() as stack:
        columns = start_servers(stack, round_trip_ms, servers.installed_peers()[arguments.peer])
        rows = {title: summarize(take_turns(columns, load, arguments)) for title, load in ROWS.items()}
    return rows


def main() -> None:
    peers = servers.peers_with_waitaof()
    parser = argparse.ArgumentParser(prog="bench/run distance", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="for a server and a row, in each round")
    parser.add_argument("--distances", nargs="+", type=float, default=[2, 40], metavar="MS", help="round trips between the nodes; by default 2 40")
    parser.add_argument("--peer", choices=peers, default=next(iter(peers), None))
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds < 0.5 or not all(0 <= distance <= 100 for distance in arguments.distances):
        parser.error("--rounds takes 1 or more, --seconds 0.5 or more, and --distances 0 to 100")
    if not peers:
        print(servers.NO_WAITAOF, file=sys.stderr)
        return
    distances = {f"{distance:g}": compare(distance, arguments) for distance in arguments.distances}

    def cell(one: Figures | None) -> str:
        return f"{one['p50_ms']:.1f}" + (f" ({one['ratio']:.2f}x)" if "ratio" in one else "") if one else "-"

    for distance, rows in distances.items():
        print_table(f"Median milliseconds (Coterie's rate over this one), with {distance} ms between the nodes",
                    [["", "coterie", "etcd", arguments.peer], *([title, *(cell(row.get(name)) for name in ("coterie", "etcd", "redis"))]
                                                                for title, row in rows.items())])
    append("distance", command_line("distance"), rounds=arguments.rounds, seconds=arguments.seconds, peer=arguments.peer, distances=distances)


if __name__ == "__main__":
    main()
