#!/usr/bin/env python3
"""Draws docs/course/lab-locks.png anew: the story of the lab `locks`, as its page shows it in a browser.

    coterie/course/labs/picture.py build/release/coterie
"""

import base64
import os
import subprocess
import sys
import tempfile

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
sys.path.insert(0, os.path.join(ROOT, "tests", "picture"))
from browser import Browser  # noqa: E402

# From the title of the story to the end of its diagram.
PLACE = """(() => {
  const story = document.querySelector('.space-time'), diagram = story.querySelector('.picture').getBoundingClientRect();
  const top = story.getBoundingClientRect();
  return {x: top.left - 16, y: top.top - 12, width: top.width + 32, height: diagram.bottom - top.top + 12};
})()"""


def main(program):
    with tempfile.TemporaryDirectory() as folder, Browser() as browser:
        path = os.path.join(folder, "locks.html")
        subprocess.run([program, "lab", "run", "locks", "--html", path], check=True, stdout=subprocess.DEVNULL)
        page = browser.page(path, 1280, 6000, fragment="#open=1", calm=True)
        shot = page.call("Page.captureScreenshot", format="png", clip=page.run(PLACE) | {"scale": 1.5})
        with open(os.path.join(ROOT, "docs", "course", "lab-locks.png"), "wb") as file:
            file.write(base64.b64decode(shot["data"]))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
