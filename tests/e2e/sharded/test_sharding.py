"""An operator shards a cluster of real processes and changes its groups, while clients write (docs/operate/sharding.md)."""

import json

import redis
from harness import BINARY, PATIENCE_S, Background, ClusterTest, UpTest, long_test, run_program, wait_until


class Sharding(ClusterTest):
    def shard(self, cluster, *words, code=0):
        done = cluster.shard(*words, at=self.entry, code=code)
        return done.stdout + done.stderr

    def write(self, stop):
        client = self.entry.client(socket_timeout=PATIENCE_S)
        while not stop.wait(0.01):
            self.assertEqual(client.incr(f"key:{self.written}"), 1)
            self.written += 1

    @long_test
    def test_groups_and_nodes_come_and_go_under_load(self):
        cluster = self.cluster(4, ["--fsync", "never"], shards=2)
        self.entry, self.written = cluster[4], 200
        self.entry.client().mset({f"key:{i}": 1 for i in range(self.written)})
        ballast = {f"ballast:{i}": "x" * 2000 for i in range(200)}  # at the limited rate it takes minutes to move
        self.entry.client().mset(ballast)
        cluster.make_leader(cluster[1])
        with Background(self.write):
            self.assertIn("would add group 4", self.shard(cluster, "add", "--dry-run"))
            self.shard(cluster, "pin", "billing", 3)
            self.shard(cluster, "add", "--no-wait", "--rate", "1kb")
            self.assertIn("no further group", self.shard(cluster, "add", "--no-wait"))
            cluster[1].kill()
            self.shard(cluster, "set", "--rate", "0", "--no-wait")
            cluster[1].start()
            cluster.wait_ready()
            self.assertEqual([group["slot_count"] for group in cluster.wait_settled()["groups"]], [5461, 5462, 5461])

            self.assertIn("'billing' is pinned", self.shard(cluster, "remove", 3, code=1))
            self.assertIn("needs 5 nodes", self.shard(cluster, "set", 3, "--copies", 5, code=1))
            self.assertIn("from 0 to 16383", self.shard(cluster, "move", "20000", 3, code=64))
            self.assertIn("--zones is empty", self.shard(cluster, "add", "--zones", "", code=64))
            self.shard(cluster, "remove", 2)
            cluster.remove(cluster[2], at=self.entry)
            self.assertIn("needs 3 nodes", cluster.member("remove", 3, at=self.entry).stderr)
        groups = cluster.wait_settled()["groups"]
        self.assertEqual([sorted(group["members"]) for group in groups], [[1, 3, 4]] * 2)
        client = cluster[1].client()
        self.assertEqual(client.mget(f"key:{i}" for i in range(self.written)), ["1"] * self.written)
        self.assertEqual(client.dbsize(), self.written + len(ballast))

    @long_test
    def test_all_nodes_restart_from_snapshots_taken_after_many_transactions(self):
        cluster = self.cluster(3, shards=2)
        load = ["redis-benchmark", "-h", "127.0.0.1", "-p", str(cluster[1].resp_port), "-t", "set", "-n", "40000", "-P", "16", "-r", "1000000000"]
        run_program(*load, code=0)
        keys = cluster[1].client(socket_timeout=PATIENCE_S).dbsize()
        self.assertGreater(keys, 39_000)
        for node in cluster.nodes:
            node.client(socket_timeout=PATIENCE_S).save()
        cluster.restart()
        self.assertEqual(cluster[2].client(socket_timeout=PATIENCE_S).dbsize(), keys)
        for node in cluster.nodes:
            self.assertNotIn("malformed", node.log_text())

    @long_test
    def test_a_node_that_stays_down_is_replaced(self):
        cluster = self.cluster(4, ["--fsync", "never"], shards=1)
        victim = cluster[cluster[1].shard_list()["groups"][0]["nodes"][0]]
        self.entry = next(node for node in cluster.nodes if node is not victim)
        self.entry.client().set("key", "kept")
        self.shard(cluster, "set", "--replace-after", "1s")
        victim.kill()
        others = [node.number for node in cluster.nodes if node is not victim]
        wait_until(lambda: sorted(self.entry.shard_list()["groups"][0]["members"]) == others, "the spare node to take over")
        self.assertEqual(self.entry.client().get("key"), "kept")

    def test_a_drain_minds_the_majority_of_each_group(self):
        cluster = self.cluster(3, ["--fsync", "never"])
        self.entry = cluster[3]
        self.shard(cluster, "add", "--copies", 1)
        holder = str(self.entry.shard_list()["groups"][0]["members"][0])
        drain = run_program(BINARY, "drain", holder, "--grace", "0s", "--url", self.entry.url(), code=1)
        self.assertIn("these groups have no majority: 2.", drain.stdout)


class Up(UpTest):
    def test_up_shards_a_cluster_once(self):
        for run in 1, 2:
            self.up("--shards 2")
            listed = json.loads(self.typed("shard list --json", code=0).stdout)
            self.assertEqual([(group["id"], group["slots"]) for group in listed["groups"]], [(2, "0-8191"), (3, "8192-16383")])
            self.assertEqual(redis.Redis(port=self.port + run, socket_timeout=PATIENCE_S).incr("runs"), run)
            self.coterie("down")
