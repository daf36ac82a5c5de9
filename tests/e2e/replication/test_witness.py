"""A voter that stores the log and holds no data (docs/operate/witness.md)."""

import json

import redis

from harness import ClusterTest, coterie, get, long_test, wait_until

LARGE = "x" * 1_000_000


def roles(cluster):
    return {member["node"]: member["role"] for member in json.loads(cluster.member("list", "--json").stdout)["members"]}


def log_megabytes(node):
    return 16 * len(list(node.data.glob("*.log")))


class Witness(ClusterTest):
    def outgrow_the_log(self, node):
        client = node.client()
        for i in range(80):
            client.set(f"large:{i % 3}", LARGE)
        client.save()

    def test_it_votes_and_serves_no_data(self):
        cluster = self.cluster(witness=3)
        witness, leader = cluster[3].client(), cluster.leader()
        leader.client().set("key", "value")
        self.assertEqual(roles(cluster)[3], "witness")
        for command in "READONLY", "PING", "INFO":
            self.assertTrue(witness.execute_command(command))
        for command in "GET key", "SET key 1", "SCAN 0", "DBSIZE", "SUBSCRIBE news", "EVENTUAL INCR n", "COTERIE BACKUP SNAPSHOT", "CLUSTER COUNTKEYSINSLOT 1":
            with self.assertRaisesRegex(redis.ResponseError, "is a witness", msg=command):
                witness.execute_command(*command.split())
        self.assertEqual(witness.info("replication")["role"], "slave")
        self.assertEqual(get(cluster[3], "/readyz")[0], 503)
        self.assertNotIn(str(cluster[3].resp_port), str(leader.client().execute_command("CLUSTER", "SLOTS")))
        self.assertRaises(redis.ResponseError, leader.client().execute_command, "COTERIE", "TRANSFER", 3)
        self.assertEqual(coterie("status", "--url", leader.url()).returncode, 0)
        leader.kill()
        self.assertEqual(cluster.leader().client().getset("key", "next"), "value")
        self.assertEqual(cluster[3].status()["keys"], 0)
        self.assertEqual((status := cluster[3].status())["applied"], status["commit"])

    @long_test
    def test_it_passes_on_the_only_surviving_copy_and_then_drops_it(self):
        cluster = self.cluster(witness=3)
        cluster[2].kill()
        cluster.leader().client().set("first", "kept")
        self.outgrow_the_log(cluster[1])
        cluster[1].client().set("last", "kept")
        for node in cluster[1], cluster[3]:
            node.kill()
        cluster[1].wipe()
        self.assertGreater(log_megabytes(cluster[3]), 80)
        cluster[3].start()
        cluster.wait_ready([cluster[2].start()])
        self.assertEqual(cluster[2].client().mget("first", "large:0", "last"), ["kept", LARGE, "kept"])
        cluster.wait_joined(cluster[1].start())
        cluster.wait_same_state([cluster[1], cluster[2]])
        wait_until(lambda: log_megabytes(cluster[3]) <= 64, "the witness to shorten its log")

    @long_test
    def test_it_joins_without_a_copy_of_the_data_and_is_replaced(self):
        cluster = self.cluster(2)
        self.outgrow_the_log(cluster.leader())
        witness = cluster.join(flags=["--witness"])
        self.assertIn("installed", witness.log_text())
        self.assertLess(sum(path.stat().st_size for path in witness.data.glob("*.snap")), 1000)
        successor = cluster.new_node(flags=["--witness"])
        self.assertIn("one witness at most", cluster.member("add", 4, successor.peer_address(), "--witness").stderr)
        successor.start()
        for _ in range(2):
            cluster.member("replace", 3, 4, successor.peer_address(), code=0)
        cluster.wait_removed(witness)
        self.assertEqual(roles(cluster)[4], "witness")
        cluster.remove(cluster[2])
        self.assertIn("last voter with data", cluster.member("remove", 1).stderr)

    @long_test
    def test_it_returns_with_its_usual_flags_after_a_recovery(self):
        cluster = self.cluster(witness=3)
        cluster[1].client().set("key", "kept")
        for node in cluster.nodes:
            node.terminate()
        cluster[2].wipe()
        cluster[3].wipe()
        self.coterie("recover", "--data", cluster[1].data, "--accept-loss")
        cluster[1].start()
        cluster[3].start()
        cluster[1].wait_logged("node 3 waits to be added as a witness: a witness needs two voters")
        cluster[2].start()
        wait_until(lambda: [member["voter"] for member in cluster[2].status()["members"]] == [True] * 3, "all nodes to vote")
        cluster.wait_joined(cluster[3])
        self.assertEqual((roles(cluster)[3], cluster[1].log_text().count("waits to be added")), ("witness", 1))
        cluster[1].kill()
        self.assertEqual(cluster.leader().client().getset("key", "next"), "kept")

    def test_a_backup_that_names_it_reads_from_another_node(self):
        cluster = self.cluster(witness=3)
        cluster[1].client().set("key", "kept")
        for words in ["--to"], ["--to"], ["verify", "--from"]:
            done = coterie("backup", *words, cluster.directory / "backup", "--url", cluster[3].url(), code=0)
        self.assertIn("keys: 1,", done.stdout)

    def test_it_has_the_users_and_can_be_drained(self):
        cluster = self.cluster(witness=3)
        for words in ["drain", 3], ["drain", 3, "--undo"]:
            self.coterie(*words, "--url", cluster[1].url())
        admin = cluster[1].client()
        admin.execute_command("ACL", "SETUSER", "operator", "on", ">secret", "+@all", "~*")
        admin.execute_command("ACL", "SETUSER", "default", "off")
        cluster.client_options = {"username": "operator", "password": "secret"}
        wait_until(lambda: "off" in cluster[3].client().acl_list()[0].split(), "the witness to get the users")
        cluster.wait_ready([cluster[3].restart()])
        self.assertRaises(redis.AuthenticationError, cluster[3].client(username=None, password=None).execute_command, "COTERIE", "MEMBER", "REMOVE", 1)
        self.assertRaisesRegex(redis.RedisError, "invalid username-password", cluster[3].client(password="wrong").ping)

    @long_test
    def test_a_wrong_flag_is_named(self):
        cluster = self.cluster(witness=3)
        for node, flags, advice in (cluster[2], ["--witness"], "leave out --witness"), (cluster[3], [], "with --witness"):
            node.terminate()
            right, node.flags = node.flags, flags
            self.assertNotEqual(node.start().wait_exit(), 0)
            self.assertIn(advice, node.log_text())
            if node is cluster[3]:
                self.assertIn("directory of a witness", coterie("recover", "--data", node.data).stderr)
            node.wipe()
            node.start()
            wait_until(lambda: f"node {node.number} has the place of" in cluster.leader().log_text(), "the leader to say why it refuses the node")
            node.kill()
            node.flags = right
            cluster.wait_joined(node.start())
        self.assertEqual(roles(cluster)[3], "witness")
