"""Real nodes whose links are narrow or broken."""

import os
import threading
import unittest

from forwarder import Forwarder
from harness import LONGER_THAN_SILENCE_S, PATIENCE_S, ClusterTest, long_test, wait_until


class PeerPort(Forwarder):
    """Stands before the peer port of one node."""

    def __init__(self, target_port):
        self.bytes_per_second = None  # of each connection
        self.refused_node = None
        self.carried_bytes = 0
        self._closed = threading.Event()
        super().__init__(target_port)

    def close(self):
        self._closed.set()
        super().close()

    def _recorder(self):
        preamble = bytearray()

        def carry(data):
            preamble.extend(data[:16 - len(preamble)])
            if int.from_bytes(preamble[8:], "little") == self.refused_node:
                raise ConnectionResetError
            self.carried_bytes += len(data)
            if self.bytes_per_second:
                self._closed.wait(len(data) / self.bytes_per_second)
        return carry


class Links(ClusterTest):
    def linked_cluster(self, shards=0):
        cluster = self.cluster(flags=["--request-timeout", "60s"], start=False, shards=shards)
        ports = {node.number: PeerPort(node.peer_port) for node in cluster.nodes}
        for node in cluster.nodes:
            self.addCleanup(ports[node.number].close)
            node.flags += ["--peer-listen", node.peer_address(), "--announce-peer", f"127.0.0.1:{ports[node.number].port}"]
        cluster.addresses = lambda: ",".join(f"{number}=127.0.0.1:{port.port}" for number, port in ports.items())
        return cluster.start(), ports

    @long_test
    def test_a_value_that_outlasts_the_election_timeout_travels_once_and_causes_no_election(self):
        cluster, ports = self.linked_cluster()
        leader, value = cluster.leader(), os.urandom(3_000_000)
        term = leader.status()["term"]
        for port in ports.values():
            port.bytes_per_second = len(value) / LONGER_THAN_SILENCE_S
        self.assertTrue(cluster.followers()[0].client(socket_timeout=PATIENCE_S).set("large", value))
        self.assertEqual(leader.status()["term"], term)
        self.assertLess(sum(port.carried_bytes for port in ports.values()), 4 * len(value))

    def test_all_nodes_serve_all_keys_around_a_broken_link(self):
        cluster, ports = self.linked_cluster(shards=3)
        ports[2].refused_node, ports[3].refused_node = 3, 2
        for count, node in enumerate(cluster.nodes, 1):
            client = node.client(socket_timeout=PATIENCE_S)
            self.assertEqual([client.incr(key) for key in "abcdef"], [count] * 6)
        wait_until(lambda: "go through node 1" in cluster[2].log_text(), "the detour")
        self.assertEqual([member["connected"] for member in cluster[2].status()["members"]], [True, True, False])
        ports[2].refused_node = ports[3].refused_node = None
        wait_until(lambda: all(member["connected"] for member in cluster[2].status()["members"]), "the direct link")


if __name__ == "__main__":
    unittest.main()
