"""A node keeps little of its log in memory: followers and restarts are served from the disk."""

import os

from harness import MIB, ClusterTest, long_test, wait_until

KEYS = [f"key{number}" for number in range(32)]


def fill(node, mib):
    """Too little for a snapshot. Returns the value that all keys end with."""
    client = node.client()
    for _ in range(mib):
        value = os.urandom(MIB // len(KEYS) // 2).hex()
        for key in KEYS:
            client.set(key, value)
    return value


class LogOnDisk(ClusterTest):
    def wait_for_short_log(self, node):
        wait_until(lambda: node.status()["log_bytes"] < 9 * MIB, f"node {node.number} to keep little log in memory")

    def test_an_encrypted_log_feeds_a_follower_and_a_restart(self):
        cluster = self.cluster(flags=self.encryption_flags())
        leader, (behind, other) = cluster.leader(), cluster.followers()
        behind.kill()
        value = fill(leader, 48)
        self.wait_for_short_log(leader)

        leader.kill()
        other.kill()
        self.wait_for_short_log(leader.start())  # alone, it can apply nothing
        behind.start()
        cluster.wait_ready([leader, behind])
        self.assertEqual(behind.client().mget(KEYS), [value] * len(KEYS))
        self.assertNotIn("installed", behind.log_text())

    @long_test
    def test_the_groups_of_a_node_share_one_limit(self):
        cluster = self.cluster(shards=8)
        behind, (first, second) = cluster[3], cluster.nodes[:2]
        behind.kill()
        cluster.wait_ready([first, second])
        value = fill(first, 48)
        self.wait_for_short_log(first)

        second.kill()  # so that nothing commits until the follower has caught up
        behind.start()
        cluster.wait_ready([first, behind])
        self.assertEqual([behind.client().getdel(key) for key in KEYS], [value] * len(KEYS))
        self.assertNotIn("installed", behind.log_text())
