"""Single requests that touch more cold data than a ulimit allows, and the replay of each after a kill."""

import random

import redis

from harness import ClusterTest, wait_until

COUNT, SIZE = 3_000, 60_000
KEYS = [f"doc:{number}" for number in range(COUNT)]


def body(number):
    return random.Random(number).randbytes(SIZE)


class BoundedLoads(ClusterTest):
    def setUp(self):
        super().setUp()
        self.nodes = self.cluster(1, ["--tiering", "yes"], started_by=["prlimit", "--core=0", f"--data={160 << 20}"])
        wait_until(lambda: self.client().info("tiering")["tiering_in_force"], "tiering to be in force")

    def client(self):
        return self.nodes[1].client(decode_responses=False, socket_timeout=120)

    def send(self, commands, transaction=False):
        pipeline, replies = self.client().pipeline(transaction=transaction), []
        for command in commands:
            pipeline.execute_command(*command)
            if len(pipeline) == 20 and not transaction:
                replies += pipeline.execute()
        return replies + pipeline.execute()

    def fill_hashes(self):
        self.send(("HSET", key, "version", 1, "body", body(number)) for number, key in enumerate(KEYS))

    def test_a_group_reads_and_claims_a_whole_stream(self):
        self.send(("XADD", "events", "*", "body", body(number)) for number in range(COUNT))
        client = self.client()
        client.xgroup_create("events", "workers", 0)
        with self.assertRaisesRegex(redis.ResponseError, "too large"):
            client.xreadgroup("workers", "one", {"events": ">"})
        while client.xreadgroup("workers", "one", {"events": ">"}, count=20):
            pass
        client.xautoclaim("events", "workers", "two", 0, count=COUNT, justid=True)
        self.nodes.restart()
        self.assertEqual(self.client().xpending("events", "workers")["consumers"], [{"name": b"two", "pending": COUNT}])

    def test_a_transaction_changes_all_hashes_under_a_feed(self):
        self.fill_hashes()
        self.send([("FEED", "CREATE", "changes", "PREFIX", "doc:", "WHOLE", 100)])
        commands = [command for key in KEYS for command in [("HINCRBY", key, "version", 1), ("EXPIRE", key, 86_400)]]
        self.assertEqual(self.send(commands, transaction=True), [2, True] * COUNT)
        self.nodes.restart()
        self.assertEqual(self.client().xlen("changes"), COUNT)

    def test_all_hashes_get_a_deadline(self):
        self.fill_hashes()
        self.assertEqual(self.send(("HEXPIRE", key, 86_400, "FIELDS", 1, "version") for key in KEYS), [[1]] * COUNT)
        self.nodes.restart()
        self.assertTrue(self.client().set("more", "data"))
        self.assertGreater(self.client().execute_command("HTTL", KEYS[7], "FIELDS", 1, "version")[0], 80_000)
        self.assertEqual(self.client().hget(KEYS[7], "body"), body(7))


class SmallestNode(ClusterTest):
    def test_a_pipeline_reads_more_than_the_cache_holds(self):
        cluster = self.cluster(1, ["--tiering", "yes"], started_by=["prlimit", "--core=0", f"--data={64 << 20}"])
        client = cluster[1].client(decode_responses=False)
        wait_until(lambda: client.info("tiering")["tiering_in_force"], "tiering to be in force")
        pipeline = client.pipeline(transaction=False)
        for number in range(300):
            client.set(number, body(number) * 4)
            pipeline.get(number)
        self.assertEqual([number for number, reply in enumerate(pipeline.execute()) if reply != body(number) * 4], [])


class FullDisk(ClusterTest):
    def test_trimming_in_several_groups_leaves_room_to_delete(self):
        cluster = self.cluster(1, ["--tiering", "yes", "--memory-limit", "200mb"], start=False, shards=3)
        node = cluster[1]
        self.mount_tmpfs(node.data, "300m")
        cluster.start()
        client, keys = node.client(socket_timeout=120), []
        with self.assertRaisesRegex(redis.ResponseError, "DISKFULL"):
            for number in range(2 * COUNT):
                client.rpush(number, "oldest", "older", body(number))
                keys.append(number)
        transaction, pipeline = client.pipeline(), client.pipeline(transaction=False)
        for key in keys:
            transaction.ltrim(key, 1, -1)
            pipeline.ltrim(key, 1, -1)
        with self.assertRaisesRegex(redis.ResponseError, "DISKFULL"):
            transaction.execute()
        outcomes = {str(reply).split()[0] for reply in pipeline.execute(raise_on_error=False)}
        self.assertEqual(outcomes - {"DISKFULL"}, {"True"})
        node.restart()
        wait_until(lambda: node.client().delete(*keys[::2]) is not None, "keys to be deleted")
        wait_until(lambda: node.client().set("more", "data"), "writes to be taken again")
        self.assertEqual(node.client(decode_responses=False).lindex(1, -1), body(1))
