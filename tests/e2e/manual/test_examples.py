"""The programs in examples/ do what they say, against a real cluster."""

import importlib
import itertools
import os
import sys

import redis

from harness import ROOT, ClusterTest, long_test, run_program

EXAMPLES = ROOT / "examples"
COPY = EXAMPLES / "copy_from_redis.py"
PROGRAMS = sorted(set(EXAMPLES.glob("*.py")) - {COPY, EXAMPLES / "check_commands.py"})  # they take a Redis besides


class Examples(ClusterTest):
    def run_all(self, cluster):
        self.assertGreaterEqual(len(PROGRAMS), 4)
        for program in PROGRAMS:
            with self.subTest(program.name):
                run_program("/usr/bin/python3", program, *(f"127.0.0.1:{node.resp_port}" for node in cluster.nodes), code=0)

    @long_test
    def test_all(self):
        self.run_all(self.cluster())

    def test_a_single_node_is_enough(self):
        self.run_all(self.cluster(1))

    @long_test
    def test_jobs_and_messages_count_once_while_leaders_die(self):
        cluster = self.cluster()
        addresses = [f"127.0.0.1:{node.resp_port}" for node in cluster.nodes]
        sys.path.append(str(EXAMPLES))
        for name in ("reliable_queue", "payment_pipeline"):
            steps = itertools.count(1)

            def kill_leader():
                if next(steps) in (5, 15, 25):
                    leader = cluster.leader()
                    leader.restart()

            with self.subTest(name):
                self.assertEqual(importlib.import_module(name).main(addresses, kill_leader), 0)
                self.assertGreater(next(steps), 25)

    @long_test
    def test_keys_are_copied_from_redis(self):
        server = self.start_redis()
        source = redis.Redis(port=server.port, db=3)
        source.set("text", b"\x00\xff")
        source.set("short", "lived", ex=1000)
        source.rpush("list", *range(2500))
        source.hset("hash", mapping={"f": "v", "g": "w"})
        source.sadd("set", "x", "y")
        source.zadd("ranks", {"x": 0.1, "y": float("inf")})
        cluster = self.cluster(1)
        target = redis.Redis(port=cluster[1].resp_port, db=3)
        target.rpush("list", "older")
        source.execute_command("FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('answer', function() return 42 end)")

        def copy():
            return run_program("/usr/bin/python3", COPY, f"127.0.0.1:{server.port}", f"127.0.0.1:{cluster[1].resp_port}")

        self.assertEqual((copy().stdout, copy().returncode), ("6 keys copied, 0 left out\n", 0))
        self.assertEqual((target.get("text"), target.execute_command("FCALL", "answer", 0)), (b"\x00\xff", 42))
        self.assertEqual(target.lrange("list", 0, -1), source.lrange("list", 0, -1))
        self.assertEqual(target.hgetall("hash"), source.hgetall("hash"))
        self.assertEqual(target.smembers("set"), source.smembers("set"))
        self.assertEqual(target.zrange("ranks", 0, -1, withscores=True), [(b"x", 0.1), (b"y", float("inf"))])
        self.assertTrue(900 < target.ttl("short") <= 1000)
        self.assertEqual(target.ttl("text"), -1)

        source.xadd("stream", {"a": 1})
        source.rpush("large", *(os.urandom(1 << 20) for _ in range(33)))
        source.expire("large", 1000)
        source.hset("huge", "field", bytes(33 << 20))
        refused = copy()
        self.assertEqual((refused.stdout, refused.returncode), ("8 keys copied, 1 left out\n", 1))
        self.assertIn("b'huge' in database 3: one of its elements has more than 32 MiB", refused.stderr)
        self.assertEqual(target.xrange("stream"), source.xrange("stream"))
        self.assertTrue(target.lrange("large", 0, -1) == source.lrange("large", 0, -1))
        self.assertTrue(900 < target.ttl("large") <= 1000)
        self.assertEqual(target.dbsize(), 8)

    def check_every_type_is_copied(self, variable):
        if not os.environ.get(variable):
            self.skipTest(f"{variable} does not name a server program: see docs/internals/HACKING.md")
        server = self.start_redis(program=os.environ[variable])
        source = redis.Redis(port=server.port)
        source.set("text", "tea")
        source.rpush("list", *range(300))
        source.sadd("set", "x")
        source.zadd("ranks", {"x": 0.5})
        source.setbit("bitmap", 2_400_000_000, 1)
        questions = [("GET", "text"), ("LRANGE", "list", 0, -1), ("SMEMBERS", "set"), ("ZSCORE", "ranks", "x"), ("BITPOS", "bitmap", 1, -9)]
        for size, value in (("small", b"x" * 16378), ("large", os.urandom(17 << 20))):
            stream, fields = f"{size} stream", f"{size} hash"
            for number in (1, 2):
                source.xadd(stream, {"f": value}, id=number)
                source.hset(fields, number, value)
            source.xgroup_create(stream, "g", 0)
            source.xreadgroup("g", "ann", {stream: ">"})
            if variable == "COTERIE_REDIS_8":
                source.execute_command("XNACK", stream, "g", "FAIL", "IDS", 1, 2)
            source.execute_command("HPEXPIREAT", fields, 9_000_000_000_000, "FIELDS", 1, 2)
            questions += [("XRANGE", stream, "-", "+"), ("XPENDING", stream, "g"), ("XINFO GROUPS", stream), ("HGETALL", fields),
                          ("HPEXPIRETIME", fields, "FIELDS", 2, 1, 2)]
        port = self.cluster(1)[1].resp_port
        copied = run_program("/usr/bin/python3", COPY, f"127.0.0.1:{server.port}", f"127.0.0.1:{port}", timeout=300)
        self.assertEqual(copied.stdout, "9 keys copied, 0 left out\n", copied.stderr)
        target = redis.Redis(port=port)
        for question in questions:
            self.assertTrue(target.execute_command(*question) == source.execute_command(*question), question)

    def test_every_type_is_copied_from_redis_8(self):
        self.check_every_type_is_copied("COTERIE_REDIS_8")

    def test_every_type_is_copied_from_valkey(self):
        self.check_every_type_is_copied("COTERIE_VALKEY")

    def test_redis_migrates_keys_to_any_node(self):
        server = self.start_redis()
        source = redis.Redis(port=server.port)
        source.set("session", "ann", ex=1000)
        source.pfadd("visitors", *range(5000))
        nodes = self.cluster().nodes
        for number, node in enumerate(nodes):
            source.migrate("127.0.0.1", node.resp_port, ["session", "visitors"], number, 30_000, copy=True, replace=True)
            target = redis.Redis(port=nodes[0].resp_port, db=number)
            self.assertTrue(900 < target.ttl("session") <= 1000)
            self.assertEqual(target.pfcount("visitors"), source.pfcount("visitors"))
