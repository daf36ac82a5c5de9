"""Two commands of the real ./dev at once. Its tools are scripts that only print their names, and one of them waits until the test lets it go on."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
TOOL = """#!/usr/bin/env bash
reach() { echo "$1" >&"$STEPS"; [[ $1 != "$HELD_AT" ]] || read -r <"$GATE"; }
case ${0##*/} in
  dpkg-query) echo installed ;;
  cmake) if [[ $1 == --version ]]; then echo "cmake version ${CMAKE_IS:-4.10.0}"; else reach configuring; fi ;;
  ninja) [[ $1 == -t ]] || reach compiling ;;
  ctest) reach listing; echo "    Start 1: some.test"; reach testing ;;
esac
"""


class TwoCommands(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(SOURCE / "dev", self.root)
        for folder in ("devtools", "cmake"):
            shutil.copytree(SOURCE / folder, self.root / folder)
        (self.root / "bin").mkdir()
        for name in ("dpkg-query", "cmake", "ninja", "ctest"):
            (self.root / "bin" / name).write_text(TOOL)
            (self.root / "bin" / name).chmod(0o755)
        os.mkfifo(self.root / "gate")

    def start(self, verb, held_at="", **more):
        """Returns the lines of its output, among which are the steps that it reaches."""
        reading, writing = os.pipe()
        variables = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "HOME": str(self.root), "GATE": str(self.root / "gate"), "STEPS": str(writing)}
        process = subprocess.Popen([self.root / "dev", verb], env=variables | more | {"HELD_AT": held_at}, stdout=writing, stderr=writing,
                                   pass_fds=[writing])
        os.close(writing)
        self.addCleanup(process.wait)
        return map(str.strip, self.enterContext(open(reading)))

    def second_command_while(self, step):
        """What it does while `./dev test` is at that step, and what it does afterwards."""
        first = self.start("test", held_at=step)
        self.assertIn(step, first)
        second, meanwhile = self.start("program"), []
        for line in second:
            meanwhile.append(line)
            if "Waiting for another build" in line and step != "testing":
                break
        (self.root / "gate").write_text("\n")
        list(first)
        return meanwhile, list(second)

    def test_the_second_waits_while_the_first_relies_on_the_options_of_the_folder(self):
        for step in ("configuring", "compiling", "listing"):
            with self.subTest(step):
                meanwhile, afterwards = self.second_command_while(step)
                self.assertNotIn("configuring", meanwhile)
                self.assertEqual(afterwards, ["configuring", "compiling"])

    def test_an_old_tool_is_named_before_anything_is_configured(self):
        self.assertEqual(list(self.start("program", CMAKE_IS="3.25.1")),
                         ["./dev: cmake 4.4 or later must be on the path, but there is 3.25.1 (docs/operate/build.md)"])

    def test_it_does_not_wait_for_the_tests(self):
        self.assertIn("compiling", self.second_command_while("testing")[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
