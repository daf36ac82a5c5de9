"""Writes across groups whose client or majority goes away. b is in group 2, and a in group 3."""

import socket
import struct

import redis
from harness import PATIENCE_S, ClusterTest, in_threads, long_test, usual_elections, wait_until


class ShardedWrites(ClusterTest):
    def test_error_of_a_script_does_not_drop_later_writes(self):
        node = self.cluster(3, ["--fsync", "never"], shards=2)[1]
        with socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S) as leaving:
            leaving.sendall(b"""PING\r\nEVAL "return redis.error_reply('UNKNOWN job')" 2 a b\r\nMSET a 1 b 1\r\n""")
            leaving.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            leaving.recv(1)  # the node has read it all
        reader = node.client(socket_timeout=PATIENCE_S)
        wait_until(lambda: reader.mget("a", "b") == ["1", "1"], "the write behind the script")

    @long_test
    @usual_elections
    def test_writes_that_wait_for_locks_time_out_without_a_majority(self):
        cluster = self.cluster(3, ["--fsync", "never", "--request-timeout", "3s"], shards=2)
        writers = 16

        def work(number):
            client = cluster[1].client(socket_timeout=PATIENCE_S)
            if number == writers:
                wait_until(lambda: client.info("sharding")["shard_transactions"] > 3 * writers, "a queue of writers")
                cluster[2].pause()  # so that both go at once
                cluster[3].kill()
                cluster[2].kill()
                return
            with self.assertRaisesRegex(redis.ResponseError, "UNKNOWN|not executed"):
                while True:
                    client.mset({"a": number, "b": number})

        in_threads(writers + 1, work)

    def test_a_consumer_that_claims_times_out_after_its_stream_has_moved(self):
        node = self.cluster(1, ["--fsync", "never"], shards=2)[1]
        client = node.client()
        client.xgroup_create("{a}jobs", "workers", mkstream=True)
        consumer = self.enterContext(socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S))
        consumer.sendall(b"XREADGROUP GROUP workers one BLOCK 2000 CLAIM 60000 STREAMS {a}jobs >\r\n")
        wait_until(lambda: client.xinfo_consumers("{a}jobs", "workers"), "the consumer to wait")
        client.execute_command("COTERIE SHARD PIN a 2")
        self.assertEqual(consumer.recv(100), b"*-1\r\n")

    def test_claim_has_no_effect_after_a_stream_whose_history_is_read(self):
        client = self.cluster(1, ["--fsync", "never"], shards=2)[1].client()
        client.set_response_callback("XREADGROUP", list)
        value = "x" * 10_000  # so that each stream stays with its owner
        for stream in "ab":
            client.xadd(stream, {"field": value}, id="1-1")
            client.xgroup_create(stream, "workers", id=0)
        reply = client.execute_command("XREADGROUP", *"GROUP workers one CLAIM 0 STREAMS a b 0 >".split())
        self.assertEqual(reply, [["a", []], ["b", [["1-1", ["field", value]]]]])
