"""One tenant's latency alone and while another floods the leader, without and with a limit on the flood's rate."""

import argparse
import contextlib
import subprocess
import sys
from collections.abc import Iterator

import servers
from harness import Cluster, wait_until
from loads import Figures, Load, bench_command, coterie_bench, lasting
from record import append, command_line
from runner import medians, parser_for, take_turns
from tables import print_figures

PASSWORD = "bench"


def load_of(user: str, port: int, clients: int, pipeline: int = 1) -> tuple[str, Load]:
    """Half reads and half writes, on the user's own keys."""
    return f"redis://{user}:{PASSWORD}@127.0.0.1:{port}", Load(user, [f"GET {user}:{{key}}", f"SET {user}:{{key}} {{value}}"], clients, pipeline, keys=10_000)


@contextlib.contextmanager
def flooding(port: int, clients: int, pipeline: int) -> Iterator[None]:
    flood = subprocess.Popen(bench_command(*load_of("flood", port, clients, pipeline), *lasting(600)), stdout=subprocess.DEVNULL)
    try:
        yield
        if flood.poll() is not None:
            sys.exit(f"the flood ended early, with {flood.returncode}")
    finally:
        flood.kill()
        flood.wait()


def measure(cluster: Cluster, arguments: argparse.Namespace, flood_rate: int | None) -> Figures:
    """`flood_rate`: None for no flood, 0 for no limit."""
    leader = cluster.leader()
    admin, term = leader.client(), leader.status()["term"]
    admin.execute_command("COTERIE", "SETLIMITS", "flood", "RATE", flood_rate or 0)
    with contextlib.nullcontext() if flood_rate is None else flooding(leader.resp_port, arguments.clients, arguments.pipeline):
        before = admin.info("stats")["total_commands_processed"]
        quiet = coterie_bench(*load_of("quiet", leader.resp_port, 32), "--rate", arguments.rate, "--warm-up", "1s", *lasting(arguments.seconds))
        commands = admin.info("stats")["total_commands_processed"] - before
    admin.execute_command("COTERIE", "DELLIMITS", "flood")
    wait_until(lambda: all(client["user"] != "flood" for client in admin.client_list()), "the flood's connections to end")
    return {"p50_ms": quiet["p50_ms"], "p99_ms": quiet["p99_ms"], "elections": cluster.leader().status()["term"] - term,
            "flood_per_s": 0 if flood_rate is None else commands / (arguments.seconds + 1) - arguments.rate}


def main() -> None:
    parser = parser_for("tenants", __doc__, rounds=5, seconds=3)
    parser.add_argument("--rate", type=int, default=1000, help="requests a second that the quiet tenant sends")
    parser.add_argument("--limit", type=int, default=2000, help="requests a second that the flood is limited to")
    parser.add_argument("--clients", type=int, default=100, help="of the flood")
    parser.add_argument("--pipeline", type=int, default=32, help="of the flood")
    arguments = parser.parse_args()
    cases = {"alone": None, "flood": 0, "limited flood": arguments.limit}
    with servers.started() as cluster:
        admin = cluster.leader().client()
        for user in ("quiet", "flood"):
            admin.execute_command("ACL", "SETUSER", user, "on", f">{PASSWORD}", f"~{user}:*", "+@read", "+@write", "+@connection")
        rounds = take_turns(lambda case: measure(cluster, arguments, cases[case]), cases, arguments.rounds, alternate=False)
    results = {case: medians(runs) | {"elections": sum(run["elections"] for run in runs)} for case, runs in rounds.items()}
    print_figures("The quiet tenant, medians over the rounds",
                  {case: one | {"p99 / alone": one["p99_ms"] / results["alone"]["p99_ms"]} for case, one in results.items()})
    append("tenants", command_line("tenants"), cases=results)
