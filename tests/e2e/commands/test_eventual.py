"""EVENTUAL on real nodes: cut off, killed, with users, encrypted and on a full disk. And compressed snapshots, which carry its marks."""

import json
import os
import shutil

import redis

from harness import ClusterTest, as_dict, coterie, long_test, wait_until


def backlog(node, **options):
    shown = as_dict(node.client(**options).execute_command("COTERIE", "BACKLOG"))
    return {**shown, "failures": [as_dict(failure) for failure in shown["failures"]]}


def eventual(client, *words):
    return client.execute_command("EVENTUAL", *words)


class Eventual(ClusterTest):
    def test_a_site_that_is_cut_off_and_killed_takes_writes_and_applies_them_once(self):
        cluster = self.cluster(start=False, flags=["--election-timeout", "150ms", "--drop-safeguards", "encryption"])
        site = cluster[3]
        site.flags = self.encryption_flags()
        cluster.start()
        for name in ("till", "guest"):
            site.client().execute_command("ACL", "SETUSER", name, "on", ">secret", "~sales*", "+@write", "+@connection")
        till, guest = (site.client(username=name, password="secret", db=2) for name in ("till", "guest"))
        self.assertTrue(till.ping() and guest.ping())
        cluster[1].kill()
        cluster[2].kill()

        pipeline = till.pipeline(transaction=False)
        for i in range(300):
            eventual(pipeline, "RPUSH", "sales", f"receipt {i}")
        self.assertEqual(len(set(pipeline.execute())), 300)
        wrong = eventual(till, "INCR", "sales")
        with self.assertRaisesRegex(redis.ResponseError, "permissions to access one of the keys"):
            eventual(till, "SET", "prices", "0")
        self.assertEqual(till.execute_command("WAITEVENTUAL", 10), [301, 0])
        wait_until(lambda: site.status()["snapshot"], "the users to be saved")
        site.kill()
        file, = site.data.glob("*.eventual")
        self.assertNotIn(b"receipt", file.read_bytes())
        with file.open("ab") as torn:
            torn.write(b"half a write")

        site.start()
        wait_until(till.ping, "the node to let its users in")
        wait_until(lambda: eventual(till, "RPUSH", "sales", "receipt 300"), "the node to stop asking whether it is a member")
        shown = site.status()["eventual"]
        self.assertEqual((shown["commands"], shown["accepted"]), (302, 1))
        self.assertIn("no leader", shown["waits_for"])
        self.assertEqual(site.client().info("coterie")["eventual_commands"], 302)
        # The others take a permission away before the next write reaches them.
        eventual(guest, "SET", "sales:note", "late")
        site.kill()
        cluster[1].start()
        cluster[2].start()
        cluster.wait_ready()
        cluster[1].client().execute_command("ACL", "SETUSER", "guest", "resetkeys")
        site.start()
        cluster.wait_ready()

        self.assertEqual(till.execute_command("WAITEVENTUAL", 0), [0, 2])
        self.assertEqual(cluster[1].client(db=2).lrange("sales", 0, -1), [f"receipt {i}" for i in range(301)])
        self.assertIsNone(cluster[1].client(db=2).get("sales:note"))
        denied, failed = backlog(cluster[1])["failures"]
        self.assertEqual((denied["user"], denied["error"][:6]), ("guest", "NOPERM"))
        self.assertEqual([failed[name] for name in ("id", "node", "user", "db", "command", "key")], [wrong, 3, "till", 2, "incr", "sales"])
        self.assertIn("WRONGTYPE", failed["error"])
        wait_until(lambda: not list(site.data.glob("*eventual*")), "the files to be removed")
        cluster.wait_same_state()

    def test_what_makes_no_sense_is_refused_and_the_backlog_is_bounded(self):
        node = self.cluster(1)[1]
        client = node.client()
        for words, error in [("GET k", "only reads"), ("BLPOP k 0", "can wait"), ("EVENTUAL SET k v", "holds another"),
                             ("ONCE me 1 INCR k", "holds another"), ("FLUSHALL", "write keys"), ("MULTI", "write keys"),
                             ("CONFIG SET hz 1", "write keys"), ("SET k", "wrong number"), ("NOSUCH k", "unknown command"), ("", "wrong number")]:
            with self.subTest(words), self.assertRaisesRegex(redis.ResponseError, error):
                eventual(client, *words.split())
        with self.assertRaisesRegex(redis.ResponseError, "cannot hold 'eventual'"):
            client.execute_command("ONCE", "me", 1, "EVENTUAL", "INCR", "k")
        with self.assertRaisesRegex(redis.ResponseError, "not allowed inside a transaction"):
            eventual(client.pipeline(), "INCR", "k").execute()
        with self.assertRaisesRegex(redis.ResponseError, "not allowed from script"):
            client.eval("return redis.call('EVENTUAL', 'INCR', 'k')", 0)
        with self.assertRaisesRegex(redis.ResponseError, "at most 4194304 bytes"):
            eventual(client, "SET", "k", bytes(4 << 20))
        self.assertEqual(client.execute_command("COMMAND GETKEYS", "EVENTUAL", "MSET", "a", 1, "b", 2), ["a", "b"])

        # Writes that need memory wait for it.
        client.set("ballast", bytes(2 << 20))
        client.config_set("maxmemory", "1mb")
        client.config_set("eventual-backlog-max", "1kb")
        stored = 0
        with self.assertRaisesRegex(redis.ResponseError, "BACKLOGFULL .* eventual-backlog-max is 1024"):
            while stored < 100:
                eventual(client, "INCR", "k")
                stored += 1
        wait_until(lambda: backlog(node)["waits-for"].startswith("OOM"), "the backlog to name its obstacle")
        client.delete("ballast")
        self.assertEqual(client.execute_command("WAITEVENTUAL", 0), [0, 0])
        pipeline = client.pipeline(transaction=False)
        pipeline.get("k")
        eventual(pipeline, "EVAL", "return redis.call('INCRBY', KEYS[1], 100)", 1, "k")
        before, _, _, after = pipeline.execute_command("WAITEVENTUAL", 0).get("k").execute()
        self.assertEqual((int(before), int(after)), (stored, stored + 100))

    def test_a_backlog_that_is_moved_to_a_restored_cluster_is_applied_once(self):
        old, new = self.cluster(1), self.cluster(1, start=False)
        client = old[1].client()
        client.rpush("queue", "a", "b", "c")
        client.set("ballast", bytes(200_000))
        client.config_set("maxmemory", "100kb")
        pipeline = client.pipeline(transaction=False)
        pipeline.execute_command("EVENTUAL", "LPOP", "queue").execute_command("EVENTUAL", "RPUSH", "queue", "d").execute()
        wait_until(lambda: client.execute_command("WAITEVENTUAL", 10) == [1, 0], "the second write to wait for memory")
        backup = str(old.directory / "backup")
        coterie("backup", "--url", old[1].url(), "--to", backup, code=0)
        old[1].kill()
        coterie("restore", "--from", backup, "--data", new[1].data, code=0)
        for file in old[1].data.glob("*.eventual"):
            shutil.move(file, new[1].data)
        client = new.start()[1].client()
        client.config_set("maxmemory", "100mb")
        self.assertEqual(client.execute_command("WAITEVENTUAL", 0), [0, 0])
        self.assertEqual(client.lrange("queue", 0, -1), ["b", "c", "d"])

    @long_test
    def test_a_full_disk_is_an_error_and_loses_nothing(self):
        cluster = self.cluster(2, start=False)
        site = cluster[2]
        resize = self.mount_tmpfs(site.data, "40m")
        cluster.start()
        cluster[1].kill()
        client, stored = site.client(), 0
        with self.assertRaisesRegex(redis.ResponseError, "DISKFULL not stored"):
            while True:
                eventual(client, "RPUSH", "list", bytes(700_000))
                stored += 1
        site.kill()
        resize("200m")
        cluster.start()
        self.assertEqual(client.execute_command("WAITEVENTUAL", 0), [0, 0])
        self.assertEqual(client.llen("list"), stored)


class CompressedSnapshots(ClusterTest):
    def test_they_are_smaller_are_sent_and_open_again(self):
        cluster = self.cluster()
        leader, (plain, late) = cluster.leader(), cluster.followers()
        late.kill()
        late.wipe()
        plain.client().config_set("snapshot-compression", "no")
        document = json.dumps([{"id": i, "name": f"customer {i}", "active": True} for i in range(2_000)])
        for i in range(120):  # more than the log keeps behind a snapshot
            leader.client().set(f"document {i}", document)
        leader.client().set("noise", os.urandom(200_000))
        cluster.wait_same_state([leader, plain])

        def saved_bytes(node):
            node.client().save()
            return max(node.data.glob("*.snap")).stat().st_size

        self.assertLess(saved_bytes(leader) * 5, saved_bytes(plain))
        late.start()
        late.wait_logged("is installed")
        cluster.wait_ready().wait_same_state()
        cluster.kill_all()
        coterie("recover", "--data", leader.data, "--accept-loss", code=0)
        leader.start()
        self.assertEqual(wait_until(lambda: leader.client().get("document 119"), "the recovered node"), document)
