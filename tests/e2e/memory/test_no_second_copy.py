"""A full node makes snapshots, is backed up and catches up under a hard limit that has no room for its data twice."""

import random
import unittest

from harness import SANITIZER, Background, ClusterTest, coterie, wait_until

LIMIT_BYTES = 300 << 20
KEYS, VALUE_BYTES = 19_000, 7_000


def overwrite(client, numbers):
    """With values that cannot be compressed."""
    chance = random.Random(numbers[0])
    for first in range(0, len(numbers), 100):
        pipeline = client.pipeline(transaction=False)
        for number in numbers[first:first + 100]:
            pipeline.set(f"key:{number}", chance.randbytes(VALUE_BYTES))
        pipeline.execute()


def overwriting(node):
    def work(stop):
        client, chance = node.client(), random.Random(1)
        while not stop.is_set():
            overwrite(client, chance.sample(range(KEYS), 500))
    return Background(work)


@unittest.skipIf(SANITIZER, "a sanitizer brings its own allocator")
class NoSecondCopy(ClusterTest):
    def full_cluster(self, count, shards=0):
        cluster = self.cluster(count, ["--fsync", "never"], shards=shards, started_by=["prlimit", f"--data={LIMIT_BYTES}"])
        overwrite(cluster.leader().client(), range(KEYS))
        return cluster

    def test_snapshots_and_backups_complete_under_writes(self):
        for shards in 0, 3:
            cluster = self.full_cluster(1, shards)
            place = cluster.directory / "backup"
            with overwriting(cluster[1]):
                self.assertTrue(cluster[1].client().save())
                coterie("backup", "--url", cluster[1].url(), "--to", place, timeout=200, code=0)
            coterie("backup", "verify", "--from", place, timeout=200, code=0)
            self.assertEqual(cluster[1].client().dbsize(), KEYS)

    def test_a_full_follower_takes_a_snapshot_under_writes(self):
        cluster = self.full_cluster(3)
        cluster.wait_same_state()
        leader, follower = cluster.leader(), cluster.followers()[0]
        follower.client().save()
        follower.terminate()
        overwrite(leader.client(), range(KEYS))
        leader.client().save()
        with overwriting(leader):
            follower.start()
            wait_until(lambda: "is installed" in follower.log_text().partition("drops its keys")[2], "the snapshot to be loaded", patience_s=90)
        cluster.wait_same_state()
        self.assertEqual(follower.log_text().count("drops its keys"), 1)
