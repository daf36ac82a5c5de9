"""The paths of pages that released versions print or install still lead to those pages."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from sites import MOVED, ROOT, destination, main

RELEASES = "f364169", "18bf11b", "1be5b37b", "fc6ad2ed"


class OldPaths(unittest.TestCase):
    def git(self, *words):
        if subprocess.run(["git", "cat-file", "-e", RELEASES[0]], cwd=ROOT, capture_output=True).returncode:
            self.skipTest("this checkout has no history")
        return subprocess.check_output(["git", *words], cwd=ROOT, text=True)

    def check_row(self, docs, old):
        wanted = destination(docs / "moved.tsv", MOVED[old])
        link = re.search(r"\]\((.*)\)", (docs / old).read_text())[1] if old.endswith(".md") else str((docs / old).readlink())
        self.assertEqual(destination(docs / old, link), wanted)
        self.assertTrue(pathlib.Path(wanted[0]).is_file(), wanted)

    def test_every_released_page_exists_or_has_a_row(self):
        released = {name for release in RELEASES for name in self.git("ls-tree", "-r", "--name-only", release + ":docs").split()}
        self.assertEqual({name for name in released - MOVED.keys() if not (ROOT / "docs" / name).exists()}, set())

    def test_printed_paths_exist_in_the_repository(self):
        messages = self.git("grep", "-hE", '^[^/]*".*docs/', *RELEASES, "--", "cli/*.cc", "coterie/*.cc", ":!*_test.cc")
        samples = self.git("grep", "-h", "docs/", *RELEASES, "--", "dist", "python")
        printed = set(re.findall(r"docs/([\w/-]+\.md)", messages + samples))
        self.assertLess({"recovery.md", "kubernetes.md", "reference/course-map.md"}, printed)
        self.assertEqual({name for name in printed if not (ROOT / "docs" / name).exists()}, set())
        for old in printed & MOVED.keys():
            self.check_row(ROOT / "docs", old)

    def test_every_row_leads_to_an_installed_page(self):
        installed = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in "docs", "coterie/course/labs":
            shutil.copytree(ROOT / folder, installed / folder)
        subprocess.run(["cmake", f"-Dmoved_pages={installed}/docs", "-P", ROOT / "dist/moved_pages.cmake"], check=True)
        for old in MOVED:
            self.check_row(installed / "docs", old)


if __name__ == "__main__":
    main("git", "cmake")
