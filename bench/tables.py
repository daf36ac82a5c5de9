"""What the benchmarks that print tables have in common: the tables, and the types of their arguments."""

import argparse
import os
from collections.abc import Mapping


def print_table(title: str, rows: list[list[str]]) -> None:
    """As Markdown, aligned so that a terminal shows it too. The first row is the heading."""
    widths = [max(3, *map(len, column)) for column in zip(*rows, strict=True)]
    rule = ["-" * widths[0], *("-" * (width - 1) + ":" for width in widths[1:])]
    print(f"{title}\n")
    for row in [rows[0], rule, *rows[1:]]:
        print("|", " | ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:])]), "|")
    print(flush=True)


def print_figures(title: str, rows: Mapping[str, Mapping[str, float]]) -> None:
    """A column for each figure, under the name that it has in the results."""
    def cell(value: float | None) -> str:
        return "-" if value is None else f"{value:,.0f}" if isinstance(value, int) or value >= 1000 else f"{value:,.2f}"

    columns = list(dict.fromkeys(column for row in rows.values() for column in row))
    print_table(title, [["", *columns], *([name, *(cell(row.get(column)) for column in columns)] for name, row in rows.items())])


def program(path: str) -> str:
    if not os.path.isfile(path) or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{path} is no program")
    return os.path.abspath(path)
