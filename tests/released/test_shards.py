"""Every version opens what earlier ones have stored from feature level 9 on: a sharded node that was killed in the middle of a move, and its
backup. They are in the files sharded.tar.xz in the folders beside this one."""

import contextlib

import harness
from archives import ArchiveTest, make_if_asked

KEYS = {f"key:{i}": f"value {i} " * 20 for i in range(1000)}
LIBRARY = "#!lua name=stored\nredis.register_function('answer', function() return 42 end)"


def run(*words):
    harness.coterie(*words, code=0)


def write_across_groups(client, name):
    """With two groups, the tags a and b are in different ones."""
    client.rpush(f"{{a}}{name}", "first", "second")
    client.pipeline().lmove(f"{{a}}{name}", f"{{b}}{name}").set(f"fed:{name}", 1).execute()
    client.execute_command("ONCE", name, 1, "INCR", "{a}once")
    client.mset(dict(list(KEYS.items())[:20]))  # a staged transaction


def fill(cluster):
    node = cluster.start()[1]
    client = node.client()
    client.mset(KEYS)
    client.execute_command("ACL SETUSER clerk on >secret ~* +@all")
    client.execute_command("FUNCTION", "LOAD", LIBRARY)
    client.execute_command("FEED CREATE changes PREFIX fed:")
    client.execute_command("COTERIE SHARD PIN b 2")
    client.execute_command("COTERIE SHARD PREFIX ADD fed:")
    client.config_set("maxmemory", "1gb")
    cluster.wait_settled()
    write_across_groups(client, "in_snapshot")
    client.save()
    write_across_groups(client, "in_log")
    run("backup", "--url", node.url(), "--to", cluster.directory / "backup")
    client.execute_command("COTERIE SHARD ADD 1 RATE 4000")
    harness.wait_until(lambda: node.shard_list()["groups"][-1]["slot_count"] > 0, "the first slots to move")
    client.save()
    assert node.shard_list()["moves"], "the move has ended too early"
    node.kill()


def make(archive):
    with contextlib.closing(harness.Cluster(1, shards=2)) as cluster:
        fill(cluster)
        archive.add(cluster[1].data, "stored/data")
        archive.add(cluster.directory / "backup", "stored/backup")


class Shards(ArchiveTest):
    def each(self, check):
        for path in self.archives("sharded"):
            with self.unpacked(path) as cluster:
                check(cluster)

    def check_data(self, node):
        client = node.client(username="clerk", password="secret")
        self.assertEqual(client.mget(KEYS), list(KEYS.values()))
        for name in ("in_snapshot", "in_log"):
            self.assertEqual([client.lrange(f"{{{tag}}}{name}", 0, -1) for tag in "ab"], [["second"], ["first"]])
        self.assertEqual(client.get("{a}once"), "2")
        self.assertEqual([fields["key"] for _, fields in client.xrange("changes")], ["fed:in_snapshot", "fed:in_log"])
        self.assertEqual(client.execute_command("FCALL answer 0"), 42)
        self.assertEqual(client.dbsize(), len(KEYS) + 8)

    def check_directory(self, cluster):
        (cluster.directory / "stored" / "data").rename(cluster[1].data)
        node = cluster.start()[1]
        self.check_data(node)
        node.client().execute_command("COTERIE SHARD SET RATE 0")
        listed = cluster.wait_settled()
        self.assertEqual(sorted(group["slot_count"] for group in listed["groups"]), [5461, 5461, 5462])
        self.assertEqual([pin["group"] for pin in listed["pins"]], [2])
        self.check_data(node)

    def check_backup(self, cluster, *flags):
        backup = cluster.directory / "stored" / "backup"
        run("backup", "verify", "--from", backup)
        run("restore", "--from", backup, "--data", cluster[1].data, *flags)
        self.check_data(cluster.start()[1])

    def test_the_directory_opens_and_its_move_ends(self):
        self.each(self.check_directory)

    def test_the_backup_is_verified_and_restored(self):
        self.each(self.check_backup)

    def test_the_backup_is_restored_with_its_groups(self):
        self.each(lambda cluster: self.check_backup(cluster, "--nodes", "1"))


make_if_asked("sharded", make)
