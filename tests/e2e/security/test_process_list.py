"""No password stays in the process list, of any of the programs or of the nodes that they start."""

import contextlib
import pathlib
import subprocess

import redis

from harness import BINARY, PATIENCE_S, ClusterTest, free_ports, free_ports_for_up, wait_until

WORD = "a-word-to-hide"


def command_lines(pid):
    """Of the process and its children."""
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return [pathlib.Path(f"/proc/{one}/cmdline").read_text() for one in (pid, *children)]


class ProcessList(ClusterTest):
    def setUp(self):
        self.nodes = self.cluster(1, ["--requirepass", WORD], start=False)
        self.folder = self.nodes.directory

    def launch(self, *words):
        process = subprocess.Popen([BINARY, *map(str, words)], cwd=self.folder, stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL)
        self.addCleanup(process.wait, PATIENCE_S)
        self.addCleanup(process.terminate)
        return process

    def assert_hidden(self, process, count=1):
        lines = command_lines(process.pid)
        self.assertGreaterEqual(len(lines), count)
        for line in lines:
            self.assertNotIn(WORD, line)

    def test_servers(self):
        port, of_up = free_ports(1)[0], free_ports_for_up()
        stand_in = self.launch("stand-in", "--bind", "127.0.0.1", "--port", port, "--save", "", f"--requirepass {WORD}", "--masterauth", WORD,
                               "--user", "ann", "on", f">{WORD}", "+ping")
        up = self.launch("up", "--nodes", 1, "--port", of_up, "--", f"--requirepass={WORD}")
        for process, login, count in ((stand_in, {"port": port, "username": "ann"}, 1), (up, {"port": of_up}, 2)):
            with contextlib.closing(redis.Redis("127.0.0.1", password=WORD, **login)) as client:
                wait_until(client.ping, "a login")
            self.assert_hidden(process, count)

    def test_a_node_and_its_clients(self):
        node = self.nodes.start()[1]
        self.assert_hidden(node.process)
        client, address = node.client(password=WORD), f"127.0.0.1:{node.resp_port}"
        lock = self.launch("lock", "door", "--url", f"redis://:{WORD}@{address}", "--", "tail", "-f", "/dev/null")
        wait_until(lambda: client.keys("coterie:lock:*"), "the lock")
        self.assert_hidden(lock)
        backup = self.launch("backup", f"--url=redis://{address}?password={WORD}", "--to", "backups", "--continuous")
        wait_until(lambda: any((self.folder / "backups").rglob("manifest*")), "a backup")
        self.assert_hidden(backup)
