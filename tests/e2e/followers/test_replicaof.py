"""A real Redis follows a cluster: docs/operate/followers.md. tests/engines/test_following.py does the same with Redis 8 and Valkey."""

import itertools
import random
import re
import signal

import redis

from harness import Background, as_dict, wait_until
from importing import FAR_MS, LIBRARY, Importer, ImportTest, contents, fill, run

# Each # is a random number, each @ one of the keys, and ^ an id near the end of the stream.
CHANGES = ["RPUSH long" + " e#" * 30, "LPUSH long #", "LPOP long 9", "RPOP long", "LSET long # x", "LREM long 1 e#", "HSET wide f# #", "HDEL wide f#",
           "HINCRBYFLOAT small f 0.#", "SADD many m#", "SPOP many", "ZINCRBY board 0.#e-9 m#", "ZADD board inf m#", "ZPOPMIN board", "PFADD visitors # # #",
           "SETRANGE text #0 #", "SETBIT bits #00 1", f"PEXPIREAT @ {FAR_MS // 1000}1#", "PERSIST @", "COPY @ copy REPLACE", "COPY @ @ DB 15 REPLACE",
           "SET k# #", "DEL k#", "XTRIM events MAXLEN 1#", "XDEL events ^", "XREADGROUP GROUP g ann COUNT 9 STREAMS events >", "XACK events g ^ ^ ^",
           "XAUTOCLAIM events g c# 0 ^ COUNT 2", "XGROUP DELCONSUMER events g c#", "XGROUP CREATECONSUMER events g c#", "XGROUP SETID events g ^"]
KEYS = ["long", "wide", "many", "board", "text", "events", "small"]


class FollowerTest(ImportTest):
    has_field_deadlines = has_vector_sets = False

    def follower(self, node, *flags):
        return self.redis("--replicaof", "127.0.0.1", node.resp_port, "--logfile", self.folder / "redis.log", *flags)

    def wait_logged(self, text):
        wait_until(lambda: text in (self.folder / "redis.log").read_text(), f"Redis to log {text}")

    def listed(self, node):
        return as_dict(wait_until(lambda: node.client().execute_command("COTERIE", "FOLLOWERS"), "a follower")[0])

    def catch_up(self, node):
        self.listed(node)
        self.assertEqual(node.client().execute_command("COTERIE", "FOLLOWERS", "WAIT", 14_000), "OK")

    def details(self, client):
        """What contents() leaves out."""
        found = run(client, *(f"PEXPIRETIME {key}" for key in KEYS))
        if self.has_field_deadlines and run(client, "TYPE wide") == [b"hash"]:
            found += run(client, ("HPEXPIRETIME", "wide", "FIELDS", 600, *(f"f{i}" for i in range(600))))
        if run(client, "TYPE events") == [b"stream"]:
            stream = as_dict(*run(client, "XINFO STREAM events FULL COUNT 0"))
            found += [stream[name] for name in (b"last-generated-id", b"max-deleted-entry-id", b"entries-added")]
            for group in map(as_dict, stream[b"groups"]):
                found += [group[b"entries-read"], group[b"pending"], [as_dict(one)[b"name"] for one in group[b"consumers"]]]
        return found + sorted(as_dict(one)[b"library_code"] for one in run(client, "FUNCTION LIST WITHCODE")[0])

    def expect_same(self, node, follower):
        self.catch_up(node)
        ours = self.target(node)
        wanted, got = contents(ours), contents(follower.client)
        self.assertEqual([key for key in {*wanted, *got} if wanted.get(key) != got.get(key)], [])
        for theirs, own in zip(self.details(follower.client), self.details(ours), strict=True):
            self.assertEqual(theirs, own)
        self.assertIn(b"unexpected_error_replies:0", *run(follower.client, "INFO stats"))

    def expect_changes_followed(self, node, follower, rounds, *after_each):
        dice, ids = random.Random(1), itertools.count(100)
        patterns = CHANGES + [f"HPEXPIREAT wide {FAR_MS} FIELDS 2 f# f#", "HPERSIST wide FIELDS 1 f#"] * self.has_field_deadlines
        for _ in range(rounds):
            pipeline = self.target(node).pipeline(transaction=False)
            for last in itertools.islice(ids, 60):
                choices = {"#": range(10, 100), "@": KEYS, "^": range(last - 90, last)}
                run(pipeline, f"XADD events {last} n value-{last}", re.sub("[#@^]", lambda sign: str(dice.choice(choices[sign[0]])), dice.choice(patterns)))
            run(pipeline, *after_each)
            pipeline.execute(raise_on_error=False)
            self.expect_same(node, follower)


class AnyServer:
    def test_all_types_through_random_changes(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        fill(ours)
        run(ours, ("FUNCTION", "LOAD", LIBRARY))
        follower = self.follower(node)
        self.expect_same(node, follower)
        self.expect_changes_followed(node, follower, 20)
        for command in ["SWAPDB 0 15", ("FUNCTION", "LOAD", "REPLACE", LIBRARY.replace("42", "43")), "FLUSHDB", "SETRANGE huge 34000000 x",
                        "SETRANGE huge 70000 y", "FLUSHALL", "FUNCTION FLUSH"]:
            run(ours, command)
            self.expect_same(node, follower)
        run(ours, "SET short-lived v")
        self.catch_up(node)
        run(ours, "PEXPIRE short-lived 200")
        wait_until(lambda: run(follower.client, "DBSIZE") == [0], "the expired key to be removed")

    def test_transactions_stay_whole_and_no_failure_needs_a_full_copy(self):
        cluster = self.cluster()
        leader, (node, other) = cluster.leader(), cluster.followers()
        follower = self.follower(node)

        def transfer(stop):
            while not stop.is_set():
                other.client().pipeline().incr("a").rpush("list", "x" * 100).decr("b").execute()

        def count():
            a, length, b = follower.client.pipeline().get("a").llen("list").get("b").execute()
            self.assertEqual((int(a or 0), -int(b or 0)), (length, length))
            return length

        def expect_progress():
            goal = other.client().llen("list") + 200
            wait_until(lambda: count() > goal, "further transactions")

        with Background(transfer):
            self.catch_up(node)
            leader.kill()
            expect_progress()
            leader.start()
            cluster.wait_ready()
            run(follower.client, "CLIENT KILL TYPE master")
            expect_progress()
            node.kill()
            run(follower.client, f"REPLICAOF 127.0.0.1 {other.resp_port}")
            expect_progress()
        self.expect_same(other, follower)
        self.assertEqual(self.listed(other)["resumed"], 1)
        self.assertEqual((self.folder / "redis.log").read_text().count("Full resync from"), 1)

    def test_what_it_cannot_hold_is_named_until_it_is_deleted(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        run(ours, "BF.ADD early x", "SET late v")
        follower = self.follower(node, "--replica-announce-ip", "accept-loss")
        self.wait_logged("Bloom filters: 1")
        run(ours, "DEL late", "BF.ADD late x", "JSON.SET document $ [1]", "VADD tastes VALUES 2 1 2 ann", "HSETEX cart EX 9999 FIELDS 1 f v")
        with self.assertRaisesRegex(redis.ResponseError, "^INCOMPLETE"):
            self.catch_up(node)
        lost = ["early", "late", "document"] + ["tastes"] * (not self.has_vector_sets) + ["cart"] * (not self.has_field_deadlines)
        self.assertCountEqual(re.findall(r"'(\w+)'", " ".join(self.listed(node)["losses"])), lost)
        self.assertIn("'document'", node.log_text())
        self.assertEqual(run(follower.client, "EXISTS early late", "GET document", "HGET cart f"), [0, b"[1]", b"v"])
        run(ours, ("DEL", *lost))
        self.catch_up(node)

    def test_deadlines_that_it_hears_of_too_late_lose_nothing(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        fill(ours)
        follower = self.follower(node)
        self.catch_up(node)
        fields = ["HPEXPIRE wide 3000 FIELDS 2 f1 f2", "HPEXPIRE small 3000 FIELDS 1 f"] * self.has_field_deadlines
        run(ours, "MULTI", *fields, "PEXPIRE long 3000", "PEXPIRE plain 3000", "EXEC")
        self.catch_up(node)
        follower.process.send_signal(signal.SIGSTOP)
        run(ours, "PERSIST long", "RPUSH long more", "HPERSIST wide FIELDS 1 f1", "COPY small smaller")
        wait_until(lambda: run(ours, "EXISTS plain") == [0], "the deadlines to pass")
        follower.process.send_signal(signal.SIGCONT)
        self.expect_same(node, follower)

    def test_a_refused_transaction_is_noticed_and_repaired(self):
        node = self.cluster(1)[1]
        follower = self.follower(node, "--rename-command", "RESTORE", "")
        self.catch_up(node)
        run(node.client(), "HSET k f v")
        node.wait_logged("it has refused a command, and needs a full copy")
        wait_until(lambda: self.listed(node)["state"] == "following", "the full copy")
        self.assertEqual(run(follower.client, "HGET k f"), [b"v"])


class Redis7(AnyServer, FollowerTest):
    def test_values_on_disk(self):
        node = self.cluster(1, flags=["--tiering", "yes", "--tiering-cache", "0"])[1]
        ours = self.target(node)
        fill(ours)
        run(ours, *(f"XADD cold * n {'x' * 500}" for _ in range(100)), "XGROUP CREATE cold g 0", "SAVE")
        follower = self.follower(node)
        self.expect_same(node, follower)
        self.expect_changes_followed(node, follower, 8, "XREADGROUP GROUP g ann COUNT 10 STREAMS cold >", "COPY cold colder REPLACE", "SAVE")
        self.assertGreater(node.client().info("tiering")["tiering_reads"], 0)

    def test_it_needs_the_rights_of_a_backup_for_as_long_as_it_follows(self):
        audit = self.folder / "audit.log"
        node = self.cluster(1, flags=["--audit-log", str(audit)])[1]
        ours = self.target(node)
        run(ours, "SET k v", "ACL SETUSER fallback on >pw %R~* &* +ping +replconf +psync")
        follower = self.follower(node, "--masteruser", "fallback", "--masterauth", "pw")
        self.wait_logged("NOPERM a follower holds all data")
        run(ours, "ACL SETUSER fallback +coterie|backup")
        self.expect_same(node, follower)
        for _ in range(30):
            self.catch_up(node)
        run(ours, "ACL SETUSER fallback resetkeys ~k", "SET secret v")
        node.wait_logged("closed: NOPERM")
        self.assertEqual(run(follower.client, "KEYS *"), [[b"k"]])
        wait_until(lambda: "resetkeys" in audit.read_text(), "the audit log")
        self.assertIn("psync", audit.read_text())
        self.assertLess(audit.read_text().count("replconf"), 30)

    def test_writes_go_on_while_it_stands_still(self):
        node = self.cluster(1)[1]
        follower = self.follower(node)
        self.catch_up(node)
        follower.process.send_signal(signal.SIGSTOP)
        run(self.target(node), *(("SET", "k", f"{i:100000}") for i in range(300)))
        with self.assertRaisesRegex(redis.ResponseError, "has not caught up yet"):
            run(node.client(), "COTERIE FOLLOWERS WAIT 1")
        follower.process.send_signal(signal.SIGCONT)
        self.expect_same(node, follower)
        self.assertLess(run(follower.client, "ROLE")[0][4], 400_000)

    def test_a_sharded_cluster_shrinks_to_one_group_first(self):
        cluster = self.cluster(shards=2)
        fill(self.target(cluster[1]))
        follower = self.follower(cluster[1])
        self.wait_logged("only while one group has all slots")
        self.assertEqual(cluster.shard("remove", "3").returncode, 0)
        self.expect_same(cluster[1], follower)
        cluster[1].kill()
        run(follower.client, f"REPLICAOF 127.0.0.1 {cluster[2].resp_port}")
        self.expect_changes_followed(cluster[2], follower, 3, ("FUNCTION", "LOAD", LIBRARY))
        self.assertEqual(self.listed(cluster[2])["resumed"], 1)

    def test_sharding_ends_it_with_a_reason(self):
        cluster = self.cluster(1)
        fill(self.target(cluster[1]))
        follower = self.follower(cluster[1])
        self.catch_up(cluster[1])
        self.assertEqual(cluster.shard("add", "2", "--copies", "1").returncode, 0)
        self.wait_logged("only while one group has all slots")
        self.assertEqual(contents(follower.client), contents(self.target(cluster[1])))

    def test_an_import_from_another_cluster_still_gets_all_types(self):
        source, node = self.cluster(1)[1], self.cluster(1)[1]
        run(source.client(), "BF.ADD seen x", "PING")
        self.imported(Importer(self, source.url(), node).result())
        self.assertEqual(run(self.target(node), "BF.EXISTS seen x"), [1])
