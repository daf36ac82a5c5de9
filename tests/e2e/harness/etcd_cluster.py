"""Debian's etcd: members on free ports, in a directory of their own."""

import json
import shutil
import subprocess
import tempfile
import urllib.request
from collections.abc import Callable

from .ports import free_ports
from .waiting import wait_until


class EtcdCluster:
    def __init__(self, count: int, route: Callable[[int], int] = int) -> None:
        """`route` maps a member's peer port to the one through which the others reach it."""
        self.directory = tempfile.mkdtemp(prefix="coterie-etcd-")
        self.ports = free_ports(count)
        peer_ports = free_ports(count)
        peers = [f"http://127.0.0.1:{route(port)}" for port in peer_ports]
        members = ",".join(f"{i}={peer}" for i, peer in enumerate(peers))
        self.processes = [
            subprocess.Popen(["etcd", "--name", str(i), "--data-dir", f"{self.directory}/{i}", "--initial-cluster", members,
                              "--listen-client-urls", f"http://127.0.0.1:{port}", "--advertise-client-urls", f"http://127.0.0.1:{port}",
                              "--listen-peer-urls", f"http://127.0.0.1:{peer_port}", "--initial-advertise-peer-urls", peer],
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            for i, (port, peer_port, peer) in enumerate(zip(self.ports, peer_ports, peers))]

    def ask(self, port, path, **fields):
        """Through etcd's gateway for JSON."""
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/{path}", json.dumps(fields).encode(), timeout=5) as answer:
            return json.load(answer)

    def leader_port(self) -> int:
        def leads(port):
            status = self.ask(port, "maintenance/status")
            return status.get("leader") == status["header"]["member_id"]

        return wait_until(lambda: next(filter(leads, self.ports), None), "etcd to have a leader")

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)
