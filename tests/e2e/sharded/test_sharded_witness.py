"""A witness votes in the data groups that have an even number of copies (docs/operate/witness.md#with-shards)."""

import json
import shlex

import redis
from harness import Background, Cluster, ClusterTest, Node, coterie, get, long_test, metrics, wait_until
from sharded.numbered_writes import NumberedWrites


def voters(listed: dict) -> list[tuple[int, int | None]]:
    """Of each group: how many members have data, and its witness."""
    return [(len(group["members"]), group.get("witness")) for group in listed["groups"]]


class ShardedWitness(ClusterTest):
    def sharded(self) -> Cluster:
        cluster = self.cluster(witness=3)
        cluster.shard("add", 2, code=0)
        groups = json.loads(cluster.shard("list", "--json", code=0).stdout)["groups"]
        self.assertEqual([(one["copies"], sorted(one["nodes"]), sorted(one["members"]), one.get("witness")) for one in groups], [(2, [1, 2], [1, 2], 3)] * 2)
        return cluster

    def wait_for_voters(self, cluster: Cluster, *expected: tuple[int, int | None]) -> None:
        wait_until(lambda: voters(cluster.wait_settled()) == list(expected), f"the voters {expected}", step_s=0.2)

    def do_without(self, node: Node, writes: NumberedWrites) -> None:
        node.kill()
        writes.let_pass()
        node.cluster.wait_ready([node.start()])

    def test_each_node_dies_in_turn(self) -> None:
        cluster = self.sharded()
        writes = NumberedWrites(cluster.nodes[:2])
        with Background(writes.run):
            writes.let_pass()
            for number in 3, 1, 2:
                self.do_without(cluster[number], writes)
            # Only the witness's disk can give node 1 the newest writes.
            cluster[1].kill()
            writes.let_pass()
            cluster[2].kill()
            cluster[3].kill()
            cluster.wait_ready([cluster[1].start(), cluster[3].start()])
            writes.let_pass()
        writes.check(self, cluster[1])
        cluster.wait_ready([cluster[2].start()]).wait_same_state(cluster.nodes[:2])
        self.assertEqual([metrics(node)["shard_node_data_bytes"] > 0 for node in cluster.nodes], [True, True, False])
        self.assertRaisesRegex(redis.ResponseError, "is a witness", cluster[3].client().get, "key:1")

    @long_test
    def test_it_joins_shards_leaves_returns_and_loses_its_disk(self) -> None:
        cluster = self.cluster(2, shards=2)
        writes = NumberedWrites(cluster.nodes[:2])
        with Background(writes.run):
            witness = cluster.join(flags=["--witness"])
            self.wait_for_voters(cluster, (2, 3), (2, 3))
            cluster.remove(witness)
            self.wait_for_voters(cluster, (2, None), (2, None))
            writes.let_pass()
            witness.wipe()
            witness.removed = False
            cluster.wait_joined(witness.start())
            self.wait_for_voters(cluster, (2, 3), (2, 3))
            self.do_without(cluster[1], writes)
            witness.kill()
            witness.wipe()
            promotions = [f"group {group}: node 3 has caught up" for group in (2, 3)]

            def logged(text: str) -> int:
                return sum(node.log_text().count(text) for node in cluster.nodes[:2])

            # The shard map still names the witness, although its new replicas do not vote yet.
            before = {text: logged(text) for text in promotions}
            cluster.wait_joined(witness.start())
            wait_until(lambda: all(logged(text) > before[text] for text in promotions), "the witness to vote in both groups")
            writes.let_pass()
            self.do_without(cluster[2], writes)
        writes.check(self, cluster[2])

    @long_test
    def test_it_votes_only_beside_an_even_number_of_copies(self) -> None:
        cluster = self.sharded()
        self.assertEqual(cluster.shard("set", 2, "--copies", 3).returncode, 1)
        cluster.wait_ready([cluster.new_node().start()])
        writes = NumberedWrites(cluster.nodes[:2])
        with Background(writes.run):
            wait_until(lambda: cluster.shard("set", 2, "--copies", 3).returncode == 0, "the new node to take a copy", step_s=0.5)
            self.wait_for_voters(cluster, (3, None), (2, 3))
            wait_until(lambda: not any(cluster[3].data.glob("g2-*.log")), "the witness to delete the group's log")
            cluster.shard("set", 2, "--copies", 2, code=0)
            self.wait_for_voters(cluster, (2, 3), (2, 3))
            self.do_without(cluster[cluster.wait_settled()["groups"][0]["leader"]], writes)
        writes.check(self, cluster[4])

    @long_test
    def test_it_must_stay_until_a_dead_node_is_replaced(self) -> None:
        cluster = self.sharded()
        writes = NumberedWrites([cluster[1]])
        cluster[2].kill()
        with Background(writes.run):
            writes.let_pass()
        successor = cluster.join()
        wait_until(lambda: [one["id"] for one in cluster[1].status()["members"] if one["voter"]] == [1, 3, 4], "the control group to do without node 2")
        self.assertIn("majority", cluster.member("remove", 3, "--timeout", "1s").stderr)
        cluster.member("replace", 2, 4, successor.peer_address(), code=0)
        wait_until(lambda: all(sorted(one["members"]) == [1, 4] for one in cluster.wait_settled()["groups"]), "the new copies", step_s=0.2)
        cluster[1].kill()
        writes.check(self, successor)

    def test_the_tools_find_it_healthy_and_miss_it(self) -> None:
        cluster = self.sharded()
        cluster[1].client().mset({"{a}": 1, "{b}": 2})

        def complaints() -> dict[str, dict]:
            findings = json.loads(coterie("doctor", "--json", "--digests", "--url", cluster[1].url()).stdout)["findings"]
            return {one["check"]: one for one in findings if one["severity"] != "ok"}

        for node in cluster[1], cluster[3]:
            wait_until(lambda: coterie("status", "--url", node.url()).returncode == 0, "a healthy status", step_s=0.2)
        self.assertEqual([get(cluster[3], page)[0] for page in ("/healthz", "/readyz", "/metrics", "/console.json")], [200, 503, 200, 200])
        self.assertEqual([one for one in complaints().values() if "group" in str(one) or "witness" in str(one)], [])
        cluster[3].kill()
        wait_until(lambda: coterie("status", "--url", cluster[1].url()).returncode == 1, "a degraded status", step_s=0.2)
        self.assertIn("majority", complaints())

    def test_a_backup_gives_a_cluster_with_a_witness_again(self) -> None:
        old, new = self.sharded(), self.cluster(start=False, witness=3)
        writes, place = NumberedWrites(old.nodes[:2]), old.directory / "backup"
        with Background(writes.run):
            writes.let_pass()
        self.coterie("backup", "--to", place, "--verify", "--url", old[3].url())
        report = json.loads(self.coterie("restore", "--from", place, "--data", new[1].data, "--json"))
        for node in new.start().nodes:
            new.wait_joined(node)
        for command in report["shard_with"]:
            new.shard(*shlex.split(command)[2:], code=0)
        self.wait_for_voters(new, (2, 3), (2, 3))
        new[1].kill()
        writes.check(self, new[2])
