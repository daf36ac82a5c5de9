"""The labs as WebAssembly in headless Chromium: the size of the program, its start, and its speed against the native code.

    ./dev lab all --html build/course && bench/run browser_labs build/course
"""

import argparse
import gzip
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).parents[1]
sys.path.append(str(ROOT / "tests/picture"))
from browser import Browser  # noqa: E402

ROUNDS = 3


def open_page(browser: Any, folder: pathlib.Path) -> Any:
    page = browser.page(str(folder / "locks.html"))
    page.run((ROOT / "coterie/course/lab_runner/page/browser/wasm.js").read_text())
    return page


def browser_seconds(page: Any, lab: str, then: str = "") -> float:
    begun = time.monotonic()
    page.run(f"runWasm('labs-wasm.js', {json.dumps([lab, '1', '0', ''])}, new AbortController().signal).then(parts => parts.length){then}")
    return time.monotonic() - begun


def native_seconds(lab: str) -> float:
    begun = time.monotonic()
    subprocess.run([os.environ["COTERIE_BINARY"], "lab", "run", lab], capture_output=True, check=True)
    return time.monotonic() - begun


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    folder = parser.parse_args().folder
    script = (folder / "labs-wasm.js").read_bytes()
    print(f"labs-wasm.js: {len(script) / 1e6:.2f} MB, {len(gzip.compress(script)) / 1e6:.2f} MB from a server that compresses")
    starts = []
    for _ in range(ROUNDS):
        with Browser() as browser:  # a new one has nothing cached; the program starts, and refuses the name
            starts.append(browser_seconds(open_page(browser, folder), "no such lab", ".catch(() => 0)"))
    print(f"load, unpack, compile and start: {statistics.median(starts):.2f} s")
    times = []
    with Browser() as browser:
        page = open_page(browser, folder)
        for lab in sorted(path.stem for path in folder.glob("*.html") if "data-lab=" in path.read_text()):
            pairs = [(browser_seconds(page, lab), native_seconds(lab)) for _ in range(ROUNDS)]
            times.append([statistics.median(column) for column in zip(*pairs)])
            print(f"{lab:<20} {times[-1][0]:.2f} s, native {times[-1][1]:.2f} s", flush=True)
    print(f"a run: median {statistics.median(own for own, _ in times):.2f} s, longest {max(times)[0]:.2f} s; "
          f"{statistics.median(own / native for own, native in times):.1f}x the native time")
