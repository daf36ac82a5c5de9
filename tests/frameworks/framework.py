"""What the tests of frameworks share: three nodes, and a leader that is killed in the middle of the work.

The work itself kills it, from a job or a loop, so that commands are under way at that moment. Programs learn from their environment:
PORT and OTHER_PORT (the two followers), LEADER_PORT and LEADER_PID.
"""

import os
import pathlib
import signal
import subprocess
import sys

from harness import ClusterTest, kill_group, wait_until

HERE = pathlib.Path(__file__).resolve().parent


def kill_leader():
    os.kill(int(os.environ["LEADER_PID"]), signal.SIGKILL)


class FrameworkTest(ClusterTest):
    """After each test the leader must be dead; started again, it must come to the state of the others."""

    flags = ()
    leader_exit = -signal.SIGKILL

    def prepare(self, cluster):
        """Called before the nodes start."""

    def setUp(self):
        self.nodes = self.cluster(flags=self.flags, start=False)
        self.prepare(self.nodes)
        self.nodes.start()
        self.leader = self.nodes.leader()
        self.begin_work()

    def begin_work(self):
        self.node, self.other = [node for node in self.nodes.nodes if node is not self.leader][:2]
        self.redis = self.other.client()
        self.output = self.nodes.directory / "programs.log"
        self.output.touch()
        self.programs = []
        os.environ.update(PORT=str(self.node.resp_port), OTHER_PORT=str(self.other.resp_port),
                          LEADER_PORT=str(self.leader.resp_port), LEADER_PID=str(self.leader.process.pid))

    def end_programs(self):
        for process in self.programs:
            kill_group(process)
        if self._failed():
            sys.stderr.write(f"--- programs\n{self.output.read_text(errors='replace')[-6000:]}\n")

    def tearDown(self):
        self.end_programs()
        if self._failed():
            return
        self.assertEqual(self.leader.wait_exit(), self.leader_exit)
        self.leader.start()
        self.nodes.wait_ready().wait_same_state()

    def start(self, *command):
        """A program in the background, in a process group of its own."""
        with open(self.output, "ab") as output:
            process = subprocess.Popen(command, cwd=HERE, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
        self.programs.append(process)
        return process

    def check(self, *command):
        """Runs a program that makes its own assertions."""
        self.assertEqual(self.start(*command).wait(timeout=120), 0)

    def assert_each_ran_once(self, jobs):
        """Jobs 0, 1, ... count their runs in the hash `runs`."""
        wait_until(lambda: self.redis.hlen("runs") == jobs, f"{jobs} jobs to have run", patience_s=90)
        self.assertEqual(self.redis.hgetall("runs"), {str(number): "1" for number in range(jobs)})
