"""Continuous backup, restore, import and export of a sharded cluster (docs/operate/backup.md, docs/operate/migration.md)."""

import json
import random
import subprocess

import redis

from harness import BINARY, PATIENCE_S, Background, coterie, free_ports, long_test, new_key_file, wait_until
from importing import FAR_MS, LIBRARY, Importer, ImportTest, contents, fill, run

ACCOUNTS = [f"account:{number}" for number in range(20)]


def transfers(client, done):
    def work(stop):
        while not stop.wait(0.02):
            payer, payee = random.sample(ACCOUNTS, 2)
            done.append(client.pipeline().decrby(payer, 3).incrby(payee, 3).execute())

    return Background(work)


class ShardedTransfers(ImportTest):
    def coterie(self, *words, code=0):
        done = coterie(*words, "--json", code=code)
        return json.loads(done.stdout)

    def restored(self, count, *flags, node_flags=()):
        """A running cluster that has kept the groups, and the report for each of its nodes."""
        new = self.cluster(count, node_flags, start=False)
        nodes = ",".join(str(node.number) for node in new.nodes)
        reports = [self.coterie("restore", *flags, *node_flags, "--nodes", nodes, "--node", node.number, "--data", node.data) for node in new.nodes]
        new.start().wait_settled()
        return new, reports

    @long_test
    def test_a_continuous_backup_undoes_a_flush_without_a_large_machine(self):
        old, key = self.cluster(3), new_key_file(self.folder / "key")
        place = [self.folder / "backup", "--key-file", key]
        client = self.target(old[1], socket_timeout=PATIENCE_S)
        client.mset(dict.fromkeys(ACCOUNTS, 100))
        backup = self.spawn(BINARY, "backup", "--url", old[2].url(), "--to", *place, "--continuous", "--interval", "200ms", stdout=subprocess.DEVNULL)
        wait_until(lambda: old[1].client().info("persistence").get("backup_last_time"), "the first round")
        with transfers(old[1].client(socket_timeout=PATIENCE_S), []):
            self.assertEqual(old.shard("add", "2").returncode, 0)
        old[2].kill()
        token = wait_until(lambda: run(client, "SET lock holder TOKEN")[0], "new leaders")
        run(client, "ACL SETUSER clerk on >secret ~* +@all", ("FUNCTION", "LOAD", LIBRARY), "CONFIG SET maxmemory-policy volatile-lru",
            "COTERIE SETQUOTA shop 100000 PREFIX shop:", "FEED CREATE changes PREFIX shop:", f"SET shop:offer 1 PXAT {FAR_MS}",
            "ONCE teller 1 INCR visits", f"FENCE printer {token} INCR pages")
        self.assertEqual(self.coterie("backup", "--url", old[1].url(), "--to", *place)["snapshots"], 0)
        client.flushall()
        self.assert_terminates(backup)
        self.assertEqual(len(self.coterie("backup", "verify", "--from", *place, "--url", old[1].url())["chains"]), 1)
        old.close()

        found, = self.coterie("backup", "list", "--from", *place, "--find", "FLUSHALL")["found"]
        new, reports = self.restored(3, "--from", *place, "--at", found["before"], node_flags=["--encryption-key-file", str(key)])
        self.assertEqual(sorted(group for report in reports for group in report["groups"]), [1, 2, 3])
        self.assertLess(max(report["keys"] for report in reports), len(ACCOUNTS))
        client = self.target(new[3], socket_timeout=PATIENCE_S)
        self.assertEqual(sum(map(int, new[2].client(username="clerk", password="secret").mget(ACCOUNTS))), 100 * len(ACCOUNTS))
        self.assertEqual(run(client, "FCALL answer 0", "ONCE teller 1 INCR visits", "PEXPIRETIME shop:offer", "CONFIG GET maxmemory-policy", "XLEN changes"),
                         [42, 1, FAR_MS, [b"maxmemory-policy", b"volatile-lru"], 1])
        self.assertRaisesRegex(redis.ResponseError, "STALETOKEN", run, client, f"FENCE printer {token - 1} INCR pages")
        self.assertRaisesRegex(redis.ResponseError, "quota", run, client, *[("APPEND", "shop:large", "v" * 60_000)] * 4)
        self.assertGreater(run(client, "SET lock holder TOKEN")[0], token)

    def test_a_merged_restore_keeps_the_entries_of_feeds(self):
        node, place, done = self.cluster(1, shards=2)[1], self.folder / "backup", []
        client = node.client(socket_timeout=PATIENCE_S)
        run(client, "FEED CREATE changes PREFIX account:")
        client.mset(dict.fromkeys(ACCOUNTS, 100))
        first = client.xrange("changes")
        with transfers(client, done):  # so that entries wait in the outboxes
            wait_until(lambda: done, "transfers")
            self.coterie("backup", "--url", node.url(), "--to", place)
        new = self.cluster(1, start=False)
        self.assertEqual(self.coterie("restore", "--from", place, "--data", new[1].data)["warnings"], [])
        client = new.start()[1].client()
        entries = client.xrange("changes")
        self.assertEqual(entries[:len(first)], first)
        self.assertEqual({fields["key"]: fields["value"] for _, fields in entries}, {key: client.get(key) for key in ACCOUNTS})

    @long_test
    def test_a_backup_without_a_lost_group(self):
        old, place = self.cluster(3), self.folder / "backup"
        wait_until(lambda: old[1].client().execute_command("COTERIE SHARD ADD TOTAL 2 COPIES 1"), "the cluster to be sharded")
        lost, = old.wait_settled()["groups"][-1]["members"]
        node = old[lost % 3 + 1]
        node.client().mset({"{a}": "lost", "{b}": "kept"})
        run(node.client(), "FEED CREATE {b}changes PREFIX shop:")
        old[lost].kill()
        backup = ["backup", "--url", node.url(), "--to", place, "--without-groups"]
        report = self.coterie(*backup, "3", "--verify")
        self.assertEqual((report["without_groups"], report["recorded"]), ([3], False))
        self.assertIn("no data group", self.coterie(*backup, "9", code=1)["error"])
        old.close()
        self.assertIn("--accept-loss", self.coterie("restore", "--from", place, "--data", self.folder / "refused", code=1)["error"])
        new, reports = self.restored(2, "--from", place, "--accept-loss")
        self.assertIn("without the keys of group 3", reports[0]["warnings"][0])
        self.assertIn("feeds are restored without their entries", reports[0]["warnings"][1])
        self.assertEqual(run(self.target(new[2]), "MGET {a} {b}", "ONCE teller 1 INCR {a}"), [[None, b"kept"], 1])

    def test_a_whole_backup_replaces_one_without_groups(self):
        node, place = self.cluster(1, shards=2)[1], self.folder / "backup"
        node.client().mset({"{a}": 1, "{b}": 1})
        for flags in [], ["--without-groups", "2,3"], []:
            self.coterie("backup", "--url", node.url(), "--to", place, *flags)
        report = self.coterie("restore", "--from", place, "--data", self.folder / "restored")
        self.assertEqual((report["keys"], report["warnings"]), (2, []))

    def test_a_recovered_group_begins_a_new_chain(self):
        cluster = self.cluster(1, shards=2)
        node = cluster[1]
        backup = ["backup", "--url", node.url(), "--to", self.folder / "backup", "--verify"]
        self.coterie(*backup)
        node.kill()
        coterie("recover", "--data", node.data, "--group", "3", "--accept-loss", code=0)
        cluster.start()
        wait_until(lambda: node.client().set("{a}", 1), "the recovered group")
        self.assertIn("group 3 was recovered", self.coterie(*backup)["snapshot_reason"])
        self.assertEqual(self.coterie(*backup)["snapshots"], 0)

    @long_test
    def test_a_redis_moves_in_and_out(self):
        cluster, source, done = self.cluster(3, shards=2), self.redis(), []
        target = self.target(cluster[1], socket_timeout=PATIENCE_S)
        fill(source.client)
        run(source.client, ("FUNCTION", "LOAD", LIBRARY), ("SET", "several pieces", random.randbytes(2_500_000)))
        self.imported(Importer(self, self.saved(source), cluster[2]).result())
        self.assertEqual(contents(target), contents(source.client))
        self.assertIn("not empty", Importer(self, source.url, cluster[2]).result()[1]["refusals"][0])
        source.client.mset(dict.fromkeys(ACCOUNTS, 100))
        with transfers(redis.Redis(port=source.port), done):
            Importer(self, source.url, cluster[2], "--follow", "--replace").wait_following().kill()
            importer = Importer(self, source.url, cluster[3], "--follow", "--replace").wait_following()
            run(source.client, "RENAME long {a}long", "LMOVE {a}long {b}taken LEFT LEFT", "SUNIONSTORE {b}all few many", "PUBLISH news x", "DEL plain number")
        self.assertTrue(self.imported(importer.switch())["resumed"])
        self.assertEqual(contents(target), contents(source.client))

        done.clear()
        with transfers(cluster[1].client(socket_timeout=PATIENCE_S), done):
            wait_until(lambda: done, "transfers")
            self.assertEqual(self.export(cluster[2]).returncode, 0)
        copy = self.open_export().client
        self.assertEqual((sum(map(int, copy.mget(ACCOUNTS))), run(copy, "FCALL answer 0")), (100 * len(ACCOUNTS), [42]))
        for one in copy, source.client:
            one.delete(*ACCOUNTS)
        self.assertEqual(contents(copy), contents(source.client))

    @long_test
    def test_a_redis_cluster_moves_in(self):
        node, buses = self.cluster(1, shards=3)[1], free_ports(2)
        low, high = (self.redis("--cluster-enabled", "yes", "--cluster-port", port) for port in buses)
        run(low.client, "CLUSTER ADDSLOTSRANGE 0 8191")
        run(high.client, "CLUSTER ADDSLOTSRANGE 8192 16383", f"CLUSTER MEET 127.0.0.1 {low.port} {buses[0]}")
        wait_until(lambda: all(b"cluster_state:ok" in run(one.client, "CLUSTER INFO")[0] for one in (low, high)), "the cluster to form")
        run(low.client, "SET {b} 1", "SET {c} 1")
        run(high.client, "SET {a} 1")
        importer = Importer(self, low.url, node, "--follow").wait_following()
        run(low.client, "DEL {c}")
        run(high.client, "INCR {a}")
        self.imported(importer.switch())
        self.assertEqual(node.client().mget("{a}", "{b}", "{c}"), ["2", "1", None])
