"""Durability: all killed at once under load, slow syncs, lost page caches, failing syncs (disk_shim.c)."""

import contextlib
import itertools
import signal
import time
import unittest

import redis

from harness import SHIM, Background, ClusterTest, in_threads, long_test, wait_for_growth, wait_until


class Power(ClusterTest):
    def check_power_cut(self, cluster):
        """Ten clients write unique keys until all nodes are killed at once. The nodes restart without a shim, and have all that was acknowledged."""
        acknowledged = {}

        def write(stop, i):
            client = cluster.nodes[i % 3].client(retry=None)
            with contextlib.suppress(redis.RedisError):
                for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                    client.set(f"k-{i}-{number}", number)
                    acknowledged[f"k-{i}-{number}"] = str(number)

        with Background(lambda stop: in_threads(10, lambda i: write(stop, i))):
            wait_for_growth(acknowledged, 1_000, "writes to be acknowledged")
            for node in cluster.nodes:
                node.send(signal.SIGKILL)
                node.environment = {}
        self.assertEqual(cluster.restart().leader().client().mget(acknowledged), list(acknowledged.values()))

    @long_test
    def test_kill_of_every_node_at_once_under_load(self):
        self.check_power_cut(self.cluster())

    @unittest.skipUnless(SHIM, "the preloaded shim is not built")
    def test_what_was_not_synced_is_lost_and_nothing_acknowledged_with_it(self):
        self.check_power_cut(self.cluster(environment={"LD_PRELOAD": SHIM, "COTERIE_SHIM_DROP_FILE": "1"}))

    @unittest.skipUnless(SHIM, "the preloaded shim is not built")
    @long_test
    def test_an_acknowledgement_waits_for_the_syncs_of_a_majority(self):
        def client_beside(slow_nodes):
            cluster = self.cluster(start=False)
            for node in cluster.nodes:
                if node.number in slow_nodes:
                    node.environment = {"LD_PRELOAD": SHIM, "COTERIE_SHIM_SYNC_DELAY_MS": "200"}
            cluster.start()
            fast = next(n for n in cluster.nodes if n.number not in slow_nodes)
            if len(slow_nodes) == 1:
                cluster.make_leader(fast)  # the slow one follows, so that the two others are the majority
            return fast.client()

        def seconds_of_a_set(client):
            begin = time.monotonic()
            client.set("x", begin)
            return time.monotonic() - begin

        held_up = client_beside([1, 2])
        self.assertGreaterEqual(min(seconds_of_a_set(held_up) for _ in range(5)), 0.2)
        # A write that waited for the slow node could never be this fast.
        free = client_beside([3])
        wait_until(lambda: seconds_of_a_set(free) < 0.2, "a write that is faster than the slow sync")

    def test_a_weaker_mode_confesses_after_a_kill_and_only_then(self):
        cluster = self.cluster(flags=["--fsync", "never"])
        victim = cluster.followers()[0]
        client = victim.client()
        for i in range(50):
            client.set(f"key-{i}", i)
        replica = victim.status()["replica"]
        # After a clean end its log is as good as any.
        self.assertEqual(victim.terminate(), 0)
        victim.start().wait_ready()
        self.assertEqual(victim.status()["replica"], replica)
        # After a kill nobody knows what is missing: it comes back as a new replica, and learns.
        victim.restart()
        wait_until(lambda: victim.status()["replica"] != replica, "a new replica")
        wait_until(lambda: victim.status()["role"] in ("follower", "leader"), "the new replica to vote")
        self.assertEqual(victim.client().mget([f"key-{i}" for i in range(50)]), [str(i) for i in range(50)])

    @unittest.skipUnless(SHIM, "the preloaded shim is not built")
    def test_a_node_whose_sync_fails_stops_and_the_others_go_on(self):
        cluster = self.cluster(start=False)
        trigger = cluster.directory / "fail"
        victim = cluster[2]
        victim.environment = {"LD_PRELOAD": SHIM, "COTERIE_SHIM_SYNC_FAILS_FILE": str(trigger)}
        cluster.start()
        client = cluster[1].client()
        client.set("before", 1)
        trigger.touch()
        client.set("meanwhile", 1)
        self.assertNotEqual(victim.wait_exit(), 0)
        self.assertIn("stopping: the log cannot be written", victim.log_text())
        client.set("after", 1)
        trigger.unlink()
        victim.environment = {}
        victim.start().wait_ready()
        self.assertEqual(victim.client().mget("before", "meanwhile", "after"), ["1", "1", "1"])
