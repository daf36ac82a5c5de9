"""Runs the examples of a guide in docs/recipes on a cluster of `coterie up`, in an empty folder and on free ports."""

import os
import pathlib
import re
import sys
import tempfile

from base import harness
from harness import ROOT, run_program


class Guide:
    def __init__(self, test, name, *up_flags):
        self.text = (ROOT / "docs/recipes" / name).read_text()
        self._test, self._port = test, harness.free_ports_for_up()
        self._folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="coterie-e2e-")))
        (self._folder / "coterie").symlink_to(harness.BINARY)
        test.addCleanup(self.run, "coterie", "down")
        self.run("coterie", "up", "--detach", "--port", str(self._port), *up_flags)

    def block(self, language):
        text = re.search(rf"```{language}\n(.*?)```", self.text, re.DOTALL)[1]
        return re.sub(r"\b73(79|80|81)\b", lambda port: str(self._port + int(port[0]) - 7379), text)

    def run(self, *words):
        """Returns the standard output."""
        environment = {**os.environ, "PATH": f"{self._folder}:{os.environ['PATH']}", "PYTHONPATH": str(ROOT / "python"),
                       "COTERIE_URL": "" if words[0] == "coterie" else f"redis://127.0.0.1:{self._port}"}
        return run_program(*words, cwd=self._folder, env=environment, code=0).stdout

    def run_python(self):
        return self.run(sys.executable, "-c", self.block("python")).splitlines()
