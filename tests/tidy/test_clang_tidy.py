"""Which sources clang_tidy.py looks at, with a made-up project and something in clang-tidy's place that notes what it is given."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parent / "clang_tidy.py"
# A source that has the word is found fault with.
STAND_IN = """#!/bin/sh
case $1 in --version) echo 1; exit;; esac
for source; do case $source in *.cc) break;; esac; done
basename "$source" >>"$NOTES"
if grep -q wrong "$source"; then echo "$source:1:1: warning: wrong [x]"; exit 1; fi
"""


class ClangTidy(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name).resolve()
        self.notes = self.root / "notes"
        self.write("tidy", STAND_IN).chmod(0o755)
        self.write(".clang-tidy", "Checks: a\n")
        self.write("base/far.h", "int far;\n")
        self.write("base/near.h", '#include "far.h"\n')
        self.write("a.cc", '#include <vector>\n#include "base/near.h"\n')
        self.write("b.cc", "int b;\n")
        self.flags("-O2")

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return path

    def flags(self, flags):
        self.write("build/compile_commands.json", json.dumps(
            [{"directory": str(self.root / "build"), "file": f"../{name}", "command": f"c++ {flags} -o {name}.o -c {name}"} for name in ("a.cc", "b.cc")]))

    def looked_at(self, *arguments, code=0):
        self.notes.write_text("")
        run = subprocess.run([sys.executable, SCRIPT, *arguments, "build", "a.cc", "b.cc"], cwd=self.root, capture_output=True, text=True,
                             env={**os.environ, "CLANG_TIDY": str(self.root / "tidy"), "NOTES": str(self.notes),
                                  "XDG_CACHE_HOME": str(self.root / "cache")})
        self.assertEqual(run.returncode, code, run.stdout + run.stderr)
        self.said = run.stdout
        return sorted(self.notes.read_text().split())

    def test_what_has_passed_is_left_out_until_it_changes(self):
        self.assertEqual(self.looked_at(), ["a.cc", "b.cc"])
        self.assertEqual(self.looked_at(), [])
        self.assertEqual(self.looked_at("--all"), ["a.cc", "b.cc"])
        self.write("b.cc", "int c;\n")
        self.assertEqual(self.looked_at(), ["b.cc"])

    def test_a_header_counts_for_all_that_include_it_however_indirectly(self):
        self.looked_at()
        self.write("base/far.h", "int farther;\n")
        self.assertEqual(self.looked_at(), ["a.cc"])
        self.write("base/far.h", "int far;\n")
        self.assertEqual(self.looked_at(), [], "as it was when it passed")

    def test_comments_do_not_count_but_for_those_to_clang_tidy(self):
        self.write("b.cc", '// one "b"\nint b;  // two\nauto u = "x  // y";\n')
        self.looked_at()
        self.write("b.cc", '\nint b;\n  // more\nauto u = "x  // y";\n')
        self.assertEqual(self.looked_at(), [])
        self.write("b.cc", 'int b;\nauto u = "x  // z";\n')
        self.assertEqual(self.looked_at(), ["b.cc"], "within a string it is no comment")
        self.write("b.cc", 'int b;  // NOLINT\nauto u = "x  // z";\n')
        self.assertEqual(self.looked_at(), ["b.cc"])

    def test_rules_and_flags_count_for_all(self):
        self.looked_at()
        self.write(".clang-tidy", "Checks: b\n")
        self.assertEqual(self.looked_at(), ["a.cc", "b.cc"])
        self.flags("-O3")
        self.assertEqual(self.looked_at(), ["a.cc", "b.cc"])

    def commit(self):
        for words in (["init", "-q"], ["add", "."], ["-c", "user.name=tests", "-c", "user.email=tests@localhost", "commit", "-qm", "Green"]):
            subprocess.run(["git", *words], cwd=self.root, check=True)

    def test_without_a_cache_only_what_changed_since_the_green_commit_counts(self):
        self.commit()
        self.assertEqual(self.looked_at("--green", "HEAD"), [])
        self.write("base/far.h", "int farther;\n")
        self.assertEqual(self.looked_at("--green", "HEAD"), ["a.cc"])
        self.write(".clang-tidy", "Checks: b\n")
        self.assertEqual(self.looked_at("--green", "HEAD"), ["batch.cc"])

    def test_sources_are_joined_unless_their_own_code_has_changed(self):
        self.write("b.cc", '#include "base/far.h"\n')
        self.commit()
        self.write("base/far.h", "int farther;\n")
        self.assertEqual(self.looked_at("--green", "HEAD"), ["batch.cc"])
        self.assertEqual(self.looked_at("--green", "HEAD"), [])
        self.write("base/far.h", "int farthest;\n")
        self.write("b.cc", '#include "base/far.h"\nint b;\n')
        self.assertEqual(self.looked_at("--green", "HEAD"), ["a.cc", "b.cc"])

    def test_without_time_all_changed_code_is_looked_at_and_the_rest_is_not_forgotten(self):
        self.commit()
        self.write("base/far.h", "int farther;\n")
        self.assertEqual(self.looked_at("--green", "HEAD", "--minutes", "0"), ["a.cc"])
        self.write("base/far.h", "int farthest;\n")
        self.write("b.cc", '#include "base/far.h"\n')
        self.assertEqual(self.looked_at("--green", "HEAD", "--minutes", "0"), ["b.cc"])
        self.assertIn("NOT RUN", self.said)
        self.assertEqual(self.looked_at("--green", "HEAD"), ["a.cc"])

    def test_a_batch_that_fails_is_looked_at_source_by_source(self):
        self.write("b.cc", "int wrong;\n")
        self.commit()
        self.write(".clang-tidy", "Checks: b\n")
        self.assertEqual(self.looked_at("--green", "HEAD", code=1), ["a.cc", "b.cc", "batch.cc"])
        self.assertIn("b.cc:1:1: warning: wrong", self.said)
        self.assertNotIn("batch.cc", self.said)

    def test_a_green_commit_that_is_missing_leaves_nothing_out(self):
        self.commit()
        self.assertEqual(self.looked_at("--green", "0123456"), ["a.cc", "b.cc"])
        self.assertEqual(self.looked_at("--all", "--green", "HEAD"), ["a.cc", "b.cc"])

    def test_what_was_found_is_printed_until_it_is_mended(self):
        self.write("b.cc", "int wrong;\n")
        for expected in (["a.cc", "b.cc"], ["b.cc"]):
            self.assertEqual(self.looked_at(code=1), expected)
            self.assertIn("b.cc:1:1: warning: wrong", self.said)


if __name__ == "__main__":
    unittest.main()
