"""The generated figures of README.md and docs/performance.md are those of bench/results.jsonl."""

import json
import shutil

from harness import ROOT, ClusterTest, run_program


class Publish(ClusterTest):
    def setUp(self):
        for path in "README.md", "docs/performance.md", "docs/concepts/sharding.md", "docs/operate/tiering.md", "bench/results.jsonl":
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / path, self.folder / path)
        self.readme = self.folder / "README.md"

    def publish(self, *flags, code=0):
        return run_program(ROOT / "bench/publish.py", "--root", self.folder, *flags, code=code).stderr

    def record_slow_transactions(self, rounds):
        results = self.folder / "bench/results.jsonl"
        run = next(run for run in map(json.loads, results.read_text().splitlines()) if "before_builds" in run)
        run |= {"when": "2999-01-01T00:00:00Z", "processor_model": "another processor", "rounds": rounds}
        run["rows"]["multi"] = {server: {"per_s": 1234, "ratio": 0.01} for server in run["rows"]["multi"]}
        results.write_text(results.read_text() + json.dumps(run) + "\n")

    def test_the_pages_are_current(self):
        self.publish("--check")

    def test_an_edited_figure_is_noticed(self):
        self.readme.write_text(self.readme.read_text().replace("| SET | ", "| SET | 1"))
        self.assertIn("README.md differs", self.publish("--check", code=1))

    def test_a_lost_marker_is_noticed(self):
        self.readme.write_text(self.readme.read_text().replace("<!-- generated: headline -->", ""))
        self.assertIn("differ in: headline", self.publish("--check", code=1))

    def test_a_new_run_is_published_on_request_with_its_machine_and_weakest_load(self):
        self.record_slow_transactions(rounds=5)
        self.publish("--check")
        self.publish()
        self.assertIn("EXEC (the weakest load) | 1,200 | 0.01 |", self.readme.read_text())
        self.assertRegex(self.readme.read_text(), r"another\sprocessor")
        self.publish("--check")

    def page_after_locks(self, command):
        results = self.folder / "bench/results.jsonl"
        run = [run for run in map(json.loads, results.read_text().splitlines()) if run["bench"] == "locks"][-1]
        run |= {"when": "2999-01-01T00:00:00Z", "command": command, "commit": "another-commit"}
        results.write_text(results.read_text() + json.dumps(run) + "\n")
        self.publish()
        return (self.folder / "docs/performance.md").read_text()

    def test_a_table_from_another_build_says_so(self):
        self.assertEqual(self.page_after_locks("bench/run locks --program locks_bench").count("another-commit"), 1)

    def test_a_run_with_other_options_than_the_page_describes_is_not_published(self):
        self.assertNotIn("another-commit", self.page_after_locks("bench/run locks --rounds 1"))

    def test_a_short_run_is_not_published(self):
        self.record_slow_transactions(rounds=1)
        self.publish()
        self.assertNotIn("| 0.01 |", self.readme.read_text())
