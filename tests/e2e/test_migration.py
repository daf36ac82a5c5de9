"""The first step of docs/operate/migration.md: examples/check_commands.py."""

import contextlib
import pathlib
import subprocess
import unittest

import redis

from beside_redis import RedisServer
from harness import PATIENCE_S, ClusterTest

CHECK = pathlib.Path(__file__).parents[2] / "examples" / "check_commands.py"


class CheckCommands(ClusterTest):
    def test_names_all_that_would_fail(self):
        node = self.cluster(1)[1]
        server = RedisServer()
        self.addCleanup(server.close)
        server.wait_ready()
        source = self.enterContext(redis.Redis(port=server.port))

        def check(*commands):
            for command in commands:
                with contextlib.suppress(redis.ResponseError):  # Redis counts what it has refused, too
                    source.execute_command(*command.split())
            ran = subprocess.run(["/usr/bin/python3", CHECK, f"127.0.0.1:{server.port}", f"127.0.0.1:{node.resp_port}"],
                                 capture_output=True, text=True, timeout=PATIENCE_S)
            return ran.returncode, [line[7:].partition(":")[0] for line in ran.stdout.splitlines() if line.startswith("fails")]

        self.assertEqual(check("SET k v", "SORT_RO l", "ACL WHOAMI", "CLIENT SETNAME me"), (0, []))
        self.assertEqual(check(f"MIGRATE 127.0.0.1 {node.resp_port} none 0 1000", "ACL SETUSER ann", "MODULE UNLOAD none", "DEBUG HELP",
                               "CLUSTER LINKS"),
                         (1, ["CLUSTER LINKS", "DEBUG", "MIGRATE", "MODULE UNLOAD"]))


if __name__ == "__main__":
    unittest.main()
