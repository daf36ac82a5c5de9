"""What the tests of `coterie exercise` share. COTERIE_BUILD names the folder of the programs."""
import json
import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

NODES = pathlib.Path(__file__).resolve().parent / "nodes"
EXERCISES = NODES.parents[2] / "coterie/course/exercises"
BUILD = pathlib.Path(os.environ["COTERIE_BUILD"]).resolve()
PYTHON = "/usr/bin/python3 -S"


def solution(name, kind):
    return next(EXERCISES.glob(f"??-{name}/*_{kind}.py")).read_text()


class Case(unittest.TestCase):
    """Each test works in a folder of its own."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        # Debian's programs first; and the library is compiled once, not at each start of a node.
        self.environment = {**os.environ, "PATH": f"{BUILD}:/usr/bin:{os.environ['PATH']}", "PYTHONDONTWRITEBYTECODE": "", "GOCACHE": str(BUILD / "go-cache")}

    def shell(self, command, code=0):
        done = subprocess.run(command, shell=True, cwd=self.folder, env=self.environment, capture_output=True, text=True)
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def write(self, name, content):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)

    def python(self, program):
        """The command that runs this text."""
        self.write("coterie_node.py", (EXERCISES / "lib/coterie_node.py").read_text())
        self.write("program.py", program)
        return f"exec {PYTHON} program.py"

    def judge(self, name, command, flags="--seed 1"):
        done = self.shell(f"coterie exercise {name} --run {shlex.quote(str(command))} --json {flags}", None)
        self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        report = json.loads(done.stdout)
        self.assertEqual(report["verdict"], ("accepted", "refused")[done.returncode])
        return report

    def assert_accepted(self, report):
        self.assertEqual(report["verdict"], "accepted", report)

    def assert_refused(self, report, rule, why="."):
        self.assertEqual(len(report["runs"]), report["seeds"], report)
        for run in report["runs"]:
            self.assertEqual(run.get("rule"), rule, run)
            self.assertRegex(run["why"], why)
