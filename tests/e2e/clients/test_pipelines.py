"""Pipelines as every library sends them: all requests are written before the first reply is read. On the leader and on a follower,
small and large replies, and clients that never read."""

from harness import MIB, PATIENCE_S, SANITIZER, ClusterTest, Wire, bulk, encode, long_test, wait_until

MANY = 10_000 if SANITIZER else 100_000  # under a sanitizer, the largest request would take a minute


class Pipelines(ClusterTest):
    def expect(self, node, requests, replies):
        with Wire(node.resp_port) as connection:
            connection.write(requests)
            received = connection.input.read(len(replies))
            self.assertEqual(len(received), len(replies))
            self.assertTrue(received == replies, "the replies are not those of the requests, in order")

    @long_test
    def test_300_000_requests_are_written_before_the_first_reply_is_read(self):
        cluster = self.cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        value = b"v" * 100
        leader.client().set("k", value)
        count = 3 * MANY
        for node in (leader, follower):
            self.expect(node, encode("GET", "k") * count, bulk(value) * count)
            key = f"n{node.number}"
            self.expect(node, encode("INCR", key) * count, b"".join(b":%d\r\n" % i for i in range(1, count + 1)))
            pipeline = node.client().pipeline(transaction=False)
            for _ in range(count // 10):
                pipeline.get("k")
            self.assertEqual(pipeline.execute(), [value.decode()] * (count // 10))
        self.assertNotIn("closed:", leader.log_text() + follower.log_text())

    @long_test
    def test_large_transactions_and_requests_of_many_elements(self):
        cluster = self.cluster()
        client = cluster.followers()[0].client(socket_timeout=PATIENCE_S)
        pipeline = client.pipeline()  # between MULTI and EXEC
        for i in range(MANY):
            pipeline.set(f"t{i}", i)
        self.assertEqual(pipeline.execute(), [True] * MANY)
        self.assertTrue(client.mset({f"m{i}": i for i in range(6 * MANY)}))
        self.assertEqual(client.dbsize(), 7 * MANY)

    @long_test
    def test_large_replies_wait_for_their_reader(self):
        cluster = self.cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        value = b"v" * (16 * MIB)
        leader.client().set("large", value)
        self.expect(leader, encode("GET", "large") * 40, bulk(value) * 40)
        self.expect(follower, encode("MGET", *["large"] * 12), b"*12\r\n" + bulk(value) * 12)
        # Behind a write the reads go through the log, whose state keeps only so many bytes of replies.
        self.expect(follower, encode("SET", "k", "v") + encode("GET", "large") * 12, b"+OK\r\n" + bulk(value) * 12)
        self.expect(follower, encode("MULTI") + encode("GET", "large") * 12 + encode("EXEC"),
                    b"+OK\r\n" + b"+QUEUED\r\n" * 12 + b"*12\r\n" + bulk(value) * 12)
        follower.client().set("k", "still writes")
        self.assertEqual(leader.client().get("k"), "still writes")

    def test_a_subscriber_that_never_reads_is_closed(self):
        cluster = self.cluster()
        node, other = cluster.nodes[0], cluster.nodes[1]
        with Wire(node.resp_port) as silent:
            silent.write(encode("SUBSCRIBE", "news"))
            wait_until(lambda: node.client().pubsub_numsub("news")[0][1] == 1, "the subscription")
            publisher = other.client()
            for _ in range(90):
                publisher.publish("news", b"m" * MIB)
            wait_until(lambda: node.client().pubsub_numsub("news")[0][1] == 0, "the subscriber to be closed")
            address = "127.0.0.1:%d" % silent.socket.getsockname()[1]
        self.assertRegex(node.log_text(), rf"client {address} closed: it has not read \d+ bytes of messages and replies; "
                                          r"the limit is 67108864 bytes")
        self.assertTrue(node.client().ping())

    def test_a_command_that_waits_may_be_followed_by_much(self):
        """The program writes all of one connection, then to the other what the first waits for."""
        node = self.cluster(1)[1]
        value = b"v" * 1000
        with Wire(node.resp_port) as waiting:
            waiting.write(encode("BLPOP", "queue", 0) + encode("ECHO", value) * 20_000)
            node.client().rpush("queue", "job")
            expected = b"*2\r\n" + bulk(b"queue") + bulk(b"job") + bulk(value) * 20_000
            self.assertTrue(waiting.input.read(len(expected)) == expected)
