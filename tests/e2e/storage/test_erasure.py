"""Deleted data leave the files of all nodes. The values are random, so compression leaves them readable."""

import random

import redis

from harness import Background, ClusterTest, coterie, long_test, wait_until
from test_tiering import TIERING

KEYS = 90


def secret(number):
    return random.Random(number).randbytes(2_000)


def files_with(cluster, numbers):
    found = set()
    for path in (path for node in cluster.nodes for path in node.data.iterdir()):
        try:
            content = path.read_bytes()
        except FileNotFoundError:
            continue
        if any(secret(number)[:32] in content for number in numbers):
            found.add(path.suffix)
    return found


def fill(cluster):
    """Returns the numbers of the values that it has deleted again."""
    client = cluster[1].client(decode_responses=False)
    for number in range(KEYS):
        client.set(number, secret(number))
        client.hset("hash", number, secret(number))
        client.rpush("list", secret(number))
    client.save()
    deleted = range(KEYS // 3)
    for number in deleted:
        client.getdel(number)
        client.hdel("hash", number)
        client.lpop("list")
    return deleted


class Erasure(ClusterTest):
    def expect_erased(self, cluster):
        deleted = fill(cluster)
        self.assertTrue(files_with(cluster, deleted))
        self.assertEqual(cluster[2].client().execute_command("COTERIE", "ERASE"), "OK")
        self.assertEqual(files_with(cluster, deleted), set())
        self.assertTrue(files_with(cluster, [KEYS - 1]))
        client = cluster.restart()[1].client(decode_responses=False)
        self.assertEqual(client.lrange("list", 0, -1), [secret(number) for number in range(len(deleted), KEYS)])
        self.assertEqual(client.hget("hash", KEYS - 1), secret(KEYS - 1))

    def test_with_tiering(self):
        cluster = self.cluster(3, TIERING)
        self.expect_erased(cluster)
        wait_until(lambda: cluster[1].client().info("persistence")["erase_in_progress"] == 0, "the nodes to hear of each other")
        self.assertEqual(cluster[1].client().info("persistence")["rdb_saves"], 0, "a restart repeats nothing")

    def test_the_status_knows_of_a_request_when_it_is_answered(self):
        cluster = self.cluster(3)
        cluster.followers()[0].pause()  # so that it cannot end
        pipeline = cluster.leader().client().pipeline(transaction=False)
        _, status = pipeline.execute_command("COTERIE", "ERASE", "ASYNC").info("persistence").execute()
        self.assertEqual(status.get("erase_in_progress"), 1)

    def test_field_names_go_with_the_last_entry_that_has_them(self):
        cluster = self.cluster(1)
        client = cluster[1].client(decode_responses=False)
        removals = [("XDEL", 1), ("XTRIM", "MAXLEN", 1), ("XDELEX", "IDS", 1, 1), ("XTRIM", "MINID", 2, "ACKED")]
        for number, (command, *arguments) in enumerate(removals):
            client.xadd(number, {secret(number)[:32]: "first"}, id=1)
            client.xadd(number, {"other": "second"}, id=2)
            client.execute_command(command, number, *arguments)
            client.xadd(number, {"other": "third"}, id=3)
        client.execute_command("COTERIE", "ERASE")
        self.assertEqual(files_with(cluster, range(len(removals))), set())
        cluster[1].kill()
        self.assertEqual([fields for _, fields in cluster.start()[1].client().xrange(0)], [{"other": "second"}, {"other": "third"}])

    def test_with_shards(self):
        self.expect_erased(self.cluster(3, shards=2))

    def test_a_node_that_is_down_is_named_and_erases_when_it_returns(self):
        cluster = self.cluster(3)
        deleted = fill(cluster)
        cluster.wait_same_state()
        away = cluster.followers()[0]
        away.kill()
        client = cluster.leader().client()
        with self.assertRaisesRegex(redis.ResponseError, f"node {away.number} does not answer"):
            client.execute_command("COTERIE", "ERASE")
        wait_until(lambda: client.info("persistence")["erase_unfinished_nodes"] == away.number, "the others to finish")
        client.config_set("erase-deleted-within", 2)
        wait_until(lambda: client.info("persistence")["erase_overdue"], "the erasure to be overdue")
        doctor = coterie("doctor", "--url", cluster.leader().url())
        self.assertIn("longer than erase-deleted-within allows", doctor.stdout)
        client.config_set("erase-deleted-within", 0)
        away.start()
        wait_until(lambda: not client.info("persistence")["erase_in_progress"], "the node to erase its files")
        self.assertEqual(files_with(cluster, deleted), set())

    def test_the_setting_needs_no_command_and_a_view_keeps_its_values(self):
        cluster = self.cluster(1, TIERING)
        client = cluster[1].client()
        client.set("viewed", secret(KEYS))
        client.save()
        view = client.execute_command("VIEW", "OPEN")[1]
        client.delete("viewed")
        deleted = [*fill(cluster), KEYS]
        client.config_set("erase-deleted-within", 3_600)
        wait_until(lambda: "view" in client.info("persistence").get("erase_waits_for", ""), "the erasure to wait for the view")
        client.execute_command("VIEW", "CLOSE", view)
        wait_until(lambda: client.info("persistence")["erase_last_time"], "the erasure to end")
        self.assertEqual(files_with(cluster, deleted), set())
        with self.assertRaisesRegex(redis.ResponseError, "syntax"):
            client.execute_command("COTERIE", "ERASE", "NOW")
        self.assertEqual(client.execute_command("COTERIE", "ERASE", "ASYNC"), "OK")

    @long_test
    def test_while_the_log_reuses_its_segments(self):
        cluster = self.cluster(1)

        def write(stop):
            writer = cluster[1].client()
            while not stop.is_set():
                writer.set("passing", "x" * (1 << 20))

        with Background(write):
            for _ in range(3):
                deleted = fill(cluster)
                cluster[1].client().flushall()
                cluster[1].client().execute_command("COTERIE", "ERASE")
                self.assertEqual(files_with(cluster, deleted), set())
