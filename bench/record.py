"""One line a run: what was measured, on what, when."""

import contextlib
import functools
import json
import os
import pathlib
import platform
import re
import subprocess
import sys
import time

import redis

from harness import BINARY, Cluster

HERE = pathlib.Path(__file__).parent
RESULTS = pathlib.Path(os.environ.get("COTERIE_BENCH_RESULTS", HERE / "results.jsonl"))


def commit():
    said = subprocess.run(["git", "rev-parse", "--short", "HEAD"], capture_output=True, text=True, cwd=HERE)
    return said.stdout.strip()


def processor_model() -> str:
    named = re.search(r"^model name\s*: (.+)", pathlib.Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return re.sub(r"\((R|TM)\)| Processor", "", named[1]).replace(" @", ",") if named else platform.machine()


@functools.cache
def build_of(binary: str) -> str:
    """What a node of this program reports, such as "quick" or "full", or else the name of the program's folder. It is printed once."""
    build = pathlib.Path(binary).resolve().parent.name
    # Older versions report nothing, and a node that does not start must not cost the figures of a run.
    with contextlib.closing(Cluster(1)) as cluster, contextlib.suppress(OSError, AssertionError, redis.RedisError):
        cluster.binary = binary
        build = cluster.start()[1].client().info("server").get("coterie_build", build)
    advice = "; `./dev up --full` builds the fully optimized one" if build == "quick" else ""
    print(f"{binary} is the {build} build{advice}.", file=sys.stderr)
    return build


def command_line(bench: str) -> str:
    """As it was typed, but for folders, which are those of one machine."""
    return " ".join(["bench/run", bench, *(re.sub(r"[^=]*/", "", word) for word in sys.argv[1:])])


def append(bench: str, command: str, **figures: object) -> str:
    line = {"bench": bench, "when": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), "commit": commit(),
            "build": build_of(BINARY), "processor_model": processor_model(),
            "cores": os.cpu_count(), "kernel": platform.release(), "command": command, **figures}
    with open(RESULTS, "a") as results:
        results.write(json.dumps(line) + "\n")
    return json.dumps(line)


def record(bench: str, command: str, **figures: object) -> None:
    """Appends the line and prints it."""
    print(append(bench, command, **figures))
