"""The features that change the cluster beneath the data: upgrades, members, a witness and shards."""

import collections

import redis
from feature import Feature
from harness import BINARY, wait_until
from test_upgrade import RELEASE_LEVEL, released_program


class Upgrade(Feature):
    def __init__(self, stage):
        super().__init__(stage)
        stage.cluster.binary = released_program()
        self.held_at = RELEASE_LEVEL

    def set_up(self):
        """begins with version 0.5, upgrades two nodes, and lets the third lead"""
        self.stage.cluster.binary = BINARY
        self.stage.restart_in_turn(self.stage.nodes[:2])
        self.stage.cluster.make_leader(self.stage.nodes[2])
        self.newest = self.stage.nodes[0].status()["feature_level_known"]

    def exercise(self):
        """finishes the upgrade, and lets the feature level rise"""
        self.held_at = 0
        for node in self.stage.members:
            if not self._is_upgraded(node):
                self.stage.restart_in_turn([node])
            node.client().config_set("feature-level-max", 0)
        self.check()

    def check(self):
        """each upgraded node is at the expected level, and no node has got a message that it cannot read"""
        for node in self.stage.members:
            self.test.assertNotIn("malformed", node.log_text())
        level = self.held_at or self.newest
        for node in filter(self._is_upgraded, self.stage.members):
            wait_until(lambda: node.status()["feature_level"] == level, f"node {node.number} to be at level {level}")

    def node_flags(self, node):
        return ["--feature-level-max", self.held_at] if self.held_at else []

    def _is_upgraded(self, node):
        return node.process.args[0] == BINARY


class Members(Feature):
    def set_up(self):
        """replaces the oldest node"""
        self._replace_oldest()

    def exercise(self):
        """replaces the next one with a node that starts from a snapshot, and lets that node lead"""
        self._fill_log(9 << 20)  # more than a node keeps of its log

        def compacted():
            self._fill_log(1)
            return all(node.client().save() and node.status()["first"] > 1 for node in self.stage.nodes)

        wait_until(compacted, "the first entries to leave the logs", step_s=0.2)
        node = self._replace_oldest()
        self.test.assertRegex(node.log_text(), "snapshot .* installed")
        self.stage.cluster.make_leader(node)

    def check(self):
        """each node knows the same three voters"""
        expected = [(node.number, True) for node in self.stage.members]
        for node in self.stage.members:
            wait_until(lambda: [(member["id"], member["voter"]) for member in node.status()["members"]] == expected, f"node {node.number} to know the voters")

    def _fill_log(self, size):
        """The command changes nothing. With shards it goes to the control group, whose log the status describes."""
        self.test.assertRaisesRegex(redis.ResponseError, "not found", self.stage.admin().execute_command, "FUNCTION", "DELETE", "x" * size)

    def _replace_oldest(self):
        return self.stage.replace(self.stage.nodes[0], self.stage.cluster.new_node())


class Witness(Feature):
    def __init__(self, stage):
        super().__init__(stage)
        self.number_in = collections.defaultdict(lambda: 3)  # by cluster; a restored one begins with its third node as the witness

    def set_up(self):
        """replaces a node with a witness"""
        stage = self.stage
        for group in self._groups():
            stage.coterie("shard", "set", group["id"], "--copies", 2, *stage.access())
        old, new = stage.nodes[-1], stage.cluster.new_node()
        self.number_in[new.cluster] = new.number
        stage.replace(old, new, "--witness")

    def exercise(self):
        """kills the other two nodes in turn, so that the witness must pass the newest writes on"""
        stage = self.stage
        ahead, behind = stage.nodes[:2]
        self._wait_for_votes()
        behind.kill()
        stage.order(stage.app(ahead), 10)
        ahead.kill()
        stage.cluster.wait_ready([stage.start(behind)])
        stage.check_acknowledged(stage.app(behind))
        stage.cluster.wait_ready([stage.start(ahead)])

    def check(self):
        """the witness follows the log, votes in every group, holds no keys, and refuses reads"""
        self._wait_for_votes()
        node, commit = self._node(), self.stage.cluster.leader().status()["commit"]
        wait_until(lambda: node.status()["commit"] >= commit, "the witness to have the newest entries")
        self.test.assertEqual(node.status("DIGEST").get("group_digests"), None)
        if not self._groups():  # with shards, each node reports the keys of the whole cluster
            self.test.assertEqual(node.status()["keys"], 0)
        self.test.assertRaisesRegex(redis.ResponseError, "is a witness", node.client().get, "shop:x")

    def node_flags(self, node):
        return ["--witness"] if node.number == self.number_in[node.cluster] else []

    def _groups(self):
        return self.stage.cluster.wait_settled()["groups"] if self.stage.admin().info("sharding") else []

    def _wait_for_votes(self):
        wait_until(lambda: all(group.get("witness") == self._node().number for group in self._groups()), "the witness to vote in every group", step_s=0.1)

    def _node(self):
        return self.stage.cluster[self.number_in[self.stage.cluster]]


class Shards(Feature):
    def set_up(self):
        """spreads the keys over two groups"""
        self._shard("add", 2)

    def exercise(self):
        """adds a group, and removes the oldest"""
        oldest = self.stage.cluster.wait_settled()["groups"][0]["id"]
        self._shard("add", 1)
        self._shard("remove", oldest)

    def check(self):
        """both groups are on all nodes with data, and together hold each key once"""
        numbers, client = [node.number for node in self.stage.nodes], self.stage.admin()
        self.test.assertEqual([(group["slot_count"], sorted(group["members"])) for group in self.stage.cluster.wait_settled()["groups"]], [(8192, numbers)] * 2)
        count, keys = client.pipeline().dbsize().keys().execute()
        self.test.assertEqual((len(keys), len(set(keys))), (count, count))

    def _shard(self, *words):
        self.stage.coterie("shard", *words, *self.stage.access())
