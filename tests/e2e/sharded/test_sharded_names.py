"""ONCE, FENCE, messages and new scripts without the control group, and how Coterie's client finds the groups."""

import redis

from harness import PATIENCE_S, ClusterTest, long_test, wait_until

import coterie


class Names(ClusterTest):
    def setUp(self):
        """Each node has the only copy of one group, and the tag "nN" is in that of node N."""
        self.nodes = self.cluster(3)
        self.assertEqual(self.nodes.shard("add", 3, "--copies", 1).returncode, 0)
        for group in self.nodes.wait_settled()["groups"]:
            self.assertEqual(self.nodes.shard("pin", f"n{group['members'][0]}", group["id"]).returncode, 0)
        self.nodes.wait_same_state()

    def subscribe(self, node, pattern):
        listener = self.nodes[node].client().pubsub()
        self.addCleanup(listener.close)
        listener.psubscribe(pattern)
        self.assertEqual(listener.get_message(timeout=PATIENCE_S)["type"], "psubscribe")
        return listener

    def test_the_last_node_serves_its_group_alone(self):
        client, gone = self.nodes[1].client(), self.subscribe(2, "*news")
        pipeline = client.pipeline(transaction=False)
        for i in range(30):
            pipeline.set(f"{{n{i % 2 + 1}}}key", i).publish(f"{{n{i % 3 + 1}}}news", i)
        self.assertEqual(pipeline.execute(), [True, 1] * 30)
        self.assertEqual([int(gone.get_message(timeout=PATIENCE_S)["data"]) for _ in range(30)], list(range(30)))

        self.nodes[2].kill()
        self.nodes[3].kill()
        for _ in range(2):
            self.assertEqual(client.execute_command("ONCE", "me", 1, "FENCE", "{n1}lock", 5, "INCR", "{n1}count"), 1)
        with self.assertRaisesRegex(redis.ResponseError, "STALETOKEN"):
            client.execute_command("FENCE", "{n1}lock", 4, "INCR", "{n1}count")
        wait_until(lambda: client.publish("{n1}news", "") == 0, "the end of the lost node's subscriber")
        listener = self.subscribe(1, "*news")
        self.assertEqual(client.eval("redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', '{n2}news', 'alone')", 1, "{n1}count"), 1)
        self.assertEqual(listener.get_message(timeout=PATIENCE_S)["data"], "alone")

    @long_test
    def test_the_client_goes_to_each_leader_and_past_a_group_that_is_down(self):
        client = self.enterContext(coterie.Client(self.nodes[1].url(), timeout=PATIENCE_S))
        coterie.Lock(client, "first").acquire().release()  # loads the functions
        before = self.nodes[1].status()["applied"]
        for i in range(30):
            self.assertEqual(client.write("INCR", f"{{n{i % 3 + 1}}}count"), i // 3 + 1)
            coterie.Lock(client, f"lock{i}").acquire().release()
        self.assertLess(self.nodes[1].status()["applied"] - before, 30)
        self.assertEqual([node.client().info("commandstats")["cmdstat_once"]["calls"] >= 10 for node in self.nodes.nodes], [True] * 3)

        self.nodes[3].pause()
        with self.assertRaises(coterie.OutcomeUnknown):
            client.write("SET", "{n3}count", "abandoned", timeout=1)
        self.assertEqual(client.write("INCR", "{n1}count"), 11)
        self.nodes[3].resume()
        client.write("SET", "{n3}count", "newer")
        self.nodes.wait_same_state()
        self.assertEqual(self.nodes[3].client().get("{n3}count"), "newer")
