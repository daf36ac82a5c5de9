"""The method that benchmarks share: contenders take turns for some rounds, so that whatever else the machine does meets them all.

A figure is the median of the rounds, and a ratio is the median of the rounds' ratios.
"""

import argparse
import statistics
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import TypeVar

from loads import Figures

Name = TypeVar("Name")
Result = TypeVar("Result")


def within(kind: type, least: float, most: float = float("inf")) -> Callable[[str], float]:
    """The type of an option that takes a number."""
    def number(text: str) -> float:
        value: float = kind(text)
        if not least <= value <= most:
            raise argparse.ArgumentTypeError(f"takes {least:g} or more" if most == float("inf") else f"takes {least:g} to {most:g}")
        return value

    return number


def parser_for(name: str, description: str | None, rounds: int = 0, seconds: float = 0, seconds_min: float = 0.01,
               parts: Collection[str] = ()) -> argparse.ArgumentParser:
    """It has --rounds, --seconds and --only if they are given a default here."""
    parser = argparse.ArgumentParser(prog=f"bench/run {name}", description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    if rounds:
        parser.add_argument("--rounds", type=within(int, 1), default=rounds)
    if seconds:
        parser.add_argument("--seconds", type=within(float, seconds_min), default=seconds, help="of each measurement")
    if parts:
        parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    return parser


def take_turns_in_rows(measure: Callable[[str, Name], Result], rows: Mapping[str, Iterable[Name]], rounds: int,
                       alternate: bool = True) -> dict[str, dict[Name, list[Result]]]:
    """A round goes through all rows, and each row through its contenders.

    With `alternate`, their order is reversed in every other round, so that what a server does after its turn does not always meet the same other one.
    """
    results: dict[str, dict[Name, list[Result]]] = {row: {name: [] for name in names} for row, names in rows.items()}
    for number in range(rounds):
        for row, runs in results.items():
            for name in reversed(runs) if alternate and number % 2 else runs:
                runs[name].append(measure(row, name))
    return results


def take_turns(measure: Callable[[Name], Result], names: Iterable[Name], rounds: int, alternate: bool = True) -> dict[Name, list[Result]]:
    return take_turns_in_rows(lambda _, name: measure(name), {"": names}, rounds, alternate)[""]


def medians(runs: list[Figures]) -> Figures:
    return {figure: statistics.median(run[figure] for run in runs) for figure in runs[0]}


def ratios(upper: list[Figures], lower: list[Figures], figure: str = "per_s") -> list[float]:
    return [one[figure] / other[figure] for one, other in zip(upper, lower, strict=True)]


def median_ratio(upper: Iterable[float], lower: Iterable[float]) -> float:
    return statistics.median(one / other for one, other in zip(upper, lower, strict=True))
