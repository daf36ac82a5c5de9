"""A sharded cluster of version 0.5 is upgraded node by node under load, while its groups gain and lose members.

COTERIE_RELEASED_0_5 names that version's program. Without it, the program is built as in test_upgrade.py.
"""

import contextlib
import itertools
import re

import redis

from harness import BINARY, Background, ClusterTest, wait_for_growth, wait_until
from test_upgrade import RELEASE_LEVEL, released_program


class ShardedUpgrade(ClusterTest):
    def setUp(self):
        self.nodes = self.cluster(4, start=False, shards=2)
        self.nodes.binary = released_program()
        self.nodes.start()
        self.nodes.binary = BINARY
        self.acknowledged = []

    def write(self, stop):
        """Through all nodes in turn: a transaction on two groups, and a single write."""
        clients = [node.client(socket_timeout=3) for node in self.nodes.nodes]
        number = 0
        while not stop.wait(0.002):
            number += 1
            client = clients[number % len(clients)]
            with contextlib.suppress(redis.RedisError):
                client.pipeline().rpush("{a}numbers", number).rpush("{b}numbers", number).execute()
                client.set(f"key:{number}", number)
                self.acknowledged.append(number)

    def insist(self, first, *words):
        """Sends a request that is safe to repeat to one node after the other, until one executes it."""
        nodes = itertools.islice(itertools.cycle(self.nodes.nodes), first % 4, None)

        def attempt():
            try:
                return [next(nodes).client().execute_command(*words)]
            except redis.ResponseError as error:
                return None if re.search("not executed|UNKNOWN", str(error)) else [str(error)]

        return wait_until(attempt, f"an answer to {words}")[0]

    def use_names_and_scripts(self, stop):
        script = "return redis.call('incr', KEYS[1]) + redis.call('decr', KEYS[2])"
        for number in itertools.count(1):
            for node in number, number + 1:
                self.assertEqual(self.insist(node, "ONCE", "counter", number, "INCR", "{a}count"), number)
                self.assertEqual(self.insist(node, "ONCE", "mover", number, "EVAL", script, 2, "{a}up", "{b}down"), 0)
                self.assertEqual(self.insist(node + 1, "MGET", "{a}up", "{b}down"), [str(number), str(-number)])
            self.assertEqual(self.insist(number, "FENCE", "printer", number + 1, "MSET", "{a}page", number, "{b}page", number), "OK")
            self.assertIn("STALETOKEN", self.insist(number + 1, "FENCE", "printer", number, "SET", "{b}page", 0))
            if stop.wait(0.02):
                return

    def listen(self, subscriber, stop):
        for number in itertools.count():
            self.assertEqual(self.insist(number, "PUBLISH", "news", number), 1)
            self.assertEqual(subscriber.get_message(timeout=30)["data"], str(number))
            if stop.wait(0.002):
                return

    def test_requests_and_messages_outlast_the_change_of_level(self):
        first = self.nodes[1]
        self.assertEqual(self.insist(0, "ONCE", "early", 1, "INCR", "early"), 1)
        with Background(self.write), Background(self.use_names_and_scripts):
            first.flags = ["--feature-level-max", str(RELEASE_LEVEL)]
            for node in self.nodes.nodes:
                self.assertEqual(node.terminate(), 0)
                self.nodes.wait_ready([node.start()])
                self.change("pin", "a", 2 + node.number % 2)
            subscriber = self.nodes[2].client().pubsub()
            subscriber.subscribe("news")
            self.assertEqual(subscriber.get_message(timeout=30)["type"], "subscribe")
            with Background(lambda stop: self.listen(subscriber, stop)):
                self.change("pin", "a", 3)
                first.client().config_set("feature-level-max", 0)
                wait_until(lambda: first.status()["feature_level"] > RELEASE_LEVEL, "the new level")
                self.change("pin", "b", 3)
        self.assertEqual(self.insist(0, "ONCE", "early", 1, "INCR", "early"), 1)
        self.nodes.wait_same_state()

    def change(self, *words):
        done = self.nodes.shard(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        wait_for_growth(self.acknowledged, 30, "writes to be acknowledged")

    def test_old_and_new_nodes_share_their_groups(self):
        with Background(self.write):
            self.change("pin", "a", 2)
            self.change("pin", "b", 3)
            for node in self.nodes.nodes:
                self.assertEqual(node.terminate(), 0)
                node.start()
                self.nodes.wait_ready()
                if node.number == 2:
                    self.change("add", 2)  # both versions found these groups together
                for group in self.nodes.wait_settled()["groups"]:
                    for copies in 4, 3:
                        self.change("set", group["id"], "--copies", copies)
        for node in self.nodes.nodes:
            client = node.client()
            first, second = client.pipeline().lrange("{a}numbers", 0, -1).lrange("{b}numbers", 0, -1).execute()
            self.assertEqual(first, second)
            acknowledged = set(self.acknowledged)
            self.assertEqual([number for number in map(int, first) if number in acknowledged], self.acknowledged)
            self.assertEqual(client.exists(*(f"key:{number}" for number in acknowledged)), len(acknowledged))
            self.assertNotIn("malformed", node.log_text())
