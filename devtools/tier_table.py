"""Reads cmake/tiers.toml. As a program, it prints the pathspecs that make the given tier due in CI."""

import pathlib
import string
import sys
import tomllib

_TABLE = tomllib.loads((pathlib.Path(__file__).resolve().parents[1] / "cmake/tiers.toml").read_text())
TIERS = _TABLE["tiers"]


def expand(text: str) -> list[str]:
    """The words of the text, with the table's lists in place of their names."""
    return string.Template(text).safe_substitute(_TABLE["lists"]).split()


if __name__ == "__main__":
    print(*expand("$server " + (TIERS | _TABLE["turns"])[sys.argv[1]].get("affected_by", "")), sep="\n")
