"""Reads, tracking and the order of pipelines in a sharded cluster (docs/develop/across-groups.md). {b} is in group 2, and {a} in group 3."""

import socket

import redis
from harness import PATIENCE_S, ClusterTest, long_test, wait_until


def connect(node, *mode):
    client = node.client(socket_timeout=PATIENCE_S, single_connection_client=True)
    if mode:
        client.execute_command(*mode)
    return client


class Tracker:
    """A RESP3 connection, whose invalidations arrive among its replies."""

    def __init__(self, test, node, options):
        self.socket = test.enterContext(socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S))
        self.lines = test.enterContext(self.socket.makefile())
        self.ask("HELLO 3", f"CLIENT TRACKING ON {options}")

    def until(self, last):
        lines = []
        while not lines or lines[-1] != last:
            lines.append(next(self.lines).strip())
        return lines

    def ask(self, *commands):
        self.socket.sendall("".join(f"{command}\r\n" for command in (*commands, "PING")).encode())
        return self.until("+PONG")


class ShardedReads(ClusterTest):
    def test_tracking_uses_and_order(self):
        cluster = self.cluster(3, ["--fsync", "never"], shards=2)
        writer = connect(cluster[1])
        for node in cluster.nodes:
            tracker = Tracker(self, node, "BCAST")
            writer.set(f"first{node.number}", 1)
            tracker.until(f"first{node.number}")

        tracker = Tracker(self, cluster[2], "BCAST NOLOOP")
        heard = tracker.ask("MSET {a}own 1 {b}own 1") + tracker.ask("RENAME {a}own {b}own")
        for key in "{a}other", "{b}other":
            writer.set(key, 1)
            heard += tracker.until(key)
        self.assertEqual([line for line in heard if line.endswith("own")], [])

        tracker = Tracker(self, cluster[3], "OPTIN")
        tracker.ask("GET {a}1", "GET {b}1", "CLIENT CACHING YES", "MGET {a}2 {b}2")
        for key in "{a}1", "{a}2":
            writer.set(key, 1)
        self.assertNotIn("{a}1", tracker.until("{a}2"))

        writer.config_set("maxmemory-policy", "allkeys-lfu")
        writer.config_set("lfu-log-factor", 0)
        writer.config_set("lfu-decay-time", 0)
        before, quiet = writer.object("freq", "{a}1"), connect(cluster[1], "CLIENT", "NO-TOUCH", "ON")
        self.assertEqual([quiet.get("{a}1"), quiet.mget("{a}1", "{b}1")], ["1", ["1", None]])
        self.assertEqual(writer.object("freq", "{a}1"), before)
        writer.mget("{a}1", "{b}1")
        self.assertEqual(writer.object("freq", "{a}1"), before + 1)

        def transactions_of_a_pipeline(*first):
            earlier = writer.info("sharding")["shard_transactions"]
            pipeline = cluster[1].client(socket_timeout=PATIENCE_S).pipeline(transaction=False).execute_command(*first)
            for key in "abab":
                pipeline.incr(key)
            return pipeline.execute()[0], writer.info("sharding")["shard_transactions"] - earlier

        self.assertEqual(transactions_of_a_pipeline("COTERIE", "ORDER"), ("strict", 1))
        self.assertEqual(transactions_of_a_pipeline("COTERIE", "ORDER", "GROUP"), ("OK", 0))
        writer.execute_command("COTERIE", "SETLIMITS", "default", "ORDER", "GROUP")
        self.assertEqual(transactions_of_a_pipeline("COTERIE", "ORDER", "STRICT"), ("OK", 1))
        writer.save()
        cluster[1].restart()
        cluster.wait_ready()
        writer = connect(cluster[1])
        self.assertEqual(transactions_of_a_pipeline("COTERIE", "ORDER"), ("group", 0))

    @long_test
    def test_stale_reads_need_no_leader(self):
        cluster = self.cluster(5, ["--fsync", "never"], shards=2)
        healthy, lost = (set(group["members"]) for group in cluster[1].shard_list()["groups"])
        victims = sorted(lost, key=lambda number: number in healthy)[:2]
        survivor = cluster[min(lost - set(victims))]
        writer = connect(survivor)
        writer.set("{a}key", 1)
        writer.set("{b}key", 2)
        token = writer.execute_command("COTERIE", "READTOKEN")
        self.assertRaisesRegex(redis.ResponseError, "BADTOKEN", connect, survivor, "COTERIE", "READONLY", "AFTER", token[:-3])
        # A replica that is only just founded cannot bound its staleness. A restarted node is ready when all its replicas can.
        survivor.terminate()
        survivor.start()
        cluster.wait_ready().wait_settled()
        for number in victims:
            cluster[number].kill()
        for node in survivor, cluster[min(healthy - lost)]:
            wait_until(lambda: not node.shard_list()["groups"][1]["leader"], "the group to lose its leader")
            for mode in ["READONLY"], ["COTERIE", "READONLY", "MAXSTALE", 600_000], ["COTERIE", "READONLY", "AFTER", token]:
                reader = connect(node, *mode)
                self.assertEqual([reader.get("{a}key"), reader.mget("{a}key", "{b}key"), reader.sunion("{a}", "{b}")], ["1", ["1", "2"], set()])
            self.assertEqual(connect(node, "READONLY").dbsize(), 2)
            for bound in ["MAXSTALE", 0], ["AFTER", token[:49] + "-3.ffffff-z"]:
                reader = connect(node, "COTERIE", "READONLY", *bound, "TIMEOUT", 60_000)
                self.assertEqual(reader.get("{b}key"), "2")
                reader.execute_command("COTERIE", "READONLY", "TIMEOUT", 300)
                self.assertRaisesRegex(redis.ResponseError, "STALE", reader.get, "{a}key")
                self.assertRaisesRegex(redis.ResponseError, "STALE", reader.mget, "{a}key", "{b}key")

    @long_test
    def test_what_a_follower_has_served_is_invalidated_when_a_leader_is_back(self):
        cluster = self.cluster(3)
        self.assertEqual(cluster.shard("add", 1, "--copies", 2).returncode, 0)
        (group,) = cluster.wait_settled()["groups"]
        (follower,) = (cluster[number] for number in group["members"] if number != group["leader"])
        (outsider,) = (node for node in cluster.nodes if node.number not in group["members"])
        connect(outsider).set("key", "old")
        follower.kill()
        wait_until(lambda: not outsider.shard_list()["groups"][0]["leader"], "the group to lose its leader")
        outsider.kill()
        cluster.wait_ready([outsider.start()])
        tracker = Tracker(self, outsider, "")
        self.assertIn("old", tracker.ask("READONLY", "GET key"))
        cluster.wait_ready([follower.start()])
        connect(outsider).set("key", "new")
        self.assertIn("invalidate", tracker.ask())
