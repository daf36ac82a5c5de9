"""The general loads on Coterie beside its peers. Each benchmark chooses rows from loads.py, and starts a server for each column."""

import argparse
import dataclasses
import functools
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from typing import NamedTuple

import redis

import queues
import servers
from delay_line import distant_port
from harness import BINARY, new_key_file
from loads import APPLICATIONS, GET, LOADS, SET, Figures, Load, fill, lasting, measure, send
from record import append, build_of, command_line
from runner import medians, parser_for, ratios, take_turns, take_turns_in_rows, within
from servers import SYNC_ALWAYS, Server
from tables import print_table, program

Summary = dict[str, Figures]  # of a row, by server


def summarize(rounds: dict[str, list[Figures]]) -> Summary:
    summary = {}
    for name, runs in rounds.items():
        rates = [run["per_s"] for run in runs]
        figures = medians(runs) | {"per_s_min": min(rates), "per_s_max": max(rates)}
        if name != "coterie" and "coterie" in rounds:
            figures["ratio"] = statistics.median(ratios(rounds["coterie"], runs))
        summary[name] = {figure: round(value, None if figure.startswith("per_s") else 3) for figure, value in figures.items()}
    return summary


def print_comparison(rows: dict[str, Summary], goals: Iterable[str] = ()) -> None:
    """`rows` are by their titles, and `goals` has a remark for each."""
    names = list(dict.fromkeys(name for summary in rows.values() for name in summary))

    def table(cell: Callable[[Figures], str]) -> list[list[str]]:
        return [["", *names], *([title, *(cell(summary[name]) if name in summary else "-" for name in names)] for title, summary in rows.items())]

    def print_some(title: str, *figures: str) -> None:
        if any(figures[0] in one for summary in rows.values() for one in summary.values()):
            print_table(title, table(lambda one: " / ".join(f"{one[figure]:.2f}" if figure in one else "-" for figure in figures)))

    rates = table(lambda one: f"{one['per_s']:,.0f}" + (f" ({one['ratio']:.2f}x)" if "ratio" in one else ""))
    if goals:
        rates = [[*line, goal] for line, goal in zip(rates, ["goal", *goals])]
    print_table("Requests a second (Coterie's rate over this one), from 50 clients unless stated", rates)
    print_some("Milliseconds in a closed loop, which understates pauses: p50 / p99", "p50_ms", "p99_ms")
    print_some("Microseconds of processor time a request: leader / each follower / generator", "leader_us", "follower_us", "generator_us")


def append_run(bench: str, arguments: argparse.Namespace, **figures: object) -> None:
    append(bench, command_line(bench), rounds=arguments.rounds, seconds=arguments.seconds, **figures)


class Column(NamedTuple):
    plain: Server
    tls: Server | None = None


def compare_row(columns: dict[str, Column], load: Load, arguments: argparse.Namespace) -> Summary:
    """After each turn, the server comes to rest."""
    def turn(name: str) -> Figures:
        plain, tls = columns[name]
        servers.set_leases(plain, load.leases)
        if load.generator == "bullmq":
            figures = {"per_s": queues.bullmq_rate(plain, 3000)}
        else:
            figures = measure(tls if tls and load.tls else plain, load, arguments.seconds)
            if figures["per_s"] * load.value_bytes > 5e6 and load.templates != GET:
                time.sleep(0.6)  # Coterie puts a snapshot off until half a second after a burst
        servers.wait_for_files(plain)
        return figures

    print(load.title, file=sys.stderr)
    return summarize(take_turns(turn, [name for name, column in columns.items() if column.tls or not load.tls], arguments.rounds))


def counts_in_mean(load: Load) -> bool:
    return load.generator != "bullmq" and load.clients == 50 and not load.leases and not load.tls


def start_for_applications(stack: ExitStack, binaries: dict[str, str], peers: dict[str, str], with_tls: bool) -> dict[str, Column]:
    columns, certificates = {}, None
    for name, binary in binaries.items():
        secured, certificates = servers.coterie_with_tls(stack, binary) if with_tls else (None, None)
        columns[name] = Column(servers.coterie(stack, binary), secured)
        if secured:
            fill(secured)
    for name, peer in peers.items():
        if certificates and servers.has_tls(peer):
            columns[name] = Column(*servers.redis_with_tls(stack, certificates, *SYNC_ALWAYS, program=peer))
        else:
            columns[name] = Column(servers.redis_always(stack, peer))
    for column in columns.values():
        fill(column.plain)
    return columns


def applications() -> None:
    """What applications send, on three nodes of Coterie and on one Redis or Valkey. All of them sync every write."""
    peers = servers.installed_peers()
    parser = parser_for("applications", applications.__doc__, rounds=5, seconds=1)
    parser.add_argument("--rows", nargs="+", choices=APPLICATIONS, metavar="ROW", help=", ".join(APPLICATIONS))
    parser.add_argument("--peers", nargs="*", choices=peers, default=list(peers), metavar="PEER", help="installed: " + ", ".join(f"'{one}'" for one in peers))
    parser.add_argument("--before", type=program, action="append", default=[], metavar="BINARY", help="another Coterie, as one more column")
    arguments = parser.parse_args()
    rows = [row for row in APPLICATIONS if row in (arguments.rows or APPLICATIONS)]
    if not arguments.rows and not shutil.which("npm"):
        print("npm is not installed, so BullMQ is left out", file=sys.stderr)
        rows.remove("bullmq")
    if "bullmq" in rows:
        queues.install_bullmq(queues.NPM_FOLDER)
    before = {f"before {number}": binary for number, binary in enumerate(arguments.before, 1)}
    with ExitStack() as stack:
        columns = start_for_applications(stack, before | {"coterie": BINARY}, {name: peers[name] for name in arguments.peers},
                                         any(LOADS[row].tls for row in rows))
        results = {row: compare_row(columns, LOADS[row], arguments) for row in rows}
    print_comparison({LOADS[row].title: summary for row, summary in results.items()})
    if counted := [summary for row, summary in results.items() if counts_in_mean(LOADS[row])]:
        means = [f"{statistics.geometric_mean(one[name]['ratio'] for one in counted):.2f}x {name}" for name in columns if name != "coterie"]
        print("Geometric mean, for 50 clients and default settings:", ", ".join(means))
    print("coterie: three nodes, fsync always. Redis and Valkey: one process, appendfsync always. Generator: coterie bench, unless stated.")
    append_run("applications", arguments, before_builds={name: build_of(binary) for name, binary in before.items()}, rows=results)


def parse_with_peer(parser: argparse.ArgumentParser) -> tuple[argparse.Namespace, str]:
    """Adds --peer, and also returns that peer's program. The benchmark ends here if no peer has WAITAOF."""
    peers = {name: path for name, path in servers.installed_peers().items() if float(name.split()[1]) >= 7.2}
    parser.add_argument("--peer", choices=peers, default=next(iter(peers), None))
    arguments = parser.parse_args()
    if not peers:
        parser.exit(0, "This benchmark is left out, because WAITAOF needs Redis 7.2. `./dev test --tier engines` installs a newer one.\n")
    return arguments, peers[arguments.peer]


WRITES = ["set", "set-pipelined", "multi", "eval", "set-16k"]
# redis-benchmark cannot send WAITAOF, and Redis has no linearizable reads with replicas. A single client of WAITAOF gets only a few replies a
# second from it, which says nothing about its speed.
EQUALS = {"one": [*WRITES, "set-redis-benchmark", "set-1", "get", "get-pipelined"], "three": WRITES}


def start_equals(stack: ExitStack, size: str, peer: str) -> dict[str, Server]:
    if size == "one":
        return {"coterie": servers.coterie(stack, nodes=1), "peer": servers.redis_always(stack, peer)}
    with_witness = servers.new_cluster(stack)
    with_witness[3].flags = ["--witness"]
    return {"witness": servers.of_cluster(with_witness.start()), "coterie": servers.coterie(stack), "peer": servers.redis_on_two_disks(stack, peer)}


def equals() -> None:
    """Like with like: one node beside one Redis, and three nodes beside a Redis with two replicas that waits for two disks, and beside two nodes
    with a witness. All of them sync every write."""
    arguments, peer = parse_with_peer(parser_for("equals", equals.__doc__, rounds=5, seconds=2))
    sizes = {}
    for size, rows in EQUALS.items():
        with ExitStack() as stack:
            columns = {name: Column(server) for name, server in start_equals(stack, size, peer).items()}
            for column in columns.values():
                fill(column.plain)
            sizes[size] = {row: compare_row(columns, LOADS[row], arguments) for row in rows}
        print(f"Nodes: {size}. Peer: {arguments.peer}.\n")
        print_comparison({LOADS[row].title: summary for row, summary in sizes[size].items()})
    append_run("equals", arguments, peer=arguments.peer, **sizes)


DISTANCE = {"SET, 1 client at the leader": LOADS["set-1"], "SET, 1 client at a follower": LOADS["set-1"]._replace(at_follower=True),
            "SET, 50 clients at the leader": LOADS["set"], "SET, 50 clients at a follower": LOADS["set"]._replace(at_follower=True),
            "GET, 50 clients at a follower": LOADS["get"]._replace(at_follower=True)}


def compare_at_distance(stack: ExitStack, round_trip_ms: float, peer: str, arguments: argparse.Namespace) -> dict[str, Summary]:
    route = functools.partial(distant_port, stack, round_trip_ms=round_trip_ms)
    cluster = servers.new_cluster(stack)
    for node in cluster.nodes:
        node.flags = ["--peer-listen", node.peer_address()]
        node.peer_port = route(node.peer_port)
        node.flags += ["--announce-peer", node.peer_address()]
    primary = servers.redis_on_two_disks(stack, peer, route)
    far_from_primary = route(primary.leader_port())
    columns = {"coterie": servers.of_cluster(cluster.start()), "etcd": servers.etcd(stack, route), "redis": primary}

    def turn(load: Load, name: str) -> Figures:
        server = columns[name]
        port = server.leader_port()
        if load.at_follower:
            port = far_from_primary if server is primary else min(set(server.pids) - {port})
        return send(server, port, load._replace(keys=1000), *lasting(arguments.seconds))

    rows = {}
    for title, load in DISTANCE.items():
        suits_redis = load.templates == SET and load.clients > 1  # as in EQUALS
        rows[title] = summarize(take_turns(functools.partial(turn, load), [name for name in columns if name != "redis" or suits_redis], arguments.rounds))
    return rows


def distance() -> None:
    """Three nodes that are far apart, beside etcd and beside a Redis with two replicas that waits for two disks. The same delay lies between the
    nodes of each. Redis takes writes only at its primary, so its clients at a follower cross that distance themselves."""
    parser = parser_for("distance", distance.__doc__, rounds=5, seconds=1, seconds_min=0.5)
    parser.add_argument("--distances", nargs="+", type=within(float, 0, 100), default=[2, 40], metavar="MS", help="round trips; by default 2 40")
    arguments, peer = parse_with_peer(parser)
    distances = {}
    for round_trip_ms in arguments.distances:
        print(f"{round_trip_ms:g} ms between the nodes. Peer: {arguments.peer}.\n", flush=True)
        with ExitStack() as stack:
            rows = distances[f"{round_trip_ms:g}"] = compare_at_distance(stack, round_trip_ms, peer, arguments)
        print_comparison(rows)
    append_run("distance", arguments, peer=arguments.peer, distances=distances)


class Goal(NamedTuple):
    title: str
    load: Load
    ratios_min: dict[str, float]  # Coterie's rate over that of these servers
    p50_ms_max: float | None = None


THROUGHPUT = {
    "set-50": Goal("SET, 50 clients", LOADS["set"], {"redis-always": 1.0}),
    "set-256": Goal("SET, 256 clients", LOADS["set-256"], {"redis": 1.0}),
    "set-pipelined": Goal("SET, 50 clients, pipelines of 16", LOADS["set-pipelined"], {"redis-always": 1.5, "redis": 0.85}),
    "set-1": Goal("SET, 1 client", LOADS["set-1"], {}, p50_ms_max=0.30),
    "get-50": Goal("GET, 50 clients", LOADS["get"], {"redis": 1.1}),
    "get-pipelined": Goal("GET, 50 clients, pipelines of 16", LOADS["get-pipelined"], {"redis": 1.0}),
}
SERVERS: dict[str, tuple[str, Callable[[ExitStack], Server]]] = {
    "coterie": ("three nodes, fsync always", servers.coterie),
    "redis": ("one redis-server without persistence", servers.redis_alone),
    "redis-always": ("one redis-server, appendfsync always", servers.redis_always),
    "redis-wait": ("redis-server with two replicas, no persistence; WAIT 2 behind each SET or pipeline",
                   functools.partial(servers.redis_with_replicas, after_writes="WAIT 2 0")),
    "etcd": ("three members, through gRPC", servers.etcd),
}
BEYOND_REDIS_BENCHMARK = {"redis-wait", "etcd"}


def name_and_port(text: str) -> tuple[str, int]:
    name, _, port = text.partition("=")
    if name in ("", "before", *SERVERS) or not port.isdecimal() or not 0 < int(port) < 65536:
        raise argparse.ArgumentTypeError("write NAME=PORT, with a name that no other column has")
    return name, int(port)


def setting(text: str) -> str:
    if not re.fullmatch(r"[a-z][a-z-]*=.+", text):
        raise argparse.ArgumentTypeError("write NAME=VALUE, as in io-uring=off")
    checked = subprocess.run([BINARY, "serve", "--check-config", f"--{text}"], capture_output=True, text=True)
    if checked.returncode != 0:
        raise argparse.ArgumentTypeError(checked.stderr.strip())
    return text


def parse_for_throughput() -> argparse.Namespace:
    parser = parser_for("throughput", throughput.__doc__, rounds=5, seconds=2)
    parser.add_argument("--rows", nargs="+", choices=THROUGHPUT, default=list(THROUGHPUT), metavar="ROW", help=", ".join(THROUGHPUT))
    parser.add_argument("--servers", nargs="+", choices=SERVERS, metavar="SERVER", help=", ".join(SERVERS))
    parser.add_argument("--before", type=program, metavar="BINARY", help="another Coterie, as one more column")
    parser.add_argument("--setting", type=setting, action="append", default=[], metavar="NAME=VALUE",
                        help="this Coterie with a setting changed, as one more column: io-uring=off")
    parser.add_argument("--also", type=name_and_port, action="append", default=[], metavar="NAME=PORT",
                        help="a server that runs on 127.0.0.1 and knows PING, SET and GET; 100,000 keys are written to it")
    parser.add_argument("--generator", choices=["coterie", "redis-benchmark"], default="coterie")
    arguments = parser.parse_args()
    possible = [name for name in SERVERS if arguments.generator == "coterie" or name not in BEYOND_REDIS_BENCHMARK]
    arguments.servers = arguments.servers or possible
    if impossible := set(arguments.servers) - set(possible):
        parser.error(f"redis-benchmark cannot measure {' and '.join(sorted(impossible))}")
    return arguments


def throughput_goals(row: Goal, summary: Summary) -> str:
    verdict = {True: "met", False: "missed"}
    said = [f">= {least}x {name}: {verdict[summary[name]['ratio'] >= least]}" for name, least in row.ratios_min.items() if "ratio" in summary.get(name, {})]
    if row.p50_ms_max and "coterie" in summary:
        p50 = summary["coterie"]["p50_ms"]
        said.append(f"p50 <= {row.p50_ms_max:.2f} ms: {verdict[p50 <= row.p50_ms_max]} ({p50:.3f})")
    return "; ".join(said)


def throughput() -> None:
    """SET and linearizable GET on three nodes of Coterie, beside Redis and etcd: requests a second, latency, processor time a request."""
    arguments = parse_for_throughput()
    with ExitStack() as stack:
        columns = {"before": servers.coterie(stack, arguments.before)} if arguments.before else {}
        columns |= {name: start(stack) for name, (_, start) in SERVERS.items() if name in arguments.servers}
        columns |= {one: servers.coterie(stack, flags=[f"--{one}"]) for one in arguments.setting}
        columns |= {name: servers.running(port) for name, port in arguments.also}
        print(f"about {arguments.rounds * len(arguments.rows) * len(columns) * arguments.seconds:.0f} s, once the keys are written", file=sys.stderr)
        for server in columns.values():
            fill(server)
        rounds = take_turns_in_rows(lambda row, name: measure(columns[name], THROUGHPUT[row].load._replace(generator=arguments.generator), arguments.seconds),
                                    dict.fromkeys(arguments.rows, columns), arguments.rounds)
    results = {row: summarize(runs) for row, runs in rounds.items()}
    print_comparison({THROUGHPUT[row].title: one for row, one in results.items()}, [throughput_goals(THROUGHPUT[row], one) for row, one in results.items()])
    for name in columns:
        if name in SERVERS:
            print(f"{name}: {SERVERS[name][0]}")
    print(f"generator: {arguments.generator}, one thread. Where its time a request is near 1 / rate, it is the limit and not the server.")
    append_run("throughput", arguments, generator=arguments.generator, rows=results, before_build=arguments.before and build_of(arguments.before))


SECURITY = ["set", "set-pipelined", "get", "get-pipelined"]
BASELINES = {"tls": "coterie", "redis-tls": "redis", "encrypted": "coterie", "user": "coterie"}
# The pattern that matches comes last.
USER_RULES = ["on", ">secret", "~session:*", "%R~config:*", "~queue:*:jobs", "~key:*", "+@read", "+@write"]


def start_secured(stack: ExitStack) -> dict[str, Server]:
    """In the order of their turns, each near its baseline."""
    tls, certificates = servers.coterie_with_tls(stack)

    plain = servers.coterie(stack)
    with redis.Redis("127.0.0.1", plain.leader_port()) as client:
        client.execute_command("ACL", "SETUSER", "app", *USER_RULES)
    user = dataclasses.replace(plain, login="app:secret@")

    key = new_key_file(pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())) / "key")
    encrypted = servers.coterie(stack, flags=["--encryption-key-file", str(key)])

    redis_plain, redis_tls = servers.redis_with_tls(stack, certificates)
    for server in (tls, plain, encrypted, redis_plain):
        fill(server)
    return {"tls": tls, "coterie": plain, "user": user, "encrypted": encrypted, "redis": redis_plain, "redis-tls": redis_tls}


def over_baselines(rounds: dict[str, list[Figures]]) -> Summary:
    summary: Summary = {name: {"per_s": round(medians(runs)["per_s"])} for name, runs in rounds.items()}
    for name in BASELINES.keys() & rounds.keys():
        each = ratios(rounds[name], rounds[BASELINES[name]])
        summary[name] |= {"ratio": round(statistics.median(each), 3), "ratio_min": round(min(each), 3), "ratio_max": round(max(each), 3)}
    return summary


def security_goals(load: Load, summary: Summary) -> str:
    goals = {"tls": max(summary["redis-tls"]["ratio"], 0.8 if load.pipeline > 1 else 0), "encrypted": 0.9, "user": 0.95}
    missed = [f"{name} < {least:.2f}" for name, least in goals.items() if name in summary and summary[name]["ratio"] < least]
    return "missed: " + ", ".join(missed) if missed else "met"


def security() -> None:
    """What security costs: the request rate with TLS, with encryption at rest and as a user with key patterns, over the rate without.
    Connections are opened before the clock starts, and stay open."""
    def cell(one: Figures) -> str:
        return f"{one['per_s']:,.0f}" + (", {ratio:.2f}x ({ratio_min:.2f} to {ratio_max:.2f})".format(**one) if "ratio" in one else "")

    parser = parser_for("security", security.__doc__, rounds=7, seconds=1)
    parser.add_argument("--rows", nargs="+", choices=SECURITY, default=SECURITY, metavar="ROW", help=", ".join(SECURITY))
    arguments = parser.parse_args()
    with ExitStack() as stack:
        columns = start_secured(stack)
        rows = {row: [name for name in columns if name != "encrypted" or LOADS[row].templates == SET] for row in arguments.rows}  # reads do not touch the disk
        rounds = take_turns_in_rows(lambda row, name: measure(columns[name], LOADS[row], arguments.seconds), rows, arguments.rounds)
    results = {row: over_baselines(runs) for row, runs in rounds.items()}
    print_table("Requests a second from 50 clients, and over the rate without: median (lowest to highest round)", [
        ["", *columns, "goals"],
        *([LOADS[row].title, *(cell(one[name]) if name in one else "-" for name in columns), security_goals(LOADS[row], one)] for row, one in results.items())])
    print("Coterie: three nodes, fsync always; with TLS, the links between them use it too. Redis: one redis-server without persistence.")
    append_run("security", arguments, rows=results)
