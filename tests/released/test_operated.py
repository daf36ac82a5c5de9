"""Every version opens what earlier ones have stored from feature level 7 on: a compressed snapshot, a backlog of EVENTUAL, a changed list of
members and a backup, each in the clear and encrypted. They are in the files operated.tar.xz in the folders beside this one."""

import contextlib
import json

import harness
from archives import ArchiveTest, make_if_asked

FORMS = ("clear", "encrypted")
LINES = "".join(f"line {i} of a document\n" for i in range(100))
DOCUMENT = LINES.ljust(200_000, "\0") + LINES  # several compressed blocks, from a short log


def key_flags(cluster, form, flag):
    key = cluster.directory / "key"
    key.write_bytes(bytes(range(32)))
    key.chmod(0o600)
    return [flag, str(key)] if form == "encrypted" else []


def start(cluster, form):
    node = cluster[1]
    node.start("--peer-listen", node.peer_address(), *key_flags(cluster, form, "--encryption-key-file"))
    cluster.wait_ready()
    return node


def run(cluster, form, *words):
    harness.coterie(*words, *key_flags(cluster, form, "--key-file"), code=0)


def fill(cluster, form):
    node = start(cluster, form)
    client = node.client()
    backup = ("backup", "--url", node.url(), "--to", cluster.directory / "backup")
    cluster.remove(cluster.join(), at=node)  # only node 1 stays, so that a test calls no address of the past
    client.set("document", LINES)
    client.setrange("document", len(DOCUMENT) - len(LINES), LINES)
    client.rpush("queue", "first", "second", "third")
    run(cluster, form, *backup)
    client.set("in_backup_log", "1")
    run(cluster, form, *backup)

    # One file gets a write that is applied, one that fails, and one that waits for memory.
    client.config_set("maxmemory", "100kb")
    pipeline = client.pipeline(transaction=False)
    for words in ("LPOP queue", "LPOP document", "RPUSH queue last"):
        pipeline.execute_command("EVENTUAL", *words.split())
    pipeline.execute()
    harness.wait_until(lambda: client.execute_command("WAITEVENTUAL", 10) == [1, 1], "the last write to wait")
    client.save()
    client.delete("in_backup_log")
    node.kill()
    assert max(node.data.glob("*.snap")).stat().st_size * 10 < len(DOCUMENT), "the snapshot is not compressed"


def make(archive):
    for form in FORMS:
        with contextlib.closing(harness.Cluster(1)) as cluster:
            fill(cluster, form)
            archive.add(cluster[1].data, f"{form}/data")
            archive.add(cluster.directory / "backup", f"{form}/backup")


class Operated(ArchiveTest):
    def each(self, check):
        for path in self.archives("operated"):
            for form in FORMS:
                with self.unpacked(path, form=form) as cluster:
                    check(cluster, form)

    def check_directory(self, cluster, form):
        (cluster.directory / form / "data").rename(cluster[1].data)
        client = start(cluster, form).client()
        self.assertEqual(client.mget("document", "in_backup_log"), [DOCUMENT, None])
        self.assertEqual(client.lrange("queue", 0, -1), ["second", "third"])
        client.config_set("maxmemory", "100mb")
        self.assertEqual(client.execute_command("WAITEVENTUAL", 30_000), [0, 1])
        self.assertEqual(client.lrange("queue", 0, -1), ["second", "third", "last"])
        self.assertIn("WRONGTYPE", str(client.execute_command("COTERIE", "BACKLOG")))
        listed = json.loads(cluster.member("list", "--json").stdout)
        self.assertEqual([member["node"] for member in listed["members"]], [1])
        self.assertGreaterEqual(listed["version"], 2)  # node 2 has come and gone

    def check_backup(self, cluster, form):
        backup = cluster.directory / form / "backup"
        run(cluster, form, "backup", "verify", "--from", backup)
        run(cluster, form, "restore", "--from", backup, "--data", cluster[1].data, *key_flags(cluster, form, "--encryption-key-file"))
        client = start(cluster, form).client()
        self.assertEqual(client.mget("document", "in_backup_log"), [DOCUMENT, "1"])
        self.assertEqual(client.lrange("queue", 0, -1), ["first", "second", "third"])

    def test_the_directory_opens_and_its_backlog_is_applied_once(self):
        self.each(self.check_directory)

    def test_the_backup_is_verified_and_restored(self):
        self.each(self.check_backup)


make_if_asked("operated", make)
