"""Spin visits every state of each model and finds nothing wrong. With each planted mistake it finds the anomaly that the mistake causes.

To read a counterexample, in a copy of this folder:

    spin -a commit.pml && gcc -O1 -w -o pan pan.c && export MISTAKE=no-epoch && ./pan -a; ./pan -r
"""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent


class ModelTest:
    model = ""
    options = []
    anomalies = {}  # by mistake

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp()
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        for name in (cls.model, "mistakes.pml"):
            shutil.copy(HERE / name, cls.folder)
        subprocess.run(["spin", "-a", cls.model], cwd=cls.folder, check=True)
        subprocess.run(["gcc", "-O1", "-w", "-DNOFAIR", "-o", "pan", "pan.c"], cwd=cls.folder, check=True)

    def search(self, mistake):
        return subprocess.run(["./pan", "-n", "-w21", *self.options], cwd=self.folder, env={**os.environ, "MISTAKE": mistake},
                              capture_output=True, text=True).stdout

    def test_the_model_is_correct(self):
        report = self.search("")
        self.assertIn("errors: 0", report)
        self.assertNotRegex(report, "Search not completed|max search depth too small|out of memory")
        states = int(re.search(r"(\d+) states, stored", report)[1])
        self.assertGreater(states, 100_000, "the model stops early")
        print(f"{self.model}: {states} states")

    def test_every_mistake_is_found(self):
        self.assertEqual(set(re.findall(r'MISTAKE\("(.*?)"\)', (HERE / self.model).read_text())), set(self.anomalies))
        for mistake, anomaly in self.anomalies.items():
            with self.subTest(mistake):
                self.assertRegex(self.search(mistake), f"pan:1: (assertion violated )?{anomaly}")


class Commit(ModelTest, unittest.TestCase):
    model = "commit.pml"
    options = ["-a"]  # also look for runs that never end
    anomalies = {
        "releases-by-timeout": "stale_read",
        "releases-when-in-doubt": "stale_read",
        "no-epoch": "stale_read",
        "extension-begins-anew": "stale_read",
        "commit-without-locks": "stale_read",
        "forgets-early": "stale_read",
        "reads-without-decision": "half_a_transaction",
        "waits-out-of-order": "deadlock",
        "waits-for-any-rank": "deadlock",
        "waits-for-one-without-rank": "deadlock",
        "keeps-decisions": "acceptance cycle",
    }


class StagedCommit(ModelTest, unittest.TestCase):
    model = "staged_commit.pml"
    options = ["-a"]
    anomalies = {
        "no-epoch": "stale_read",
        "poll-leaves-waiter": "stale_read",
        "applies-and-forgets": "stale_read",
        "forgets-early": "stale_read",
        "withdraws-counted-vote": "stale_read",
        "commits-while-withdrawing": "stale_read",
        "absent-means-withdrawn": "failed_but_applied",
        "aborts-when-in-doubt": "(failed_but_applied|stale_read)",
        "waits-for-any-rank": "deadlock",
    }


class EarlyCommit(ModelTest, unittest.TestCase):
    model = "early_commit.pml"
    options = ["-w24"]
    anomalies = {
        "announces-before-sync": "lost_write",
        "commits-before-own-sync": "(lost_write|stale_read)",
        "reads-at-own-commit": "stale_read",
        "takes-earlier-answer": "stale_read",
        "any-answer-frees-read": "stale_read",
        "believes-damaged-follower": "stale_read",
    }


class Handover(ModelTest, unittest.TestCase):
    model = "handover.pml"
    anomalies = {
        "no-final-lock": "(two_owners|lost_write)",
        "accepts-late-chunks": "lost_write",
        "replaces-a-locked-import": "lost_write",
        "rest-from-a-lagging-replica": "lost_write",
        "revision-not-raised": "revision_goes_back",
        "imports-in-the-open": "half_imported_key",
        "last-round-without-records": "executed_twice",
        "replaces-the-table": "executed_twice",
        "serves-before-inheriting": "executed_twice",
    }


class Read(ModelTest, unittest.TestCase):
    model = "read.pml"
    anomalies = dict.fromkeys(["ignores-locks", "mark-under-a-lock", "misses-removal", "misses-what-came-and-went", "trusts-one-change"], "no_such_moment")


class Rehash(ModelTest, unittest.TestCase):
    model = "rehash.pml"
    anomalies = {
        "source-not-locked": "lost_write",
        "step-from-old-rules": "(missed_by_scan|lost_write)",
        "handover-from-old-rules": "(rules_differ|lost_write)",
        "rules-stay-behind": "(rules_differ|lost_write)",
        "scan-without-stamp": "missed_by_scan",
    }


class Room(ModelTest, unittest.TestCase):
    model = "room.pml"
    anomalies = dict.fromkeys(["ignores-other-claims", "reads-before-the-claim", "grants-a-later-claim"], "node_overfilled")


if __name__ == "__main__":
    unittest.main()
