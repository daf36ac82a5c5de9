"""For the tests that provoke the refusals of docs/reference/limits.md. The rows in tests/limits name these tests."""

import subprocess
import unittest

import redis

from harness import PATIENCE_S, Cluster, coterie

KIB, MIB = 1 << 10, 1 << 20


class RefusalTest(unittest.TestCase):
    """The tests of a class share one node, which is emptied for each."""

    flags = ()
    shards = 0

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, ["--fsync", "never", *cls.flags], cls.shards)
        cls.addClassCleanup(cls.cluster.close)
        cls.node = cls.cluster.start()[1]

    def setUp(self):
        self.connect()
        self.ask("FLUSHALL")

    def connect(self, port=None):
        self.connection = redis.Connection(host="127.0.0.1", port=port or self.node.resp_port, socket_timeout=PATIENCE_S)
        self.addCleanup(self.connection.disconnect)

    def replies(self, commands):
        """Sends a pipeline. A command is a sequence of words, or a text with spaces between them. An error is returned as a reply."""
        self.connection.send_packed_command(self.connection.pack_commands(one.split() if isinstance(one, str) else one for one in commands))
        found = []
        for _ in commands:
            try:
                found.append(self.connection.read_response())
            except redis.ResponseError as error:
                found.append(error)
        return found

    def ask(self, *commands):
        """All commands must succeed. Returns the last reply."""
        found = self.replies(commands)
        self.assertEqual([reply for reply in found if isinstance(reply, Exception)][:1], [])
        return found[-1]

    def refused(self, command, error):
        reply, = self.replies([command])
        self.assertIsInstance(reply, redis.ResponseError, str(command)[:80])
        self.assertRegex(str(reply), error, str(command)[:80])

    def at_most(self, limit, command_with, error):
        """command_with(limit + 1) is refused, and command_with(limit) is not."""
        self.refused(command_with(limit + 1), error)
        self.ask(command_with(limit))

    def at_least(self, limit, command_with, error):
        self.refused(command_with(limit - 1), error)
        self.ask(command_with(limit))

    def has_room_for(self, limit, command_number, error):
        """The first `limit` commands succeed, and the next is refused."""
        self.ask(*map(command_number, range(limit)))
        self.refused(command_number(limit), error)

    def program(self, *words, code):
        """Runs `coterie WORDS`, and returns all that it has printed."""
        return coterie(*words, cwd=self.cluster.directory, stderr=subprocess.STDOUT, code=code).stdout
