"""Starts `coterie algorithm`, types into it, and waits for its events."""

import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import unittest

from harness import BINARY, PATIENCE_S, free_ports


class Console:
    def __init__(self, *arguments, stdin=subprocess.PIPE, **options):
        self.process = subprocess.Popen([BINARY, "algorithm", *arguments], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
        self.text = ""
        self._since = 0
        self._changed = threading.Condition()
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            with self._changed:
                self.text += line
                self._changed.notify_all()

    def type(self, *lines):
        """From now on, see() ignores what was printed before."""
        self._since = len(self.text)
        self.process.stdin.write("".join(line + "\n" for line in lines))
        self.process.stdin.flush()

    def see(self, pattern):
        with self._changed:
            found = self._changed.wait_for(lambda: re.search(pattern, self.text[self._since:], re.MULTILINE), PATIENCE_S)
        assert found, f"no {pattern!r} in:\n{self.text[-5000:]}"
        return found

    def see_at(self, nodes, event):
        for node in nodes:
            self.see(f"node {node}  {event}")

    def kill(self, node):
        """As from another terminal."""
        self.type()
        os.kill(int(re.findall(rf"node {node}  pid (\d+)", self.text)[-1]), signal.SIGKILL)
        self.see(f"node {node}  killed by signal 9")

    def wait(self):
        code = self.process.wait(PATIENCE_S)
        self._reader.join()
        return code

    def close(self):
        with self.process:
            self.process.kill()
            self.wait()
        assert not re.search("Sanitizer|runtime error|signal (6|11) ", self.text), self.text[-5000:]


class AlgorithmCase(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *arguments, **options):
        console = Console(*arguments, **options)
        self.addCleanup(console.close)
        return console

    def peers(self, nodes):
        self.ports = free_ports(nodes)
        return "--peers=" + ",".join(f"127.0.0.1:{port}" for port in self.ports)

    def run_group(self, name, nodes, *flags):
        self.arguments = ("run", name, self.peers(nodes), "--dir", self.dir / name, *flags)
        group = self.start(*self.arguments)
        group.see_at(range(1, nodes + 1), "pid")
        return group

    def prepare(self, name, nodes, *flags):
        """Returns the nodes' folders by number."""
        console = self.start("prepare", name, self.peers(nodes), "--dir", self.dir / name, *flags)
        self.assertEqual(console.wait(), 0, console.text)
        return {node: self.dir / name / f"node{node}" for node in range(1, nodes + 1)}
