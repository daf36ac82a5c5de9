"""The generated tables of the performance page that are about memory, distance and single features (publish.py)."""

import sys
from collections.abc import Callable

from comparisons import SECURITY
from loads import LOADS
from page_parts import Run, ratio, table

SHAPES = {"strings-64": "strings of 64 bytes", "strings-1000": "strings of 1 kB", "counters-with-ttl": "counters with a time to live",
          "sorted-sets-50": "sorted sets of 50 members", "hashes-10": "hashes of 10 short fields", "hashes-100-numbers": "hashes of 100 numbers",
          "sets-20-words": "sets of 20 words", "lists-100-numbers": "lists of 100 numbers"}
SECURED_SERVERS = {"tls": "TLS", "redis-tls": "TLS, one redis-server without files", "encrypted": "encryption at rest", "user": "a user with key patterns"}
QUEUE_CASES = {"bulk-100": ["1,000 at a time", "100"], "bulk-10": ["1,000 at a time", "10"], "bulk-1": ["1,000 at a time", "1"],
               "bulk-1-prefetch": ["1,000 at a time", "1, with [`prefetch=3`](recipes/queue.md#very-short-jobs) in Coterie only"],
               "single-100": ["singly", "100"], "single-10": ["singly", "10"]}
# They choose a part of a benchmark, or say where its programs are. The page's text depends on all other options.
NEUTRAL_OPTIONS = {"only", "shapes", "limited-by", "program", "npm-folder", "postgres", "redis", "graph-size-max"}


def options_of(run: Run) -> set[str]:
    return {option for option in run["command"].split(" --")[1:] if option.split()[0] not in NEUTRAL_OPTIONS}


class Finder:
    """Finds the runs for one block, and remembers them."""

    def __init__(self, runs: list[Run]) -> None:
        self.runs = runs
        self.found: list[Run] = []

    def newest(self, bench: str, *options: str, **fields: object) -> Run:
        for run in reversed(self.runs):
            if run["bench"] == bench and options_of(run) == set(options) and all(run.get(name) == value for name, value in fields.items()):
                self.found.append(run)
                return run
        sys.exit(f"results.jsonl has no run of {bench} with the options {list(options)} and {fields}: see bench/README.md")


def figure(run: Run, name: str) -> str:
    """Of a peer, which may not have been installed."""
    return "-" if run.get(name) is None else f"{run[name]:.2f}"


def memory(find: Finder) -> list[str]:
    filled = {title: find.newest("memory-capacity", "nodes 1", shape=shape) for shape, title in SHAPES.items()}
    filled["strings of 1 kB, on a node with 4 GiB"] = find.newest("memory-capacity", "nodes 1", "limit 4096", shape="strings-1000")
    shrunk = find.newest("memory-shrink")
    return [table(["data", "millions of keys", "share of the node"],
                  [[title, f"{run['keys'] / 1e6:.2f}", f"{100 * run['share_of_limit']:.0f} %"] for title, run in filled.items()]),
            table(["one of three nodes, after nine tenths of the keys were deleted", "result"],
                  [["data; resident memory a minute later", f"{shrunk['data_mib']} MiB; {shrunk['resident_mib']} MiB"],
                   ["p99 of `GET` while it defragments; afterwards", f"{shrunk['p99_us_while_defragmenting']:,} µs; {shrunk['usual_p99_us']:,} µs"]])]


def tiering(find: Finder) -> list[str]:
    cold = find.newest("tiering-cold")
    hot = [find.newest("tiering-hot", "limit 256", load=load) for load in ("GET", "SET")]
    tiered, plain = (find.newest("tiering-checkpoint", tiering=answer) for answer in ("yes", "no"))
    space = find.newest("tiering-space", "rate 1000", "seconds 1800")
    return [table(["with 10 GB of data", "result"],
                  [["peak resident memory, with the cache", f"{cold['peak_resident_mib']} MiB"],
                   ["memory that the keys need", f"{cold['counted_mib']} MiB"],
                   ["time to write them", f"{cold['load_s']:.0f} s"],
                   ["time from `kill -9` until it serves", f"{cold['restart_s']} s"],
                   ["uniformly random `GET`, per second", f"{round(cold['cold'], -2):,.0f}"],
                   ["that rate ÷ Kvrocks with the same memory", figure(cold, "over_kvrocks")],
                   ["that rate ÷ random reads by fio", figure(cold, "over_disk")],
                   ["`GET` of hot keys ÷ random reads by fio", figure(cold, "hot_over_disk")],
                   ["p99 of hot reads beside the random ones ÷ p99 without them", f"{cold['p99_ratio']:.1f}"],
                   ["the same p99 ÷ p99 beside as many clients that read hot keys", f"{cold['p99_over_beside_hot']:.2f}"]]),
            table(["with less data", "result"],
                  [*([f"256 MiB, in a cgroup of that size: hot `{run['load']}` ÷ a node with 16 GiB and without tiering", f"{run['ratio']:.2f}"]
                     for run in hot),
                   ["2 GB: share that a snapshot writes after 1 % has changed", f"{tiered['percent_written']} %"],
                   ["the same without tiering, with values of 200 bytes", f"{plain['percent_written']} %"],
                   ["2 GB: most disk space, without the log, in half an hour of 1,000 overwrites a second", f"{space['peak_over_data']} times the data"]])]


def large_collections(find: Finder) -> list[str]:
    runs = [find.newest("collections", "limit 128", "times 4", shape=shape) for shape in ("list", "hashes", "sets", "sorted-sets")]
    return [table([f"on a node with {runs[0]['limit_mib']} MiB", "size of the elements", "peak resident memory", "counted against the ceiling",
                   "serves after `kill -9`"],
                  [[run["shape"].replace("-", " "), f"{run['data_mib']:,} MiB", f"{run['peak_resident_mib']} MiB", f"{run['counted_mib']} MiB",
                    f"{run['restart_s']} s"] for run in runs]),
            table(["command", "per second", "÷ Kvrocks", "÷ a short list", "read", "written"],
                  [[f"`{name}`", f"{round(one['per_s'], -2):,.0f}", figure(one, "over_kvrocks"), figure(one, "over_short"),
                    f"{one['read_bytes'] / 1e3:.1f} kB", f"{one['written_bytes'] / 1e3:.1f} kB"] for run in runs for name, one in run["commands"].items()])]


def shapes(find: Finder) -> list[str]:
    run = find.newest("shapes")
    rows = [[shape, f"{held['without']} MiB", f"{'more than ' if held['with'] >= run['held_mib_max'] else ''}{held['with']:,} MiB"]
            for shape, held in run["held_mib"].items()]
    return [table([f"what a node with {run['limit_mib']} MiB holds", "without tiering", "with tiering"], rows),
            f"Strings of repetitive JSON take {run['compressed_json']} of their disk space with compression."]


def real_search(find: Finder) -> list[str]:
    prose, upkeep, rows, images = (find.newest(f"search-{name}") for name in ("prose", "upkeep", "rows", "images"))
    return [table(["a query for", "time", "÷ RediSearch 1.2.2"],
                  [[name, f"{one['ms']:.1f} ms", f"{one['over_peer']:.2f}"] for name, one in prose["queries"].items()]),
            table(["the index of those passages", "measured", "ratio"],
                  [["its memory ÷ that of RediSearch", f"{prose['index_mib']} MiB", f"{prose['memory_over_peer']:.2f}"],
                   ["an unrelated `SET` while it is built ÷ the usual", f"the build takes {upkeep['build_s']} s", f"{upkeep['set_over_usual']:.1f}"],
                   ["the first write after a restart ÷ the same without an index", f"{upkeep['restart_s']:.1f} s", f"{upkeep['restart_over_plain']:.1f}"],
                   ["`HINCRBY` of a field outside its schema ÷ the same without an index", "", f"{upkeep['other_field_over_plain']:.2f}"]]),
            table([f"the ten nearest of {images['vectors']:,} images", "time", "÷ the graph", "share of the true ten"],
                  [["`KNN`", f"{images['knn_ms']:.1f} ms", f"{images['knn_over_graph']:.1f}", "1.00"],
                   ["`VSIM`, with eight bits", f"{images['vsim_ms']:.1f} ms", f"{images['vsim_over_graph']:.1f}", f"{images['vsim_found']:.2f}"],
                   ["the graph of Redis 8.8", f"{images['graph_ms']:.1f} ms", "", f"{images['graph_found']:.2f}"]]),
            f"A node of 1 GiB holds {rows['rows']:,} indexed hashes with one tag, and counts them by that tag in {rows['seconds']} s."]


def search(find: Finder) -> list[str]:
    nearest = [find.newest("search-vectors", vectors=size) for size in (1000, 10_000, 100_000)]
    lookups = {"tag": "@t:{$x}", "range": "@n:[$x,$x]"}
    writes = {"`HSET` of an indexed tag and number ÷ a plain one": (True, 1), "the same in pipelines of 16": (True, 16),
              "such pipelines outside the index's prefixes": (False, 16)}
    return [table(["vectors", "time", "÷ pgvector's exact scan", "÷ the graph", "share of the ten that the graph finds"],
                  [[f"{run['vectors']:,}", f"{run['ms']:.1f} ms", *(figure(run, name) for name in ("over_pgvector", "over_graph", "recall_of_graph"))]
                   for run in nearest]),
            table(["lookups and writes", "ratio of times"],
                  [*([f"a lookup by {name} among a million keys ÷ among 10,000", f"{find.newest('search-lookups', query=query)['time_over_hundredth']:.2f}"]
                     for name, query in lookups.items()),
                   *([title, f"{find.newest('search-writes', is_indexed=indexed, pipeline=depth)['cost']:.2f}"]
                     for title, (indexed, depth) in writes.items())])]


def security(find: Finder) -> list[str]:
    rows = find.newest("security")["rows"]
    return [table(["load", *SECURED_SERVERS.values()],
                  [[LOADS[load].title, *(ratio(rows[load], server) for server in SECURED_SERVERS)] for load in SECURITY])]


def distance(find: Finder) -> list[str]:
    def cells(row: Run) -> list[str]:
        return [*(f"{row[name]['p50_ms']:.1f}" if name in row else "-" for name in ("coterie", "etcd", "redis")), ratio(row, "etcd"), ratio(row, "redis")]

    run = find.newest("distance")
    return [table(["load", "round trip", "Coterie, ms", "etcd, ms", f"{run['peer']}, ms", "÷ etcd", "÷ Redis"],
                  [[title, f"{round_trip} ms", *cells(row)] for round_trip, rows in run["distances"].items() for title, row in rows.items()])]


def locks(find: Finder) -> list[str]:
    return [table(["contenders", "handovers per second", "÷ etcd"],
                  [[str(row["contenders"]), f"{row['coterie_per_s']:,.0f}", f"{row['ratio']:.1f}"] for row in find.newest("locks")["rows"]])]


def queues(find: Finder) -> list[str]:
    def figures(case: Run) -> list[str]:
        return [f"{case['coterie_moved']:,.0f}", f"{case['ratio']:.2f}", f"{case['lowest_ratio']:.2f}, {case['highest_ratio']:.2f}"]

    cases = find.newest("queues", "jobs 5000")["cases"]
    return [table(["jobs are added", "the worker's concurrency", "jobs per second", "÷ BullMQ", "lowest and highest round"],
                  [[*titles, *figures(cases[name])] for name, titles in QUEUE_CASES.items()])]


def backup(find: Finder) -> list[str]:
    titles = {"coterie backup": "`coterie backup`", "redis BGSAVE": "Redis' `BGSAVE`"}
    return [table(["backup", "time", "size", "memory, relative to no backup", "p99 of writes", "p99 without a backup"],
                  [[titles[name], f"{one['seconds']:.1f} s", f"{one['stored_bytes'] / 1e6:,.0f} MB", f"{one['memory_bytes'] / one['quiet_memory_bytes']:.2f}",
                    f"{one['p99_ms']:.1f} ms", f"{one['quiet_p99_ms']:.1f} ms"] for name, one in find.newest("backup")["servers"].items()])]


def standby(find: Finder) -> list[str]:
    return [table(["both clusters", "first copy", "restart of the follower", "lag", "longest lag", "follower's memory ÷ a node's", "pause of a switch"],
                  [[name, f"{one['first_copy_s']:.1f} s", f"{one['start_s']:.1f} s", f"{one['lag_ms']:,.0f} ms", f"{one['lag_max_ms']:,.0f} ms",
                    f"{one['memory']:.2f}", f"{one['pause_ms']:,.0f} ms"] for name, one in find.newest("standby")["layouts"].items()])]


FEATURES: dict[str, Callable[[Finder], list[str]]] = {
    tables.__name__: tables for tables in (memory, tiering, large_collections, shapes, real_search, search, security, distance, locks, queues, backup, standby)}
