"""bench/run                         applications, then throughput
bench/run OPTION...               throughput: Coterie beside Redis and etcd
bench/run NAME [OPTION...]        one benchmark; --help tells its options
bench/run all                     all but browser_labs, builds, hot_sources and training
bench/run [all] --record FILE     the same; what the clients of `failover` saw is recorded and judged
"""

import importlib
import subprocess
import sys

# profile is the last, since not every machine permits it.
ALL = """applications production equals distance throughput checkpoints failover security types json growth memory tiering collections shapes search
    real_search clients hardware elections tenants frames locks waiters queues feed shards groups prefix_rule move backup standby pipe spark mapreduce
    judges simulator scaling profile""".split()
NAMES = [*ALL, "browser_labs", "builds", "hot_sources", "training"]
# Any other benchmark is the function `main` in the module of its name.
FUNCTIONS = {"applications": "comparisons.applications", "throughput": "comparisons.throughput", "equals": "comparisons.equals",
             "distance": "comparisons.distance", "security": "comparisons.security", "types": "data_types.main", "json": "data_types.documents",
             "collections": "large_collections.main", "profile": "profile_nodes.main", "groups": "shards.many_groups", "real_search": "search.real_search"}
USAGE = f"{__doc__}NAME: {' '.join(NAMES)}"


def run_one(name: str, options: list[str]) -> None:
    module_name, function = FUNCTIONS.get(name, f"{name}.main").split(".")
    module = importlib.import_module(module_name)
    sys.argv = [str(module.__file__), *options]
    sys.exit(getattr(module, function)())


def run_several(names: list[str], failover_options: list[str]) -> None:
    """Each in a process of its own, until one fails."""
    for name in names:
        if code := subprocess.call([sys.executable, __file__, name, *(failover_options if name == "failover" else [])]):
            sys.exit(code)


def main(words: list[str]) -> None:
    options_of_all = words[1:] if words[:1] == ["all"] else words
    if not words:
        run_several(["applications", "throughput"], [])
    elif words[0] in ("-h", "--help"):
        print(USAGE)
    elif not options_of_all or options_of_all[0].startswith("--record"):
        run_several(ALL, options_of_all)
    elif words[0].startswith("-"):
        run_one("throughput", words)
    elif words[0] in NAMES:
        run_one(words[0], words[1:])
    else:
        print(USAGE, file=sys.stderr)
        sys.exit(64)


if __name__ == "__main__":
    main(sys.argv[1:])
