"""Jobs a second through the work queue on three nodes, and through BullMQ on one Redis that syncs every write."""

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
from loads import Figures
from record import append, command_line
from runner import medians, parser_for, ratios, take_turns_in_rows
from tables import print_figures

HERE = pathlib.Path(__file__).resolve().parent
NPM_FOLDER = HERE.parent / "build" / "bullmq"
BULLMQ = ["node", str(HERE / "queue_bullmq.js")]


class Settings(NamedTuple):
    jobs: int
    npm_folder: pathlib.Path
    payload_bytes: int = 100
    results: int = 1000  # how many are kept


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


def measure(program: list[str], server: servers.Server, case: Case, settings: Settings) -> Figures:
    jobs, port = max(1, round(settings.jobs * case.share)), server.leader_port()
    with redis.Redis("127.0.0.1", port) as client:
        client.flushall()
    load = {"port": port, "jobs": jobs, "batch": case.batch, "concurrency": case.concurrency, "payload_bytes": settings.payload_bytes,
            "results": settings.results, "prefetch": case.prefetch}
    environment = {**os.environ, "NODE_PATH": str(settings.npm_folder.resolve() / "node_modules")}
    figures = json.loads(subprocess.run([*program, json.dumps(load)], env=environment, stdout=subprocess.PIPE, check=True, timeout=600).stdout)
    if figures["left"] != 0 or figures["results"] != min(jobs, settings.results):
        sys.exit(f"{program[-1]} has not finished its {jobs} jobs as it should: {figures}")
    return {"added": jobs / figures["add_s"], "worked": jobs / figures["work_s"], "moved": jobs / (figures["add_s"] + figures["work_s"])}


def bullmq_rate(server: servers.Server, jobs: int, npm_folder: pathlib.Path = NPM_FOLDER) -> float:
    """The jobs are added singly, and worked off 50 at a time."""
    return measure(BULLMQ, server, Case(1, 50, 1), Settings(jobs, npm_folder))["moved"]


def summary(rounds: dict[str, list[Figures]]) -> Figures:
    each = ratios(rounds["coterie"], rounds["bullmq"], "moved")
    rates = {f"{side}_{name}": rate for side, runs in rounds.items() for name, rate in medians(runs).items()}
    return {**rates, "ratio": statistics.median(each), "lowest_ratio": min(each), "highest_ratio": max(each)}


def main() -> None:
    parser = parser_for("queues", __doc__, rounds=5)
    parser.add_argument("--jobs", type=int, default=20_000, help="in the first case; the others have fewer")
    parser.add_argument("--payload-bytes", type=int, default=100)
    parser.add_argument("--results", type=int, default=1000, help="how many results both sides keep")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES), help="how jobs are added, and the worker's concurrency")
    parser.add_argument("--npm-folder", type=pathlib.Path, default=NPM_FOLDER, help="where BullMQ is, or gets installed")
    arguments = parser.parse_args()
    install_bullmq(arguments.npm_folder)
    settings = Settings(arguments.jobs, arguments.npm_folder, arguments.payload_bytes, arguments.results)
    with contextlib.ExitStack() as stack:
        sides = {"coterie": ([sys.executable, str(HERE / "queue_load.py")], servers.coterie(stack)), "bullmq": (BULLMQ, servers.redis_always(stack))}
        rounds = take_turns_in_rows(lambda case, side: measure(*sides[side], CASES[case], settings), dict.fromkeys(arguments.cases, sides), arguments.rounds)
    results = {case: summary(runs) for case, runs in rounds.items()}
    print_figures("Jobs a second, medians over the rounds. The ratios are those of the jobs moved", results)
    append("queues", command_line("queues"), cases=results)
