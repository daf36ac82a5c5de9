"""The first step of docs/operate/migration.md: examples/check_commands.py."""

import contextlib

import redis

from harness import ROOT, ClusterTest, run_program

CHECK = ROOT / "examples" / "check_commands.py"


class CheckCommands(ClusterTest):
    def test_names_all_that_would_fail(self):
        node = self.cluster(1)[1]
        server = self.start_redis()
        source = self.enterContext(redis.Redis(port=server.port))

        def check(*commands):
            for command in commands:
                with contextlib.suppress(redis.ResponseError):  # Redis counts what it has refused, too
                    source.execute_command(*command.split())
            ran = run_program("/usr/bin/python3", CHECK, f"127.0.0.1:{server.port}", f"127.0.0.1:{node.resp_port}")
            return ran.returncode, [line[7:].partition(":")[0] for line in ran.stdout.splitlines() if line.startswith("fails")]

        self.assertEqual(check("SET k v", "SORT_RO l", "ACL WHOAMI", "CLIENT SETNAME me"), (0, []))
        self.assertEqual(check(f"MIGRATE 127.0.0.1 {node.resp_port} none 0 1000", "ACL SETUSER ann", "MODULE UNLOAD none", "DEBUG HELP",
                               "CLUSTER LINKS"),
                         (1, ["CLUSTER LINKS", "DEBUG", "MIGRATE", "MODULE UNLOAD"]))
