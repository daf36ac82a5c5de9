"""Snapshots that hold only the keys that have changed, with real nodes and without tiering."""

import random
import secrets
import signal

from harness import ClusterTest, coterie, long_test, new_key_file, wait_until

KEYS = 6_000


def value(key, version=0):
    return random.Random(key + version * KEYS).randbytes(1000).hex()


def write(node, keys, version=0):
    node.client().mset({key: value(key, version) for key in keys})


def snapshots(node):
    return sorted(node.data.glob("*.snap"))


class Increments(ClusterTest):
    def saved(self, count):
        self.key_file = new_key_file(self.folder / "key")
        cluster = self.cluster(count, ["--encryption-key-file", str(self.key_file)])
        leader = cluster.leader()
        write(leader, range(KEYS))
        leader.client().save()
        return cluster, leader

    def test_a_save_writes_the_changes_until_the_key_is_replaced(self):
        cluster, node = self.saved(1)
        write(node, range(0, KEYS, 100), 1)
        node.client().delete(1)
        node.client().save()
        base, *increments = snapshots(node)  # a slow node may add one, since it also saves by the time that a replay would take
        self.assertTrue(increments)
        self.assertLess(sum(path.stat().st_size for path in increments), 0.04 * base.stat().st_size)
        key = secrets.token_hex(32)
        self.key_file.write_text(f"{key}\n{self.key_file.read_text()}")
        node.send(signal.SIGHUP)
        wait_until(lambda: not base.exists() and node.client().info()["encryption_up_to_date"], "all files to be under the new key")
        self.key_file.write_text(key)
        node.kill()
        self.assertEqual(cluster.start()[1].client().mget(0, 1, 2), [value(0, 1), None, value(2)])

    def test_recover_keeps_the_base_and_a_start_names_one_that_is_missing(self):
        cluster, node = self.saved(1)
        node.client().delete(1)
        node.client().save()
        node.kill()
        base = snapshots(node)[0]
        coterie("recover", "--data", node.data, "--encryption-key-file", self.key_file, "--accept-loss", code=0)
        self.assertEqual(cluster.start()[1].client().dbsize(), KEYS - 1)
        node.kill()
        base.unlink()
        node.start()
        wait_until(lambda: f"it builds on {base.name}: that file is missing" in node.log_text(), "the cause to be named")

    @long_test
    def test_a_returning_follower_receives_only_the_changes(self):
        cluster, leader = self.saved(3)
        away = next(node for node in cluster.nodes if node is not leader)
        write(away, [0], 1)
        away.client().save()
        away.kill()
        for _ in range(50):
            leader.client().set("passing", "x" * (1 << 20))
        leader.client().delete("passing", 1)
        for node in cluster.nodes:
            if node is not away:
                node.client().get(1)
                node.client().save()
        cluster.wait_ready([away.start()])
        cluster.wait_same_state()
        self.assertIn("installed, as an increment", away.log_text())
        self.assertLess(snapshots(away)[-1].stat().st_size, 0.03 * snapshots(away)[0].stat().st_size)
