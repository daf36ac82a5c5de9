"""Disks whose syncs take far longer than an election timeout: the cluster is slow, but it elects and answers."""

import pathlib
import re
import unittest

from harness import PATIENCE_S, SANITIZER, SHIM, ClusterTest, in_threads, long_test, usual_elections, wait_until


@unittest.skipUnless(SHIM, "the preloaded shim is not built")
@usual_elections
class SlowDisks(ClusterTest):
    def slowed(self, count, sync_ms, shards=0):
        """A cluster that has started on fast disks."""
        switch = self.folder / "slow"
        environment = {"LD_PRELOAD": SHIM, "COTERIE_SHIM_SYNC_DELAY_MS": str(sync_ms), "COTERIE_SHIM_SLOW_FILE": str(switch)}
        cluster = self.cluster(count, shards=shards, environment=environment)
        cluster[1].client().set("n", 0)
        switch.touch()
        return cluster

    @long_test
    def test_a_single_node_goes_on_serving(self):
        node = self.slowed(1, 800)[1]
        client, term = node.client(retry=None), node.status()["term"]
        for i in range(1, 4):
            self.assertEqual((client.incr("n"), client.get("n")), (i, str(i)))
        self.assertEqual(node.status()["term"], term)

    @long_test
    def test_a_new_leader_is_elected(self):
        cluster = self.slowed(3, 700)
        self.assertEqual(cluster[1].client(retry=None).incr("n"), 1)
        leader, survivor = cluster.leader(), cluster.followers()[0]
        leader.kill()
        self.assertEqual(survivor.client(retry=None, socket_timeout=PATIENCE_S).incr("n"), 2)

    def test_a_cluster_starts(self):
        cluster = self.slowed(3, 200)
        cluster.restart()
        self.assertEqual(cluster[1].client(retry=None).incr("n"), 1)

    @long_test
    def test_all_groups_of_a_sharded_cluster_elect(self):
        cluster = self.slowed(3, 700, shards=4)
        in_threads(16, lambda i: cluster[2].client(retry=None).set(f"key-{i}", "before"))
        cluster[1].kill()
        client = cluster[2].client(retry=None)
        in_threads(16, lambda i: wait_until(lambda: client.set(f"key-{i}", "after"), "a write to each group"))

    @unittest.skipIf(SANITIZER, "a sanitizer has memory of its own for each thread")
    @long_test
    def test_threads_that_sync_take_little_address_space(self):
        node = self.slowed(1, 300, shards=12)[1]

        def status(field):
            return int(re.search(rf"{field}:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1])

        def has_many_threads():
            in_threads(48, lambda i: node.client(retry=None).set(f"key-{i}", i))
            node.client(retry=None).save()  # the logs share one sync, but the snapshots do not
            return status("Threads") >= 12

        kibibytes = status("VmSize")
        wait_until(has_many_threads, "a thread for most groups")
        self.assertLess(status("VmSize") - kibibytes, 32 << 10)

    @long_test
    def test_a_transaction_across_groups_commits(self):
        client = self.slowed(3, 1200, shards=4)[1].client(retry=None, socket_timeout=PATIENCE_S)
        self.assertTrue(client.mset({key: "new" for key in "abcd"}))
        self.assertEqual([client.get(key) for key in "abcd"], ["new"] * 4)
