"""Nodes that are short of memory make their clients wait: writers of a full cache, readers of long pipelines, and crowds of both."""

import contextlib
import unittest

from harness import MIB, PATIENCE_S, SANITIZER, ClusterTest, Wire, bulk, encode, in_threads, resident_bytes

LIMIT = 300 * MIB
FLAGS = ["--memory-limit", str(LIMIT), "--fsync", "never", "--election-timeout", "3s"]
CACHE_BYTES = 141 * MIB  # the ceiling of such a node


@unittest.skipIf(SANITIZER, "a sanitizer takes more memory than these nodes have")
class BackPressure(ClusterTest):
    shards = 0

    def full_cache(self, count):
        cluster = self.cluster(count, FLAGS, shards=self.shards)
        client = cluster[1].client(socket_timeout=PATIENCE_S)
        client.execute_command("CONFIG", "SET", "maxmemory", CACHE_BYTES, "maxmemory-policy", "allkeys-lru")
        pipeline = client.pipeline(transaction=False)
        for i in range(2 * CACHE_BYTES // 100_000):
            pipeline.setrange(f"old:{i}", 99_999, "v")
        pipeline.execute()
        return cluster

    def expect(self, node, requests, replies):
        with Wire(node.resp_port, PATIENCE_S * 4) as connection:  # the last of a crowd waits for all the others
            connection.write(requests)
            for number, reply in enumerate(replies):
                received = connection.input.read(len(reply))
                self.assertTrue(received == reply, f"reply {number} begins with {received[:100]}")

    def assert_within_limit(self, cluster):
        self.assertLess(max(resident_bytes(node, "VmHWM") for node in cluster.nodes), LIMIT)

    def test_a_full_cache_refuses_no_writer(self):
        cluster = self.full_cache(3)
        value = b"v" * 500_000

        def write(number):
            self.expect(cluster[1 + number % 3], b"".join(encode("SET", f"new:{number}:{i}", value) for i in range(3)), [b"+OK\r\n"] * 3)

        in_threads(120, write)
        self.assert_within_limit(cluster)

    def test_a_long_pipeline_of_large_reads_is_answered(self):
        cluster = self.cluster(3, FLAGS, shards=self.shards)
        node, values = cluster.followers()[0], [bytes([65 + i]) * 200_000 for i in range(20)]
        for key, value in enumerate(values):
            node.client().set(key, value)
        reads, replies = [encode("GET", i % 20) for i in range(1500)], [bulk(value) for value in values] * 75
        self.expect(node, b"".join(reads), replies)
        self.expect(node, b"".join(read + encode("INCR", "n") for read in reads), (reply + b":%d\r\n" % n for n, reply in enumerate(replies, 1)))
        node.client().rpush("list", *[b"e" * 20] * 40_000)
        self.expect(node, encode("LRANGE", "list", 0, -1) * 150, [b"*40000\r\n" + bulk(b"e" * 20) * 40_000] * 150)
        self.assert_within_limit(cluster)

    def test_only_clients_that_do_not_read_are_closed(self):
        cluster = self.full_cache(1)
        node, element = cluster[1], b"e" * 5000
        node.client().rpush("list", *[element] * 100)
        read, reply = encode("LRANGE", "list", 0, -1), b"*100\r\n" + bulk(element) * 100
        in_threads(100, lambda _: self.expect(node, read * 10, [reply] * 10))
        self.assertEqual(node.client().info("stats")["evicted_clients"], 0)
        with contextlib.ExitStack() as stack:
            for _ in range(40):
                stack.enter_context(Wire(node.resp_port)).write(read * 100)
            node.wait_logged("that does not read")
            self.expect(node, read * 100, [reply] * 100)
        self.assert_within_limit(cluster)


class ShardedBackPressure(BackPressure):
    shards = 3
