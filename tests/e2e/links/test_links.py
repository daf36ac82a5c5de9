"""Real nodes whose links are narrow or broken."""

import os

from harness import LONGER_THAN_SILENCE_S, PATIENCE_S, ClusterTest, forward_peers, long_test, wait_until


class Links(ClusterTest):
    def linked_cluster(self, shards=0):
        cluster = self.cluster(flags=["--request-timeout", "60s"], start=False, shards=shards)
        ports = forward_peers(self, cluster)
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
        ports[2].refused, ports[3].refused = {3}, {2}
        for count, node in enumerate(cluster.nodes, 1):
            client = node.client(socket_timeout=PATIENCE_S)
            self.assertEqual([client.incr(key) for key in "abcdef"], [count] * 6)
        cluster[2].wait_logged("go through node 1")
        self.assertEqual([member["connected"] for member in cluster[2].status()["members"]], [True, True, False])
        ports[2].refused = ports[3].refused = set()
        wait_until(lambda: all(member["connected"] for member in cluster[2].status()["members"]), "the direct link")
