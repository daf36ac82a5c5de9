"""What people will do first: redis-cli and redis-py, RESP2 and RESP3, a password, pub/sub on every node, health pages."""

import json

import redis

from harness import PATIENCE_S, ClusterTest, Counting, get, run_program, wait_until


class Clients(ClusterTest):
    def cli(self, node, *words, more=()):
        return run_program("redis-cli", "-p", node.resp_port, *more, *words).stdout.strip()

    def test_redis_cli_on_every_node(self):
        cluster = self.cluster()
        self.assertEqual(self.cli(cluster[1], "SET", "greeting", "hello"), "OK")
        for node in cluster.nodes:
            self.assertEqual(self.cli(node, "GET", "greeting"), "hello")
            self.assertEqual(self.cli(node, "GET", "greeting", more=["-3"]), "hello")
            self.assertIn("redis_version:7.4.0", self.cli(node, "INFO"))
            self.assertIn("raft_role", self.cli(node, "INFO", "coterie"))
            self.assertTrue(self.cli(node, "ROLE").startswith("master"))

    def test_redis_py_pipelines_transactions_and_scans(self):
        cluster = self.cluster()
        one, two = cluster[1].client(), cluster[2].client()
        with one.pipeline() as pipeline:
            pipeline.multi()
            pipeline.set("a", 1)
            pipeline.incr("a")
            pipeline.get("a")
            self.assertEqual(pipeline.execute(), [True, 2, "2"])
        with one.pipeline() as pipeline:
            pipeline.watch("a")
            two.set("a", 10)
            pipeline.multi()
            pipeline.set("a", 3)
            with self.assertRaises(redis.WatchError):
                pipeline.execute()
        mixed = one.pipeline(transaction=False)
        for i in range(200):
            mixed.set("m", i)
            mixed.get("m")
        answers = mixed.execute()
        self.assertEqual(answers[1::2], [str(i) for i in range(200)])
        one.mset({f"scan-{i}": i for i in range(300)})
        self.assertEqual(len(set(two.scan_iter("scan-*", count=10))), 300)
        one.hset("h", mapping={"f": "1", "g": "2"})
        self.assertEqual(two.hgetall("h"), {"f": "1", "g": "2"})
        one.set("short", "x", px=50)
        wait_until(lambda: two.get("short") is None, "a key to expire")

    def test_keys_expire_on_an_idle_cluster(self):
        cluster = self.cluster()
        client = cluster[1].client()
        for i in range(3):
            client.set(f"short-{i}", "x", px=150 + i)
        client.set("long", "x")
        # Asking for the status is no request: nothing but the leader's own stamp moves log time.
        for node in cluster.nodes:
            wait_until(lambda: node.status()["keys"] == 1, f"node {node.number} to forget what has expired")

    def test_publish_reaches_subscribers_of_every_node(self):
        cluster = self.cluster()
        subscribers = [node.client().pubsub(ignore_subscribe_messages=True) for node in cluster.nodes]
        for subscriber in subscribers:
            subscriber.subscribe("news")
            subscriber.get_message(timeout=PATIENCE_S)
        cluster[1].client().publish("news", "System update available")
        for subscriber in subscribers:
            self.assertEqual(wait_until(lambda: subscriber.get_message(timeout=1), "the message")["data"], "System update available")

    def test_a_password(self):
        cluster = self.cluster(1, flags=["--requirepass", "secret"])
        node = cluster[1]
        with self.assertRaises(redis.AuthenticationError):
            node.client().get("x")
        with self.assertRaisesRegex(redis.ResponseError, "WRONGPASS"):
            node.client(password="wrong").get("x")
        node.client(password="secret").set("x", "1")
        self.assertEqual(self.cli(node, "GET", "x", more=["-a", "secret", "--no-auth-warning", "-3"]), "1")

    def test_health_pages(self):
        node, *others = self.cluster().nodes
        self.assertEqual([get(node, path)[0] for path in ("/healthz", "/readyz", "/nothing")], [200, 200, 404])
        self.assertEqual(json.loads(get(node, "/status.json")[1])["id"], 1)
        for other in others:
            other.kill()
        wait_until(lambda: not node.ready(), "the node to say that it is not ready")
        self.assertEqual(get(node, "/healthz")[0], 200)

    def test_term_hands_over_and_ends_with_zero(self):
        cluster = self.cluster()
        leader, (writer, reader) = cluster.leader(), cluster.followers()
        with Counting(writer.client(retry=None)) as counting:
            counting.wait_for_more(51)
            self.assertEqual(leader.terminate(), 0)
            counting.wait_for_more(51)
        self.assertEqual(int(reader.client().get("count")), counting.count)
        self.assertIn("hands leadership over", leader.log_text())
