"""What an operator sees of the estimate of memory: the usual alert, and the credit after an upgrade."""

import redis
from harness import MIB, ClusterTest, wait_until

VALUE = "v" * 16_384  # it really takes half as much again


class Estimate(ClusterTest):
    def test_used_memory_nears_maxmemory_before_writes_are_refused(self):
        for shards in 0, 3:
            client = self.cluster(1, ["--maxmemory", "1gb"], shards=shards)[1].client()
            wait_until(lambda: client.info("memory")["maxmemory"], "the limit")
            # Sparse bitmaps count in full and take almost nothing. They all go to one group.
            for number in range(21):
                client.setbit(f"{{tag}}{number}", 8 * 40 * MIB, 1)
            wait_until(lambda: client.info("memory")["used_memory"] > 0.9 * 1024 * MIB, "the alert")
            with self.assertRaisesRegex(redis.ResponseError, "maxmemory"):
                for number in range(4):
                    client.setbit(f"{{tag}}more{number}", 8 * 40 * MIB, 1)
            wait_until(lambda: client.info("memory")["used_memory"] > 1024 * MIB, "used_memory to pass maxmemory")

    def test_nothing_is_evicted_until_the_credit_is_given_up(self):
        for shards in 0, 3:
            cluster = self.cluster(1, ["--maxmemory", "12mb", "--maxmemory-policy", "allkeys-lru"], shards=shards)
            node = cluster[1]
            client, keys = node.client(), 720
            wait_until(lambda: client.info("memory")["maxmemory"], "the limit")
            client.config_set("memory-credit", "yes")  # as the upgrade of older data does
            client.mset({f"{{{'abc'[number % 3]}}}{number}": VALUE for number in range(keys)})  # a third for each group
            wait_until(lambda: client.info("memory")["memory_credit"] > keys * 4_000, "the credit")
            client.set("{tag}small", 1)
            self.assertEqual(client.dbsize(), keys + 1)
            client.config_set("memory-credit", "no")
            wait_until(lambda: client.dbsize() < 0.9 * keys, "eviction by the true size")
