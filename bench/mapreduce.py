"""Word count: `coterie mapreduce` beside `mapper | sort | reducer` and Hadoop's local runner, and its memory for a tenth of the input."""

import hashlib
import itertools
import os
import pathlib
import random
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile

from harness import BINARY
from loads import timed_program
from record import append, command_line
from runner import median_ratio, parser_for, take_turns
from servers import ENGINES
from tables import print_figures

HERE = pathlib.Path(__file__).resolve().parent
WORDS, SUM = (f"mawk -f {shlex.quote(str(HERE.parent / 'examples/mapreduce' / name))}" for name in ("words.awk", "sum.awk"))
OURS, OURS_COMBINED, PIPELINE, HADOOP = "coterie mapreduce", "coterie mapreduce, with a combiner", "mapper, sort, reducer", "Hadoop, with a combiner"
TENTH = "coterie mapreduce, a tenth of the input"


def write_text(path: pathlib.Path, size: int, vocabulary: int) -> None:
    """Lines of twelve words, whose frequencies follow Zipf's law. Frequent words are short."""
    draw = random.Random(1)
    words = ["".join(draw.choices("abcdefghijklmnopqrstuvwxyz", k=2 + rank.bit_length() // 3 + draw.randrange(3))) for rank in range(vocabulary)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, vocabulary + 1)))
    with open(path, "w") as text:
        while text.tell() < size:
            drawn = draw.choices(words, cum_weights=weights, k=12_000)
            text.write("".join(" ".join(drawn[at:at + 12]) + "\n" for at in range(0, len(drawn), 12)))


def hadoop(folder: pathlib.Path, workers: int) -> list[str]:
    """Hadoop Streaming is not among pyspark's jars, so Hadoop runs its own mapper and reducer in Java, which spares it the pipes."""
    jars = next(ENGINES.glob("data/lib/python3*/site-packages/pyspark/jars"), None)
    if jars is None or not shutil.which("javac"):
        print("Hadoop is left out: it needs javac, and pyspark from ./dev test --tier data", file=sys.stderr)
        return []
    subprocess.run(["javac", "-proc:none", "-cp", f"{jars}/*", "-d", folder, HERE / "HadoopWordCount.java"], check=True)
    (folder / "hosts").write_text(f"127.0.0.1 localhost {os.uname().nodename}\n")
    return ["java", f"-Djdk.net.hosts.file={folder}/hosts", "-cp", f"{folder}:{jars}/*", "HadoopWordCount", "text", "out", str(workers), f"{folder}/hadoop"]


def commands(folder: pathlib.Path, workers: int) -> dict[str, list[str]]:
    ours = [BINARY, "mapreduce", "--output", "out", "--mapper", WORDS, "--reducer", SUM, "--reducers", str(workers), "--workers", str(workers)]
    pipeline = f"mkdir out && {WORDS} text | sort -T . -S 1G --parallel {workers} | {SUM} >out/part-00000"
    every = {OURS: [*ours, "--input", "text"], OURS_COMBINED: [*ours, "--input", "text", "--combiner", SUM], TENTH: [*ours, "--input", "tenth"],
             PIPELINE: ["bash", "-o", "pipefail", "-c", pipeline], HADOOP: hadoop(folder, workers)}
    return {name: command for name, command in every.items() if command}


def measure(command: list[str], folder: pathlib.Path) -> tuple[float, int, str]:
    """The seconds, the peak memory of the largest process, and a digest of the counts."""
    shutil.rmtree(folder / "out", ignore_errors=True)
    environment = {**{name: value for name, value in os.environ.items() if name != "COTERIE_URL"}, "LC_ALL": "C"}
    seconds, memory = timed_program(*command, cwd=folder, env=environment)
    lines = sorted(line for part in folder.glob("out/part-*") for line in part.read_bytes().splitlines(keepends=True))
    return seconds, memory, hashlib.sha256(b"".join(lines)).hexdigest()


def main() -> None:
    parser = parser_for("mapreduce", __doc__, rounds=3)
    parser.add_argument("--megabytes", type=int, default=500)
    parser.add_argument("--vocabulary", type=int, default=500_000, help="different words")
    parser.add_argument("--workers", type=int, default=len(os.sched_getaffinity(0)))
    arguments = parser.parse_args()
    if not os.path.exists("/usr/bin/time"):
        sys.exit("this benchmark needs GNU time: apt-get install time")
    with tempfile.TemporaryDirectory(prefix="coterie-bench-") as name:
        folder = pathlib.Path(name)
        write_text(folder / "text", arguments.megabytes * 1_000_000, arguments.vocabulary)
        write_text(folder / "tenth", arguments.megabytes * 100_000, arguments.vocabulary)
        contenders = commands(folder, arguments.workers)
        rounds = take_turns(lambda who: measure(contenders[who], folder), contenders, arguments.rounds, alternate=False)
    if len({digest for who, runs in rounds.items() for _, _, digest in runs if who != TENTH}) != 1:
        sys.exit("the counts differ")
    times = {who: [seconds for seconds, _, _ in runs] for who, runs in rounds.items()}
    results = {who: {"seconds": statistics.median(times[who]), "memory_bytes": max(memory for _, memory, _ in runs),
                     **{f"times_as_fast_as_{short}": median_ratio(times[peer], times[who])
                        for short, peer in (("sort", PIPELINE), ("hadoop", HADOOP)) if peer in contenders and who != TENTH}} for who, runs in rounds.items()}
    print_figures("Medians over the rounds, and the memory of the largest process", results)
    append("mapreduce", command_line("mapreduce"), contenders=results)
