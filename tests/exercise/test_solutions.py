"""Each exercise refuses its naive solution on every seed for the reason that its page gives."""
import unittest

from judging import EXERCISES, Case, solution

# The rule that the naive solution breaks, words of the reason, and faults under which it still passes.
NAIVE = {
    "echo": ("wrong-reply", "got back", None),
    "unique-ids": ("duplicate", "given out twice", "partitions,clocks"),
    "durable-store": ("linearizability", "read|get", "none"),
    "exactly-once": ("linearizability", "balance", "none"),
    "broadcast": ("lost", "still lacks", "duplicates,delays"),
    "counter": ("duplicate", "all additions", "none"),
    "causal-chat": ("causality", "its author had seen", None),
    "lock": ("linearizability", "token|surely held", "clocks"),
    "log": ("duplicate", "both have offset", None),
    "versioned-put": ("linearizability", "was refused, yet", "none"),
    "register": ("linearizability", "read|get", None),
    "consensus": ("linearizability", "no order", "none"),
}

# Any language will do.
SILENT = r"""exec sed -uE 's/.*"step":([0-9]+).*/{"done":\1}/'"""
FAILING = """
import json, sys
for step in map(json.loads, sys.stdin):
    error = {"type": "error", "in_reply_to": step["body"]["msg_id"], "code": [0, 11, 20, 22][step["step"] % 4]}
    print(json.dumps({"dest": step["src"], "body": error}), json.dumps({"done": step["step"]}), sep="\\n", flush=True)
"""


class Solutions(Case):
    def test_every_exercise_is_listed_here_and_has_its_page(self):
        listed = [line.split()[0] for line in self.shell("coterie exercise list").stdout.splitlines() if line.startswith(" ")]
        self.assertEqual(listed, list(NAIVE))
        for name, folder in zip(listed, sorted(EXERCISES.glob("??-*")), strict=True):
            self.assertEqual(self.shell(f"coterie exercise show {name}").stdout, (folder / "README.md").read_text())

    def test_naive_solutions_are_refused_on_twenty_seeds(self):
        for name, (rule, why, harmless) in NAIVE.items():
            with self.subTest(name):
                command = self.python(solution(name, "naive"))
                report = self.judge(name, command, "--seeds 20")
                self.assert_refused(report, rule, why)
                self.assertTrue(report["repeatable"])
                if harmless:
                    self.assert_accepted(self.judge(name, command, f"--seed 1 --faults {harmless}"))

    def test_the_reason_points_at_the_mistake(self):
        endless_lease = solution("lock", "good").replace('node.after(request["lease_ms"], ', "node.after(1e9, ")
        self.assert_refused(self.judge("lock", self.python(endless_lease)), "progress", "no acquire succeeded")
        long_number = solution("unique-ids", "good").replace('f"{node.id}-{start}-{next(counter)}"', "start << 96 | int(node.id[1]) << 64 | next(counter)")
        self.assert_refused(self.judge("unique-ids", self.python(long_number)), "duplicate", "send it as a string")

    def test_neither_silence_nor_errors_pass(self):
        for name in NAIVE:
            for command in SILENT, self.python(FAILING):
                with self.subTest(name, command=command):
                    self.assertIn(self.judge(name, command)["runs"][0].get("rule"), ("availability", "progress", "linearizability"))


if __name__ == "__main__":
    unittest.main()
