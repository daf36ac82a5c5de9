"""The programs of docs/develop/go.md and java.md, as they are written there. COTERIE_JEDIS is a class path with Jedis and its dependencies."""

import os
import pathlib
import re
import shutil
import tempfile
import unittest

from framework import HERE
from harness import ClusterTest, ReplyDroppingProxy, run_program

PAGES = HERE.parents[1] / "docs/develop"
JEDIS = os.environ.get("COTERIE_JEDIS", "")
SHOWN_PORT = 7379


class FirstProgram:
    """The page has a program, the command that builds it, and two that run it for the same order."""

    language = source = ""

    @classmethod
    def setUpClass(cls):
        page = (PAGES / f"{cls.language}.md").read_text()
        blocks = dict(re.findall(r"^```(\w+)\n(.*?)^```", page, re.MULTILINE | re.DOTALL))
        (build, _), *cls.runs = [step.split("\n", 1) for step in re.split(r"^\$ ", blocks["console"], flags=re.MULTILINE)[1:]]
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.folder / cls.source).write_text(blocks[cls.language])
        built = cls.shell(build)
        assert built.returncode == 0, built.stderr

    @classmethod
    def shell(cls, command):
        return run_program("bash", "-c", command, cwd=cls.folder, env={**os.environ, "CLASSPATH": JEDIS}, timeout=300)

    def setUp(self):
        self.nodes = self.cluster()

    def run_at(self, ports, command):
        return self.shell(re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda shown: str(ports[int(shown[0]) - SHOWN_PORT]), command))

    def follow_the_page(self, ports):
        self.assertEqual(len(self.runs), 2)
        for command, shown in self.runs:
            done = self.run_at(ports, command)
            self.assertEqual((done.returncode, done.stdout), (0, shown), done.stderr)

    def test_the_page(self):
        self.follow_the_page([node.resp_port for node in self.nodes.nodes])
        self.assertEqual(self.nodes[1].client().get("orders"), "1")

    def test_a_dead_leader_is_passed_over(self):
        leader = self.nodes.leader()
        others = [node for node in self.nodes.nodes if node is not leader]
        leader.kill()
        self.follow_the_page([node.resp_port for node in (leader, *others)])
        self.assertEqual(others[0].client().get("orders"), "1")

    def test_an_order_whose_reply_is_lost_counts_once(self):
        proxy = ReplyDroppingProxy(self.nodes[1].resp_port, lambda request: b"ONCE" in request)
        self.addCleanup(proxy.close)
        unconfirmed = self.run_at([proxy.port] * 3, self.runs[0][0])
        self.assertEqual((unconfirmed.returncode, unconfirmed.stdout), (1, ""))
        self.assertIn("no node has confirmed", unconfirmed.stderr)
        self.assertEqual(self.nodes[1].client().get("orders"), "1")
        self.follow_the_page([proxy.port, self.nodes[2].resp_port, self.nodes[3].resp_port])


@unittest.skipUnless(shutil.which("go") and os.path.isdir("/usr/share/gocode/src/github.com/gomodule/redigo"),
                     "needs golang-go and golang-github-gomodule-redigo-dev")
class Go(FirstProgram, ClusterTest):
    language, source = "go", "orders.go"


@unittest.skipUnless(shutil.which("javac") and JEDIS, "needs a JDK, and Jedis in COTERIE_JEDIS")
class Java(FirstProgram, ClusterTest):
    language, source = "java", "Orders.java"
