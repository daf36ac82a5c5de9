"""`coterie backup history`, `backup show` and `restore --url` with real clusters. Races and faults are in coterie/tools/rehearsal/undo_rehearsal.cc."""

import json
import re
import shlex
import subprocess

import redis

from harness import BINARY, ROOT, ClusterTest, long_test, wait_until
from importing import FAR_MS, contents, fill, raw, run

GUIDE = (ROOT / "docs/operate/undo.md").read_text()
DELETE_ALL = "for _, key in ipairs(KEYS) do redis.call('unlink', key) end"


def without_notes(found):
    return {(db, key): value for (db, key), value in found.items() if key != b"coterie:restored"}


class UndoTest(ClusterTest):
    key = ()

    def begin(self, *flags, shards=0):
        self.node = self.cluster(1, flags, shards=shards)[1]
        self.client = raw(self.node.client(decode_responses=False))

    def ask(self, *commands):
        return run(self.client, *commands)

    def back_up(self, node=None):
        return "index:%d" % json.loads(self.coterie("backup", "--url", (node or self.node).url(), "--to", self.folder / "backup", "--json", *self.key))["index"]

    def read(self, *words, code=0):
        printed = self.coterie(*words, "--from", self.folder / "backup", *self.key, code=code)
        return json.loads(printed) if "--json" in words else printed

    def history(self, *flags):
        return self.read("backup", "history", *flags, "--json")["changes"]

    def causes(self, *flags):
        return [(one["command"], one["user"], one["created"], one["changed"], one["deleted"]) for one in self.history(*flags)]

    def restore(self, *flags, code=0, node=None):
        return self.read("restore", "--url", (node or self.node).url(), *flags, code=code)

    def fates(self, *flags, code=0):
        return {fate: keys for fate, keys in self.restore(*flags, "--json", code=code).items() if keys and fate not in ("as_of", "dry_run")}

    def url_of(self, user):
        return self.node.url().replace("//", f"//{user}:secret@")

    def as_user(self, name, *rules):
        self.ask(("ACL", "SETUSER", name, "on", ">secret", *(rules or ("~*", "+@all"))))
        return raw(self.node.client(username=name, password="secret"))


class Guide(UndoTest):
    def test_its_commands_in_their_order(self):
        self.begin()
        self.ask("HSET t1:cart tea 2", "XADD t1:jobs 1-1 n 1", "SET t1:name Ann", "SET t2:name Bo")
        self.as_user("undo", *re.search(r"ACL SETUSER undo on >PASSWORD (.*)", GUIDE)[1].split())
        before = contents(self.client)
        self.back_up()
        self.as_user("cleanup").execute_command("EVAL", DELETE_ALL, 3, "t1:cart", "t1:jobs", "t1:name")
        self.back_up()
        [mistake] = self.history("--prefix", "t1:")
        text = GUIDE.replace("index:8 --until index:9", "index:8 --until " + mistake["until"]).replace("--at index:8", "--at " + mistake["at"])
        steps = re.findall(r"^\$ coterie (.*)\n((?:[^$`].*\n)*)", re.sub(r"redis://\S+", self.url_of("undo"), text), re.M)
        self.assertEqual(len(steps), 4)
        for command, shown in steps:
            printed = self.coterie(*shlex.split(command), cwd=self.folder)
            self.assertEqual(*(re.sub(r"\d{4}-\S*Z", "TIME", one) for one in (printed, shown)))
        self.assertEqual(without_notes(contents(self.client)), {**before, (0, b"t1:old-cart"): before[0, b"t1:cart"]})


class History(UndoTest):
    def check_every_cause(self, shards):
        self.begin(shards=shards)
        ann = self.as_user("ann")
        self.ask("SET t:a 0", "XADD t:s 1-1 n 1", "XGROUP CREATE t:s g 0", "VIEW OPEN")
        self.back_up()
        run(ann, "INCR t:a", "INCR t:a", "XREADGROUP GROUP g c STREAMS t:s >", "MSET t:b 1 t:c 1 t:d 1 other 1", "SELECT 1", "SET t:a 1", "SELECT 0")
        self.ask("MULTI", "APPEND t:b x", "DEL t:c t:missing", "EXEC", "MULTI", "ONERROR ROLLBACK", "UNLINK t:a", "LPUSH t:b wrong")
        self.assertRaises(redis.ResponseError, self.ask, "EXEC")
        self.ask("PEXPIRE t:d 1")
        wait_until(lambda: self.ask("SET {t:d}other 1", "EXISTS t:d")[1] == 0, "the key to expire")
        run(ann, "SET {t:d}other 2", "SWAPDB 0 1", "FLUSHALL")
        self.back_up()
        expected = [("INCR", "ann", 0, 2, 0), ("XREADGROUP", "ann", 0, 1, 0), ("MSET", "ann", 3, 0, 0), ("APPEND", "default", 0, 1, 0),
                    ("DEL", "default", 0, 0, 1), ("PEXPIRE", "default", 0, 1, 0), ("expiry", "", 0, 0, 1), ("SWAPDB", "ann", 0, 1, 2),
                    ("FLUSHALL", "ann", 0, 0, 1)]
        self.assertCountEqual(self.causes("--prefix", "t:"), expected)
        self.assertEqual([one[0] for one in self.causes("--name", "t:a", "--by", "ann")], ["INCR", "SWAPDB", "FLUSHALL"])
        self.assertIn("no such change", self.read("backup", "history", "--prefix", "nobody:", code=1))

    def test_every_cause(self):
        self.check_every_cause(0)

    def test_every_cause_in_a_sharded_cluster(self):
        self.check_every_cause(2)

    def test_keys_in_several_groups(self):
        self.begin(shards=2)
        self.ask("MSET a 1 c 3 d 4")  # a and d are in one group, b and c in the other
        self.back_up()
        run(self.as_user("ann"), "RENAME a b", ("EVAL", DELETE_ALL, 2, "c", "d"))
        self.back_up()
        self.assertCountEqual(self.causes("--db", 0), [("RENAME", "", 1, 0, 1), ("UNLINK", "ann", 0, 0, 2)])
        self.restore("--db", 0, *self.history("--db", 0, "--command", "rename")[0]["undo_with"])
        self.assertEqual(self.ask("MGET a b c"), [[b"1", None, None]])

    def test_waiting_clients_and_eviction(self):
        self.begin()
        self.back_up()
        self.as_user("worker")
        waiter = self.wire(self.node)
        waiter.ask("AUTH", "worker", "secret")
        waiter.send(("BLMOVE", "t:jobs", "t:taken", "LEFT", "LEFT", 0))
        wait_until(self.node.blocked_clients, "the worker to wait")
        self.ask("RPUSH t:jobs 1", "CONFIG SET maxmemory-policy allkeys-random maxmemory 1")
        wait_until(lambda: self.ask("DBSIZE") == [0], "the eviction")
        self.back_up()
        self.assertEqual(self.causes("--prefix", "t:"), [("RPUSH", "default", 1, 0, 0), ("BLMOVE", "worker", 1, 0, 1), ("eviction", "", 0, 0, 1)])


class Restore(UndoTest):
    def check_every_type(self, *flags, shards=0):
        self.begin(*flags, shards=shards)
        fill(self.client)
        large = [bytes([i]) * 100_000 for i in range(15)]
        self.ask(f"HPEXPIREAT small {FAR_MS} FIELDS 1 f", ("RPUSH", "large", *large), f"PEXPIREAT large {FAR_MS}", "SETBIT bits 20000000 1",
                 *(("XADD", "log", f"{i}-1", "n", one) for i, one in enumerate(large)), "XGROUP CREATE log g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS log >",
                 "SELECT 1", "BF.RESERVE filter 0.001 1000000", "BF.ADD filter x", "VADD vectors VALUES 2 0.3 1 v",
                 ("JSON.SET", "document", "$", '{"a":[1.5]}'))
        questions = "SELECT 1", "DUMP filter", "DUMP vectors", "JSON.GET document", "SELECT 0", "HPEXPIRETIME small FIELDS 1 f", "PEXPIRETIME large"
        before = self.ask(*questions), contents(self.client)
        at = self.back_up()
        self.ask("FLUSHALL")
        for database in 0, 1, 15:
            created = self.fates("--db", database, "--at", at)["create"]
            self.assertEqual(self.fates("--db", database, "--at", at), {"unchanged": len(created)})
        self.assertTrue((self.ask(*questions), without_notes(contents(self.client))) == before)
        for database, name in (0, "plain"), (0, "ranks"), (0, "few"), (0, "short"), (0, "events"), (1, "filter"), (1, "vectors"), (1, "document"):
            shown = self.read("backup", "show", "--db", database, "--name", name, "--json")
            self.assertEqual(shown["type"], self.ask(f"SELECT {database}", f"TYPE {name}")[1].decode())
            self.assertTrue(shown["value"], name)
        self.assertEqual(self.read("backup", "show", "--name", "small", "--json")["field_deadlines"], {"f": "2096-10-02T07:06:40.000Z"})

    def test_every_type_arrives_whole(self):
        self.check_every_type()

    @long_test
    def test_every_type_arrives_sharded_tiered_and_encrypted(self):
        (self.folder / "key").write_text("5a" * 32)
        (self.folder / "key").chmod(0o600)
        self.key = "--key-file", self.folder / "key"
        self.check_every_type("--tiering", "yes", shards=2)

    def test_later_writes_are_kept_and_named(self):
        self.begin()
        self.ask("MSET t*:gone 1 t*:wrong 1 t*:both 1 t*:later 1 t*:same 1 t2:other 1", "SET t*:brief 1 PX 1500", "FEED CREATE t*:feed PREFIX t*:")
        at = self.back_up()
        self.ask("DEL t*:gone t*:both t*:brief t2:other", "MSET t*:wrong 2 t*:junk 2", "SET clock 1 PX 1500")
        self.back_up()
        until = "index:%d" % json.loads(self.coterie("backup", "--url", self.node.url(), "--to", self.folder / "backup", "--full", "--json"))["index"]
        self.ask("MSET t*:both 3 t*:later 3 t*:new 3")
        wait_until(lambda: self.ask("EXISTS clock") == [0], "the deadline to pass")
        flags = "--prefix", "t*:", "--at", at
        rest = {"feeds": ["t*:feed"], "expired": 1, "unchanged": 1}
        self.assertEqual(self.fates(*flags, "--dry-run", code=1),
                         {"create": ["t*:gone"], "kept": ["t*:both", "t*:later", "t*:wrong"], "newer": ["t*:junk", "t*:new"], **rest})
        self.assertEqual(self.fates(*flags, "--until", until, code=1),
                         {"create": ["t*:gone"], "change": ["t*:wrong"], "delete": ["t*:junk"], "kept": ["t*:both"], "newer": ["t*:later", "t*:new"], **rest})
        question = "MGET t*:gone t*:wrong t*:junk t*:both t*:later t*:new t2:other"
        self.assertEqual(self.ask(question), [[b"1", b"1", None, b"3", b"3", b"3", None]])
        self.assertIn("later writes: 1\n    't*:both'", self.restore(*flags, "--until", until, "--accept-loss"))
        self.restore(*flags, "--as", "copy:", "--to-db", 2)
        self.restore(*flags, "--overwrite")
        self.assertEqual(self.ask(question, "SELECT 2", "GET copy:both")[::2], [[b"1", b"1", None, b"1", b"1", None, None], b"1"])

    def test_no_later_run_brings_back_what_a_client_has_consumed(self):
        self.begin()
        self.ask("RPUSH t:jobs 1", "SET t:wrong 1")
        at = self.back_up()
        self.ask("DEL t:jobs", "SET t:wrong 2")
        flags = "--prefix", "t:", "--at", at, "--until", self.back_up()
        self.assertEqual(self.fates(*flags[:4], code=1), {"create": ["t:jobs"], "kept": ["t:wrong"]})
        self.assertEqual(self.ask("LPOP t:jobs"), [b"1"])
        self.assertEqual(self.fates(*flags, code=1), {"change": ["t:wrong"], "kept": ["t:jobs"]})
        self.assertEqual(self.fates("--name", "t:jobs", "--at", at, "--overwrite"), {"create": ["t:jobs"]})
        self.assertGreater(self.ask("TTL coterie:restored")[0], 0)

    def test_keys_that_have_filled_the_memory_are_deleted(self):
        self.begin()
        self.ask("SET t:a 1")
        at = self.back_up()
        self.ask("DEL t:a", ("SET", "t:junk", bytes(3_000_000)), "CONFIG SET maxmemory 1mb")
        self.assertEqual(self.fates("--prefix", "t:", "--at", at, "--until", self.back_up()), {"create": ["t:a"], "delete": ["t:junk"]})
        self.assertEqual(self.ask("MGET t:a t:junk"), [[b"1", None]])

    def test_only_the_named_cause_is_undone(self):
        self.begin()
        ann = self.as_user("ann")
        self.ask("MSET t:a 1 t:b 1", "SADD t:mixed x y z")
        at = self.back_up()
        self.ask("SET t:a 2")
        run(ann, "DEL t:a", "SREM t:mixed x")
        self.ask("SET t:b 2", "SADD t:mixed w")
        run(ann, "SREM t:mixed y")
        self.assertEqual(self.fates("--prefix", "t:", "--at", at, "--until", self.back_up(), "--by", "ann", code=1),
                         {"create": ["t:a"], "kept": ["t:mixed"], "newer": ["t:b"]})
        self.assertEqual(self.ask("MGET t:a t:b"), [[b"2", b"2"]])

    def test_a_quota_stops_it_until_there_is_room(self):
        self.begin()
        self.ask(("MSET", *(word for i in range(600) for word in (f"t:{i}", i))), ("RPUSH", "t:large", *[bytes(100_000)] * 12))
        before, at = contents(self.client), self.back_up()
        self.ask("FLUSHALL", "COTERIE SETQUOTA tenant 300000 PREFIX t:")
        self.assertIn("At least 600 of 601 keys are restored", self.restore("--prefix", "t:", "--at", at, code=1))
        self.assertEqual(self.ask("DBSIZE", "COTERIE SETQUOTA tenant 9000000 PREFIX t:")[0], 601)  # with the notes
        self.assertEqual(self.fates("--prefix", "t:", "--at", at), {"create": ["t:large"], "unchanged": 600})
        self.assertTrue(without_notes(contents(self.client)) == before)

    @long_test
    def test_a_huge_filter_is_named(self):
        self.begin()
        self.ask("BF.RESERVE filter 0.001 20000000", ("EVAL", "for i = 1, 200000 do redis.call('bf.add', KEYS[1], i) end", 1, "filter"))
        self.back_up()
        self.ask("DEL filter")
        self.assertEqual(self.fates("--name", "filter", code=1), {"too_large": ["filter"]})

    def test_mistaken_requests_change_nothing(self):
        self.begin()
        self.ask("SET t:a 1")
        at = self.back_up()
        self.ask("DEL t:a")
        until = self.back_up()
        self.as_user("reader", "~*", "+@all", "-@write")
        for flags, code, words in [(("--prefix", ""), 64, "--prefix is empty"), ((), 64, "choose the keys"), (("--db", 16), 64, "0 to 15"),
                                   (("--key", "t:a"), 64, "--name"), (("--db", 0, "--data", "new"), 64, "for a new cluster"),
                                   (("--db", 0, "--by", "ann"), 64, "need --until"), (("--prefix", "t:*", "--at", at, "--overwrite"), 66, "leave out the *"),
                                   (("--db", 0, "--at", until, "--until", at), 65, "is before --at")]:
            self.assertIn(words, self.restore(*flags, code=code))
        self.assertIn("NOPERM", self.read("restore", "--url", self.url_of("reader"), "--db", 0, "--at", at, code=1))
        other = self.cluster(1)[1]
        self.assertIn("--other-cluster", self.restore("--db", 0, "--at", at, node=other, code=1))
        self.assertEqual((self.ask("DBSIZE"), other.client().dbsize()), ([0], 0))
        self.restore("--db", 0, "--at", at, "--other-cluster", node=other)
        self.assertEqual(other.client().get("t:a"), "1")

    def test_from_the_backup_of_a_standby(self):
        self.begin()
        self.ask("MSET t:a 1 other 1")
        standby = self.cluster(1)[1]
        pair = "--from", self.node.url(), "--url", standby.url()
        self.coterie("standby", "create", *pair)
        self.back_up(standby)
        self.assertIn("no whole copy", self.read("restore", "--data", self.folder / "early", code=1))
        follower = self.spawn(BINARY, "standby", "follow", *pair, "--interval", "20ms", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until(lambda: standby.client().exists("t:a"), "the copy")
        self.ask("DEL t:a")
        wait_until(lambda: not standby.client().exists("t:a"), "the deletion")
        follower.terminate()
        follower.wait()
        self.back_up(standby)
        self.assertIn("UNLINK t:a", self.read("backup", "list", "--find", "DEL t:a"))
        mistake = self.history("--name", "t:a")[-1]
        self.assertEqual((mistake["command"], mistake["copied_from_primary"]), ("DEL", True))
        self.assertIn("names a standby", self.restore("--name", "t:a", *mistake["undo_with"], node=standby, code=1))
        self.restore("--name", "t:a", *mistake["undo_with"])
        self.assertEqual(self.ask("GET t:a"), [b"1"])
        status = raw(standby.client()).execute_command("COTERIE", "IMPORT", "STATUS")
        self.assertIn(str(self.read("restore", "--data", self.folder / "new", "--json")["until_ms"]), status[status.index("position") + 1])

    def test_into_a_promoted_standby_from_the_backup_of_its_primary(self):
        self.begin()
        self.ask("MSET t:a 1 other 1")
        at = self.back_up()
        self.ask("DEL t:a")
        standby = self.cluster(1)[1]
        pair = "--from", self.node.url(), "--url", standby.url()
        self.coterie("standby", "create", *pair)
        self.spawn(BINARY, "standby", "follow", *pair, "--interval", "20ms", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until(lambda: standby.client().exists("other"), "the copy")
        self.coterie("standby", "promote", *pair, "--accept-loss")
        self.restore("--name", "t:a", "--at", at, node=standby)
        self.assertEqual(standby.client().get("t:a"), "1")
