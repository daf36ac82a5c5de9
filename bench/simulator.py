"""The simulator on one core, medians of the rounds: whole clusters as `coterie sim` runs them, and events a second of smaller cases."""

import json
import pathlib
import statistics
import tempfile
from typing import Any

from harness import BINARY
from loads import cases_of, output_of
from record import command_line, record
from runner import parser_for, take_turns


def campaign(binary: pathlib.Path, seeds: str) -> dict[str, Any]:
    """The totals of a campaign, which are the last line of its results."""
    with tempfile.TemporaryDirectory() as directory:
        results = pathlib.Path(directory) / "results.jsonl"
        output_of(binary, "sim", "--seeds", seeds, "--results", results)
        totals: dict[str, Any] = json.loads(results.read_text().splitlines()[-1])
        return totals


def speed(rounds: list[dict[str, Any]]) -> dict[str, object]:
    """By processor time. Two programs with the same digest have simulated the same events."""
    seconds = statistics.median(totals["core_seconds"] for totals in rounds)
    totals = rounds[0]
    return {"times_real_time": round(totals["virtual_ns"] / 1e9 / seconds, 1), "clusters_a_second": round(totals["runs"] / seconds, 2),
            "events_a_second": round(totals["events"] / seconds), "digest": totals["digest"]}


def whole_clusters(binaries: dict[str, pathlib.Path], seeds: str, rounds: int) -> dict[str, object]:
    turns = take_turns(lambda name: campaign(binaries[name], seeds), binaries, rounds, alternate=False)
    return {name: speed(totals) for name, totals in turns.items()}


def main() -> None:
    parser = parser_for("simulator", __doc__, rounds=5)
    parser.add_argument("--only", default="", help="`clusters`, or the smaller cases whose names contain it")
    parser.add_argument("--seeds", default="1..20", metavar="A..B", help="of the whole clusters; seeds differ widely in cost")
    parser.add_argument("--against", type=pathlib.Path, metavar="BINARY", help="another `coterie`, which runs the same seeds in turns")
    given = parser.parse_args()
    figures: dict[str, object] = {}
    if given.only in ("", "clusters"):
        binaries = {"clusters": pathlib.Path(BINARY)} | ({"against": given.against.resolve()} if given.against else {})
        figures = {"seeds": given.seeds, **whole_clusters(binaries, given.seeds, given.rounds)}
    if given.only != "clusters":
        figures["cases"] = cases_of("simulator_bench", "--rounds", given.rounds, "--only", given.only)
    record("simulator", command_line("simulator"), **figures)
