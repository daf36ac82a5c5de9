"""Spark on a view of three nodes: k-means with and without caching, and totals by a scan beside counters.

The jobs are those of examples/spark, in one local session that has run each of them once before. The two kinds of k-means take turns to go first. Figures
are medians of the rounds, and a ratio is the median of the rounds' ratios.
"""

import argparse
import importlib.util
import os
import statistics
import sys

import servers
from harness import ROOT
from record import append, command_line
from runner import medians, parser_for, within
from tables import print_table


def find_spark() -> None:
    """Goes on in the Python of the data tier if this one lacks PySpark."""
    if importlib.util.find_spec("pyspark") is None:
        python = servers.ENGINES / "data/bin/python"
        if not python.exists() or python.samefile(sys.executable):
            sys.exit("PySpark is missing: ./dev test --tier data installs it")
        os.execv(python, [str(python), *sys.argv])
    sys.path[1:1] = [str(ROOT / "python"), str(ROOT / "examples/spark")]
    os.environ["PYTHONPATH"] = str(ROOT / "python")  # for Spark's workers


def measure(url: str, arguments: argparse.Namespace) -> list[dict[str, float]]:
    import coterie
    import interactions
    import kmeans
    from local_spark import session

    partitions, rounds = os.cpu_count() or 1, []
    with coterie.Client(url) as client:
        kmeans.store(client, kmeans.made_up_points(arguments.keys))
        interactions.store(client, interactions.made_up_interactions(arguments.keys))
        spark = session("benchmark")
        with coterie.View(client, "point:") as view:
            for number, iterations in enumerate([1, *[arguments.iterations] * arguments.rounds]):
                runs = {is_cached: kmeans.cluster(spark, view, iterations, partitions, is_cached) for is_cached in (number % 2 == 0, number % 2 == 1)}
                counts = interactions.count(spark, client, partitions)
                if runs[True]["centres"] != runs[False]["centres"] or counts["totals"]["spark"] != counts["totals"]["counters"]:
                    sys.exit(f"the results differ: {runs}, {counts}")
                rounds.append({"uncached_s": runs[False]["seconds"], "cached_s": runs[True]["seconds"], "scan_s": counts["seconds_for_totals"]["spark"],
                               "counters_s": counts["seconds_for_totals"]["counters"], "hyperloglog_error": counts["users"]["error"]})
        spark.stop()
    return rounds[1:]


def main() -> None:
    parser = parser_for("spark", __doc__, rounds=3)
    parser.add_argument("--keys", type=within(int, 1), default=100_000, help="the number of points, and of interactions")
    parser.add_argument("--iterations", type=within(int, 1), default=10)
    arguments = parser.parse_args()
    find_spark()
    with servers.started() as cluster:
        rounds = measure(cluster.leader().url(), arguments)
    figures = medians(rounds)
    table = [["job", "slower", "quicker", "ratio (least, most)"]]
    for job, slower, quicker in (f"k-means, {arguments.iterations} iterations", "uncached", "cached"), ("totals", "scan", "counters"):
        ratios = [one[f"{slower}_s"] / one[f"{quicker}_s"] for one in rounds]
        figures[f"{quicker}_ratio"] = round(statistics.median(ratios), 2)
        table.append([job, *(f"{name} {figures[f'{name}_s']:.4g}" for name in (slower, quicker)),
                      f"{statistics.median(ratios):,.1f} ({min(ratios):,.1f}, {max(ratios):,.1f})"])
    print_table(f"Seconds for {arguments.keys:,} hashes", table)
    print(f"The HyperLogLog's count of users is off by {figures['hyperloglog_error']:+.2%}.")
    append("spark", command_line("spark"), rounds=arguments.rounds, keys=arguments.keys, iterations=arguments.iterations, **figures)


if __name__ == "__main__":
    main()
