"""Pages that one of our programs draws, one of each kind, in a browser."""

import os
import shutil
import subprocess
import sys
import unittest

from browser import Browser

SIZES = ((1280, 800), (390, 844))


class DrawnPages(unittest.TestCase):
    """Those who inherit say which: PROGRAM KIND FILE writes a page."""

    program = folder = None
    kinds = ()

    @classmethod
    def path(cls, kind):
        return os.path.join(cls.folder, kind + ".html")

    @classmethod
    def setUpClass(cls):
        os.makedirs(cls.folder, exist_ok=True)
        for kind in cls.kinds:
            subprocess.run([cls.program, kind, cls.path(kind)], check=True, timeout=120)
        cls.browser = Browser()
        cls.browser.__enter__()

    @classmethod
    def tearDownClass(cls):
        cls.browser.__exit__()

    def open(self, kind, size=SIZES[0], dark=False, fragment=""):
        page = self.browser.page(self.path(kind), *size, dark=dark, fragment=fragment)
        self.addCleanup(page.close)
        return page


def main():
    if shutil.which("chromium") is None:
        print("SKIPPED: Debian's chromium is not installed; `./dev test --tier browser` installs it", file=sys.stderr)
        sys.exit(77)
    unittest.main(argv=[sys.argv[0]] + sys.argv[3:])
