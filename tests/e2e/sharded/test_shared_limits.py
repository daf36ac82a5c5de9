"""The groups of a sharded cluster share maxmemory, the ceiling and quotas (docs/operate/memory.md)."""

from limits import test_limits
from memory import test_memory
from harness import ClusterTest, long_test, wait_until
from limits_across_groups import on_shards

Quotas = on_shards(test_limits.Limits, "test_a_quota_counts_old_keys_and_is_in_snapshots", in_pipelines=True)
Memory = on_shards(test_memory.Memory, "test_a_pipeline_or_transaction_of_large_bitmaps_is_refused_in_part")


class SharedLimits(ClusterTest):
    @long_test
    def test_a_cache_keeps_its_keys_when_it_is_sharded_and_then_follows_the_need(self):
        cluster = self.cluster(flags=["--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"])
        client = cluster[1].client()
        old, new = ([f"{{{tag}}}{i}" for i in range(300)] for tag in "ab")
        client.mset(dict.fromkeys(old, "x" * 10_000))
        wait_until(lambda: client.execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 3), "the cluster to be sharded")
        cluster.wait_planned_leaders()
        self.assertEqual(client.exists(*old), 300)
        cluster.wait_reported()
        for key in new:
            client.set(key, "x" * 10_000)
        wait_until(lambda: 380 < client.dbsize() < 410, "the data to fit")
        self.assertGreater(client.exists(*new), 250)  # each write evicts one while the other group is a second late or has no leader
        wait_until(lambda: client.info()["evicted_keys"] == 600 - client.dbsize(), "the evictions to be counted")

    def test_a_request_across_groups_has_all_the_working_memory(self):
        client = self.cluster(1, ["--memory-limit", "1gb"], shards=2)[1].client()
        script = "redis.call('INCR', KEYS[1]) return string.rep('x', 12e6)"
        self.assertEqual(len(client.eval(script, 2, "a", "b")), 12_000_000)
