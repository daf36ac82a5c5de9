"""Libraries from npm with Cluster connections, with and without shards. The scenarios are in node/cluster_clients.js."""

import os

from framework import HERE
from harness import ClusterTest, open_cluster_ports, run_program, wait_for_primaries

SCENARIOS = ["classicIoredis", "classicNodeRedis", "shardedIoredis", "shardedNodeRedis", "streamsIoredis", "streamsNodeRedis",
             "bullmq", "redlock", "redisOm", "nodeRedis", "glide"]


class ClusterClients(ClusterTest):
    def check(self, nodes, ports, scenarios):
        environment = {**os.environ, "CLUSTER_PORTS": ",".join(map(str, ports))}
        for scenario in scenarios:
            with self.subTest(scenario):
                run_program("node", "node/cluster_clients.js", scenario, code=0, cwd=HERE, env=environment)
            nodes[1].client().flushall()
            nodes[1].client().execute_command("FUNCTION", "FLUSH")

    def check_at_the_cluster_port(self, shards):
        nodes = self.cluster(start=False, shards=shards)
        ports = open_cluster_ports(nodes)
        nodes.start()
        wait_for_primaries(ports, shards or 1)
        self.check(nodes, ports, SCENARIOS)

    def test_with_shards(self):
        self.check_at_the_cluster_port(3)

    def test_without_shards(self):
        self.check_at_the_cluster_port(0)

    def test_at_the_ordinary_port(self):
        """Glide and BullMQ count clients at all nodes, and each of those answers for the whole cluster here."""
        nodes = self.cluster()
        self.check(nodes, [node.resp_port for node in nodes.nodes], [one for one in SCENARIOS if one not in ("glide", "bullmq")])
