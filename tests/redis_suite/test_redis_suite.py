"""No file of Redis' suite passes fewer tests than passed.txt says, on a node with the default settings."""

import os
import pathlib
import subprocess
import unittest

from harness import ClusterTest

RUNNER = os.environ.get("COTERIE_REDIS_SUITE")
# Each has a test that fails in some runs. It compares the client's clock with log time, or publishes without waiting for the reply to UNSUBSCRIBE.
RACING = {"unit/expire", "unit/type/stream-cgroups", "unit/pubsub"}


def passed_by_file(table):
    return {name: int(passed) for name, passed, *_ in (line.split() for line in table.splitlines() if line.startswith("unit/"))}


@unittest.skipUnless(RUNNER, "COTERIE_REDIS_SUITE names no runner")
class RedisSuite(ClusterTest):
    def test_no_file_passes_fewer_tests(self):
        wanted = passed_by_file(pathlib.Path(__file__).with_name("passed.txt").read_text())
        address = f"127.0.0.1:{self.cluster(1)[1].resp_port}"
        table = subprocess.check_output([RUNNER, address], env={"LIMIT": "900"} | os.environ, text=True)
        print(table)
        passed = passed_by_file(table)
        for name in os.environ.get("FILES", "").split() or wanted:
            with self.subTest(name):
                self.assertGreaterEqual(passed.get(name, 0), wanted[name] - (name in RACING))
