"""Corners in which programs that were written for Redis rely on its behaviour."""

import redis

from harness import ClusterTest, wait_until


def pubsub_in_script(client, key, *words):
    return client.eval("redis.call('incr', KEYS[1]) return redis.call('pubsub', unpack(ARGV))", 1, key, *words)


class AsInRedis(ClusterTest):
    def test_reports_include_the_earlier_commands_of_their_pipeline(self):
        client = self.cluster(1)[1].client()
        client.config_set("slowlog-log-slower-than", 0)
        self.assertEqual(client.pipeline(transaction=False).set("a", 1).info("keyspace").execute()[1]["db0"]["keys"], 1)
        self.assertEqual(client.pipeline(transaction=False).set("b", 1).memory_stats().execute()[1]["keys.count"], 2)
        self.assertEqual(client.pipeline(transaction=False).set("c", 1).slowlog_get(1).execute()[1][0]["command"], b"SET c 1")
        stats = client.pipeline(transaction=False).set("d", 1).config_resetstat().get("d").info("commandstats").execute()[3]
        self.assertEqual(("cmdstat_set" in stats, "cmdstat_get" in stats), (False, True))
        pipeline = client.pipeline(transaction=False).set("e", 1)
        for words in (["MULTI"], ["INFO", "keyspace"], ["EXEC"]):
            pipeline.pipeline_execute_command(*words)
        pipeline.response_callbacks = {}
        self.assertIn("keys=5,", pipeline.execute()[3][0])

    def check_pubsub_in_scripts(self, cluster):
        client = cluster[1].client()
        for node in cluster.nodes:
            listener = node.client().pubsub()
            self.addCleanup(listener.close)
            listener.subscribe("news", f"node{node.number}")
            listener.psubscribe("n*")
            listener.execute_command("SSUBSCRIBE", "orders")
        count = len(cluster.nodes)
        wait_until(lambda: pubsub_in_script(client, "k", "SHARDNUMSUB", "orders") == ["orders", count], "the subscriptions")
        for key in "abcd":  # in a sharded cluster, these are in several groups
            self.assertEqual(pubsub_in_script(client, key, "NUMSUB", "news", "none"), ["news", count, "none", 0])
            self.assertEqual(client.get(key), "1")
        self.assertEqual(pubsub_in_script(client, "k", "NUMPAT"), 1)
        self.assertEqual(pubsub_in_script(client, "k", "CHANNELS", "ne*"), ["news"])
        self.assertEqual(len(pubsub_in_script(client, "k", "CHANNELS")), count + 1)
        self.assertEqual(pubsub_in_script(client, "k", "SHARDCHANNELS"), ["orders"])
        self.assertEqual(client.eval_ro("return redis.call('pubsub', 'numsub', 'news')", 0), ["news", count])
        self.assertRaisesRegex(redis.ResponseError, "Wrong number", pubsub_in_script, client, "k", "NUMPAT", "x")
        client.execute_command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-@pubsub", "+pubsub|numpat")
        app = cluster[1].client(username="app", password="secret")
        self.assertEqual(pubsub_in_script(app, "k", "NUMPAT"), 1)
        self.assertRaisesRegex(redis.ResponseError, "can't run this command", pubsub_in_script, app, "k", "NUMSUB", "news")

    def test_scripts_can_count_subscribers(self):
        self.check_pubsub_in_scripts(self.cluster(1))

    def test_scripts_can_count_subscribers_in_a_sharded_cluster(self):
        self.check_pubsub_in_scripts(self.cluster(3, shards=2))

    def test_a_consumer_whose_stream_goes_gets_the_usual_errors(self):
        node = self.cluster(1)[1]
        client = node.client()
        consumer = self.begin_request(node)
        for words, error in ((["DEL", "s"], "^NOGROUP"), (["SET", "s", "text"], "^WRONGTYPE")):
            client.xgroup_create("s", "g", mkstream=True)
            consumer.send_command("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "s", ">")
            wait_until(lambda: client.info("clients")["blocked_clients"] == 1, "the consumer to wait")
            client.execute_command(*words)
            self.assertRaisesRegex(redis.ResponseError, error, consumer.read_response)

    def test_settings_of_files_that_do_not_exist_here_are_accepted(self):
        client = self.cluster(1)[1].client()
        for name, value in (("stop-writes-on-bgsave-error", "no"), ("rdbcompression", "no"), ("tcp-keepalive", "60")):
            client.config_set(name, value)
            self.assertEqual(client.config_get(name), {name: value})
