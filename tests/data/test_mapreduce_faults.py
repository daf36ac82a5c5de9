"""Tasks, files and drivers that fail: the output is that of a clean run, and no process is left."""

import contextlib
import json
import os
import random
import signal

from mapreduce_jobs import HANG, SUM, WORDS, JobTest, once, text, word_counts
from harness import PATIENCE_S, wait_until

COUNTED = "echo reporter:counter:test,tasks,1 >&2; "


class FaultTest(JobTest):
    def setUp(self):
        super().setUp()
        self.data = self.write("in", text(600))

    def job(self, mapper="", reducer="", workers=2):
        """Four map tasks and two reduce tasks. `mapper` and `reducer` run before the word count's."""
        return ["--input", "in", "--split-size", "4K", "--reducers", 2, "--workers", workers, "--mapper", COUNTED + mapper + WORDS,
                "--reducer", COUNTED + reducer + SUM]

    def check(self, summary):
        self.assertEqual(self.sorted_output(), word_counts(self.data))
        self.assertEqual((summary["maps"], summary["counters"]), (4, {"test": {"tasks": 6}}))
        self.wait_for_no_process()
        return summary


class Tasks(FaultTest):
    def test_failed_attempts_are_retried_and_count_for_nothing(self):
        summary = self.run_job(*self.job(once("echo half; exit 1", 1), once("echo half; kill -9 $PPID; " + HANG, 0, "reduce", "killed")))
        self.assertEqual(self.check(summary)["retried"], 2)

    def test_retries_are_bounded(self):
        self.assertIn("map-00002", self.fails(1, *self.job("[ $mapreduce_task_partition != 2 ] || { echo >>tries; exit 1; }; "), "--attempts", 3))
        self.assertEqual((self.folder / "tries").read_text(), "\n" * 3)

    def test_a_straggler_gets_a_second_copy(self):
        summary = self.run_job(*self.job(once(HANG, 1), once("kill -STOP $PPID", 1, "reduce", "stopped"), workers=3), "--backup-after", "300ms")
        self.assertGreaterEqual(self.check(summary)["backups"], 2)

    def test_a_task_that_hangs_times_out(self):
        summary = self.run_job(*self.job(once(HANG, 1)), "--timeout", "2s", "--attempts", 100)
        self.assertIn("raise --timeout", self.check(summary)["said"])

    def test_lost_and_damaged_files_are_made_again(self):
        harm = ("cd .out.mapreduce/run-*; rm maps/map-00000; truncate -s -24 maps/map-00001; "
                "printf x | dd of=maps/map-00002 bs=1 seek=9 conv=notrunc status=none; cd ../..")
        summary = self.run_job(*self.job(once(harm, 3), once("rm -r .out.mapreduce/run-*/output", 1, "reduce", "removed"), workers=1))
        self.assertEqual(self.check(summary)["retried"], 4)

    def test_kills_at_random_moments(self):
        self.data = self.write("in", text(6000))
        job = ["--input", "in", "--mapper", WORDS, "--reducer", "cat", "--reducers", 4, "--split-size", "8K", "--workers", 2, "--attempts", 100]
        self.run_job(*job, output="clean")
        driver, kills = self.start(*job), []

        def kill_one():
            victims = [pid for pid in self.processes() if pid != driver.pid]
            if victims and len(kills) < 20:
                kills.append(random.choice(victims))
                with contextlib.suppress(ProcessLookupError):
                    os.kill(kills[-1], signal.SIGKILL)
            return driver.poll() is not None

        wait_until(kill_one, "the end of the job", PATIENCE_S)
        self.finish(driver)
        self.assertEqual(self.parts(), self.parts("clean"))

    def test_no_process_outlives_the_driver(self):
        for number in (signal.SIGKILL, signal.SIGTERM):
            driver = self.start(*self.job(f"trap '' TERM; {HANG} & {HANG}; "))
            self.wait_for_hanging_program()
            self.assertIn("another driver", self.finish(self.start(*self.job()), 75)["said"])
            driver.send_signal(number)
            self.finish(driver, -number if number == signal.SIGKILL else 128 + number)
            self.wait_for_no_process()
        self.assertEqual(list(self.folder.glob("*out*")), [])


class Drivers(FaultTest):
    def setUp(self):
        super().setUp()
        self.node = self.cluster(1).leader()
        self.client = self.node.client()
        self.write("mapper.sh", b"echo $mapreduce_task_partition >>log\n")
        self.write("hold", b"")
        self.held = [*self.job(f". ./mapper.sh; [ $mapreduce_task_partition != 2 ] || [ ! -e $PWD/hold ] || {HANG}; ", workers=1), "--url", self.node.url()]

    def start_until_held(self, *flags):
        """Two map tasks are recorded when this returns."""
        driver = self.start(*self.held, *flags)
        self.wait_for_hanging_program()
        (self.folder / "hold").unlink()
        return driver

    def interrupt(self, driver):
        driver.terminate()
        self.assertIn("the same command resumes the job", self.finish(driver, 128 + signal.SIGTERM)["said"])

    def finish_job(self, *flags):
        summary = self.check(self.run_job(*self.held, *flags))
        self.assertEqual(self.client.keys("*"), [])
        return summary

    def test_a_job_resumes_after_its_driver_is_killed(self):
        self.start_until_held("--lease", "8s").kill()
        self.assertEqual(self.finish_job("--memory", "1M")["resumed"], 2)
        self.assertEqual((self.folder / "log").read_text().split(), ["0", "1", "2", "2", "3"])

    def test_a_second_driver_is_refused(self):
        self.start_until_held("--lease", "12s")
        self.assertIn("another driver", self.finish(self.start(*self.held), 75)["said"])

    def test_a_paused_driver_cannot_harm_its_successor(self):
        old = self.start_until_held()
        old.send_signal(signal.SIGSTOP)
        self.client.delete(*self.client.keys("coterie:lock:*"))  # as the end of its lease does
        self.write("hold", b"")
        new = self.start(*self.held)
        wait_until(lambda: (self.folder / "log").read_text().count("2") == 2, "the new driver's task", PATIENCE_S)
        old.send_signal(signal.SIGCONT)
        self.assertIn("LOST", self.finish(old, 80)["said"])
        self.interrupt(new)
        (self.folder / "hold").unlink()
        self.assertEqual(self.finish_job()["resumed"], 2)

    def test_changes_are_noticed(self):
        def change_input():
            self.data = self.write("in", self.data.replace(b"w1", b"x1"))

        def change_only_its_middle():
            before = (self.folder / "in").stat()
            self.data = self.write("in", self.data[:4096] + self.data[4096:-4096].replace(b"x1", b"y1") + self.data[-4096:])
            os.utime(self.folder / "in", ns=(before.st_atime_ns, before.st_mtime_ns))

        for change, message in [(change_input, "the input has changed"), (change_only_its_middle, "input has changed"),
                                (lambda: self.write("mapper.sh", b":\n"), "the programs or their settings")]:
            self.write("hold", b"")
            self.interrupt(self.start_until_held())
            change()
            summary = self.finish_job()
            self.assertEqual(summary["resumed"], 0)
            self.assertIn(message, summary["said"])
            (self.folder / "out").rename(self.folder / message)

    def test_another_encoding_is_noticed(self):
        job = ["--input", "in", "--mapper", "cat", "--reducer", "exit 1", "--attempts", "1", "--url", self.node.url(), "--encoding"]
        self.finish(self.start(*job, "windows-1252"), 1)
        self.assertIn("the input has changed", self.finish(self.start(*job, "windows-1250"), 1)["said"])

    def test_restart(self):
        self.interrupt(self.start_until_held())
        self.assertEqual(self.finish_job("--restart")["resumed"], 0)

    def test_a_damaged_part_is_not_resumed(self):
        job = ["--input", "in", "--split-size", "4K", "--workers", 1, "--url", self.node.url(), "--mapper", once(HANG, 2) + "cat"]
        driver = self.start(*job)
        self.wait_for_hanging_program()
        self.interrupt(driver)
        part = self.wait_for(".out.mapreduce/run-*/output/part-00000")[0]
        part.write_bytes(part.read_bytes().upper())
        self.assertEqual(self.run_job(*job)["resumed"], 1)
        self.assertEqual(b"".join(self.parts()), self.data)

    def test_a_driver_that_died_after_its_commit_is_cleaned_up_after(self):
        self.interrupt(self.start_until_held())
        self.client.hset(self.client.keys("coterie:mapreduce:*")[0], "committing", 1)
        self.write("out/_SUCCESS", b"")
        self.assertIn("is complete", self.finish(self.start(*self.held), 1)["said"])
        self.assertEqual((self.client.keys("*"), list(self.folder.glob(".out*"))), ([], []))

    def test_a_view_is_read_at_one_revision_even_when_resumed(self):
        self.client.mset({f"user:{number}": number for number in range(500)} | {"other": "x", "user:a\tb": b"c\nd\\\xff"})
        self.client.hset("user:hash", "name", "a\tb")
        job = ["--view", "user:", "--view-parts", 3, "--workers", 1, "--url", self.node.url(), "--mapper", once(HANG, 1) + "cat", "--reducer", "cat"]
        driver = self.start(*job)
        self.wait_for_hanging_program()
        self.assertEqual(self.client.execute_command("VIEW", "LIST"), [])
        self.interrupt(driver)
        self.client.delete("user:1", "user:hash")
        summary = self.run_job(*job)
        self.assertEqual((summary["maps"], summary["resumed"]), (3, 1))
        self.assertGreater(summary["revision"], 0)
        rows = dict(line.split(b"\t") for line in self.parts()[0].splitlines())
        self.assertEqual(json.loads(rows.pop(b"user:hash")), {"name": "a\tb"})
        self.assertEqual(rows, {b"user:%d" % number: b"%d" % number for number in range(500)} | {rb"user:a\tb": rb"c\nd\\" + b"\xff"})
