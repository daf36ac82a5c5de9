"""The real .ci/run, in a small repository whose ./dev only notes how it is called."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import tomllib
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
GATE = ["lint --minutes 0", "test", "test --tier sweeps", "test --tier bugs", "test base resp --with asan", "test net --with tsan"]
DEV = """#!/usr/bin/env bash
echo "$*" >>calls
[[ $* =~ ^($FAILING)$ ]] || exit 0
[[ -n $SILENT ]] || echo "1/2 Test  #7: Some.${*: -1} ......***Failed    0.01 sec"
exit "${CODE:-8}"
"""


class ContinuousIntegration(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in (".ci", "cmake", "devtools"):
            shutil.copytree(SOURCE / folder, self.root / folder)
        (self.root / "dev").write_text(DEV)
        (self.root / "dev").chmod(0o755)
        self.git("init")
        first, second, third, _ = map(self.change_server, range(4))
        (self.root / ".ci/green").write_text(f"pairs {third}\nsoak {second}\nredis-suite {first}\n")

    def git(self, *words):
        isolated = {"PATH": os.environ["PATH"], "HOME": str(self.root)}
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=", *words], cwd=self.root, env=isolated, check=True, capture_output=True,
                              text=True).stdout.strip()

    def change_server(self, number):
        (self.root / "CMakeLists.txt").write_text(str(number))
        self.git("add", "CMakeLists.txt")
        self.git("commit", "-m", "Change the server")
        return self.git("rev-parse", "HEAD")

    def run_ci(self, code=0, **variables):
        """What ran after the gate, and the summary."""
        (self.root / "calls").write_text("")
        run = subprocess.run(self.root / ".ci/run", env={"PATH": os.environ["PATH"], "HOME": str(self.root)} | variables, capture_output=True, text=True)
        self.assertEqual(run.returncode, code, run.stdout + run.stderr)
        calls = (self.root / "calls").read_text().splitlines()
        self.assertEqual(calls[:len(GATE)], GATE)
        return calls[len(GATE):], run.stdout.rpartition("\n\n")[2]

    def test_the_tiers_take_turns_until_none_is_affected(self):
        self.assertEqual([self.run_ci()[0] for _ in range(3)], [["test --tier soak"], ["test --tier pairs"], []])
        self.change_server(4)
        self.assertEqual(len(self.run_ci()[0]), 1)

    def test_a_file_makes_only_the_tiers_due_that_name_it(self):
        head = self.git("rev-parse", "HEAD")
        (self.root / ".ci/green").write_text(f"data {head}\npairs {head}\n")
        (self.root / "tests/pairs").mkdir(parents=True)
        (self.root / "tests/pairs/new.py").touch()
        self.git("add", "tests")
        self.assertEqual(self.run_ci()[0], ["test --tier pairs"])

    def test_the_record_of_passes_and_the_manual_have_every_tier(self):
        table = tomllib.loads((SOURCE / "cmake/tiers.toml").read_text())
        taking_turns = {name for name, row in (table["tiers"] | table["turns"]).items() if "affected_by" in row}
        self.assertEqual(set((SOURCE / ".ci/green").read_text().split()[::2]), taking_turns)
        page = (SOURCE / "docs/internals/testing/duration.md").read_text().partition("\n## ")[0]
        self.assertCountEqual(re.findall(r"^\| `(.+?)` \|", page, re.MULTILINE), [*table["tiers"], "sanitizers"])

    def test_every_failure_is_reported(self):
        tiers, summary = self.run_ci(1, FAILING="test|.*asan")
        self.assertEqual(tiers, ["test --tier soak"])
        self.assertRegex(summary, r"(?s)FAILED in \d+ s: ./dev test\n    Some.test\npassed.*FAILED.*\n    Some.asan\n")

    def test_a_tier_that_has_failed_or_not_finished_keeps_its_turn(self):
        self.run_ci(1, FAILING=".*soak")
        self.assertIn("NOT FINISHED", self.run_ci(FAILING=".*soak", CODE="124", SILENT="1")[1])
        self.assertIn("Some.soak", self.run_ci(1, FAILING=".*soak", CODE="124")[1], "lack of time excuses no failed test")
        self.assertEqual(self.run_ci()[0], ["test --tier soak"])

    def test_a_killed_step_of_the_gate_has_failed(self):
        self.run_ci(1, FAILING="test", CODE="137", SILENT="1")

    def test_the_suite_of_redis_needs_its_runner(self):
        self.assertEqual(self.run_ci(COTERIE_REDIS_SUITE=str(self.root / "dev"))[0], ["test --tier redis-suite"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
