"""The checkers on histories of known size and width: medians of the time after parsing, peaks of memory."""

import argparse

from loads import cases_of
from record import record


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--only", default="")
    given = parser.parse_args()
    cases = cases_of("judges_bench", "--rounds", given.rounds, "--only", given.only)
    record("judges", f"bench/run judges --rounds {given.rounds}", cases=cases)
