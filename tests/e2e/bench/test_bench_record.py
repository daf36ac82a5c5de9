"""bench --record: what the clients of a benchmark saw is a history that the checkers can rule on, and do."""

import json
import os
import unittest

from harness import BINARY, ROOT, SANITIZER, ClusterTest, coterie, long_test, run_program, usual_elections


def check(path):
    return coterie("check", path, "--model", "kv")


class Record(ClusterTest):
    def bench(self, *words):
        results = self.folder / "results.jsonl"
        return run_program(ROOT / "bench" / "run", *words, timeout=300, env={**os.environ, "COTERIE_BINARY": BINARY, "COTERIE_BENCH_RESULTS": str(results)})

    @long_test
    @usual_elections
    def test_a_failover_is_recorded_and_judged(self):
        path = self.folder / "history.jsonl"
        said = self.bench("failover", "--rounds", "1", "--record", str(path))
        self.assertEqual(said.returncode, 0, said.stdout + said.stderr)
        self.assertIn("--model kv: holds", said.stdout)
        self.assertEqual(len((self.folder / "results.jsonl").read_text().splitlines()), 2)
        self.assertEqual(check(path).returncode, 0)

        operations = [json.loads(line) for line in path.read_text().splitlines()]
        writes = [one for one in operations if one["op"] == "set" and one["outcome"] == "ok"]
        reads = [one for one in operations if one["op"] == "get" and one["outcome"] == "ok" and one["result"]]
        self.assertGreater(len(writes), 800)
        self.assertGreater(len(reads), 200)
        self.assertEqual(len({one["value"] for one in writes}), len(writes), "values are unique")

        # The last read of a key now gives what its first write wrote, which others have overwritten long before.
        read = max(reads, key=lambda one: one["start_ns"])
        of_key = sorted((one for one in writes if one["key"] == read["key"]), key=lambda one: one["end_ns"])
        self.assertTrue(any(of_key[0]["end_ns"] < one["start_ns"] and one["end_ns"] < read["start_ns"] for one in of_key))
        read["result"] = of_key[0]["value"]
        damaged = self.folder / "damaged.jsonl"
        damaged.write_text("".join(json.dumps(one) + "\n" for one in operations))
        verdict = check(damaged)
        self.assertEqual(verdict.returncode, 1, verdict.stdout + verdict.stderr)
        self.assertIn(of_key[0]["value"], verdict.stdout)

    def test_throughput_prints_its_tables_and_records_one_line(self):
        said = self.bench("--rounds", "2", "--seconds", "0.1", "--rows", "set-pipelined", "--servers", "coterie", "redis", "redis-wait")
        self.assertEqual(said.returncode, 0, said.stderr)
        self.assertRegex(said.stdout, r"SET, 50 clients, pipelines of 16 .* >= 0.85x redis: (met|missed)")
        row = json.loads((self.folder / "results.jsonl").read_text())["rows"]["set-pipelined"]
        self.assertEqual({name: "follower_us" in one for name, one in row.items()}, {"coterie": True, "redis": False, "redis-wait": True})

    @long_test
    def test_a_setting_reaches_the_nodes_of_its_column(self):
        words = ["--rounds", "1", "--seconds", "0.1", "--rows", "get-50", "--servers", "redis", "--setting"]
        said = self.bench(*words, "io-threads=2")
        self.assertEqual(said.returncode, 0, said.stderr)
        self.assertEqual(list(json.loads((self.folder / "results.jsonl").read_text())["rows"]["get-50"]), ["redis", "io-threads=2"])
        self.assertIn("--io-threads", self.bench(*words, "io-threads=17").stderr)
        self.assertIn("max number of clients", self.bench(*words, "maxclients=20").stderr)

    @long_test
    def test_the_training_for_packages_runs_to_its_end(self):
        said = self.bench("training", "--seconds", "0.2" if SANITIZER else "0.02")
        self.assertEqual(said.returncode, 0, said.stderr)
        self.assertFalse((self.folder / "results.jsonl").exists())

    def test_a_file_that_cannot_be_written_is_told_before_the_work(self):
        said = self.bench("failover", "--rounds", "1", "--record", str(self.folder / "nowhere" / "history.jsonl"))
        self.assertNotEqual(said.returncode, 0)
        self.assertIn("No such file or directory", said.stderr)
        self.assertFalse((self.folder / "results.jsonl").exists())


class Outcomes(unittest.TestCase):
    def test_only_what_says_so_was_not_executed(self):
        program = ("import history; r = history.Recording('/dev/null');"
                   "r.add(1, 'set', 'k', 'v', 1, 2, None, Exception('CLUSTERDOWN not executed: no majority'));"
                   "r.add(1, 'set', 'k', 'v', 1, 2, None, Exception('Timeout reading from socket'));"
                   "r.add(1, 'set', 'k', 'v', 1, 2, True, None);"
                   "r.add(1, 'get', 'k', None, 1, 2, None, None);"
                   "print([(one['outcome'], one.get('result', '-')) for one in r.lines()])")
        said = run_program("/usr/bin/python3", "-c", program, env={**os.environ, "PYTHONPATH": str(ROOT / "bench")})
        self.assertEqual(said.stdout.strip(), "[('fail', '-'), ('unknown', '-'), ('ok', 'OK'), ('ok', None)]", said.stderr)
