"""The rates of this build as a share of another build's, on the common loads. The two take turns, and a ratio is the median of the rounds' ratios."""

import statistics
from contextlib import ExitStack

from common_loads import FAMILIES, CommonLoad
from harness import BINARY
from runner import median_ratio, parser_for, take_turns
from tables import print_table, program


def compare(own: CommonLoad, other: CommonLoad, rounds: int, seconds: float) -> tuple[float, float, float]:
    """Both rates, and their ratio."""
    loads = {"other": other, "own": own}
    other_rates, own_rates = take_turns(lambda name: loads[name].rate(seconds), loads, rounds).values()
    return statistics.median(own_rates), statistics.median(other_rates), median_ratio(own_rates, other_rates)


def main() -> None:
    parser = parser_for("builds", __doc__, rounds=5, seconds=0.5, seconds_min=0.1)
    parser.add_argument("other", type=program, metavar="BINARY", help="such as build/full/coterie")
    parser.add_argument("--families", nargs="+", choices=FAMILIES, default=list(FAMILIES))
    options = parser.parse_args()
    for family in options.families:
        with ExitStack() as stack:
            pairs = zip(FAMILIES[family](stack, BINARY), FAMILIES[family](stack, str(options.other)))
            results = {own.name: compare(own, other, options.rounds, options.seconds) for own, other in pairs}
        rows = [[name, f"{own:,.0f}", f"{other:,.0f}", f"{ratio:.2f}"] for name, (own, other, ratio) in results.items()]
        mean = statistics.geometric_mean(ratio for _, _, ratio in results.values())
        print_table(f"{family}: requests per second", [["load", "this build", "the other", "ratio"], *rows, ["geometric mean", "", "", f"{mean:.2f}"]])
