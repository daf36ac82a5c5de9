"""Eviction, alerts, joining, restores and imports, on nodes whose data outgrow their memory."""

import random

import redis

from harness import ClusterTest, long_test, wait_until

SMALL = ["--memory-limit", "128mb", "--fsync", "never"]  # a ceiling of 51 MiB
TIERING = ["--tiering", "yes"]


def add(client, numbers, key_bytes=0, value_bytes=0):
    """Keys stay in memory, and long values do not."""
    pipeline = client.pipeline(transaction=False)
    for number in numbers:
        pipeline.set(f"{{{number}}}".ljust(key_bytes), str(number).ljust(value_bytes))
        if len(pipeline) == 10:
            pipeline.execute()
    pipeline.execute()


class TieredLimits(ClusterTest):
    def tiered(self, *flags, shards=0):
        cluster = self.cluster(1, [*SMALL, *flags], start=False, shards=shards)
        cluster[1].flags = [*TIERING, "--peer-listen", cluster[1].peer_address()]
        client = cluster.start()[1].client()
        wait_until(lambda: client.info("tiering")["tiering_in_force"], "tiering to be in force")
        return cluster, client

    def evicts_at_the_ceiling(self, shards):
        _, client = self.tiered("--maxmemory", "2gb", "--maxmemory-policy", "allkeys-lru", shards=shards)
        add(client, range(1000), value_bytes=60_000)
        self.assertEqual(client.dbsize(), 1000)
        add(client, range(1200), key_bytes=60_000)
        wait_until(lambda: 600 < client.dbsize() < 1000, "keys to be evicted")

    def test_a_cache_evicts_at_the_ceiling(self):
        self.evicts_at_the_ceiling(shards=0)

    @long_test
    def test_the_groups_of_a_cache_evict_at_the_ceiling_of_their_node(self):
        self.evicts_at_the_ceiling(shards=2)

    @long_test
    def test_monitors_see_the_nearer_limit(self):
        for shards in 2, 0:
            cluster, client = self.tiered("--maxmemory", "2gb", shards=shards)
            add(client, range(730), key_bytes=60_000)
            wait_until(lambda: client.info("memory")["memory_level"] == "nearly_full", "the level to rise")
            wait_until(lambda: client.info("memory")["used_memory"] > 0.8 * (2 << 30), "used_memory to be near maxmemory")
            cluster[1].wait_logged("MiB that the memory ceiling allows")
            with self.assertRaisesRegex(redis.ResponseError, "memory ceiling"):
                add(client, range(730, 1000), key_bytes=60_000)
        report = self.coterie("doctor", "--url", cluster[1].url(), code=None)
        self.assertIn("what must stay in memory", report)
        self.assertNotIn("lower maxmemory", report)

    @long_test
    def test_a_node_without_the_flag_follows_the_cluster_and_so_do_its_new_groups(self):
        cluster, client = self.tiered()
        second = cluster.join()
        client.execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 2)
        cluster.wait_settled()
        add(client, range(1100), value_bytes=60_000)
        self.assertIn("was started without tiering", self.coterie("doctor", "--url", second.url(), code=None))

    @long_test
    def test_more_than_memory_is_imported_and_restored(self):
        cluster, client = self.tiered()
        file = cluster.directory / "dump.rdb"

        def import_pairs(key_bytes, value_bytes, code):
            strings = (b"".join(b"\x80" + size.to_bytes(4, "big") + random.Random(number).randbytes(size) for size in (key_bytes, value_bytes))
                       for number in range(1000))
            file.write_bytes(b"REDIS0009" + b"".join(b"\0" + pair for pair in strings) + b"\xff" + bytes(8))
            return self.coterie("import", "--from", file, "--url", cluster[1].url(), code=code)

        for maxmemory, sizes, refusal in ("2gb", (60_000, 8), "cannot keep on the disk"), ("55mb", (8, 60_000), "Raise maxmemory"):
            client.config_set("maxmemory", maxmemory)
            self.assertIn(refusal, import_pairs(*sizes, code=None))
        client.config_set("maxmemory", 0)
        import_pairs(8, 60_000, code=0)
        self.assertEqual(client.dbsize(), 1000)

        self.coterie("backup", "--url", cluster[1].url(), "--to", cluster.directory / "backup")
        new = self.cluster(1, SMALL, start=False)
        self.assertIn("--tiering yes", self.coterie("restore", "--from", cluster.directory / "backup", "--data", new[1].data, code=None))
        add(new.start()[1].client(), range(50), value_bytes=60_000)
        self.assertEqual(new[1].client().dbsize(), 1050)
