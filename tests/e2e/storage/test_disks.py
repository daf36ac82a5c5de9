"""Disks that are wiped or damaged: the node returns and can carry the cluster; a wiped majority serves nobody."""

import redis

from harness import ClusterTest, coterie, long_test, wait_until


def snapshots(node):
    return {path.name: path.read_bytes() for path in node.data.glob("*.snap")}


class Disks(ClusterTest):
    def fill(self, cluster, count, start=0):
        pipeline = cluster.leader().client().pipeline(transaction=False)
        for i in range(start, start + count):
            pipeline.set(f"key-{i}", f"value-{i}")
        pipeline.execute()

    def check(self, node, count):
        client = node.client()
        self.assertEqual(client.mget([f"key-{i}" for i in range(count)]), [f"value-{i}" for i in range(count)])

    def test_a_wiped_follower_returns_and_can_carry_the_cluster(self):
        cluster = self.cluster()
        self.fill(cluster, 500)
        wiped, other = cluster.followers()
        leader = cluster.leader()
        old_replica = wiped.status()["replica"]
        wiped.kill()
        wiped.wipe()
        wiped.start()
        cluster.wait_joined(wiped)
        self.assertNotEqual(wiped.status()["replica"], old_replica)
        cluster.wait_same_state()
        # Now the others go, one after the other: the wiped one's vote and data must carry.
        other.kill()
        self.fill(cluster, 500, 500)
        other.start().wait_ready()
        leader.kill()
        wait_until(wiped.ready, "a majority with the wiped node")
        self.check(wiped, 1000)

    def test_damage_in_the_middle_of_a_log_is_never_served_and_is_repaired(self):
        cluster = self.cluster()
        # In many batches, all of them on every disk: damage in the last one would be a torn tail.
        for start in range(0, 300, 30):
            self.fill(cluster, 30, start)
            cluster.wait_same_state()
        victim, other = cluster.followers()
        victim.kill()
        self.fill(cluster, 10, 300)
        segment = sorted(victim.data.glob("*.log"))[0]
        data = bytearray(segment.read_bytes())
        used = len(data.rstrip(b"\0")) - 1
        # In a record, not in the zeros between two batches.
        middle = next(i for i in range(used // 2, used) if data[i])
        data[middle] ^= 0xFF
        segment.write_bytes(data)
        victim.start()
        victim.wait_logged("damage")
        cluster.wait_joined(victim)
        cluster.wait_same_state()
        other.kill()
        self.fill(cluster, 10, 310)
        self.check(victim, 320)

    @long_test
    def test_a_wiped_majority_serves_nobody_until_the_loss_is_accepted(self):
        cluster = self.cluster()
        self.fill(cluster, 200)
        cluster.wait_same_state()
        survivor = cluster[3]
        for node in cluster.nodes:
            node.terminate()
        for node in cluster.nodes[:2]:
            node.wipe()
        before = snapshots(survivor)
        for node in cluster.nodes:
            node.start("--request-timeout", "1s")
        wait_until(lambda: "ready" in survivor.status() and not survivor.status()["ready"], "the survivor to answer")
        for node in cluster.nodes:
            with self.assertRaises(redis.RedisError):
                node.client(retry=None).get("key-1")
            self.assertFalse(node.ready())
        survivor.kill()
        self.assertEqual(snapshots(survivor), before)
        self.assertRegex(self.recover(survivor), "nothing was changed; with --accept-loss .* a login whose revocation it has missed works again")
        self.assertIn("accepted", self.recover(survivor, "--accept-loss"))
        survivor.start()
        for node in cluster.nodes:
            self.check(cluster.wait_joined(node), 200)
        cluster.wait_same_state()

    def recover(self, node, *flags):
        return coterie("recover", "--data", node.data, *flags, code=0).stdout

    @long_test
    def test_a_cluster_killed_under_a_weaker_mode_founds_nothing_over_its_data(self):
        cluster = self.cluster(flags=["--fsync", "never"])
        self.fill(cluster, 200)
        cluster.wait_same_state()
        # In this mode a node applies an entry before it has written it.
        wait_until(lambda: any(b"value-199" in path.read_bytes() for path in cluster[2].data.glob("*.log")), "node 2 to write its log")
        cluster.kill_all()
        for _ in range(2):  # the second time they have been given up already
            for node in cluster.nodes:
                node.start()
            for node in cluster.nodes:
                wait_until(lambda: "given up" in node.status()["not_ready_reason"], "the reason to be said")
                self.assertFalse(node.ready())
            cluster.kill_all()
        self.assertIn("its log ends at", self.recover(cluster[2]))
        self.assertIn("accepted", self.recover(cluster[2], "--accept-loss"))
        for node in (cluster[1], cluster[3]):
            node.wipe()
        for node in cluster.start().nodes:
            self.check(cluster.wait_joined(node), 200)

    def test_a_single_node_killed_under_a_weaker_mode_goes_on_with_what_it_has(self):
        cluster = self.cluster(1, flags=["--fsync", "never"])
        self.fill(cluster, 200)
        wait_until(lambda: any(b"value-199" in path.read_bytes() for path in cluster[1].data.glob("*.log")), "the node to write its log")
        cluster.restart()
        self.assertIn("may be missing", cluster[1].log_text())
        self.check(cluster[1], 200)

    def single_node_without(self, name):
        """It has 200 keys, and has given its replica up. Also returns the content of the lost file."""
        node = self.cluster(1)[1]
        self.fill(node.cluster, 200)
        node.kill()
        content = (node.data / name).read_bytes()
        (node.data / name).unlink()
        node.start()
        wait_until(lambda: "given up" in node.status()["not_ready_reason"], "the reason to be said")
        return node, content

    def test_a_single_node_that_lost_its_vote_keeps_its_data(self):
        node, _ = self.single_node_without("state")
        node.kill()
        self.assertIn("accepted", self.recover(node, "--accept-loss"))
        self.check(node.start().wait_ready(), 200)

    def test_a_single_node_that_lost_its_identity_keeps_its_data(self):
        node, identity = self.single_node_without("identity")
        self.assertEqual(node.terminate(), 0)
        (node.data / "identity").write_bytes(identity)
        self.check(node.start().wait_ready(), 200)

    @long_test
    def test_a_node_far_behind_is_brought_back_by_a_snapshot(self):
        cluster = self.cluster()
        lagging = cluster.followers()[0]
        lagging.kill()
        # More than the log that is kept: 64 MiB make a snapshot due.
        client = cluster.leader().client()
        value = "x" * 200_000
        for start in range(0, 500, 50):
            pipeline = client.pipeline(transaction=False)
            for i in range(start, start + 50):
                pipeline.set(f"big-{i}", value)
            pipeline.execute()
        wait_until(lambda: cluster.leader().status()["snapshot"] > 0, "a snapshot")
        lagging.start().wait_ready()
        cluster.wait_same_state()
        self.assertIn("snapshot", lagging.log_text())
        self.assertEqual(lagging.client().get("big-499"), value)
