"""Runs the commands of docs/data/sql.md against a node and a PostgreSQL of its own, and checks what the page says about the tables."""

import os
import re

from harness import BINARY, ROOT, run_program
from pipe_postgres import ENVIRONMENT, LONG_PATIENCE_S, PipeTest
from postgres import PROGRAMS, skip_without_postgres

PAGE = (ROOT / "docs/data/sql.md").read_text()
BLOCKS = re.findall(r"^```console\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)


class SqlPage(PipeTest):
    def setUp(self):
        super().setUp()
        self.node = self.cluster(1)[1]
        self.client = self.node.client()
        (self.folder / "coterie").symlink_to(BINARY)
        self.environment = ENVIRONMENT | {"PATH": f"{self.folder}:{PROGRAMS}:{os.environ['PATH']}", "COTERIE_URL": self.node.url(), "DB": self.to,
                                          "PSQLRC": os.devnull}

    def run_block(self, block):
        """Every command must succeed, and print exactly the output that the page shows, if any. Returns the number of outputs compared."""
        steps = re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:[^$].*\n)*)", block, re.MULTILINE)
        for command, shown in steps:
            command = command.replace("redis-cli -p 7379", f"redis-cli -e -p {self.node.resp_port}")
            done = run_program("bash", "-eo", "pipefail", "-c", command, cwd=self.folder, env=self.environment, timeout=LONG_PATIENCE_S, code=0)
            if shown:
                self.assertEqual(done.stdout, shown, command)
        return sum(1 for _, shown in steps if shown)

    def test_the_commands_print_what_the_page_shows(self):
        self.assertEqual(sum(self.run_block(block) for block in BLOCKS), 5)
        self.assertEqual(self.client.execute_command("FEED", "LIST"), [])
        self.assertEqual(self.count("orders"), 10_000)

    def test_the_mirror_is_one_way(self):
        self.run_block(BLOCKS[0])
        mirror = ("customers", "--from", "customer:*", "--url", self.node.url(), "--once")
        before = self.client.hgetall("customer:1")
        self.sql("""UPDATE customers SET value = '{"name": "edited"}'""")
        self.pipe(*mirror)
        self.assertEqual(self.client.hgetall("customer:1"), before)

        self.client.hset("customer:1", "city", "Bern")
        self.client.delete("customer:3")
        self.pipe(*mirror)
        self.assertEqual(self.sql("SELECT key, value->>'name' FROM customers ORDER BY key"), [("customer:1", "Ada"), ("customer:2", "edited")])


if __name__ == "__main__":
    skip_without_postgres()
