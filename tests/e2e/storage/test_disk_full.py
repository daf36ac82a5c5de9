"""Full disks, on small tmpfs mounts: one full node stops nothing; a full majority refuses writes, still reads, and heals; deleting leads out."""

import contextlib
import itertools
import os
import time

import redis

from harness import LONGER_THAN_SILENCE_S, ClusterTest, coterie, get, long_test, wait_until


class DiskFull(ClusterTest):
    def mount_disk(self, node, megabytes):
        node.resize_disk = self.mount_tmpfs(node.data, f"{megabytes}m")

    def fill(self, client, until, limit=2_000):
        """Writes 100 kB values until `until(error or None)` says so."""
        for i in range(limit):
            try:
                client.set(f"fill-{i % 50}", os.urandom(100_000))
                error = None
            except redis.ResponseError as refused:
                error = str(refused)
            if until(error):
                return error
        self.fail("the disks did not fill")

    def test_one_full_follower_stops_nothing(self):
        cluster = self.cluster(start=False)
        self.mount_disk(cluster[2], 48)
        cluster.start()
        writer = cluster[1].client(decode_responses=False)
        self.fill(writer, lambda error: self.assertIsNone(error) or cluster[2].status()["disk_full"])
        for i in range(50):
            writer.set("after", i)
        self.assertEqual(writer.get("after"), b"49")
        cluster[2].resize_disk("512m")
        wait_until(lambda: not cluster[2].status()["disk_full"], "the disk to have room again")
        cluster.wait_same_state()

    @long_test
    def test_a_full_majority_refuses_writes_and_heals(self):
        cluster = self.cluster(start=False, flags=["--request-timeout", "3s"])
        self.mount_disk(cluster[2], 48)
        self.mount_disk(cluster[3], 48)
        cluster.start()
        writer = cluster[1].client(decode_responses=False, retry=None)
        writer.set("before", b"kept")
        refused = self.fill(writer, lambda error: error is not None and error.startswith("DISKFULL"))
        self.assertIn("make room", refused)
        for node in cluster.nodes[1:]:
            node.resize_disk("512m")
        cluster.wait_ready()
        wait_until(lambda: writer.set("after", b"1"), "writes to be taken again")
        self.assertEqual(writer.get("before"), b"kept")
        cluster.wait_same_state()

    def on_small_disks(self, count, megabytes, flags=(), shards=0):
        cluster = self.cluster(count, flags, start=False, shards=shards)
        for node in cluster.nodes:
            self.mount_disk(node, megabytes)
        return cluster

    def grow_until_refused(self, client, *wrapper):
        with self.assertRaisesRegex(redis.ResponseError, "DISKFULL"):
            for i in range(2_000):
                client.execute_command(*(wrapper and (*wrapper, i + 1)), "SET", f"key-{i}", os.urandom(200_000))

    def take_all_room(self, node):
        with contextlib.suppress(OSError), open(node.data / "other", "wb", buffering=0) as file:
            while True:
                file.write(bytes(1 << 20))

    def crash_and_flush(self, cluster):
        client = cluster[1].client(decode_responses=False, retry=None)
        self.grow_until_refused(client)
        cluster.restart()
        client = cluster[1].client(decode_responses=False, retry=None)
        self.assertEqual(client.exists("key-0", "key-1", "key-2", "key-3"), 4)
        self.assertEqual(client.delete("key-0", "key-1", "key-2"), 3)
        self.assertTrue(client.flushall())
        wait_until(lambda: client.mset({f"after-{i}": os.urandom(200_000) for i in range(20)}), "writes to be taken again")

    @long_test
    def test_data_that_fit_twice_are_overwritten_for_ever(self):
        client = self.on_small_disks(1, 128).start()[1].client(retry=None)
        for i in range(1_200):
            wait_until(lambda: client.set(f"key-{i % 150}", os.urandom(200_000)), "a write", 5)

    @long_test
    def test_deleting_leads_out_after_a_crash_with_encryption(self):
        self.crash_and_flush(self.on_small_disks(3, 100, self.encryption_flags()).start())

    @long_test
    def test_deleting_leads_out_in_a_sharded_cluster(self):
        cluster = self.on_small_disks(3, 128, shards=3).start()
        self.grow_until_refused(cluster[2].client(retry=None), "ONCE", "client")
        self.crash_and_flush(cluster)

    @long_test
    def test_full_disks_keep_their_leader_and_serve_all_reads(self):
        cluster = self.on_small_disks(3, 64).start()
        client = cluster[1].client(retry=None)
        client.set("price", 5, ex=3600)
        for node in cluster.nodes:
            self.take_all_room(node)
        self.grow_until_refused(client)
        wait_until(lambda: all(node.status()["disk_full"] for node in cluster.nodes), "all disks to be full")
        term = cluster.leader().status()["term"]
        nodes, end = itertools.cycle(cluster.nodes), time.monotonic() + LONGER_THAN_SILENCE_S
        while time.monotonic() < end:
            reader = next(nodes).client(retry=None)
            self.assertGreater(reader.time()[0], 0)
            self.assertEqual(reader.eval_ro("return redis.call('GET', KEYS[1])", 1, "price"), "5")
            self.assertEqual(reader.pipeline().exists("price").get("price").execute(), [1, "5"])
            self.assertEqual(reader.publish("news", "text"), 0)
        with self.assertRaisesRegex(redis.ResponseError, "DISKFULL"):
            client.pipeline().get("price").incr("price").execute()
        status, text, headers = get(cluster[1], "/readyz")
        self.assertEqual((status, text), (200, "ok\n"))
        self.assertRegex(headers.get("Coterie-Warning", ""), "disk.* full")
        self.assertEqual(cluster.leader().status()["term"], term)

    def test_a_crash_on_a_disk_that_others_have_filled_is_explained(self):
        cluster = self.on_small_disks(1, 64).start()
        node = cluster[1]
        # Preparing a segment also notes how far the log is durable. If that came last, the restart would need no room.
        wait_until(lambda: 2 in (node.data / "state").read_bytes()[52::4096], "a slot of the state to name the prepared segment")
        node.client().set("before", "kept")
        node.kill()
        self.take_all_room(node)
        node.start()
        wait_until(lambda: node.status()["disk_full"], "the node to report its disk")
        for command in (["GET", "before"], ["SET", "a", 1], ["SAVE"]):
            with self.assertRaisesRegex(redis.ResponseError, "DISKFULL not executed"):
                node.client(retry=None).execute_command(*command)
        node.wait_logged("the disk is full")
        status, text, _ = get(node, "/readyz")
        self.assertEqual((status, "the disk is full" in text), (503, True), text)
        self.assertIn("full disk", coterie("doctor", "--url", node.url()).stdout)
        (node.data / "other").unlink()
        cluster.wait_ready()
        self.assertEqual(node.client().get("before"), "kept")
