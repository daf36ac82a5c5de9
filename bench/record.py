"""One line a run: what was measured, on what, when."""

import json
import os
import pathlib
import platform
import re
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).parent
RESULTS = pathlib.Path(os.environ.get("COTERIE_BENCH_RESULTS", HERE / "results.jsonl"))


def commit():
    said = subprocess.run(["git", "rev-parse", "--short", "HEAD"], capture_output=True, text=True, cwd=HERE)
    return said.stdout.strip()


def processor_model() -> str:
    named = re.search(r"^model name\s*: (.+)", pathlib.Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return re.sub(r"\((R|TM)\)| Processor", "", named[1]).replace(" @", ",") if named else platform.machine()


def build_of(binary: str) -> str:
    """The name of the program's folder, such as "release" or "optimized"."""
    return pathlib.Path(binary).resolve().parent.name


def command_line(bench: str) -> str:
    """As it was typed, but for folders, which are those of one machine."""
    return " ".join(["bench/run", bench, *(re.sub(r"[^=]*/", "", word) for word in sys.argv[1:])])


def append(bench: str, command: str, **figures: object) -> str:
    line = {"bench": bench, "when": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), "commit": commit(),
            "build": build_of(os.environ.get("COTERIE_BINARY", "build/release/coterie")), "processor_model": processor_model(),
            "cores": os.cpu_count(), "kernel": platform.release(), "command": command, **figures}
    with open(RESULTS, "a") as results:
        results.write(json.dumps(line) + "\n")
    return json.dumps(line)


def record(bench: str, command: str, **figures: object) -> None:
    """Appends the line and prints it."""
    print(append(bench, command, **figures))
