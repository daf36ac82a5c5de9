"""An operator backs up, restores and watches a sharded cluster of real processes (docs/operate/backup.md, docs/operate/monitoring.md)."""

import json
import random

import redis
from harness import PATIENCE_S, Background, ClusterTest, fencing_token, get, long_test, metrics, new_key_file, run_program, wait_until

ACCOUNTS = [f"account:{i}" for i in range(20)]
LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"


class ShardedOperations(ClusterTest):
    @long_test
    def test_a_backup_under_transfers_gives_a_whole_cluster(self):
        old = self.cluster(3, ["--fsync", "never"], shards=2)
        client, place, key = old[1].client(socket_timeout=PATIENCE_S), old.directory / "backup", new_key_file(old.directory / "key")
        client.mset(dict.fromkeys(ACCOUNTS, 100))
        client.execute_command("ACL SETUSER clerk on >secret ~* +@all")
        client.execute_command("FUNCTION", "LOAD", LIBRARY)
        for tag in ("billing", "north\\south"):
            client.execute_command("COTERIE", "SHARD", "PIN", tag, 3)
        client.execute_command("ONCE teller 1 INCR visits")
        token = fencing_token(old[2].client())
        client.execute_command("FENCE", "printer", token, "INCR", "pages")
        transfers = []

        def transfer(stop):
            while not stop.wait(0.002):
                payer, payee = random.sample(ACCOUNTS, 2)
                transfers.append(client.pipeline().decrby(payer, 3).incrby(payee, 3).execute())

        backup = ["backup", "--url", old[2].url(), "--to", place, "--key-file", key]
        with Background(transfer):
            wait_until(lambda: len(transfers) > 5, "transfers")
            client.execute_command("COTERIE SHARD ADD 1")
            self.coterie(*backup)
            report = json.loads(self.coterie(*backup, "--verify", "--retain", "1ms", "--json"))
        self.assertEqual([report[name] for name in ("snapshots", "verified", "encrypted", "recorded")], [1, True, True, True])
        self.assertEqual([chain.name for chain in place.iterdir()], [report["chain"]])

        new = self.cluster(3, ["--fsync", "never"], start=False)
        restored = json.loads(self.coterie("restore", "--from", place, "--key-file", key, "--plaintext", "--data", new[1].data, "--json"))
        self.assertEqual(restored["index"], report["index"])
        new.start()
        wait_until(lambda: new[1].status()["feature_level"] >= 9, "the feature level")
        for command in restored["shard_with"]:
            words = run_program("sh", "-c", f"printf '%s\\n' {command}", code=0).stdout.splitlines()
            self.coterie(*words[1:], "--url", new[1].url())
        listed = new.wait_settled()
        self.assertEqual((len(listed["groups"]), [pin["group"] for pin in listed["pins"]]), (3, [3, 3]))
        self.assertEqual(listed["pins"], old[1].shard_list()["pins"])
        clerk = new[3].client(username="clerk", password="secret", socket_timeout=PATIENCE_S)
        self.assertEqual(sum(map(int, clerk.mget(ACCOUNTS))), 100 * len(ACCOUNTS))
        self.assertEqual(clerk.execute_command("FCALL answer 0"), 42)
        self.assertEqual(new[3].client(socket_timeout=PATIENCE_S).execute_command("ONCE teller 1 INCR visits"), 1)
        self.assertRaisesRegex(redis.ResponseError, "STALETOKEN", clerk.execute_command, "FENCE", "printer", token - 1, "INCR", "pages")
        self.assertGreater(fencing_token(clerk), token)

    def test_a_group_without_its_node_shows_everywhere(self):
        cluster = self.cluster(3, ["--fsync", "never"])
        node = cluster[1]
        client = node.client(socket_timeout=PATIENCE_S)
        self.assertEqual((client.info("sharding"), "shards" in node.status()), ({}, False))
        wait_until(lambda: client.execute_command("COTERIE SHARD ADD TOTAL 3 COPIES 1"), "the cluster to be sharded")
        cluster.wait_settled()
        client.mset(dict.fromkeys(ACCOUNTS, 100))
        cluster.wait_reported()
        self.assertEqual(metrics(node)["keys"], len(ACCOUNTS))
        info = client.info("sharding")
        self.assertEqual((info["shard_groups"], info["shard_transactions"]), (3, 1))
        self.assertEqual(sum(info[f"group{group}"]["slots"] for group in (1, 2, 3, 4)), 16384)
        wait_until(lambda: "data groups: 3, each with a leader" in self.coterie("status", "--url", node.url(), code=None), "a healthy status")

        [lost] = [group["id"] for group in node.status()["shards"]["groups"] if group["members"] == [3]]
        cluster[3].kill()
        wait_until(lambda: metrics(node)[f'group_leader{{group="{lost}"}}'] == 0, "the loss to be noticed")
        wait_until(lambda: get(node, "/readyz")[0] == 200, "the other nodes to be ready")
        wait_until(lambda: f"group {lost} has no leader" in self.coterie("status", "--url", node.url(), code=1), "the status to name it")
        wait_until(lambda: "its keys are unavailable" in self.coterie("doctor", "--url", node.url(), code=1), "the doctor to name it")
        for page in ("/status.json", "/console.json"):
            self.assertIsNone(json.loads(get(node, page)[1])["shards"]["groups"][lost - 1]["leader"])
        self.assertIn("groups", json.loads(self.coterie("status", "--url", node.url(), "--json", code=1))["shards"])
