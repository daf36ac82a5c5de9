"""Standbys, a control group without a majority, and the recovery of single groups (docs/operate/recovery.md)."""

import json
import re

from harness import ClusterTest, long_test, wait_until

KEYS = {f"key:{i}": str(i) for i in range(50)}


class Recovery(ClusterTest):
    def recover(self, node, *flags, code=0):
        return self.coterie("recover", "--data", node.data, *flags, code=code)

    def assert_whole(self, cluster):
        cluster.wait_ready().wait_settled()
        cluster.wait_same_state()
        for node in cluster.nodes:
            self.assertEqual(node.client().mget(KEYS), list(KEYS.values()))

    @long_test
    def test_keys_are_served_without_the_control_group_until_a_standby_recovers_it(self):
        cluster = self.cluster(3)
        cluster.join()
        self.assertEqual(cluster.shard("add", 4, "--copies", 1).returncode, 0)
        cluster[1].client().mset(KEYS)
        cluster[1].client().execute_command("ACL SETUSER clerk on >secret ~* +@all")

        def standbys():
            return [member for member in json.loads(cluster.member("list", "--json").stdout)["members"] if member["role"] == "standby"]

        (listed,) = wait_until(standbys, "a standby")
        self.assertFalse(listed["votes"])
        standby = cluster[listed["node"]]
        self.assertNotIn("does not vote", self.coterie("doctor", "--url", standby.url(), code=None))
        group = next(group["id"] for group in cluster.wait_settled()["groups"] if group["members"] == [standby.number])
        self.assertEqual(cluster.shard("pin", "here", group).returncode, 0)
        cluster.wait_same_state()
        lost = [node for node in cluster.nodes if node is not standby][:2]
        for node in lost:
            node.kill()
        self.assertEqual(standby.terminate(), 0)
        cluster.wait_ready([standby.start()])
        clerk = standby.client(username="clerk", password="secret")
        self.assertEqual(clerk.execute_command("ONCE clerk 1 INCR {here}"), 1)
        self.assertIn("server", clerk.execute_command("HELLO 2 AUTH clerk secret"))
        self.assertIsNone(standby.status()["leader"])

        standby.kill()
        self.recover(standby, "--group", 1, "--accept-loss")
        standby.start()
        for node in lost:
            self.recover(node, "--group", 1, "--give-up")
            node.start()
        self.assert_whole(cluster)
        self.assertEqual(lost[0].client(username="clerk", password="secret").get("{here}"), "1")

    @long_test
    def test_all_groups_go_on_after_a_crash_of_all_nodes_without_fsync(self):
        cluster = self.cluster(3, ["--fsync", "never"], shards=2)
        cluster[1].client().mset(KEYS)
        self.assertEqual(cluster[1].client().execute_command("WAITAOF 1 2 0"), [1, 2])
        cluster.kill_all()
        self.assertEqual(re.findall(r"(?m)^group (\d): node 1", self.recover(cluster[1])), ["1", "2", "3"])
        self.assertIn("name the groups", self.recover(cluster[1], "--accept-loss", code=65))
        for wrong in ["--group", "2,9"], ["--group", "2,"], ["--group", "all", "--skip-entry", 5], ["--group", 2, "--give-up"]:
            self.recover(cluster[1], *wrong, "--accept-loss", code=64)
        self.recover(cluster[1], "--group", "1,2", "--accept-loss")
        self.recover(cluster[2], "--group", 3, "--give-up")  # by mistake: its data are still there
        self.recover(cluster[2], "--group", 3, "--accept-loss")
        self.assert_whole(cluster.start())
        wait_until(lambda: "in 3 of 3 groups" in self.coterie("doctor", "--digests", "--url", cluster[1].url(), code=None), "equal digests")

    def test_a_group_without_a_copy_is_removed(self):
        cluster = self.cluster(1, shards=2)
        node = cluster[1]
        node.client().mset({"{a}": 1, "{b}": 2})
        self.assertEqual(node.client().execute_command("WAITAOF 0 0 0"), [1, 0])
        self.assertIn("has a leader", cluster.shard("remove", 2, "--accept-loss").stderr)
        self.assertEqual(node.terminate(), 0)
        for path in node.data.glob("g2-*"):
            path.unlink()
        cluster.wait_ready([node.start()])
        self.assertIn("drop group 2 and all its keys", self.coterie("shard", "remove", 2, "--accept-loss", "--url", node.url()))
        self.assertEqual(node.client().mget("{a}", "{b}"), ["1", None])
        self.assertEqual(node.client().execute_command("ONCE clerk 1 INCR {b}"), 1)
