"""What the tests of `coterie mapreduce` share: a folder, a text, and ways to run and to watch a job."""

import collections
import contextlib
import json
import os
import pathlib
import random
import shlex
import shutil
import subprocess

import harness
from harness import BINARY, ROOT, wait_until

PATIENCE_S = 200
HANG = "tail -f /dev/null"


def example(name):
    return shlex.quote(str(ROOT / "examples/mapreduce" / name))


WORDS, SUM = f"awk -f {example('words.awk')}", f"awk -f {example('sum.awk')}"


def text(lines, seed=1):
    """Few words are frequent, and many are rare."""
    draw = random.Random(seed)
    return b"".join(b" ".join(b"w%d" % int(20_000 ** draw.random()) for _ in range(draw.randrange(12))) + b"\n" for _ in range(lines))


def word_counts(data):
    return b"".join(b"%s\t%d\n" % pair for pair in sorted(collections.Counter(data.split()).items()))


def once(action, task, of="map", mark="happened"):
    """The beginning of a command, which does something else in the first attempt at one task."""
    is_map = "true" if of == "map" else "false"
    return f"if [ $mapreduce_task_ismap$mapreduce_task_partition = {is_map}{task} ] && mkdir {mark} 2>/dev/null; then {action}; fi; "


class JobTest(harness.ClusterTest):
    def setUp(self):
        # All processes of the test's jobs inherit JOB_MARK.
        self.environment = {**{name: value for name, value in os.environ.items() if name != "COTERIE_URL"}, "JOB_MARK": f"{self.folder}.", "LC_ALL": "C"}
        self.started_by = []

    def write(self, name, data):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return data

    def start(self, *flags, output="out"):
        """Unless the flags say otherwise, a loaded machine neither starts second copies nor loses the lock."""
        calm = [f"{name}={value}" for name, value in (("--backup-after", "0"), ("--lease", "3m")) if name not in flags]
        driver = self.spawn(*self.started_by, BINARY, "mapreduce", "--json", "--output", output, *calm, *flags, cwd=self.folder, env=self.environment,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.last_driver = driver
        return driver

    def finish(self, driver, code=0):
        """Returns the summary, with standard error under "said"."""
        printed, said = driver.communicate(timeout=PATIENCE_S)
        self.assertEqual(driver.returncode, code, said)
        return {**json.loads(printed or "{}"), "said": said}

    def run_job(self, *flags, output="out"):
        shutil.rmtree(self.folder / output, ignore_errors=True)
        summary = self.finish(self.start(*flags, output=output))
        self.assertTrue((self.folder / output / "_SUCCESS").exists())
        self.assertEqual(list(self.folder.glob(".*.mapreduce")), [])
        return summary

    def fails(self, code, *flags):
        """Returns the last message. The job must leave nothing behind."""
        said = self.finish(self.start(*flags, output="failed"), code)["said"]
        self.assertEqual(list(self.folder.glob("*failed*")), [])
        return said[said.rindex("coterie mapreduce: "):]

    def parts(self, output="out"):
        return [path.read_bytes() for path in sorted((self.folder / output).glob("part-*"))]

    def sorted_output(self, output="out"):
        return b"".join(sorted(b"".join(self.parts(output)).splitlines(keepends=True)))

    def wait_for(self, pattern, count=1):
        wait_until(lambda: len(list(self.folder.glob(pattern))) >= count, pattern, PATIENCE_S)
        return sorted(self.folder.glob(pattern))

    def processes(self):
        """The command lines of the jobs' processes, by pid."""
        found = {}
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if f"JOB_MARK={self.folder}.".encode() in (process / "environ").read_bytes():
                    found[int(process.name)] = (process / "cmdline").read_bytes().split(b"\0")
        return found

    def wait_for_hanging_program(self):
        def hangs():
            if self.last_driver.poll() is not None:
                self.fail(self.last_driver.stderr.read())
            return any(words[0] == b"tail" for words in self.processes().values())

        wait_until(hangs, "the program that hangs", PATIENCE_S, step_s=0.05)

    def wait_for_no_process(self):
        wait_until(lambda: not self.processes(), "the end of all processes of the job", PATIENCE_S)
