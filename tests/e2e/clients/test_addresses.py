"""Nodes that listen at one address and are reached at another, as behind NAT. Forwarders on loopback stand for the NAT."""

import redis.sentinel

from harness import ClusterTest, wait_until


class Addresses(ClusterTest):
    def test_a_cluster_behind_address_translation(self):
        cluster = self.cluster(flags=["--personality", "sentinel"], start=False)
        inner = {node: node.peer_port for node in cluster.nodes}
        outer = {node: self.forwarder(node.resp_port).port for node in cluster.nodes}
        for node in cluster.nodes:
            node.peer_port = self.forwarder(inner[node]).port  # what --cluster names, and no node could bind
        for node in cluster.nodes:
            node.start("--peer-listen", f"127.0.0.1:{inner[node]}", "--announce", f"localhost:{outer[node]}", "--announce-http", "localhost")
        cluster.wait_ready()

        for asked in cluster.nodes:
            wait_until(lambda: [(member["resp"], member["http"]) for member in asked.status()["members"]] ==
                       [(f"localhost:{outer[node]}", f"localhost:{node.http_port}") for node in cluster.nodes], "the announced addresses")
        sentinel = redis.sentinel.Sentinel([("127.0.0.1", outer[cluster[1]])])
        wait_until(lambda: sentinel.discover_master("mymaster") == ("localhost", outer[cluster.leader()]), "Sentinel to name the leader")
        self.assertTrue(sentinel.master_for("mymaster").set("key", "value"))
        self.assertEqual(cluster[3].client().get("key"), "value")

    def test_a_name_for_loopback_is_pointed_out(self):
        node = self.cluster(1, start=False)[1]
        # The resolver reads 127.1 as 127.0.0.1. To the node it is a name, and no /etc/hosts has to be changed.
        node.cluster.flags = ["--insecure-network", "--cluster", f"1=127.1:{node.peer_port}"]
        node.start().wait_ready()
        node.wait_logged("the name '127.1' stands for a loopback address")
