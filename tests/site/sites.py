"""What the tests of the site share."""

import os
import pathlib
import shutil
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def build(source, site):
    return subprocess.run([sys.executable, "-B", ROOT / "dist/site/build_site.py", site, "--source", source], capture_output=True, text=True)


def destination(page, link):
    """The file and the anchor that a link in `page` leads to."""
    name, _, anchor = link.partition("#")
    return os.path.normpath(os.path.join(os.path.dirname(page), name) if name else page), anchor


def main(*programs):
    for program in programs:
        if not shutil.which(program):
            print(program, "is not installed")
            sys.exit(77)
    unittest.main()
