"""A change feed on real nodes, read by a client that knows only XREAD."""

import redis

from harness import Background, ClusterTest, wait_until


class FeedTest(ClusterTest):
    def test_the_example_of_the_manual(self):
        client = self.cluster(1).leader().client()
        start = client.execute_command("FEED", "CREATE", "users-feed", "PREFIX", "user:")
        client.hset("user:1", "name", "Ada")
        (name, [(entry_id, fields)]), = client.xread({"users-feed": 0})
        self.assertEqual((name, entry_id), ("users-feed", start[2:-1] + "1"))
        self.assertEqual(list(fields.items())[2:], [("event", "hset"), ("op", "put"), ("end", "1"), ("key", "user:1"), ("type", "hash"), ("+name", "Ada")])

    def test_a_reader_misses_and_repeats_nothing_while_leaders_die(self):
        cluster = self.cluster(3)
        cluster.leader().client().execute_command("FEED", "CREATE", "changes", "PREFIX", "n")
        seen, last = [], "0"

        def on_any_node(*words):
            for node in cluster.nodes:
                try:
                    return node.client(socket_timeout=2).execute_command(*words)
                except redis.RedisError:
                    continue

        def read_some():
            nonlocal last
            for _, entries in on_any_node("XREAD", "BLOCK", 50, "STREAMS", "changes", last) or []:
                last = entries[-1][0]
                seen.extend(int(fields["value"]) for _, fields in entries)
            return len(seen)

        def count(stop):
            while not stop.is_set():
                on_any_node("INCR", "n")

        with Background(count):
            for _ in range(3):
                goal = len(seen) + 20
                wait_until(lambda: read_some() >= goal, "more changes")
                leader = cluster.leader()
                leader.restart()
                cluster.wait_ready()
        wait_until(lambda: read_some() == int(on_any_node("GET", "n") or -1), "the last change")
        self.assertEqual(seen, list(range(1, len(seen) + 1)))
        cluster.wait_same_state()

    def test_expiry_wakes_a_reader_on_a_follower_of_an_idle_cluster(self):
        cluster = self.cluster(3)
        client = cluster.followers()[0].client()
        position = client.execute_command("FEED", "CREATE", "changes", "PREFIX", "")
        client.set("session", "x", px=300)
        events = []
        while len(events) < 2:
            position, _, entries = client.execute_command("FEED", "READ", "changes", position, "BLOCK", 0)
            events += [fields[5] for _, fields in entries]
        self.assertEqual(events, ["set", "expired"])
        self.assertIsNone(client.execute_command("FEED", "READ", "changes", position, "BLOCK", 1))

    def test_a_client_that_caches_the_stream_is_told_of_new_entries(self):
        node = self.cluster(1).leader()
        client, listener = node.client(single_connection_client=True), node.client().pubsub()
        client.execute_command("FEED", "CREATE", "changes", "PREFIX", "k")
        listener.execute_command("CLIENT", "ID")
        client.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", listener.parse_response())
        listener.subscribe("__redis__:invalidate")
        wait_until(lambda: listener.get_message(timeout=0.1), "the subscription")
        self.assertEqual(client.xlen("changes"), 0)
        node.client().set("k", "v")
        self.assertEqual(wait_until(lambda: listener.get_message(timeout=0.1), "the invalidation")["data"], ["changes"])
