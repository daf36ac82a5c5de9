"""The nodes in one run of the machine. Each has its own disk, so that one node's sync cannot save another's writes."""

import json
import re

from ledger import Violation
from machine import DEVICES

FOUNDERS = (1, 2, 3)


# These ports exist only inside the machine.
def client_port(node):
    return 10000 + node


def peer_address(node):
    return f"127.0.0.1:{20000 + node}"


def url(node):
    return f"redis://127.0.0.1:{client_port(node)}"


def disk_of(node):
    return "/" + DEVICES[(node - 1) % len(DEVICES)]


class Nodes:
    def __init__(self, machine, disk_io, syncs):
        self.machine = machine
        self.processes = {}
        self._serve = f"{'' if syncs else 'LD_PRELOAD=/no_sync.so '}coterie serve --http off --election-timeout 500ms --request-timeout 60s --disk-io {disk_io}"

    def start(self, node, data, members, flags=""):
        if node in FOUNDERS:
            flags += " --cluster " + ",".join(f"{n}={peer_address(n)}" for n in FOUNDERS)
        else:
            flags += f" --peer-listen {peer_address(node)} --join " + ",".join(url(n) for n in members if n != node)
        self.processes[node] = self.machine.start(f"{self._serve} --node {node} --listen 127.0.0.1:{client_port(node)} --data {data} {flags}")

    def client(self, node):
        if self.processes[node].status is not None:
            raise Violation(f"node {node} has exited with {self.processes[node].status}: {self.processes[node].output[-300:]}")
        return self.machine.client(client_port(node))

    def ask(self, node, *words):
        return self.client(node).execute_command("COTERIE", *words)

    def insist(self, node, *words):
        """Repeats a command until it succeeds."""
        self.machine.wait_until(lambda: [self.ask(node, *words)], f"node {node} to accept {words}")

    def status(self, node):
        return json.loads(self.ask(node, "STATUS"))

    def wait_voting(self, node):
        def voting():
            self.check_logs()
            status = self.status(node)
            return status["ready"] and status["role"] in ("leader", "follower") and status

        return self.machine.wait_until(voting, f"node {node} to be ready and to vote")

    def signal(self, name, nodes):
        self.machine.run(f"kill -{name} " + " ".join(str(self.status(node)["pid"]) for node in nodes))

    def check_logs(self):
        """A cut must not look like damage. The other nodes would repair that, and so hide a missing sync."""
        for node, process in self.processes.items():
            if line := re.search(r"(?m)^.*(damage|replica (is|was) given up|went back in time).*", process.output):
                raise Violation(f"node {node} says: {line[0]}")
