"""The rates of this build as a share of another build's, on the common loads. The two take turns, and a ratio is the median of the rounds' ratios."""

import argparse
import statistics
from contextlib import ExitStack

from common_loads import FAMILIES, CommonLoad
from harness import BINARY
from tables import print_table, program


def compare(own: CommonLoad, other: CommonLoad, rounds: int, seconds: float) -> tuple[float, float, float]:
    """Both rates, and their ratio."""
    own_rates: list[float] = []
    other_rates: list[float] = []
    turns = [(own, own_rates), (other, other_rates)]
    for _ in range(rounds):
        turns.reverse()
        for load, rates in turns:
            rates.append(load.rate(seconds))
    return statistics.median(own_rates), statistics.median(other_rates), statistics.median(a / b for a, b in zip(own_rates, other_rates))


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/run builds", description=__doc__)
    parser.add_argument("other", type=program, metavar="BINARY", help="such as build/full/coterie")
    parser.add_argument("--families", nargs="+", choices=FAMILIES, default=list(FAMILIES))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=0.5, help="for a build and a load, in each round")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds < 0.1:
        parser.error("--rounds takes 1 or more, --seconds 0.1 or more")
    for family in options.families:
        with ExitStack() as stack:
            pairs = zip(FAMILIES[family](stack, BINARY), FAMILIES[family](stack, str(options.other)))
            results = {own.name: compare(own, other, options.rounds, options.seconds) for own, other in pairs}
        rows = [[name, f"{own:,.0f}", f"{other:,.0f}", f"{ratio:.2f}"] for name, (own, other, ratio) in results.items()]
        mean = statistics.geometric_mean(ratio for _, _, ratio in results.values())
        print_table(f"{family}: requests per second", [["load", "this build", "the other", "ratio"], *rows, ["geometric mean", "", "", f"{mean:.2f}"]])


if __name__ == "__main__":
    main()
