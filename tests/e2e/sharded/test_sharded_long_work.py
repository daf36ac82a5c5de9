"""Long work causes no election and no error in a sharded cluster either (docs/develop/across-groups.md)."""

import contextlib

from harness import LONGER_THAN_SILENCE_S, Background, ClusterTest
from replication.test_long_work import asking, loops_for, patient, runs_for, slow_reads

SCRIPT = "local n = 0 for i = 1, 2000000 * ARGV[1] do n = n + 1 end redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])"


def asking_across_groups(node):
    def work(stop):
        client, keys = patient(node), [f"{{{tag}}}{node.number}" for tag in "ab"]
        while not stop.wait(0.05):
            client.mset(dict.fromkeys(keys, "1"))
            assert client.mget(keys) == ["1", "1"]
            assert client.eval(SCRIPT, 2, *keys, 0) == 2
            client.get("{a}first")  # waits for the long script's lock

    return work


class ShardedLongWork(ClusterTest):
    def test_long_work_disturbs_nobody(self):
        cluster = self.cluster(flags=["--request-timeout", "2s"], shards=2)
        for node in cluster.nodes:
            patient(node).config_set("busy-reply-threshold", 0)
        client = patient(cluster[3])
        loops, reads = loops_for(cluster[3], LONGER_THAN_SILENCE_S), client.pipeline(transaction=False)
        for command in slow_reads(cluster[3], LONGER_THAN_SILENCE_S):
            reads.execute_command(*command)

        def disturbances():
            return [(n.status()["term"], n.log_text().count("lost the connection"), n.log_text().count("has no majority")) for n in cluster.nodes]

        before = disturbances()
        with contextlib.ExitStack() as others:
            for node in cluster.nodes:
                others.enter_context(Background(asking(node, "small")))
                others.enter_context(Background(asking_across_groups(node)))
            self.assertEqual(client.eval(SCRIPT, 2, "{a}first", "{b}second", loops), 1)  # at the client's node
            self.assertEqual(client.eval(SCRIPT, 2, "{b}first", "{b}second", loops), 2)  # in one group
            reads.execute()
        self.assertEqual(disturbances(), before)

    def test_requests_wait_for_a_script_of_many_round_trips(self):
        cluster = self.cluster(4, ["--request-timeout", "2s", "--fsync", "never"], shards=1)
        holders = cluster[1].shard_list()["groups"][0]["nodes"]
        outsider = next(node for node in cluster.nodes if node.number not in holders)
        patient(outsider).mset({f"user:{i}": 1 for i in range(200)})
        scans = "for i = 1, ARGV[1] do local at = '0' repeat at = redis.call('SCAN', at, 'COUNT', 1)[1] until at == '0' end return 1"
        count = runs_for(outsider, 5, ("EVAL", scans, 0, 1))
        with Background(asking(cluster[holders[0]], "small")), Background(asking(outsider, "small")):
            self.assertEqual(patient(outsider).eval(scans, 0, count), 1)


class ShardedScripts(ClusterTest):
    def test_nodes_with_and_without_a_replica_serve_scripts_and_transactions(self):
        cluster = self.cluster(4, ["--fsync", "never"], shards=2)
        patient(cluster[1]).rpush("{a}jobs", *range(800), "x" * 2_000_000)
        drain = "local job for i = 1, 200 do job = redis.call('LPOP', KEYS[1]) redis.call('RPUSH', KEYS[2], job) end return job"
        for node in cluster.nodes:
            client = patient(node)
            self.assertEqual(client.eval(drain, 2, "{a}jobs", "{b}ready"), str(200 * node.number - 1))
            slot, multi = client.execute_command("CLUSTER", "KEYSLOT", "fresh"), client.pipeline()
            multi.set("fresh", 1)
            for command in (("OBJECT", "IDLETIME", "fresh"), ("OBJECT", "FREQ", "missing")):
                multi.execute_command(*command, infotype="")
            multi.execute_command("CLUSTER", "COUNTKEYSINSLOT", slot).execute_command("CLUSTER", "GETKEYSINSLOT", slot, 5)
            _, idle, *others = multi.execute()
            self.assertIsInstance(idle, int)
            self.assertEqual(others, [None, 1, ["fresh"]])
            client.delete("fresh")
            self.assertEqual(client.pipeline().execute_command("CLUSTER", "COUNTKEYSINSLOT", slot).execute(), [0])
