"""A node's resident memory follows its data down, and stays within its limit however the sizes of its values change."""

import unittest

from heap_load import HeapLoad
from harness import MIB, SANITIZER, ClusterTest, resident_bytes, wait_until


@unittest.skipIf(SANITIZER, "a sanitizer brings its own allocator")
class Defragmentation(ClusterTest):
    def test_resident_memory_follows_the_data_down(self):
        for shards in 0, 3:
            node = self.cluster(1, ["--memory-limit", "300mb", "--fsync", "never"], shards=shards)[1]
            client, load = node.client(), HeapLoad()
            load.fill(client, 400)
            self.assertGreater(load.keys() * 400, 90 * MIB)
            load.thin_out(client)
            allowed = 1.3 * load.keys() * 460 + 64 * MIB
            wait_until(lambda: resident_bytes(node) < allowed, "memory to be returned", patience_s=90)
            wait_until(lambda: client.info("memory")["active_defrag_passes"], "the pass to end")
            keys = list(client.scan_iter(count=10_000))
            values = [value for first in range(0, len(keys), 1000) for value in client.mget(keys[first:first + 1000])]
            self.assertTrue(values == ["v" * 400] * load.keys())

    def test_a_node_survives_ever_longer_values_under_a_hard_limit(self):
        cluster = self.cluster(1, ["--fsync", "never"], started_by=["prlimit", f"--data={300 * MIB}"])
        client, load = cluster[1].client(), HeapLoad()
        for size in (260, 330, 400, 560, 700, 1150, 20_000):
            load.fill(client, size)
            self.assertGreater(client.info("memory")["mem_counted_for_evict"], 140 * MIB)
            load.thin_out(client)
        self.assertEqual(client.dbsize(), load.keys())

    def test_a_node_survives_requests_that_each_fill_it(self):
        cluster = self.cluster(1, ["--fsync", "never"], started_by=["prlimit", f"--data={300 * MIB}"])
        pipeline, kept = cluster[1].client().pipeline(transaction=False), 0
        for size in 2400, 3400, 5000, 7000:
            keys = 90 * MIB // size // 8 * 8
            pipeline.eval(f"local value = ('v'):rep({size}) for i = 1, {keys} do redis.call('set', '{size}:' .. i, value) end", 0)
            pipeline.eval(f"for i = 1, {keys} do if i % 8 > 0 then redis.call('del', '{size}:' .. i) end end", 0)
            kept += keys // 8
        self.assertEqual(pipeline.dbsize().execute()[-1], kept)
