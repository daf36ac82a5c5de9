"""Jobs a second through the work queue on three nodes, and through BullMQ on one Redis that syncs every write."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
from typing import NamedTuple

import redis

import servers
from record import append, command_line
from tables import print_table

HERE = pathlib.Path(__file__).resolve().parent
NPM_FOLDER = HERE.parent / "build" / "bullmq"
BULLMQ = ["node", str(HERE / "queue_bullmq.js")]


class Case(NamedTuple):
    batch: int  # jobs in one request of the producer. With 1, `concurrency` requests are under way
    concurrency: int
    share: float  # of --jobs, so that the slow cases do not take much longer
    prefetch: int = 0  # only on Coterie's side


CASES = {"bulk-100": Case(1000, 100, 1), "bulk-10": Case(1000, 10, 0.5), "bulk-1": Case(1000, 1, 0.1), "single-100": Case(1, 100, 0.5),
         "single-10": Case(1, 10, 0.25), "bulk-1-prefetch": Case(1000, 1, 0.1, prefetch=3)}


def install_bullmq(folder: pathlib.Path) -> None:
    """The versions that tests/frameworks uses."""
    if (folder / "node_modules" / "bullmq").is_dir():
        return
    if not shutil.which("npm"):
        sys.exit("this benchmark needs npm, to install BullMQ")
    folder.mkdir(parents=True, exist_ok=True)
    for name in "package.json", "package-lock.json":
        shutil.copy(HERE.parent / "tests" / "frameworks" / "node" / name, folder)
    subprocess.run(["npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"], cwd=folder, check=True, stdout=sys.stderr)


def measure(program: list[str], server: servers.Server, case: Case, arguments: argparse.Namespace) -> dict[str, float]:
    jobs, port = max(1, round(arguments.jobs * case.share)), server.leader_port()
    with redis.Redis("127.0.0.1", port) as client:
        client.flushall()
    load = {"port": port, "jobs": jobs, "batch": case.batch, "concurrency": case.concurrency, "payload_bytes": arguments.payload_bytes,
            "results": arguments.results, "prefetch": case.prefetch}
    environment = {**os.environ, "NODE_PATH": str(arguments.npm_folder.resolve() / "node_modules")}
    figures = json.loads(subprocess.run([*program, json.dumps(load)], env=environment, stdout=subprocess.PIPE, check=True, timeout=600).stdout)
    if figures["left"] != 0 or figures["results"] != min(jobs, arguments.results):
        sys.exit(f"{program[-1]} has not finished its {jobs} jobs as it should: {figures}")
    return {"added": jobs / figures["add_s"], "worked": jobs / figures["work_s"], "moved": jobs / (figures["add_s"] + figures["work_s"])}


def summary(rounds: list[dict[str, dict[str, float]]]) -> dict[str, float]:
    ratios = [one["coterie"]["moved"] / one["bullmq"]["moved"] for one in rounds]
    rates = {f"{side}_{rate}": statistics.median(one[side][rate] for one in rounds) for side in rounds[0] for rate in rounds[0][side]}
    return {**rates, "ratio": statistics.median(ratios), "lowest_ratio": min(ratios), "highest_ratio": max(ratios)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--jobs", type=int, default=20_000, help="in the first case; the others have fewer")
    parser.add_argument("--payload-bytes", type=int, default=100)
    parser.add_argument("--results", type=int, default=1000, help="how many results both sides keep")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES), help="how jobs are added, and the worker's concurrency")
    parser.add_argument("--npm-folder", type=pathlib.Path, default=NPM_FOLDER, help="where BullMQ is, or gets installed")
    arguments = parser.parse_args()
    install_bullmq(arguments.npm_folder)
    rounds: dict[str, list[dict[str, dict[str, float]]]] = {name: [] for name in arguments.cases}
    with contextlib.ExitStack() as stack:
        sides = [("coterie", [sys.executable, str(HERE / "queue_load.py")], servers.coterie(stack)),
                 ("bullmq", BULLMQ, servers.redis_always(stack))]
        for _ in range(arguments.rounds):
            for name in arguments.cases:
                rounds[name].append({side: measure(program, server, CASES[name], arguments) for side, program, server in sides})
            sides.reverse()
    results = {name: summary(rounds[name]) for name in arguments.cases}
    columns = [(f"{side} {rate}", f"{side}_{rate}") for rate in ("added", "worked", "moved") for side in ("coterie", "bullmq")]
    print_table("Jobs a second, medians over the rounds", [["", *(heading for heading, _ in columns), "moved: ratio", "lowest", "highest"]] + [
        [name, *(f"{one[field]:,.0f}" for _, field in columns), *(f"{one[field]:.2f}" for field in ("ratio", "lowest_ratio", "highest_ratio"))]
        for name, one in results.items()])
    append("queues", command_line("queues"), cases=results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
