"""The base class for tests of the cluster that `coterie up` starts."""

import os

from .case import ClusterTest
from .ports import free_ports_for_up
from .programs import coterie


class UpTest(ClusterTest):
    """Subcommands run in the test's folder, where they find that cluster by themselves. Its first node has `self.port`."""

    def setUp(self):
        self.port = free_ports_for_up()

    def typed(self, line, url="", within=".", **options):
        """Runs `coterie LINE` with `url` in COTERIE_URL, and returns the CompletedProcess."""
        return coterie(*line.split(), cwd=self.folder / within, env={**os.environ, "COTERIE_URL": url}, **options)

    def coterie(self, line, code=0):
        done = self.typed(line, code=code)
        return done.stdout + done.stderr

    def up(self, flags=""):
        self.addCleanup(self.coterie, "down")
        return self.coterie(f"up --detach --port {self.port} {flags}")
