"""Writes cmake/hot_sources.txt, the sources that the quick build optimizes, from a profile of an unoptimized build. Run it as `./dev bench hot_sources`.

Time in a header's code counts for the source that has called it, because that is where the optimizer would inline it.
"""

import dataclasses
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

from common_loads import FAMILIES
from harness import BINARY, ROOT
from loads import output_of
from profile_nodes import PERF_RECORD, check_perf
from runner import parser_for

SPEEDUP = 6  # about how much faster optimized code runs
# The processor time that unoptimized sources may add to a load, as a share of what it takes with all optimized.
ALLOWED = {"standard": 0.02, "types": 0.1, "json": 0.2, "search": 0.2, "tiering": 0.2, "shards": 0.15, "import": 0.2, "simulator": 0.35}
# Most of the tests' time.
SIMULATIONS = ["--seeds 1..3 --duration 2", "--seeds 1..31 --everything --jobs 1",
               "--seeds 1..3 --duration 1 --shards 2 --nodes 3 --clients 8 --shard-first"]


@dataclasses.dataclass
class Samples:
    family: str
    by_source: Counter[str]
    elsewhere: int  # in the kernel and in libraries


def stacks_in(path: str, binary: str) -> Iterator[list[str]]:
    """The offsets in the program's file, from the innermost call. Empty for a sample outside the program."""
    for sample in output_of("perf", "script", "--input", path, "--no-inline", "--fields", "ip,dso").strip().split("\n\n"):
        frames = sample.strip().splitlines()
        own = [frame for frame in frames if frame.endswith(f"({binary})")]
        yield [frame.split()[0] for frame in own] if own[:1] == frames[:1] else []


def sources_at(binary: str, offsets: list[str]) -> dict[str, str]:
    """Only for those that are in a source of the project."""
    code = next(line.split() for line in output_of("readelf", "--segments", "--wide", binary).splitlines() if " LOAD " in line and " R E " in line)
    shift = int(code[2], 16) - int(code[1], 16)
    addresses = "".join(f"{int(offset, 16) + shift:x}\n" for offset in offsets)
    places = subprocess.run(["llvm-addr2line", "-e", binary], input=addresses, capture_output=True, text=True, check=True).stdout.splitlines()
    found = (re.fullmatch(r"(?:.*/)?((?:coterie|cli)/.*\.cc):.*", place) for place in places)
    return {offset: match[1] for offset, match in zip(offsets, found) if match and (ROOT / match[1]).exists()}


def samples_in(path: str, binary: str, family: str) -> Samples:
    stacks = list(stacks_in(path, binary))
    sources = sources_at(binary, list({offset for stack in stacks for offset in stack}))
    counts = Counter(next((sources[offset] for offset in stack if offset in sources), "") for stack in stacks)
    elsewhere = counts.pop("", 0)
    if not counts:
        sys.exit(f"{binary} has no debug information: run `./dev bench hot_sources`, which builds it")
    return Samples(family, counts, elsewhere)


@contextmanager
def sampling(pids: Iterable[int], path: str) -> Iterator[None]:
    """perf samples while the shell runs, which says when it has started, and ends with its input."""
    command = [*PERF_RECORD, "--quiet", "--output", path, "--pid", ",".join(map(str, pids)), "sh", "-c", "echo && cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        assert perf.stdout is not None
        perf.stdout.readline()
        yield


def profile_servers(path: str, seconds: float) -> Iterator[Samples]:
    for family, loads in FAMILIES.items():
        with ExitStack() as stack:
            for load in loads(stack, BINARY):
                print(f"{family}: {load.name}", flush=True)
                with sampling(load.server.pids.values(), path):
                    load.rate(seconds)
                yield samples_in(path, BINARY, family)


def profile_simulator(path: str) -> Iterator[Samples]:
    for flags in SIMULATIONS:
        print(f"simulator: {flags}", flush=True)
        output_of(*PERF_RECORD, "--freq", 499, "--output", path, BINARY, "sim", *flags.split())
        yield samples_in(path, f"{BINARY}-tools", "simulator")


def choose(profiles: list[Samples]) -> set[str]:
    """For each load, adds the sources that save the most time for their size, until the rest costs no more than is allowed."""
    hot: set[str] = set()
    for profile in profiles:
        counts = profile.by_source
        allowed = ALLOWED[profile.family] * (profile.elsewhere + counts.total() / SPEEDUP)
        cold = sorted(counts.keys() - hot, key=lambda source: (counts[source] / (ROOT / source).stat().st_size, source))
        while sum(counts[source] for source in cold) * (1 - 1 / SPEEDUP) > allowed:
            hot.add(cold.pop())
    return hot


def main() -> None:
    seconds = parser_for("hot_sources", __doc__, seconds=2, seconds_min=1).parse_args().seconds
    with tempfile.TemporaryDirectory() as folder:
        path = f"{folder}/perf.data"
        check_perf(path)
        hot = choose([*profile_servers(path, seconds), *profile_simulator(path)])
    lines = ["# The sources that the quick build optimizes. Written by `./dev bench hot_sources`.", *sorted(hot)]
    (ROOT / "cmake/hot_sources.txt").write_text("".join(f"{line}\n" for line in lines))
    print(f"cmake/hot_sources.txt names {len(hot)} sources")
