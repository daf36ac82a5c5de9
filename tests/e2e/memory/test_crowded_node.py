"""Requests whose cost is multiplied by keys, groups, indexes or feeds, on a nearly full node. Each gets a reply or a refusal, and the node lives."""

import unittest

import redis
from redis.crc import key_slot

from crowded_node import FEEDS, GROUPS, crowded_cluster, fill
from harness import PATIENCE_S, ClusterTest, in_threads

REFUSAL = "OOM|memory ceiling|no such key|in different groups|reply is too large"


def pairs(keys, value):
    return [word for key in keys for word in (key, value)]


def tags_of_first_node(cluster):
    """One for each of its groups."""
    tags = {}
    for group in cluster[1].shard_list()["groups"]:
        ranges = [(int(one.split("-")[0]), int(one.split("-")[-1])) for one in group["slots"].split(",") if group["members"] == [1] and one]
        tags.update({group["id"]: tag for tag in range(100) if any(a <= key_slot(b"%d" % tag) <= b for a, b in ranges)})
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
        cluster[1].kill()
        cluster[1].start()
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


if __name__ == "__main__":
    unittest.main()
