"""What the tests of `coterie pipe` with PostgreSQL share: one server for the program, and a database for each test."""

import functools
import itertools
import os
import subprocess

from harness import BINARY, PATIENCE_S, ClusterTest, run_program, wait_until
from postgres import Postgres

_numbers = itertools.count()
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("PG") and name != "COTERIE_URL"}
LONG_PATIENCE_S = 6 * PATIENCE_S


@functools.cache
def shared_server():
    return Postgres().start()


class PipeTest(ClusterTest):
    def setUp(self):
        self.server = shared_server()
        self.database = f"test{next(_numbers)}"
        self.server.sql(f"CREATE DATABASE {self.database}")
        self.to = self.server.url(self.database)

    def sql(self, statements, parameters=None):
        return self.server.sql(statements, parameters, self.database)

    def file(self, name, content):
        """Returns the flags that read it."""
        (self.folder / name).write_bytes(content.encode() if isinstance(content, str) else content)
        return ["--from", name]

    def keys(self, cluster):
        """The flags that read user:*."""
        return ["--from", "user:*", "--url", ",".join(node.url() for node in cluster.nodes)]

    def _command(self, table, flags, to):
        return [BINARY, "pipe", "--to", to or self.to, "--table", table, *flags]

    def pipe(self, table, *flags, to=None, code=0):
        """Runs a pipe to its end, and returns all that it has printed."""
        return run_program(*self._command(table, flags, to), cwd=self.folder, env=ENVIRONMENT, stderr=subprocess.STDOUT, timeout=LONG_PATIENCE_S,
                           code=code).stdout

    def start_pipe(self, table, *flags, to=None):
        return self.spawn(*self._command(table, flags, to), cwd=self.folder, env=ENVIRONMENT, log=self.folder / "pipes.log")

    def log(self):
        return (self.folder / "pipes.log").read_text()[-3000:]

    def wait_for(self, condition, what, *processes):
        """Fails at once if one of the pipes ends."""

        def met():
            for process in processes:
                self.assertIn(process.poll(), (None, 0), self.log())
            return condition()

        return wait_until(met, what, patience_s=LONG_PATIENCE_S, step_s=0.05)

    def exists(self, table):
        return self.sql("SELECT to_regclass(%s)", [table]) != [(None,)]

    def count(self, table):
        return self.sql(f"SELECT count(*) FROM {table}")[0][0] if self.exists(table) else 0

    def rejected(self, pipe, columns="origin, reason"):
        return self.sql(f"SELECT {columns} FROM coterie_rejected WHERE pipe = %s ORDER BY origin, record, number", [pipe])

    def assert_same_rows(self, ours, theirs):
        """unittest would take minutes to describe the difference of long lists."""
        self.assertEqual(len(ours), len(theirs))
        self.assertEqual([pair for pair in zip(ours, theirs) if pair[0] != pair[1]][:3], [])
