"""Runs the examples of the tutorial, the README and the page on consistency on free ports, and compares their output with what the pages show."""

import re
import shlex
import shutil
import subprocess
import sys

import redis

from harness import BINARY, PATIENCE_S, ROOT, ClusterTest, environment_with_coterie, free_ports_for_up, run_program, wait_until

SHOWN_PORT, SHOWN_FOLDER = 7379, "/tmp/tutorial"
QUICK_BUILD = "The server is the quick build; `./dev up --full` builds the fully optimized one.\n"  # other builds do not print it
VARYING = re.compile(r"""
    \d{8}T\d{9}Z-\w{8} | [\d-]{10}T[\d:.]{12}Z | \b[0-9a-f]{32}\b    # a chain, a time, a cluster
  | \d\ \(pid\ \d+\) | \d+(?=\ /)                                    # the killed node, a pid before its folder
  | (?<=index\ )\d+ | [\d.]+(?=\ KiB) | \d+\ log\ entr(?:y|ies) | (?<=digests\ compared:\ )\d+
  | (?<=STALETOKEN\ )\d+ | (?<=is\ below\ )\d+
""", re.VERBOSE)


def steps(page):
    """Each command with its output. A Python program shows its output in its last comment."""
    for language, block in re.findall(r"^```(console|python)\n(.*?)^```", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL):
        if language == "python":
            yield shlex.join([sys.executable, "-B", "-c", block]), block.rpartition("# ")[2]
        else:
            yield from (step.split("\n", 1) for step in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:])


def comparable(output):
    output = output.replace(QUICK_BUILD, "")
    return VARYING.sub("*", re.sub(" +", " ", output))


class Pages(ClusterTest):
    def setUp(self):
        self.port = free_ports_for_up()
        self.environment = environment_with_coterie(self.folder) | {"PYTHONPATH": str(ROOT / "python")}
        # Replies as a terminal shows them.
        (self.folder / "bin/redis-cli").write_text(f'#!/bin/sh\nexec {shutil.which("redis-cli")} --no-raw "$@"\n')
        (self.folder / "bin/redis-cli").chmod(0o755)
        self.addCleanup(self.stop_clusters)

    def stop_clusters(self):
        for lock in self.folder.glob("*/up.lock"):
            subprocess.run([BINARY, "down", "--data", lock.parent], capture_output=True, timeout=PATIENCE_S)

    def localized(self, text):
        return re.sub(r"(?:(?<=-p )|(?<=127\.0\.0\.1:))\d+", lambda port: str(int(port[0]) - SHOWN_PORT + self.port), text)

    def shell(self, command):
        command = self.localized(command).replace("coterie up", f"coterie up --port {self.port}")
        done = run_program("bash", "-c", command, cwd=self.folder, env=self.environment, stderr=subprocess.STDOUT, code=0)
        return done.stdout.replace(str(self.folder), SHOWN_FOLDER)

    def follow(self, page, *expected_commands):
        commands = ""
        for command, shown in steps(page):
            output = self.shell(command)
            pattern = "".join(r"(?:.*\n)+" if line == "..." else re.escape(line) + "\n" for line in comparable(self.localized(shown)).splitlines())
            self.assertTrue(re.fullmatch(pattern, comparable(output)), f"$ {command}\n{output}but {page} shows:\n{shown}")
            commands += command + "\n"
        for expected in expected_commands:
            self.assertIn(expected, commands)

    def test_the_tutorial(self):
        self.follow("docs/start.md", "coterie kill leader", "coterie link cut", "coterie lock", "coterie backup", "coterie restore", "import coterie")

    def leads(self, number):
        url = self.shell("coterie status --leader").strip()
        if url.endswith(f":{self.port + number - 1}"):
            return True
        with redis.from_url(url) as leader:
            leader.execute_command("COTERIE", "TRANSFER", number)
        return False

    def test_the_readme_with_each_leader_and_on_existing_data(self):
        for number in 1, 2, 3:
            self.shell("coterie up --detach --no-restart")  # a quick restart would hide that the page asks the killed node
            wait_until(lambda: self.leads(number), f"node {number} to lead", step_s=0.1)
            self.follow("README.md", "coterie kill leader")
            self.shell("coterie down")

    def test_the_network_faults(self):
        self.follow("docs/develop/network-faults.md", "coterie link delay", "coterie link narrow")

    def test_the_choices_of_consistency(self):
        self.shell("coterie up --detach")
        self.follow("docs/concepts/consistency.md", "ONCE", "MAXSTALE")
