"""Subscribers and monitors: a gap in what they receive always comes with a closed connection."""

from harness import ClusterTest, wait_until

REQUESTS = (("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "news"), ("SUBSCRIBE", "__keyevent@0__:set"))


class Listeners(ClusterTest):
    def listener(self, node, *request):
        wire = self.wire(node)
        self.assertTrue(wire.ask(*request))
        return wire

    def test_a_node_that_skips_entries_closes_its_listeners_and_nobody_else(self):
        cluster = self.cluster(flags=["--notify-keyspace-events", "E$"])
        leader, (follower, behind) = cluster.leader(), cluster.followers()
        listeners = [self.listener(behind, *request) for request in (*REQUESTS, ("MONITOR",))]
        other, elsewhere = self.listener(behind, "PING"), self.listener(follower, "SUBSCRIBE", "news")
        with cluster.hidden_from(behind):
            leader.client().publish("news", "skipped")
        self.assertEqual(other.ask("GET", "filler"), "")
        self.assertEqual(other.ask("PING"), "+PONG")
        leader.client().pipeline().publish("news", "later").execute_command("SPUBLISH", "news", "later").set("later", 1).execute()
        for wire in listeners:
            while received := wire.read():
                self.assertNotIn("later", str(received))
        self.assertEqual([elsewhere.read()[2], elsewhere.read()[2]], ["skipped", "later"])

    def test_with_shards_subscribers_outlast_failovers_and_moves_but_not_lost_messages(self):
        cluster = self.cluster(shards=1)
        wire = self.listener(cluster[1], "SUBSCRIBE", "news")

        def passes(text):
            cluster[1].client().publish("news", text)
            self.assertEqual(wire.read(), ["message", "news", text])

        passes("first")
        for words in (("add", 1), ("remove", 2)):
            self.assertEqual(cluster.shard(*words).returncode, 0)
            passes(words[0])
        for node in cluster.nodes[1:]:
            node.terminate()
            cluster.wait_ready([node.start()])
            cluster.wait_settled()
            passes(f"node {node.number}")

        cluster[1].pause()
        publisher = cluster[2].client()
        wait_until(lambda: publisher.set("news", 1), "the group to go on without node 1")
        for _ in range(50):  # more than waits for one node, and than a leader can repeat
            publisher.publish("news", bytes(1 << 20))
        cluster[1].resume()
        self.assertTrue(wait_until(lambda: cluster[1].client().set("news", 2), "node 1 to be back"))
        cluster[1].client().publish("news", "later")
        while received := wire.read():
            self.assertNotEqual(received[2], "later")

    def test_a_publisher_gets_its_reply_before_its_own_message(self):
        wire = self.wire(self.cluster(1)[1])
        wire.ask("HELLO", 3)
        wire.ask("SUBSCRIBE", "news")
        for request, reply in ((("EVAL", "redis.call('PUBLISH', 'news', 'own') return 7", 0), ":7"), (("PUBLISH", "news", "own"), ":1")):
            self.assertEqual([wire.ask(*request), wire.read()], [reply, ["message", "news", "own"]])

    def test_a_subscriber_that_takes_away_its_own_channel_gets_its_reply(self):
        node = self.cluster(1)[1]
        node.client().execute_command("ACL SETUSER ann on >secret &news +@all")
        wire = self.wire(node)
        wire.ask("HELLO", 3, "AUTH", "ann", "secret")
        wire.ask("SUBSCRIBE", "news")
        self.assertEqual([wire.ask("ACL", "SETUSER", "ann", "resetchannels"), wire.read()], ["+OK", ""])
