"""Runs the commands of docs/operate/there-and-back.md in their order, while a BullMQ application works."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import time

import redis

from framework import HERE
from harness import BINARY, PATIENCE_S, wait_until
from importing import ImportTest

GUIDE = HERE.parents[1] / "docs" / "operate" / "there-and-back.md"
REDIS_8 = pathlib.Path(os.environ.get("COTERIE_ENGINES", "")) / "redis" / "bin" / "redis-server"


class ThereAndBack(ImportTest):
    program = str(REDIS_8) if REDIS_8.exists() else "redis-server"

    def launch(self, *words, **options):
        return self.spawn(*words, text=True, stdout=subprocess.PIPE, **options)

    def next_step(self):
        command, output = self.steps.pop(0)
        return re.sub(r"\b[67]3\d\d\b", lambda port: str(self.ports[int(port[0])]), command), output

    def run_step(self):
        """Repeats it after TRYAGAIN, as the guide says."""
        command, output = self.next_step()

        def answer():
            printed = subprocess.run(command, shell=True, capture_output=True, text=True, timeout=PATIENCE_S).stdout.strip()
            return not printed.startswith("TRYAGAIN") and printed

        self.assertEqual(wait_until(answer, command), output)

    def tell(self, line):
        print(line, file=self.application.stdin, flush=True)
        return int(self.application.stdout.readline())

    def expect_work(self, port):
        with redis.Redis(port=self.ports[port]) as client:
            goal = client.hlen("runs") + 300
            wait_until(lambda: client.hlen("runs") > goal, "further jobs to run")

    @contextlib.contextmanager
    def switching_to(self, port):
        began = time.monotonic()
        self.added = self.tell("stop")
        yield
        with redis.Redis(port=self.ports[port]) as client:
            self.assertLess(client.hlen("runs"), self.added, "unfinished jobs must move too")
        self.tell(self.ports[port])
        print(f"after {self.added} jobs, the writers paused for {time.monotonic() - began:.2f} s")
        self.expect_work(port)

    def test_no_job_is_lost(self):
        log = self.folder / "redis.log"
        server, cluster = self.redis("--logfile", log), self.cluster()
        leader = cluster.leader()
        self.ports = {6379: server.port, 7379: leader.resp_port, 7380: cluster.followers()[0].resp_port}
        self.steps = re.findall(r"^ +\$ (.*)\n +(.*)", GUIDE.read_text(), re.MULTILINE)
        self.application = self.launch("node", HERE / "node" / "moving.js", stdin=subprocess.PIPE)
        self.tell(server.port)
        self.expect_work(6379)

        command, output = self.next_step()
        importer = self.launch(BINARY, *command.split()[1:], stderr=subprocess.STDOUT)
        self.assertIn(output, map(str.strip, importer.stdout))
        with self.switching_to(7380):
            importer.send_signal(signal.SIGINT)
            self.assertEqual(importer.wait(PATIENCE_S), 0, importer.stdout.read())

        self.run_step()
        self.run_step()
        cluster.make_leader(leader)
        leader.kill()
        self.expect_work(7380)
        self.run_step()
        self.run_step()
        with self.switching_to(6379):
            while self.steps:
                self.run_step()

        wait_until(lambda: all(server.client.hmget("runs", range(self.added))), "all jobs from before the switch to run")
        self.assertEqual(self.tell("stop"), sum(server.client.zcard(f"bull:work:{name}") for name in ("completed", "delayed", "prioritized"))
                         + server.client.llen("bull:work:wait") + server.client.llen("bull:work:active"))
        self.assertEqual(set(server.client.hvals("runs")), {b"1"})
        self.assertEqual(log.read_text().count("Full resync from"), 1)
