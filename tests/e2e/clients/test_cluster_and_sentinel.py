"""Clients written for Redis Cluster and for Sentinel, unmodified, while the leader is killed; and clients that are told to move."""

import logging
import signal
import socket

import redis
import redis.cluster
import redis.sentinel

from harness import PATIENCE_S, ClusterTest, run_program, wait_until

logging.getLogger("redis.cluster").disabled = True  # it logs every connection that it finds closed


def cli(node, *words):
    return run_program("redis-cli", "-c", "-p", node.resp_port, *words, code=0).stdout


def wait_all_known(cluster):
    for node in cluster.nodes:
        wait_until(lambda: all(m["resp"] and m["connected"] for m in node.status()["members"]), "the nodes to know each other")


class ClusterClients(ClusterTest):
    def test_redis_py_finds_the_leader(self):
        cluster = self.cluster(flags=["--personality", "cluster"])
        wait_all_known(cluster)

        def connect():
            nodes = [redis.cluster.ClusterNode("127.0.0.1", n.resp_port) for n in cluster.nodes]
            return redis.RedisCluster(startup_nodes=nodes, decode_responses=True)

        client = connect()
        self.assertEqual([n.port for n in client.get_primaries()], [cluster.leader().resp_port])
        self.assertEqual(len(client.get_replicas()), 2)
        self.assertEqual(client.pipeline().set("a", 1).incr("a").get("b").execute(), [True, 2, None])
        self.assertEqual(client.cluster_get_keys_in_slot(client.keyslot("a"), 5), ["a"])
        self.assertEqual(client.cluster_countkeysinslot(client.cluster_keyslot("a")), 1)
        for count in range(1, 41):
            if count == 20:
                cluster.leader().kill()
                client = connect()  # one of version 4.3 does not survive the death of a primary, of Redis either
            self.assertEqual(client.incr("count"), count)
        self.assertEqual([n.port for n in client.get_primaries()], [cluster.leader().resp_port])

    def test_redis_cli_finds_the_cluster_in_order(self):
        cluster = self.cluster(flags=["--personality", "cluster"])
        wait_all_known(cluster)
        follower = cluster.followers()[0]
        self.assertEqual(cli(follower, "SET", "k", "v"), "OK\n")
        report = cli(follower, "--cluster", "check", f"127.0.0.1:{follower.resp_port}")
        self.assertIn("All nodes agree about slots configuration", report)
        self.assertIn("All 16384 slots covered", report)
        cluster.leader().kill()
        self.assertEqual(cli(follower, "GET", "k"), "v\n")


class SentinelClients(ClusterTest):
    def test_redis_py_follows_the_leader(self):
        cluster = self.cluster()
        wait_all_known(cluster)
        first = cluster.leader()
        sentinel = redis.sentinel.Sentinel([("127.0.0.1", n.resp_port) for n in cluster.nodes], min_other_sentinels=2)
        primary, replica = sentinel.master_for("mymaster"), sentinel.slave_for("mymaster")
        self.assertEqual(sentinel.discover_master("mymaster"), ("127.0.0.1", first.resp_port))
        self.assertEqual({port for _, port in sentinel.discover_slaves("mymaster")}, {n.resp_port for n in cluster.followers()})
        events = cluster.followers()[0].client().pubsub()
        events.subscribe("+switch-master")
        wait_until(events.get_message, "the subscription")
        self.assertEqual(primary.incr("count"), 1)
        first.kill()
        event = wait_until(events.get_message, "+switch-master")
        self.assertEqual(event["data"], f"mymaster 127.0.0.1 {first.resp_port} 127.0.0.1 {cluster.leader().resp_port}")
        self.assertEqual(primary.incr("count"), 2)
        self.assertEqual(replica.get("count"), b"2")

    def test_followers_say_that_they_are_replicas(self):
        cluster = self.cluster(flags=["--personality", "sentinel", "--sentinel-name", "shop"])
        wait_all_known(cluster)
        leader, follower = cluster.leader(), cluster.followers()[0].client()
        self.assertEqual(follower.role()[:4], ["slave", "127.0.0.1", leader.resp_port, "connected"])
        self.assertEqual(follower.info()["role"], "slave")
        self.assertEqual(leader.client().info()["connected_slaves"], 2)
        self.assertEqual(list(follower.sentinel_masters()), ["shop"])
        self.assertIsNone(follower.sentinel_get_master_addr_by_name("mymaster"))
        self.assertTrue(follower.set("k", "v"))


class SingleServer(ClusterTest):
    def test_tells_no_address(self):
        node = self.cluster(1, flags=["--personality", "single"])[1]
        self.assertIn("cluster support disabled", cli(node, "CLUSTER", "SLOTS"))
        self.assertIn("unknown command", cli(node, "SENTINEL", "MASTERS"))
        self.assertIn("unknown subcommand", cli(node, "-3", "CLIENT", "MAINT_NOTIFICATIONS", "ON"))


class Maintenance(ClusterTest):
    def listen(self, node, commands=""):
        with socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S) as connection:
            stream = self.enterContext(connection.makefile("rw"))
        print(f"HELLO 3\nCLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type internal-ip\n{commands}\nPING", file=stream, flush=True)
        self.assertIn("+PONG\n", stream)
        return stream

    def test_by_default_no_client_is_sent_past_its_proxy(self):
        node = self.cluster().followers()[0]
        stream = self.listen(node)
        self.assertEqual(node.terminate(), 0)
        self.assertNotIn("MOVING\n", stream)

    def test_a_node_that_stops_names_another_and_serves_meanwhile(self):
        cluster = self.cluster(flags=["--personality", "sentinel"])
        node = cluster.followers()[0]
        plain = self.listen(node)
        with_state = [self.listen(node, command) for command in ("SUBSCRIBE c", "WATCH k", "SELECT 1")]
        node.send(signal.SIGTERM)
        self.assertIn("MOVING\n", plain)
        _, seconds, _, endpoint = (plain.readline().strip() for _ in range(4))
        self.assertEqual((seconds, endpoint), (":3", f"127.0.0.1:{cluster.leader().resp_port}"))
        print("INCRBY n 77", file=plain, flush=True)
        self.assertIn(":77\n", plain)
        self.assertEqual(node.wait_exit(), 0)  # though the client has stayed
        for stream in with_state:
            self.assertNotIn("MOVING\n", stream)
