"""Three simulated nodes with slower disks and networks: what batching makes of them, in virtual time."""

import argparse

from loads import cases_of
from record import append
from tables import print_table


def main() -> None:
    argparse.ArgumentParser(prog="bench/run hardware", description=__doc__).parse_args()
    cases = cases_of("hardware_bench")
    print_table("SET in a closed loop", [list(cases[0]), *([str(figure) for figure in case.values()] for case in cases)])
    append("hardware", "bench/run hardware", cases=cases)
