"""The administrative commands on real nodes, through redis-py's own parsers of their replies."""

import time

import redis

from harness import ClusterTest, bulk, long_test, wait_until


class Administration(ClusterTest):
    def test_what_a_follower_shows(self):
        cluster = self.cluster()
        leader = cluster.leader()
        here, there = cluster.followers()[0].client(client_name="me"), leader.client()
        here.config_set("slowlog-log-slower-than", 0)
        with here.monitor() as monitor:
            here.set("mine", "1")
            there.set("theirs", "2")
            here.get("theirs")
            lines = (line for line in monitor.listen() if not line["command"].startswith("CLIENT"))
            seen = [next(lines) for _ in range(3)]
        self.assertEqual([(line["client_address"], line["command"]) for line in seen],
                         [("127.0.0.1", "SET mine 1"), ("node", "set theirs 2"), ("127.0.0.1", "GET theirs")])
        self.assertEqual(here.info("commandstats")["cmdstat_set"]["calls"], 1)
        self.assertEqual(there.info("commandstats")["cmdstat_set"]["calls"], 1)
        slow = {" ".join(entry[3]): entry[5] for entry in here.execute_command("SLOWLOG", "GET", -1)}
        self.assertEqual((slow["SET mine 1"], slow["GET theirs"]), ("me", "me"))
        info = here.info()
        self.assertGreater(info["used_cpu_user"] + info["used_cpu_sys"], 0)
        self.assertTrue(info["os"].startswith("Linux"))
        self.assertEqual(here.memory_stats()["keys.count"], 2)
        self.assertGreater(int(here.client_info()["fd"]), 2)
        self.assertEqual(len({here.acl_genpass() for _ in range(3)}), 3)

    def test_a_blocked_client_has_its_place_and_can_be_unblocked(self):
        cluster = self.cluster()
        home, other = cluster.followers()
        away = [cluster.leader(), other]
        admin = home.client()
        waiter = self.begin_request(home, "CLIENT", "ID")
        waiter_id = waiter.read_response()
        for node in away:
            node.pause()
        waiter.send_command("BLPOP", "queue", 0)
        admin.ping()
        self.assertEqual(admin.info("clients")["blocked_clients"], 0)
        for node in away:
            node.resume()
        wait_until(lambda: admin.info("clients")["blocked_clients"] == 1, "the client to wait")
        self.assertTrue(admin.client_unblock(waiter_id))
        self.assertIsNone(waiter.read_response())
        other.client().rpush("queue", "kept")
        self.assertEqual(admin.llen("queue"), 1)

    def test_pause_save_and_shutdown(self):
        node = self.cluster(1, flags=["--enable-debug-command", "local"])[1]
        client = node.client()
        began = time.monotonic()
        client.client_pause(100)
        client.set("key", "value")
        self.assertGreaterEqual(time.monotonic() - began, 0.1)
        client.execute_command("DEBUG", "SLEEP", "0.02")
        self.assertGreaterEqual(client.info("commandstats")["cmdstat_debug"]["usec"], 20_000)
        client.save()
        self.assertEqual(client.info()["rdb_saves"], 1)
        client.incr("count")
        client.bgsave()
        wait_until(lambda: client.info()["rdb_saves"] == 2, "the second snapshot")
        client.incr("count")
        applied = node.status()["applied"]
        client.shutdown(save=True)
        self.assertEqual(node.wait_exit(), 0)
        node.start().wait_ready()
        self.assertGreaterEqual(node.status()["snapshot"], applied)
        self.assertEqual(node.client().get("count"), "2")

    @long_test
    def test_a_million_arguments(self):
        node = self.cluster(1)[1]
        client = node.client()
        client.config_set("slowlog-log-slower-than", 0)
        before = client.info()["used_memory"]
        count = 1_000_000
        cases = [("EXISTS", b":0"), ("DEL", b":0"), ("GET", b"-ERR wrong number"), ("nosuch", b"-ERR unknown command"), ("AUTH", b"-ERR syntax"),
                 ("HELLO 3", b"-ERR Syntax"), ("COMMAND DOCS", b"-ERR at most"), ("LATENCY HISTOGRAM", b"*0"), ("SHUTDOWN", b"-ERR syntax")]
        wire = self.wire(node)
        for command, wanted in cases:
            words = command.encode().split()
            wire.write(b"*%d\r\n" % (len(words) + count) + b"".join(map(bulk, words)) + bulk(b"x") * count)
            self.assertTrue(client.ping())
            self.assertEqual(wire.input.readline()[:len(wanted)], wanted)

        def memory_is_back():
            info = client.info()
            return info["mem_allocator"] != "jemalloc" or info["used_memory"] - 2 * info["log_bytes"] < before + (8 << 20)

        wait_until(memory_is_back, "the memory to be given back")
        with self.assertRaisesRegex(redis.ResponseError, "not allowed"):
            client.execute_command("DEBUG", "SLEEP", "0")
