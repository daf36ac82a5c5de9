"""Replicated settings, keyspace notifications, eviction and client-side caching, through different nodes of a cluster."""

import re
import subprocess

import redis

from harness import BINARY, ROOT, ClusterTest, coterie, wait_until


def ask(connection, *words):
    connection.send_command(*words)
    return connection.read_response()


def wait_for_value(node, name, value):
    wait_until(lambda: node.client().config_get(name) == {name: value}, f"{name} to be {value} at node {node.number}")


class Settings(ClusterTest):
    def test_every_node_notifies_also_after_a_failover(self):
        cluster = self.cluster()
        leader, followers = cluster.leader(), cluster.followers()
        client = followers[0].client()
        client.config_set("notify-keyspace-events", "KAm")
        listeners = [self.begin_request(node) for node in followers]
        for listener in listeners:
            ask(listener, "SUBSCRIBE", "__keyspace@0__:k")
        client.set("k", "v")
        leader.kill()
        client.pexpire("k", 20)
        for listener in listeners:
            self.assertEqual([listener.read_response()[2] for _ in range(3)], ["set", "expire", "expired"])
        client.get("k")
        self.assertEqual(listeners[0].read_response()[2], "keymiss")
        counters = ("expired_keys", "keyspace_misses")
        self.assertEqual([client.info()[name] for name in counters], [1, 1])
        client.config_resetstat()
        self.assertEqual([client.info()[name] for name in counters], [0, 0])

    def test_every_cluster_parameter_is_a_flag_that_overrides_the_file(self):
        page = (ROOT / "docs/reference/parameters.md").read_text().split("\n## ")[1]
        names = {name for row in re.findall(r"^\| (`.*?`) \|", page, re.MULTILINE) for name in re.findall("`(.*?)`", row)}
        self.assertIn("once-retention", names)
        self.assertEqual(names - set(re.findall(r"--([\w-]+)", subprocess.check_output([BINARY, "serve", "--help"], text=True))), set())
        node = self.cluster(1, start=False)[1]
        config = node.cluster.directory / "coterie.toml"
        config.write_text("lfu-log-factor = 3\nlfu-decay-time = 4\n")
        node.start("--config", config, "--acl-pubsub-default", "allchannels", "--lfu-log-factor", "7")
        for name, value in ("acl-pubsub-default", "allchannels"), ("lfu-log-factor", "7"), ("lfu-decay-time", "4"):
            wait_for_value(node, name, value)

    def test_keys_that_are_read_at_a_follower_are_not_evicted(self):
        cluster = self.cluster(flags=["--maxmemory", "500kb", "--maxmemory-policy", "allkeys-lfu"])
        leader, (first, second) = cluster.leader(), cluster.followers()
        wait_for_value(first, "maxmemory", "512000")
        writer, hot = second.client(), [f"hot{i}" for i in range(50)]
        writer.mset({key: "x" * 1000 for key in hot})
        writer.execute_command("CONFIG", "SET", "lfu-decay-time", 0)
        first.client().mget(hot)
        wait_until(lambda: all(node.client().object("freq", hot[-1]) == 6 for node in cluster.nodes), "all nodes to know of the read")
        for batch in range(20):
            if batch == 10:
                wait_until(lambda: writer.info()["evicted_keys"] == 1050 - writer.dbsize() > 550, "INFO to count every evicted key")
                leader.kill()
            writer.mset({f"cold{batch}.{i}": "x" * 1000 for i in range(100)})
        wait_until(lambda: 400 < writer.dbsize() < 500, "the data to fit")
        self.assertEqual(writer.exists(*hot), 50)
        # A group's leader reports its counts to the nodes, so its latest ones are lost when the leader changes.
        lost_max = 900 if cluster.shards else 0
        wait_until(lambda: 0 <= 2050 - writer.dbsize() - writer.info()["evicted_keys"] <= lost_max, "INFO to go on counting")
        leader.start()
        cluster.wait_same_state()

    def test_out_of_memory_at_every_node_until_there_is_room(self):
        cluster = self.cluster()
        cluster[1].client().config_set("maxmemory", "10kb")
        cluster[2].client().set("large", "x" * 20_000)
        for node in cluster.nodes:
            connection = self.begin_request(node)
            self.assertRaisesRegex(redis.ResponseError, "maxmemory", ask, connection, "SET", "k", "v")
            self.assertRaisesRegex(redis.ResponseError, "maxmemory", ask, connection, "EVAL", "redis.call('set', 'k', 'v')", 0)
            ask(connection, "MULTI")
            self.assertRaisesRegex(redis.ResponseError, "maxmemory", ask, connection, "SET", "k", "v")
            self.assertRaises(redis.exceptions.ExecAbortError, ask, connection, "EXEC")
        cluster[3].client().delete("large")
        self.assertTrue(cluster[1].client().set("k", "v"))

    def test_a_client_can_read_without_touching(self):
        client = self.cluster(1)[1].client(single_connection_client=True)
        client.execute_command("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-decay-time", 0)
        client.set("k", "v")
        client.execute_command("CLIENT", "NO-TOUCH", "ON")
        client.get("k")
        self.assertEqual(client.object("freq", "k"), 5)
        client.touch("k")
        self.assertEqual(client.object("freq", "k"), 6)

    def test_caches_hear_of_writes_through_any_node_and_of_a_lost_majority(self):
        cluster = self.cluster()
        own = cluster.followers()[0]
        reader, listener = self.begin_request(own), self.begin_request(own)
        ask(reader, "CLIENT", "TRACKING", "ON", "REDIRECT", ask(listener, "CLIENT", "ID"), "NOLOOP")
        ask(listener, "SUBSCRIBE", "__redis__:invalidate")
        ask(reader, "GET", "mine")
        ask(reader, "SET", "mine", "v")
        for node in cluster.nodes:
            for read in [("GET", "k"), ("EVAL", "return redis.call('get', 'k')", 0)]:
                ask(reader, *read)
                node.client().incr("k")
                self.assertEqual(listener.read_response()[2], ["k"])
        for node in cluster.nodes:
            if node is not own:
                node.kill()
        self.assertIsNone(listener.read_response()[2])

    def test_rewrite_keeps_the_rest_of_the_file_and_a_restart_keeps_what_was_set(self):
        cluster = self.cluster(1, start=False)
        node, path = cluster[1], cluster.directory / "coterie.toml"
        before = "# größer\nmaxmemory = '1mb'  # stays\nhash-max-ziplist-entries = 1_0 # ten\n"
        table = f"\n# the nodes\n[cluster]\n1 = '127.0.0.1:{node.peer_port}'\n"
        path.write_text(before + table, encoding="utf-8")
        path.chmod(0o640)
        node.start("--config", str(path))
        wait_for_value(node, "maxmemory", "1048576")
        for policy in ("allkeys-lru", "volatile-ttl"):
            node.client().execute_command("CONFIG", "SET", "hash-max-listpack-entries", 7, "maxmemory-policy", policy)
            node.client().config_rewrite()
            self.assertEqual(path.read_text(encoding="utf-8"), before.replace("1_0", "7") + f'maxmemory-policy = "{policy}"\n' + table)
        self.assertEqual(path.stat().st_mode & 0o777, 0o640)
        node.client().config_set("maxmemory", "2m")
        node.terminate()
        node.start("--config", str(path), "--notify-keyspace-events", "Ex")
        wait_for_value(node, "notify-keyspace-events", "xE")
        wait_for_value(node, "maxmemory", "2000000")
        wait_for_value(node, "hash-max-listpack-entries", "7")
        path.write_text("maxmemory = ")
        self.assertRaisesRegex(redis.ResponseError, "coterie.toml:1", node.client().config_rewrite)
        path.write_text("hz = 'often'")
        check = coterie("serve", "--config", path, "--check-config")
        self.assertRegex(check.stderr, "coterie.toml:1:1: .*integer")
