"""Hadoop Streaming's contract, and the examples beside sequential programs that compute the same."""

import collections
import random
import re
import subprocess

from mapreduce_jobs import SUM, WORDS, JobTest, example, text, word_counts
from harness import BINARY, ROOT


class Examples(JobTest):
    def test_word_count(self):
        data = self.write("in/a", text(3000) + b"1 1.0 01\n") + self.write("in/b", text(2000, seed=2))
        summary = self.run_job("--input", "in/*", "--mapper", WORDS, "--reducer", SUM, "--split-size", "20K")
        self.assertEqual(self.parts(), [word_counts(data)])
        self.assertGreater(summary["maps"], 4)
        self.assertEqual([summary[name + "_lines"] for name in ("input", "map_output", "reduce_input", "output")],
                         [5001, len(data.split()), len(data.split()), len(set(data.split()))])
        combined = self.run_job("--input", "in", "--mapper", WORDS, "--combiner", SUM, "--reducer", SUM, "--reducers", 3)
        self.assertEqual(self.sorted_output(), word_counts(data))
        self.assertEqual([part != b"" for part in self.parts()], [True] * 3)
        self.assertLess(combined["reduce_input_lines"], summary["reduce_input_lines"] / 2)

    def test_inverted_index(self):
        index = collections.defaultdict(set)
        for seed, name in enumerate(["it's", 'a "b"', "c d"]):
            for word in self.write(f"in/{name}", text(200, seed)).split():
                index[word].add(name.encode())
        self.run_job("--input", "in", "--mapper", f"awk -f {example('index_map.awk')}", "--combiner", "uniq",
                     "--reducer", f"awk -f {example('index_reduce.awk')}")
        self.assertEqual(self.parts(), [b"".join(b"\t".join([word, *sorted(files)]) + b"\n" for word, files in sorted(index.items()))])

    def test_grep(self):
        found = [line for line in self.write("in", text(2000)).splitlines(keepends=True) if re.search(b"w77+ ", line)]
        summary = self.run_job("--input", "in", "--mapper", f"awk -f {example('grep.awk')}", "--env", "PATTERN=w77+ ", "--split-size", "10K")
        self.assertEqual(b"".join(self.parts()), b"".join(found))
        self.assertEqual((len(self.parts()), summary["reducers"]), (summary["maps"], 0))
        self.assertEqual(summary["counters"], {"grep": {"matches": len(found)}})

    def test_join(self):
        draw = random.Random(1)
        users = {b"%d" % number: b"user %d" % number for number in range(90)}
        orders = [(b"%d" % draw.randrange(100), b"item %d" % number) for number in range(1000)]
        self.write("users.tsv", b"".join(b"%s\t%s\n" % row for row in users.items()))
        self.write("orders.tsv", b"".join(b"%s\t%s\n" % row for row in orders))
        program = f"/usr/bin/python3 {example('join.py')}"
        summary = self.run_job("--input", "orders.tsv", "users.tsv", "--mapper", f"{program} map", "--reducer", f"{program} reduce", "--reducers", 2)
        joined = sorted(b"%s\t%s\t%s\n" % (user, users[user], item) for user, item in orders if user in users)
        self.assertEqual(self.sorted_output(), b"".join(joined))
        self.assertEqual(summary["counters"], {"join": {"orders without a user": len(orders) - len(joined)}})

    def test_the_first_example_of_the_page(self):
        block = re.search(r"```console\n(.*?)```", (ROOT / "docs/data/mapreduce.md").read_text(), re.S)[1]
        steps = re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:[^$].*\n)*)", block, re.M)
        (self.folder / "examples").symlink_to(ROOT / "examples")
        self.assertGreater(len(steps), 2)
        for command, expected in steps:
            printed = subprocess.run(["bash", "-c", f'coterie() {{ "$0" "$@"; }}; {command}', BINARY], cwd=self.folder, env=self.environment,
                                     check=True, stdout=subprocess.PIPE, text=True).stdout
            self.assertEqual(*(re.sub(r"wrote .*", "", one).split() for one in (printed, expected)))


class Contract(JobTest):
    def test_reducers_get_each_key_whole_and_sorted_by_bytes(self):
        draw = random.Random(1)
        lines = [bytes(draw.choices(b"\0\x01\t\t aB\xff", k=draw.randrange(6))) for _ in range(5000)]
        self.write("in", b"first\n" + b"".join(line + b"\n" for line in lines))
        self.run_job("--input", "in", "--mapper", "cat", "--reducer", "cat", "--reducers", 3, "--split-size", "4K")
        parts = [part.split(b"\n")[:-1] for part in self.parts()]
        self.assertEqual(sorted(sum(parts, [])), sorted([b"first", *lines]))
        for part in parts:
            self.assertEqual(part, sorted(part, key=lambda line: line.partition(b"\t")))
        keys = [{line.partition(b"\t")[0] for line in part} for part in parts]
        self.assertEqual(sum(map(len, keys)), len(set.union(*keys)))

    def test_memory_workers_and_open_files_do_not_change_a_byte(self):
        self.write("in", text(12_000))
        # The combiner shows how often it has run, and on what.
        job = ["--input", "in", "--mapper", "awk '{ for (i = 1; i <= NF; i++) print $i \"\\t\" NR }'", "--combiner", "awk '{ print $0, NR }'",
               "--reducer", "cat", "--reducers", 2, "--split-size", "100K"]
        self.run_job(*job, "--workers", 1, output="roomy")
        self.started_by = ["prlimit", "--nofile=32"]
        self.run_job(*job, "--workers", 3, "--memory", "64K", output="tight")
        self.assertEqual(self.parts("tight"), self.parts("roomy"))

    def test_more_maps_than_open_files(self):
        data = self.write("in", text(2000))
        self.started_by = ["prlimit", "--nofile=32"]
        self.assertGreater(self.run_job("--input", "in", "--mapper", WORDS, "--reducer", SUM, "--split-size", "1K", "--workers", 2)["maps"], 32)
        self.assertEqual(self.parts(), [word_counts(data)])

    def test_ten_times_the_input_takes_no_more_memory(self):
        """Each program prints the peak of its task, whose last stage it is."""
        peak = "cat >/dev/null; awk '/VmHWM/ { print \"peak\\t\" $2 }' /proc/$PPID/status"
        peaks = []
        for lines in (4000, 40_000):
            self.write("in", b"".join(b"%d %s\n" % (number * 7919 % lines, b"x" * 500) for number in range(lines)))
            self.run_job("--input", "in", "--mapper", "cat", "--combiner", peak, "--reducer", "cat", "--memory", "1M")
            peaks.append(int(self.parts()[0].split()[1]))
        self.assertLess(peaks[1] - peaks[0], 6000, "kB more, for 18 MB more input")

    def test_variables(self):
        self.write("a 'b' $(c)", b"x\n")
        show = 'cat >/dev/null; echo "$mapreduce_map_input_file|$mapreduce_task_ismap|$mapreduce_task_partition|$mapreduce_job_reduces|$A|$PWD"'
        self.run_job("--input", "a 'b' $(c)", "--mapper", show, "--env", "A=b=c d")
        self.assertEqual(self.parts(), [f"{self.folder}/a 'b' $(c)|true|0|0|b=c d|{self.folder}\n".encode()])

    def test_counters_and_other_messages(self):
        self.write("in", b"x\n")
        mapper = r"cat; printf 'reporter:counter:a,b c,2\nreporter:status:busy\nreporter:counter:a,b c,-5\r\nreporter:counter:a,oops\n\033[2J\n' >&2"
        summary = self.run_job("--input", "in", "--mapper", mapper, "--reducer", "cat; printf reporter:counter:z,y,1 >&2")
        self.assertEqual(summary["counters"], {"a": {"b c": -3}, "z": {"y": 1}})
        self.assertIn("reporter:counter:a,oops", summary["said"])
        self.assertNotRegex(summary["said"], "busy|\033")
        self.assertIn("at most 1000 counters", self.fails(65, "--input", "in", "--mapper", "cat; seq -f reporter:counter:a,%g,1 1001 >&2"))

    def test_an_existing_output_is_refused(self):
        self.write("in", b"x\n")
        self.write("out/precious", b"mine")
        self.assertIn("exists already", self.finish(self.start("--input", "in", "--mapper", "cat", output="out/"), 1)["said"])
        self.assertEqual([path.name for path in (self.folder / "out").iterdir()], ["precious"])

    def test_wrong_flags(self):
        self.write("in", b"x\n")
        for flags, message in [(["--reducer", ""], "--reducer is empty"), (["--combiner", "cat"], "need --reducer"), (["--memory", "12"], "from 64K to 16G"),
                               (["--reducer", "cat", "--reducers", 0], "would not run"), (["--view", "a"], "either --input"), (["--env", "A"], "NAME=VALUE"),
                               (["--address", "x"], "need --engine"), (["--timeout", "soon"], "--timeout"), (["--split-size", "99999999999T"], "1K to 1T")]:
            with self.subTest(flags):
                self.assertIn(message, self.fails(64, "--input", "in", "--mapper", "cat", *flags))
