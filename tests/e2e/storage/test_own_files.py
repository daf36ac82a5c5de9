"""A node keeps its files fit for the next start: after damage, on disks with large sectors, after a restore, and on a full btrfs."""

import contextlib
import os
import random
import re
import shutil
import subprocess
import unittest

import redis

from harness import ClusterTest, coterie, long_test, run_program, wait_until

SECTOR_BYTES = 4096


def overwrite(path, offset, data=b"damage"):
    with contextlib.suppress(FileNotFoundError), open(path, "r+b") as file:
        os.pwrite(file.fileno(), data, offset)


class OwnFiles(ClusterTest):
    def fill(self, node, count, size):
        client, rng = node.client(), random.Random(1)
        for i in range(count):
            client.set(f"key:{i}", rng.randbytes(size))
        return client

    def test_save_replaces_a_damaged_base(self):
        cluster = self.cluster(1)
        node = cluster[1]
        client = self.fill(node, 50, 100_000)
        client.save()
        base, = node.data.glob("*.snap")
        overwrite(base, 1_000_000)
        client.set("key:0", "new")
        client.save()
        wait_until(lambda: not base.exists(), "the damaged file to go")
        self.assertIn("has had to replace 1 of its files", coterie("doctor", "--url", node.url()).stdout)
        node.kill()
        self.assertEqual(cluster.start()[1].client().dbsize(), 50)

    def test_a_stop_replaces_the_files_of_every_group_under_encryption(self):
        cluster = self.cluster(1, self.encryption_flags(), shards=2)
        node = cluster[1]
        client = self.fill(node, 20, 100)
        client.save()
        self.assertEqual(client.info("persistence")["replaced_files"], 0)
        for path in node.data.glob("*.snap"):
            overwrite(path, 0)
        for path in node.data.glob("*.log"):
            overwrite(path, SECTOR_BYTES)
        for path in node.data.glob("*identity"):
            path.unlink()
        self.assertEqual(node.terminate(), 0)
        node.start()
        cluster.wait_ready()
        self.assertEqual(node.client().dbsize(), 20)

    def test_the_sector_of_the_last_write_holds_no_other(self):
        cluster = self.cluster(1)
        node = cluster[1]
        for count in 10, 21:
            client = self.fill(node, count, 10)
            client.set("last", f"unfinished {count}")
            node.kill()
            places = [(path, path.read_bytes().find(b"unfinished %d" % count)) for path in node.data.glob("*.log")]
            (path, offset), = [place for place in places if place[1] >= 0]
            with open(path, "rb") as file:
                self.assertNotIn(b"key:", os.pread(file.fileno(), SECTOR_BYTES, offset - offset % SECTOR_BYTES))
            self.assertEqual(cluster.start()[1].client().dbsize(), count + 1)

    @long_test
    def test_a_restored_node_stores_its_values_once(self):
        cluster = self.cluster(1, ["--tiering", "yes", "--memory-limit", "160mb"])
        node, backup = cluster[1], cluster.directory / "backup"
        wait_until(lambda: node.client().info("tiering")["tiering_in_force"], "tiering")
        self.fill(node, 120, 100_000)
        self.assertEqual(coterie("backup", "--url", node.url(), "--to", backup).returncode, 0)
        node.kill()
        node.wipe()
        self.assertEqual(coterie("restore", "--from", backup, "--data", node.data).returncode, 0)
        cluster.start()
        wait_until(lambda: node.client().info("persistence")["rdb_saves"], "a snapshot that nobody has asked for")
        node.terminate()
        cluster.start()
        self.assertLess(node.client().info("tiering")["tiering_written_bytes"], 100_000)
        self.assertEqual(node.client().strlen("key:119"), 100_000)

    def test_the_key_of_a_lost_value_is_named_in_a_sharded_cluster(self):
        cluster = self.cluster(1, ["--tiering", "yes", "--tiering-cache", "0"], shards=2)
        node, backup = cluster[1], cluster.directory / "backup"
        client = self.fill(node, 10, 1000)
        client.set("invoice,year=7", "precious" * 100)
        client.save()
        node.terminate()
        path, = (path for path in node.data.glob("*.values") if b"precious" in path.read_bytes())
        overwrite(path, path.read_bytes().index(b"precious"))
        cluster.wait_ready([node.start()]).wait_settled()
        self.assertIn('"invoice,year=7" in database 0', coterie("backup", "--url", node.url(), "--to", backup).stderr)
        node.client().delete("invoice,year=7")
        self.assertEqual(coterie("backup", "--url", node.url(), "--to", backup).returncode, 0)

    def test_scripts_and_expiry_go_on_beside_a_lost_hash(self):
        for shards in (0, 2):
            cluster = self.cluster(1, ["--tiering", "yes", "--tiering-cache", "0", "--snapshot-compression", "no"], shards=shards)
            node, client = cluster[1], cluster[1].client()
            client.config_set("script-steps-at-once", 100_000)
            client.execute_command("FEED", "CREATE", "changes", "PREFIX", "{a}runs")
            client.hset("{a}lost", mapping={"brief": 1, "body": "precious" * 100})
            client.execute_command("HEXPIRE", "{a}lost", 3, "FIELDS", 1, "brief")
            client.set("{a}later", 1, ex=3)
            client.save()
            for path in node.data.glob("*.values"):
                for found in re.finditer(b"precious" * 100, path.read_bytes()):
                    overwrite(path, found.start())
            wait_until(lambda: not client.exists("{a}later"), "the deadline to pass")
            with self.assertRaisesRegex(redis.ResponseError, "damaged"):
                client.hget("{a}lost", "body")
            script = "for i = 1, ARGV[2] do end redis.call('incr', KEYS[1]) return redis.call('hincrby', ARGV[1], 'n', 1)"
            for runs, (transaction, loops) in enumerate([(False, 1), (True, 1), (False, 300_000)], 1):
                pipeline = client.pipeline(transaction=transaction)
                for key in ("{a}lost", "{a}whole"):
                    pipeline.eval(script, 1, "{a}runs", key, loops)
                stopped, answer = pipeline.execute(raise_on_error=False)
                self.assertIn("damaged", str(stopped))
                self.assertEqual(answer, runs)
            self.assertEqual(client.get("{a}runs"), "3")
            self.assertEqual(client.delete("{a}lost"), 1)

    @unittest.skipUnless(shutil.which("mkfs.btrfs"), "needs btrfs-progs")
    @long_test
    def test_keys_can_be_deleted_on_a_btrfs_that_another_program_has_filled(self):
        cluster = self.cluster(1, start=False)
        node, image = cluster[1], cluster.directory / "image"
        node.data.mkdir()
        with open(image, "wb") as file:
            file.truncate(256 << 20)
        run_program("mkfs.btrfs", "-q", image, code=0)
        if subprocess.run(["mount", "-o", "loop", image, node.data], capture_output=True, check=False).returncode != 0:
            self.skipTest("this machine cannot mount btrfs")
        self.addCleanup(subprocess.run, ["umount", "-l", node.data], check=False)
        client = self.fill(cluster.start()[1], 300, 10)
        with open(node.data / "ballast", "wb", buffering=0) as ballast:
            for size in 1 << 20, SECTOR_BYTES, SECTOR_BYTES:
                subprocess.run(["sync", "-f", node.data], check=True)
                with contextlib.suppress(OSError):
                    while ballast.write(bytes(size)):
                        pass
        self.assertEqual(sum(client.delete(f"key:{i}") for i in range(250)), 250)
        self.assertTrue(client.flushall())
