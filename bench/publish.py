#!/usr/bin/python3 -B
"""Writes the newest complete runs of results.jsonl into the pages, between `<!-- generated: NAME -->` and `<!-- end -->`.

docs/performance.md notes the time of the newest published run. --check ignores later runs, so that trying a benchmark does not fail the tests.
"""

import argparse
import json
import pathlib
import re
import statistics
import sys
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests/e2e"))  # the benchmarks import its harness

from comparisons import THROUGHPUT, counts_in_mean  # noqa: E402
from feature_tables import FEATURES, Finder  # noqa: E402
from loads import APPLICATIONS  # noqa: E402
from page_parts import Run, machine, method, origin, paragraph, ratio, table  # noqa: E402

PAGES = ("README.md", "docs/performance.md", "docs/concepts/sharding.md", "docs/operate/tiering.md")
BLOCK = re.compile(r"(<!-- generated: (\S+) -->\n).*?(<!-- end -->)", re.DOTALL)
HEADLINE_ROWS = ("set", "get", "eval", "set-16k")  # the weakest load is added to these
OTHERS = {"redis-always": "Redis, `appendfsync always`", "redis": "Redis, no files", "redis-wait": "Redis, 2 replicas, `WAIT 2`", "etcd": "etcd, 3 members"}
SHARDED_RATE = " a second at one node: not sharded, 4 groups on 6 nodes"
SHARDED_LOADS = ("GET", "SET", "SET, pipelines of 16")


def peers(run: Run) -> list[str]:
    return [name for name in run["rows"]["set"] if name.startswith(("Redis", "Valkey"))]


COMPLETE: dict[str, Callable[[Run], bool]] = {
    "applications": lambda run: run["rounds"] >= 5 and set(APPLICATIONS) - {"bullmq"} <= set(run["rows"]) and bool(peers(run)),
    "throughput": lambda run: run["rounds"] >= 5 and all({"coterie", *OTHERS} <= set(run["rows"].get(row, ())) for row in THROUGHPUT),
    "failover-kill": lambda run: bool(run["rounds"] >= 20),
    "failover-stop": lambda run: bool(run["rounds"] >= 20),
    "shards": lambda run: "plain" in run and run["rounds"] >= 5,
    "equals": lambda run: run["rounds"] >= 5 and "witness" in run["three"]["set"],
    "checkpoints": lambda run: bool(run["rounds"] >= 5),
    "feed": lambda run: bool(run.get("rounds", 0) >= 5),
}


def newest(runs: list[Run], bench: str) -> Run:
    for run in reversed(runs):
        if run["bench"] == bench and "processor_model" in run and COMPLETE[bench](run):
            return run
    sys.exit(f"results.jsonl has no complete run of {bench}: see bench/README.md")


def rate(figures: Run) -> str:
    return f"{round(figures['per_s'], -2):,}"


def rate_row(run: Run, name: str, others: list[str]) -> list[str]:
    row = run["rows"][name]
    return [APPLICATIONS[name].title, rate(row["coterie"]), *(ratio(row, other) for other in others)]


def applications_table(run: Run) -> str:
    others = {peer: peer for peer in peers(run)}
    others |= {column: f"the {build} build" for column, build in run["before_builds"].items() if build != run["build"]}
    counted = [row for name, row in run["rows"].items() if counts_in_mean(APPLICATIONS[name])]
    means = [f"{statistics.geometric_mean(row[other]['ratio'] for row in counted):.2f}" for other in others]
    return table(["load", "Coterie, per second", *(f"÷ {title}" for title in others.values())],
                 [*(rate_row(run, name, list(others)) for name in run["rows"]), [f"geometric mean of the first {len(counted)}", "", *means]])


def beside_equal(run: Run, size: str, name: str) -> str:
    return ratio(run[size].get(name, {}), "peer")


def equals_table(run: Run) -> str:
    def mean_of_writes(size: str) -> str:
        return f"{statistics.geometric_mean(row['peer']['ratio'] for name, row in run[size].items() if not name.startswith('get')):.2f}"

    rows = [[APPLICATIONS[name].title, rate(row["coterie"]), rate(row["peer"]), beside_equal(run, "one", name), beside_equal(run, "three", name)]
            for name, row in run["one"].items()]
    return table(["load", "one node, per second", f"{run['peer']}, per second", "one node ÷ Redis", "three nodes ÷ Redis with replicas"],
                 [*rows, ["geometric mean of the writes", "", "", mean_of_writes("one"), mean_of_writes("three")]])


def witness_table(run: Run) -> str:
    return table(["load", "with a witness, per second", "÷ three nodes with data"],
                 [[APPLICATIONS[name].title, rate(row["witness"]), f"{1 / row['witness']['ratio']:.2f}"] for name, row in run["three"].items()])


def checkpoints_table(run: Run) -> str:
    return table([f"milliseconds, at {run['rate']:,} writes a second to {run['keys']:,} keys", "p50", "p99", "p50 during snapshots", "p99 during snapshots"],
                 [[name, *(f"{value:.1f}" for value in row.values())] for name, row in run["rows"].items()])


def feed_table(run: Run) -> str:
    return table(["writes", "with a feed of other keys", "with a feed of these keys"],
                 [[name, f"{row['other keys']:.2f}", f"{row['recorded']:.2f}"] for name, row in run["loads"].items()])


def throughput_table(run: Run) -> str:
    return table(["load", *(f"÷ {title}" for title in OTHERS.values())],
                 [[row.title, *(ratio(run["rows"][name], other) for other in OTHERS)] for name, row in THROUGHPUT.items()])


def latency_table(run: Run) -> str:
    return table(["milliseconds", "Coterie", *OTHERS.values()],
                 [[f"{THROUGHPUT[name].title}, {rank}", *(f"{run['rows'][name][server][rank + '_ms']:.2f}" for server in ("coterie", *OTHERS))]
                  for name in ("set-1", "set-50") for rank in ("p50", "p99")])


def milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:,.0f} ms"


def failover_table(killed: Run, frozen: Run) -> str:
    return table(["the leader is", "median pause", "longest pause", "errors"],
                 [[title, milliseconds(run["median_s"]), milliseconds(run["worst_s"]), str(run["errors"])]
                  for title, run in (("killed (`kill -9`)", killed), ("frozen (SIGSTOP)", frozen))])


def sharded_ratio(run: Run, load: str) -> str:
    return ratio(run["plain"], load + SHARDED_RATE)


def shards_table(run: Run) -> str:
    loads = [name.removesuffix(SHARDED_RATE) for name in run["plain"] if name.endswith(SHARDED_RATE)]
    return table(["load", "sharded ÷ unsharded"], [[load, sharded_ratio(run, load)] for load in loads])


def sharding_cost(run: Run) -> str:
    reads, writes, pipelined = (sharded_ratio(run, load) for load in SHARDED_LOADS)
    return paragraph(f"With four shards on six nodes that share {machine(run)}, clients without Cluster support reach {reads} of the unsharded rate for GET, "
                     f"{writes} for SET, and {pipelined} for pipelined SET.")


def headline(run: Run, equals: Run, killed: Run, frozen: Run) -> list[str]:
    peer, rows = peers(run)[0], run["rows"]
    weakest = min((name for name in rows if peer in rows[name]), key=lambda name: float(rows[name][peer]["ratio"]))
    shown = [[*rate_row(run, name, [peer]), beside_equal(equals, "three", name), beside_equal(equals, "one", name)]
             for name in [*(name for name in HEADLINE_ROWS if name != weakest), weakest]]
    shown[-1][0] += " (the weakest load)"
    where = "" if machine(killed) == machine(run) else f" on another machine, {killed['processor_model']}"
    return [paragraph(f"Coterie ({run['build']} build) is compared with {peer}. Both sync every write. Redis with two replicas waits for two disks "
                      f"(`WAITAOF`), as three nodes do. Servers and clients share {machine(run)}. "
                      f"Figures are medians of {run['rounds']} rounds, with 50 clients unless stated."),
            table(["load", "three nodes, per second", "÷ one Redis", "÷ Redis with replicas", "one node ÷ one Redis"], shown),
            paragraph(f"Writes pause for {milliseconds(killed['median_s'])} when the leader is killed, and for {milliseconds(frozen['median_s'])} when it "
                      f"freezes (medians of {killed['rounds']} rounds{where}).")]


def blocks(runs: list[Run]) -> dict[str, list[str]]:
    """The paragraphs and tables of each block, by its name."""
    chosen = [newest(runs, bench) for bench in COMPLETE]
    loads, compared, killed, frozen, shards, equals, checkpoints, feed = chosen
    features = {}
    for name, tables_of in FEATURES.items():
        finder = Finder(runs)
        features[name] = [*tables_of(finder), method(finder.found, loads)]
        chosen += finder.found
    return features | {
        "origin": [paragraph(f"Unless a table says otherwise, it was measured {origin(loads)}.")],
        "headline": [*headline(loads, equals, killed, frozen), sharding_cost(shards)],
        "applications": [applications_table(loads), method([loads], loads)],
        "throughput": [throughput_table(compared), method([compared], loads)],
        "equals": [equals_table(equals), method([equals], loads)],
        "witness": [witness_table(equals)],
        "checkpoints": [checkpoints_table(checkpoints), method([checkpoints], loads)],
        "feed": [feed_table(feed), method([feed], loads)],
        "latency": [latency_table(compared)],
        "failover": [failover_table(killed, frozen), method([killed], loads)],
        "shards": [shards_table(shards), method([shards], loads)],
        "sharding-cost": [sharding_cost(shards)],
        "published": [f"<!-- runs until {max(run['when'] for run in chosen)} -->"],
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a page differs from the published runs")
    parser.add_argument("--root", type=pathlib.Path, default=ROOT, help="the folder with the pages and bench/results.jsonl")
    arguments = parser.parse_args()
    runs = [json.loads(line) for line in (arguments.root / "bench/results.jsonl").read_text().splitlines()]
    pages = {page: (arguments.root / page).read_text() for page in PAGES}
    if arguments.check and (until := re.search(r"<!-- runs until (\S+) -->", pages["docs/performance.md"])):
        runs = [run for run in runs if run["when"] <= until[1]]
    texts = blocks(runs)
    if unmatched := set(texts) ^ {block[2] for text in pages.values() for block in BLOCK.finditer(text)}:
        sys.exit(f"the pages and bench/publish.py must have the same blocks, but differ in: {', '.join(sorted(unmatched))}")
    for page, old in pages.items():
        new = BLOCK.sub(lambda block: block[1] + "\n" + "\n\n".join([*texts[block[2]], block[3]]), old)
        if new == old:
            continue
        if arguments.check:
            sys.exit(f"{page} differs from bench/results.jsonl: run bench/publish.py")
        (arguments.root / page).write_text(new)
        print(f"wrote {page}")


if __name__ == "__main__":
    main()
