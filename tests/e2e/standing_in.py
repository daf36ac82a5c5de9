"""For the tests of docs/operate/stand-in.md: Coterie under the name redis-server."""

import os

import redis

from harness import BINARY, PATIENCE_S, free_ports, wait_until
from importing import ImportTest


class StandInTest(ImportTest):
    def setUp(self):
        super().setUp()
        self.link, self.dir, self.temporary, self.log = (self.folder / name for name in ("redis-server", "the data", "tmp", "log"))
        self.link.symlink_to(BINARY)
        self.dir.mkdir()
        self.temporary.mkdir()
        self.port, self.other_port = free_ports(2)
        self.environment = {**os.environ, "TMPDIR": str(self.temporary)}

    def launch(self, *words, port=None):
        self.log.unlink(missing_ok=True)
        return self.spawn(self.link, *words, "--bind", "127.0.0.1", "-::1", "--port", port or self.port, cwd=self.dir, env=self.environment, log=self.log)

    def start(self, *words, **options):
        server = self.launch(*words, **options)
        wait_until(lambda: "Ready to accept connections" in self.log.read_text() or server.poll() is not None, "the start")
        self.assertIsNone(server.poll(), self.log.read_text())
        return server

    def assert_refused(self, code, reason, *words, **options):
        self.assertEqual(self.launch(*words, **options).wait(PATIENCE_S), code, self.log.read_text())
        self.assertIn(reason, self.log.read_text())

    def kill(self, server):
        server.kill()
        server.wait()

    def client(self, port=None, **options):
        return self.enterContext(redis.Redis("127.0.0.1", port or self.port, socket_timeout=PATIENCE_S, **options))
