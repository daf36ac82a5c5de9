"""Read leases on real nodes: the setting, and reads after a holder or the leader was paused."""

import redis

from harness import ClusterTest, metrics, usual_elections, wait_until


def leased(node):
    return metrics(node)["leased_read_batches_total"]


def read_until_leased(node):
    before, client = leased(node), node.client()
    wait_until(lambda: client.exists("key") >= 0 and leased(node) > before, "a read under a lease")


class ReadLeases(ClusterTest):
    def test_they_are_off_until_they_are_set(self):
        leader = self.cluster().leader()
        client = leader.client()
        for _ in range(200):
            client.get("key")
        self.assertEqual((client.config_get("read-leases"), leased(leader)), ({"read-leases": "off"}, 0))
        self.assertRaisesRegex(redis.ResponseError, "off, leader, all", client.config_set, "read-leases", "yes")
        client.config_set("read-leases", "leader")
        read_until_leased(leader)

    @usual_elections
    def test_a_node_that_was_paused_with_a_lease_reads_what_was_written_meanwhile(self):
        cluster = self.cluster(flags=["--read-leases", "all"])
        follower, writer = cluster.followers()
        for node in (follower, cluster.leader()):
            client = node.client()
            read_until_leased(node)
            node.pause()
            writer.client().set("key", node.number)
            node.resume()
            self.assertEqual(client.get("key"), str(node.number))
