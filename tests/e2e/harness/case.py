"""The base class of the tests, and the marks that a test can have."""

import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import unittest.mock


from .certificates import new_key_file
from .cluster import Cluster
from .forwarder import Forwarder
from .programs import as_arguments, coterie, run_program
from .redis_server import RedisServer
from .resp import Wire
from .settings import PATIENCE_S


def long_test(test):
    """Moves a test, or a class of tests, to the tier `long` (see tests/run)."""
    test.is_long = True
    return test


def usual_elections(test):
    """For a test, or a class of tests, whose nodes must react to silence as they do in production. It does not cover setUp()."""
    return unittest.mock.patch.dict(os.environ, COTERIE_TOLERATED_SILENCE="")(test)


def _end(process):
    with contextlib.suppress(BrokenPipeError), process:  # closes its pipes, and waits
        process.kill()


class ClusterTest(unittest.TestCase):
    """Starts clusters and programs for a test, and ends them with it. Each test has an empty `self.folder`."""

    def run(self, result=None):
        with tempfile.TemporaryDirectory(prefix="coterie-e2e-", ignore_cleanup_errors=True) as folder:
            self.folder = pathlib.Path(folder).resolve()
            return super().run(result)

    def cluster(self, count=3, flags=(), start=True, **options):
        cluster = Cluster(count, flags, **options)
        self.addCleanup(self._close, cluster)
        return cluster.start() if start else cluster

    def start_redis(self, *flags, **options):
        server = RedisServer(*flags, **options)
        self.addCleanup(server.close)
        server.wait_ready()
        return server

    def wire(self, node):
        return self.enterContext(Wire(node.resp_port))

    def begin_request(self, node, *words, **options):
        """A new connection of redis-py, which has sent the command if there is one, and has not read the reply. `options` are for Node.client()."""
        connection = node.client(**{"socket_timeout": PATIENCE_S, **options}).connection_pool.make_connection()
        self.addCleanup(connection.disconnect)
        if words:
            connection.send_command(*words)
        return connection

    def forwarder(self, port):
        return self.enterContext(contextlib.closing(Forwarder(port)))

    def encryption_flags(self):
        """For encryption at rest, with a new key in the test's folder."""
        return ["--encryption-key-file", str(new_key_file(self.folder / "key"))]

    def assert_exits(self, node, code, logged):
        self.assertEqual(node.wait_exit(), code)
        self.assertIn(logged, node.log_text())

    def assert_terminates(self, process):
        """TERM ends a program of spawn() with success."""
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0, process.said())

    def coterie(self, *words, code=0, **options):
        """Runs `coterie WORDS`, and returns all that it has printed. With --json, only its standard output."""
        done = coterie(*words, code=code, **options)
        return done.stdout if "--json" in words else done.stdout + done.stderr

    def spawn(self, *words, log=None, **options):
        """Starts a program, which is killed when the test ends. Its output is appended to the file `log`, whose text said() of the process returns.
        `options` are for subprocess.Popen."""
        with open(log, "ab") if log else contextlib.nullcontext() as file:
            process = subprocess.Popen(as_arguments(words), **{"stdout": file, "stderr": file, **options})
        process.said = lambda: pathlib.Path(log).read_text(errors="replace") if log else ""
        self.addCleanup(_end, process)
        return process

    def mount_tmpfs(self, path, size, required=True):
        """Gives the folder a small disk, and returns a function that changes its size. Where mounts are not allowed, the test is skipped
        if the disk is `required`, and otherwise gets None."""
        path.mkdir(parents=True, exist_ok=True)
        if run_program("mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", path).returncode != 0:
            return self.skipTest("this machine allows no mounts") if required else None
        self.addCleanup(run_program, "umount", "-l", path)
        return lambda size: run_program("mount", "-o", f"remount,size={size}", path, code=0)

    def _failed(self):
        """Whether this test has failed so far. The outcome's own flag speaks of the clean-up alone."""
        result = self._outcome.result
        return any(test is self for test, _ in [*result.failures, *result.errors])

    def _close(self, cluster):
        if self._failed():
            for node in cluster.nodes:
                sys.stderr.write(f"--- node {node.number}\n{node.log_text()[-4000:]}{node.threads_text()}\n")
        cluster.close()
