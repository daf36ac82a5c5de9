"""Requests whose cost is multiplied by keys, groups, indexes or feeds, on a nearly full node. Each gets a reply or a refusal, and the node lives."""

import contextlib
import random

import redis
from redis.crc import key_slot

from crowded_node import FEEDS, GROUPS, LIMIT_BYTES, crowded_cluster, fill
from harness import PATIENCE_S, ClusterTest, in_threads, wait_until

REFUSAL = "OOM|memory ceiling|no such key|in different groups|reply is too large"


def pairs(keys, value):
    return [word for key in keys for word in (key, value)]


def tags_of_first_node(cluster):
    """One for each of its groups."""
    tags = {}
    for group in cluster[1].shard_list()["groups"]:
        ranges = [(int(one.split("-")[0]), int(one.split("-")[-1])) for one in group["slots"].split(",") if group["members"] == [1] and one]
        tags.update({group["id"]: tag for tag in range(1000) if any(a <= key_slot(b"%d" % tag) <= b for a, b in ranges)})
    return list(tags.values())


def heavy_requests(key):
    """`key` makes a name of a number. The counts lie on both sides of the limits."""
    for count in 20_000, 400_000:
        keys = [key(i) for i in range(count)]
        yield "MGET", *keys
        yield "MSET", *pairs(keys, 1)
        yield "DEL", *keys
        yield "SUNION", *keys
        yield "MSETNX", *pairs(keys, 1)
        yield "UNLINK", *keys
        yield "EVAL", "for i = 1, ARGV[1] do redis.call('incr', KEYS[i % 2 + 1]) end", 2, key(0), key(1), count
        yield "DEL", key(0), key(1)
    yield "MGET", *map(key, range(90_000))
    yield "DEL", *map(key, range(90_000))
    keys = [key(i) for i in range(660)]
    for size in 15_000, 6_000, 6_000, 9_000, 15_000:
        yield "MSET", *pairs(keys, "v" * size)
    yield "MGET", *keys * 12
    yield "DEL", *keys
    for offset in range(0, 25_000_000, 5_000_000):
        yield "SETRANGE", key(0), offset, "x"
    yield "COPY", key(0), key(1)
    yield "RENAME", key(0), key(2)
    yield "DEL", *keys
    text = " ".join(f"word{i}" for i in range(1000))
    yield "JSON.MSET", *[word for name in keys for word in (name, "$", f'{{"field": "{text}"}}')]
    yield "DEL", *keys
    yield "EVAL", "for _, key in ipairs(KEYS) do redis.call('hset', key, 'field', ARGV[1]) end", len(keys), *keys, text
    yield "DEL", *keys


class CrowdedNode(ClusterTest):
    def survives(self, node, *words):
        try:
            return node.client(decode_responses=False).execute_command(*words)
        except redis.ResponseError as error:
            self.assertRegex(str(error), REFUSAL, [words[0], len(words)])
        except redis.ConnectionError:
            self.fail(f"{words[0]} with {len(words)} words: {node.log_text()[-300:]}")

    def survives_a_restart(self, cluster):
        cluster[1].restart()
        cluster.wait_ready([cluster[1]])
        cluster.wait_settled()
        for number in range(FEEDS):
            self.assertTrue(cluster[1].client().execute_command("FEED", "INFO", f"feed{number}"))

    def test_heavy_requests(self):
        cluster = crowded_cluster(self)
        fill(cluster[1].client(db=3), 0.75)  # the feeds take another quarter
        for words in heavy_requests(str):
            self.survives(cluster[1], *words)
        self.survives(cluster[1], "EVAL", "for i = 1, 400000 do redis.call('get', i) end", 0)
        in_threads(12, lambda number: self.survives(cluster[1], "MSETNX", *pairs(range(number * 20_000, (number + 1) * 20_000), 1)))
        self.survives_a_restart(cluster)

    def test_heavy_requests_while_a_group_is_down(self):
        cluster = crowded_cluster(self, nodes=3)
        client = cluster[1].client()
        fill(cluster[1].client(db=3), 0.75)
        tags = tags_of_first_node(cluster)
        position = client.execute_command("FEED", "CREATE", "follower", "PREFIX", "")
        cluster[3].kill()
        for turn in range(200):
            client.mset({f"{{{tags[turn % GROUPS]}}}large{i}": f"{turn:15000}" for i in range(40)})
        for words in heavy_requests(lambda number: f"{{{tags[number % GROUPS]}}}{number}"):
            self.survives(cluster[1], *words)
        cluster[3].start()
        self.survives_a_restart(cluster)
        with self.assertRaisesRegex(redis.ResponseError, "OVERTAKEN"):
            cluster[1].client().execute_command("FEED", "READ", "follower", position)

    def test_messages_while_a_node_is_stopped(self):
        cluster = crowded_cluster(self, nodes=3)
        fill(cluster[1].client(db=3), 0.9)
        subscriber = cluster[2].client().pubsub()
        subscriber.psubscribe("*")
        self.assertTrue(subscriber.get_message(timeout=PATIENCE_S))
        tags = tags_of_first_node(cluster)
        cluster[2].pause()
        for turn in range(1200):
            self.survives(cluster[1], "PUBLISH", tags[turn % GROUPS], "m" * 200_000)
        cluster[2].resume()
        self.survives_a_restart(cluster)


class SmallNodes(ClusterTest):
    def small_cluster(self, count, shards):
        return self.cluster(count, shards=shards, started_by=["prlimit", f"--data={160 << 20}"], joinable=True)

    def test_snapshots_of_all_groups(self):
        client = self.small_cluster(1, 32)[1].client()
        noise = random.Random(1).randbytes(14_000)
        with self.assertRaisesRegex(redis.ResponseError, "memory ceiling"):
            for number in range(10_000):
                client.set(number, noise)
        self.assertTrue(client.save())

    def block_readers(self, node, streams):
        readers = [self.begin_request(node, "XREAD", "BLOCK", 0, "STREAMS", stream, 0) for stream in streams]
        wait_until(lambda: node.client().info("clients")["blocked_clients"] == len(streams), "the readers to wait")
        self.assertEqual(node.client().exists(*streams), 0)
        return readers

    def test_replies_for_a_frozen_node(self):
        cluster = self.small_cluster(3, 24)
        client = cluster[1].client()
        streams = [f"stream{number}" for number in range(60)]
        self.block_readers(cluster[3], streams)
        cluster[3].pause()
        wait_until(lambda: all(group["unreachable"] for group in cluster[1].shard_list()["groups"]), "the node to be missed")
        for stream in streams:
            client.xadd(stream, {"field": "v" * 2_500_000})
            client.delete(stream)
        self.assertLess(client.info("memory")["used_memory"], 80 << 20)
        cluster[3].resume()
        wait_until(lambda: cluster[3].client().set("key", 1), "the node to serve again")

    def test_replies_that_one_transaction_makes_in_all_groups(self):
        """There is no time to miss the readers' node."""
        cluster = self.small_cluster(1, 24)
        frozen = cluster.join(read_replica=True)
        streams = [f"stream{number}" for number in range(40)]
        readers = self.block_readers(frozen, streams * 20)
        entry = {"field": "v" * 110_000}
        transaction = cluster[1].client().pipeline()
        for stream in streams:
            transaction.xadd(stream, entry)
        frozen.pause()
        transaction.execute()
        self.assertEqual(cluster[1].client().exists(*streams), len(streams))
        self.assertLess(cluster[1].client().info("memory")["used_memory"], 50 << 20)
        frozen.resume()
        for reader in readers:
            [[_, [[_, fields]]]] = reader.read_response()
            self.assertTrue(fields == ["field", entry["field"]])


class ManyGroups(ClusterTest):
    """What is modest in one group, and more than the node has in all of them together."""

    def setUp(self):
        self.nodes = self.cluster(1, shards=48, started_by=["prlimit", f"--data={LIMIT_BYTES}"], joinable=True)
        self.node = self.nodes[1]
        self.client = self.node.client(decode_responses=False)
        self.keys = [f"{{{tag}}}" for tag in tags_of_first_node(self.nodes)]
        self.assertEqual(len(self.keys), 48)

    def used_bytes(self):
        return self.client.info("memory")["used_memory"]

    def test_keys_that_come_and_go(self):
        """Each group remembers some of them for WATCH."""
        watcher = self.client.pipeline()
        before = self.used_bytes()
        for key in self.keys:
            for first in range(0, 9_000, 1_000):
                self.come_and_go(key, first, 1_000)
            watcher.watch(key + "0")
            self.come_and_go(key, 0, 900)
            watcher.multi()
            self.assertRaises(redis.WatchError, watcher.set(key, 1).execute)
        self.assertLess(self.used_bytes() - before, 20 << 20)

    def come_and_go(self, key, first, count):
        self.client.eval("for i = ARGV[1], ARGV[2] do redis.call('set', KEYS[1] .. i, 1) redis.call('del', KEYS[1] .. i) end", 1, key, first, first + count)

    def test_scripts(self):
        fill(self.client, 0.8)
        for key in self.keys:
            for number in range(4):
                self.assertEqual(self.client.eval(f"return {number} --{key}" + "x" * 900_000, 1, key), number)

    def test_a_large_last_entry_in_each_group(self):
        fill(self.client, 0.8)
        for key in self.keys:
            self.assertIsNone(self.client.set(key, "v" * 4_000_000, xx=True))
        self.nodes.restart()

    def test_libraries_users_and_indexes(self):
        fill(self.client, 0.5)
        for number in range(3):
            self.client.function_load(f"#!lua name=l{number}\nredis.register_function('f{number}', function() return 1 end) --" + "x" * 900_000)
        users = self.client.pipeline(transaction=False)
        for number in range(20):
            users.execute_command("ACL", "SETUSER", f"user{number}", *[f"~{rule:x>500}" for rule in range(100)])
        users.execute()
        for number in range(2):
            self.client.execute_command("FT.CREATE", f"index{number}", "PREFIX", 1, "none:", "SCHEMA", *pairs(range(1000), "TAG"))
        for _ in range(2):
            self.assertEqual([self.client.fcall("f2", 1, key) for key in self.keys], [1] * 48)
            self.nodes.restart()

    def test_subscriptions(self):
        fill(self.client, 0.8)
        subscriber = self.client.pubsub()
        with self.assertRaisesRegex(redis.ResponseError, "too many subscriptions"):
            for number in range(100):
                subscriber.subscribe(f"{number:100000}")
                subscriber.get_message(timeout=PATIENCE_S)

    def test_blocked_commands(self):
        fill(self.client, 0.8)
        names = [f"{number:1000}" for number in range(500)]
        waiters = []
        for number in range(48 * 8):
            tag = self.keys[number // 8] if number % 4 else ""
            waiters.append(self.begin_request(self.node, "BLPOP", *[tag + name for name in names], 0))
            wait_until(lambda: sum(one.can_read() for one in waiters) + self.client.info("clients")["blocked_clients"] > number,
                       "it to wait or to be refused")
        with self.assertRaisesRegex(redis.ResponseError, "too many large requests are waiting"):
            waiters[-1].read_response()

    def test_searches(self):
        self.client.execute_command("FT.CREATE", "index", "SCHEMA", "number", "NUMERIC")
        for number in range(1100):
            self.client.hset(number, mapping={"number": number, "text": "v" * 100_000})
        search = "FT.SEARCH", "index", "*", "SORTBY", "number", "LIMIT", 0
        self.assertEqual(self.client.execute_command(*search, 3)[1::2], [b"0", b"1", b"2"])
        for words in (*search, 20), (*search, 10_000), ("FT.AGGREGATE", "index", "*", "LOAD", "*"):
            self.assertRaisesRegex(redis.ResponseError, "results need more", self.client.execute_command, *words)
            self.assertRaisesRegex(redis.ResponseError, "results need more", self.client.pipeline().execute_command(*words).set("a", 1).execute)
        page, cursor = self.client.execute_command("FT.AGGREGATE", "index", "*", "LOAD", "*", "WITHCURSOR", "COUNT", 20)
        rows = len(page) - 1
        while cursor:
            page, cursor = self.client.execute_command("FT.CURSOR", "READ", "index", cursor)
            rows += len(page) - 1
        self.assertEqual(rows, 1100)

    def test_transactions_that_read_much_in_every_group(self):
        for key in self.keys:
            self.client.rpush(key, *["v" * 10_000] * 200)
        lean = self.nodes.new_node(read_replica=True)  # it has no data groups, and so asks all groups at once
        lean.started_by = self.node.started_by
        self.nodes.wait_joined(lean.start())
        for node in self.node, lean:
            for writes in False, True:
                transaction = node.client(decode_responses=False).pipeline()
                for key in self.keys * 3:
                    transaction.lrange(key, 0, -1)
                if writes:
                    transaction.set("a", 1)
                self.assertRaisesRegex(redis.ResponseError, "too large", transaction.execute)

    def test_large_replies(self):
        fill(self.client, 0.6)
        for key in self.keys:
            self.client.set(key, "v" * 250_000)
        script = "local value = redis.call('getex', KEYS[1]) return {" + "value, " * 20 + "}"
        for request in (lambda key: ("EVAL", script, 1, key)), (lambda key: ("MGET", *[key] * 20)):
            self.node.pause()  # so that all arrive in one turn
            clients = [self.begin_request(self.node, *request(key)) for key in self.keys]
            self.node.resume()
            answered = []

            def read(number):
                with contextlib.suppress(redis.ConnectionError):  # a client that reads too slowly is closed
                    answered.append(len(clients[number].read_response()))
            in_threads(48, read)
            self.assertEqual(set(answered), {20})
            for key in self.keys:
                self.assertEqual(len(self.client.execute_command(*request(key))), 20)
