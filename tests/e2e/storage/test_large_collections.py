"""Single collections that are larger than a node's memory. A ulimit enforces that memory."""

import redis

from test_tiering import LIMITED, TIERING, TieringTest, damage, figure, restore_and_join, value
from harness import MIB, coterie, long_test, wait_until

ELEMENT_BYTES = 4_000
MANY = 50_000  # well above that memory


def element(number):
    return value(number, ELEMENT_BYTES)


def fill(node, command, key, count=MANY):
    client = node.client()
    for first in range(0, count, 250):
        numbered = command != "RPUSH"
        client.execute_command(command, key, *(word for n in range(first, first + 250) for word in ([n] if numbered else []) + [element(n)]))


class LargeCollections(TieringTest):
    def tiered(self, count, flags=()):
        return super().tiered(count, [*TIERING, *flags], started_by=LIMITED)

    def expect_scores(self, node):
        client = node.client(decode_responses=False)
        self.assertEqual(client.zcard("scores"), MANY)
        for number in range(0, MANY, 997):
            self.assertEqual((client.zrank("scores", element(number)), client.zrange("scores", number, number)), (number, [element(number)]))

    def test_a_peer_repairs_a_block(self):
        cluster = self.tiered(3, ["--tiering-cache", "0"])
        fill(cluster[1], "RPUSH", "jobs", 500)
        cluster.wait_same_state()
        for node in cluster.nodes:
            node.client().save()
        node = next(node for node in cluster.nodes if node is not cluster.leader())
        damage(node, element(123))
        self.assertEqual(node.client(decode_responses=False).lindex("jobs", 123), element(123))
        self.assertEqual(figure(node, "repaired_values"), 1)

    def test_a_lost_block_makes_only_its_key_unusable(self):
        node = self.tiered(1, ["--tiering-cache", "0"])[1]
        fill(node, "RPUSH", "jobs", 500)
        client = node.client()
        client.save()
        damage(node, element(123))
        for request in ("LINDEX", "jobs", 123), ("LPOS", "jobs", "absent"), ("LREM", "jobs", 0, "absent"):
            self.assertRaisesRegex(redis.RedisError, "damaged", client.execute_command, *request)
        self.assertEqual((client.llen("jobs"), client.delete("jobs"), client.rpush("jobs", "new")), (500, 1, 1))

    @long_test
    def test_a_sorted_set_through_a_kill_a_backup_and_a_new_node(self):
        old = self.tiered(1)
        fill(old[1], "ZADD", "scores")
        old.restart()
        self.expect_scores(old[1])
        self.coterie("backup", "--url", old[1].url(), "--to", old.directory / "backup")
        new, second = restore_and_join(self, old.directory / "backup")
        self.expect_scores(second)
        new.wait_same_state()

    @long_test
    def test_a_hash_through_a_feed_a_move_an_export_and_an_import(self):
        old = self.tiered(1)
        client = old[1].client(decode_responses=False)
        fill(old[1], "HSET", "pages")
        client.execute_command("FEED", "CREATE", "changes", "PREFIX", "pages")
        client.hset("pages", 7, "new")
        self.assertEqual(client.xrange("changes")[-1][1][b"+7"], b"new")
        client.execute_command("FEED", "DROP", "changes")
        client.execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 2)
        old.wait_settled()
        self.coterie("export", "--for", "redis-7.4", "--url", old[1].url(), "--to", old.directory / "pages.rdb")
        new = self.tiered(1)
        coterie("import", "--from", old.directory / "pages.rdb", "--url", new[1].url(), code=0)
        client = new[1].client(decode_responses=False)
        self.assertEqual((client.hlen("pages"), client.hmget("pages", 7, 12_345)), (MANY, [b"new", element(12_345)]))

    @long_test
    def test_the_space_of_a_trimmed_list_comes_back(self):
        node = self.tiered(1)[1]
        fill(node, "RPUSH", "jobs")
        client = node.client(decode_responses=False)
        client.save()
        reads = figure(node, "reads")
        client.ltrim("jobs", 40_000, 40_999)
        self.assertLess(figure(node, "reads") - reads, 10)
        self.assertEqual(client.lpop("jobs"), element(40_000))
        wait_until(lambda: client.set("a", 1) and client.save() and figure(node, "file_bytes") < 32 * MIB, "the space to come back")
