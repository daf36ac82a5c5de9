"""What the generated blocks of the pages are made of (publish.py)."""

import textwrap
from typing import Any

Run = dict[str, Any]  # a line of results.jsonl


def paragraph(text: str) -> str:
    return textwrap.fill(text, 160, break_on_hyphens=False)


def table(heading: list[str], rows: list[list[str]]) -> str:
    first, *others = ("| " + " | ".join(row) + " |" for row in [heading, *rows])
    return "\n".join([first, "|---|" + "---:|" * (len(heading) - 1), *others])


def ratio(row: Run, other: str) -> str:
    return f"{row[other]['ratio']:.2f}" if other in row else "-"


def machine(run: Run) -> str:
    return f"{run['cores']} cores ({run['processor_model']})"


def origin(run: Run) -> str:
    return f"on {machine(run)}, with the {run['build']} build of commit {run['commit']}"


def method(runs: list[Run], usual: Run) -> str:
    """Of the runs of one benchmark. It names the machine and the build wherever they are not those of `usual`."""
    run = runs[0]
    rounds = (f" in {run['rounds']} rounds" if "rounds" in run else "") + (f" of {run['seconds']:g} s" if "seconds" in run else "")
    origins = sorted(set(map(origin, runs)))
    where = "" if origins == [origin(usual)] else " " + ", and ".join(origins)
    return paragraph(f"Measured by `{' '.join(run['command'].split()[:2])}`{rounds}{where}. {run.get('note', '')}")
