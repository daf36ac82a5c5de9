"""Runs the commands under "Do it for real" on each lab's page, in an empty folder and on free ports.

Each command must succeed, and print the text of its comment. A lab that asks for a cluster from `coterie up` gets a new one.
"""

import re
import subprocess
import unittest

from harness import BINARY, PATIENCE_S, ROOT, ClusterTest, environment_with_coterie, free_ports_for_up, wait_until

LABS = ROOT / "coterie" / "course" / "labs"
SECTIONS = {page.parent.name: page.read_text().partition("\n## Do it for real\n")[2] for page in sorted(LABS.glob("[0-9]*/README.md"))}
WITHOUT_COUNTERPART = ["02-scaling", "23-packet-loss"]
# tests/algorithm covers the interactive runner, and tests/data the pipes into PostgreSQL.
NOT_RUN_HERE = re.compile(r"coterie algorithm|\$DB")
# These only observe something that takes a moment, so they are repeated until they see it.
OBSERVERS = re.compile(r"coterie status|service pick|--show|MAXSTALE|^redis-cli -p \d+ GET")
# redis-cli exits with 0 after an error reply.
ERROR_REPLY = re.compile(r"^([A-Z]{3,}) .*\n\n", re.MULTILINE)


def commands_in(section):
    blocks = re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL)
    return [line for block in blocks if not NOT_RUN_HERE.search(block) for line in block.replace("\\\n", " ").splitlines()]


class Pages(unittest.TestCase):
    def test_labs_end_with_commands_and_a_link_to_the_manual(self):
        self.assertEqual([lab for lab, section in SECTIONS.items() if not section], WITHOUT_COUNTERPART)
        for lab in SECTIONS.keys() - WITHOUT_COUNTERPART:
            with self.subTest(lab):
                self.assertNotIn("\n## ", SECTIONS[lab])
                self.assertRegex(SECTIONS[lab], r"(?s)```sh\n.*\]\([./]+/docs/[\w/-]+\.md\)")


class Commands(ClusterTest):
    def setUp(self):
        self.options = {"cwd": self.folder, "env": environment_with_coterie(self.folder), "stdin": subprocess.DEVNULL}
        self.jobs = []

    def tearDown(self):
        for job in self.jobs:
            job.kill()
            job.wait()
        for cluster in self.folder.glob("*/up.json"):
            subprocess.run([BINARY, "down", "--data", cluster.parent], capture_output=True, timeout=PATIENCE_S * 2)

    def fault_of(self, command, expected):
        """Runs the command; returns None if it does what the page says."""
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", command], capture_output=True, text=True, timeout=PATIENCE_S * 4, **self.options)
        errors = set(ERROR_REPLY.findall(done.stdout)) - {expected} if "redis-cli" in command else set()
        printed = not expected or re.search(rf"(?<![\w-]){re.escape(expected)}(?!\w)", done.stdout)
        if done.returncode == 0 and printed and not errors:
            return None
        return f"{command}\nexpected {expected!r}, got exit code {done.returncode} and:\n{done.stdout}{done.stderr}"

    def run_line(self, line):
        command, _, expected = (part.strip() for part in line.partition("  # "))
        if command.startswith("kill "):
            command = re.sub(r"%(\d)", lambda job: str(self.jobs[int(job[1]) - 1].pid), command)
        if command.endswith("&"):
            self.jobs.append(subprocess.Popen(["bash", "-c", f"exec {command[:-1]}"], stdout=subprocess.DEVNULL, **self.options))
        elif OBSERVERS.search(command):
            wait_until(lambda: not self.fault_of(command, expected), line, step_s=0.1)
        elif fault := self.fault_of(command, expected):
            self.fail(fault)

    def follow(self, section):
        lines = commands_in(section)
        if started := re.search("`(coterie up(?: --relay)?)`", section):
            lines.insert(0, f"{started[1]} --detach --port 7379")
        first = free_ports_for_up()
        ports = {"7379": first, "7380": first + 1, "7381": first + 2, "8379": first}
        for line in lines:
            self.run_line(re.sub(r"\b\d{4}\b", lambda number: str(ports.get(number[0], number[0])), line))
        wait_until(lambda: all(job.poll() is not None for job in self.jobs), "the page's background jobs to end")


for name, text in SECTIONS.items():
    if commands_in(text):
        setattr(Commands, "test_" + name.replace("-", "_"), lambda self, section=text: self.follow(section))
