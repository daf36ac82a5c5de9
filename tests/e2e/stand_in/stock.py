"""Starts Redis, Valkey and the stand-in alike, each from the files of a folder."""

import os
import shutil
import time

import redis

from harness import BINARY, PATIENCE_S, free_ports, wait_until
from importing import ImportTest, raw

STAND_IN = (BINARY, "stand-in")


def reply(client, *words):
    """With the text of an error in place of an exception."""
    try:
        return client.execute_command(*words)
    except (redis.ResponseError, redis.AuthenticationError) as error:
        return f"error: {error}"


class StockTest(ImportTest):
    def new_folder(self, copy_of=None):
        path = self.folder / f"server-{time.monotonic_ns()}"
        shutil.copytree(copy_of, path) if copy_of else path.mkdir()
        return path

    def launch(self, program, where, *words, variables=None):
        """The process gets the attributes `port` and `where`."""
        port, log = free_ports(1)[0], self.folder / f"log-{time.monotonic_ns()}"
        server = self.spawn(*program, *words, "--bind", "127.0.0.1", "--port", port, "--dir", where, cwd=where, log=log,
                            env={**os.environ, "TMPDIR": str(self.folder), **(variables or {})})
        server.port, server.where = port, where
        return server

    def start(self, *words, **options):
        server = self.launch(*words, **options)
        wait_until(lambda: "Ready to accept connections" in server.said() or server.poll() is not None, "the start")
        self.assertIsNone(server.poll(), server.said())
        return server

    def refusal(self, *words, **options):
        server = self.launch(*words, **options)
        self.assertNotEqual(server.wait(PATIENCE_S), 0, server.said())
        return server.said()

    def stop(self, server):
        server.terminate()
        self.assertEqual(server.wait(PATIENCE_S), 0, server.said())

    def connect(self, server, **options):
        return raw(self.enterContext(redis.Redis("127.0.0.1", server.port, socket_timeout=PATIENCE_S, single_connection_client=True, **options)))

    def on_both(self, conf, ask, *flags):
        """Checks that `ask` returns the same for the real server and the stand-in, and returns that."""
        answers = []
        for program in (self.program,), STAND_IN:
            where = self.new_folder()
            (where / "redis.conf").write_bytes(conf)
            answers.append(ask(self.start(program, where, "redis.conf", *flags)))
        self.assertEqual(answers[1], answers[0])
        return answers[0]
