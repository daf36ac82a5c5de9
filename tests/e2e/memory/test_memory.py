"""Nodes with little memory refuse what they cannot hold and go on serving; an entry that kills them anyway is named and can be skipped."""

import re
import resource

import redis

from harness import MIB, ClusterTest, coterie, long_test, wait_until

LAST_BIT_OF_32_MIB = 2**28 - 1


def setUpModule():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def is_oom(reply):
    return isinstance(reply, redis.ResponseError) and "command not allowed when used memory" in str(reply)


class Memory(ClusterTest):
    def limited(self, mebibytes, flags=()):
        """A node for each limit of address space; None: without one."""
        cluster = self.cluster(len(mebibytes), flags, start=False)
        for node, limit in zip(cluster.nodes, mebibytes):
            node.started_by = ["prlimit", f"--as={limit * MIB}"] if limit else []
        return cluster.start()

    def assert_survives_a_restart(self, cluster):
        self.assertTrue(all(node.alive() for node in cluster.nodes))
        cluster.restart().wait_same_state()

    @long_test
    def test_a_pipeline_or_transaction_of_large_bitmaps_is_refused_in_part(self):
        cluster = self.limited([768] * 3, ["--maxmemory", "100mb"])
        client = cluster[1].client()
        wait_until(lambda: client.config_get("maxmemory")["maxmemory"] != "0", "the setting to take effect")
        for transaction in (False, True):
            client.flushall()
            pipeline = client.pipeline(transaction=transaction)
            for i in range(32):
                pipeline.setbit(f"k{i}", LAST_BIT_OF_32_MIB, 1)
            replies = pipeline.execute(raise_on_error=False)
            executed = 4 if transaction else 3  # each takes 40 MiB, and a transaction may exceed the limit by a quarter
            self.assertEqual(replies[:executed], [0] * executed)
            self.assertTrue(all(map(is_oom, replies[executed:])), replies)
        self.assert_survives_a_restart(cluster)

    def test_a_reply_that_is_too_large_is_refused_in_the_log_and_outside(self):
        cluster = self.limited([768] * 3)
        client = cluster[1].client()
        client.sadd("s", "m" * MIB)
        done, refused = client.pipeline().set("a", 1).srandmember("s", -100_000).execute(raise_on_error=False)
        self.assertTrue(done)
        self.assertIn("the reply is too large", str(refused))
        self.assertRaisesRegex(redis.ResponseError, "the reply is too large", client.srandmember, "s", -100_000)
        self.assert_survives_a_restart(cluster)

    @long_test
    def test_without_maxmemory_the_smallest_node_sets_the_ceiling(self):
        cluster = self.limited([None, 300, 600])
        client = cluster[1].client()
        own = cluster[2].client().info("memory")["memory_ceiling_of_node"]
        wait_until(lambda: client.info("memory")["memory_ceiling"] == own, "the ceiling of node 2 to hold")
        refusal = None
        for batch in range(600):
            pipeline = client.pipeline(transaction=False)
            for i in range(100):
                pipeline.set(f"{batch}:{i}", "v" * 10_000)
            if refusal := next(filter(is_oom, pipeline.execute(raise_on_error=False)), None):
                break
            if client.info("memory")["memory_level"] == "nearly_full":
                cluster[1].wait_logged("memory is nearly full")
        self.assertIn("memory ceiling", str(refusal))
        self.assertIn("memory is nearly full", cluster[1].log_text())
        wait_until(lambda: client.info("memory")["memory_level"] == "full", "the node to report it")  # it hears of other groups a little later
        self.assert_survives_a_restart(cluster)

        client = cluster[2].client()
        self.assertEqual(len(client.get("0:0")), 10_000)
        self.assertEqual(client.delete(*[f"0:{i}" for i in range(100)]), 100)
        self.assertTrue(client.set("again", 1))

        cluster[2].terminate()
        cluster[2].started_by = []
        cluster[2].start()
        wait_until(lambda: cluster[1].client().info("memory")["memory_ceiling"] > own, "the ceiling to rise")

    def test_a_limit_can_be_given(self):
        node = self.cluster(1, ["--memory-limit", "1gb"])[1]
        self.assertEqual(node.client().info("memory")["memory_limit_of_node"], 1 << 30)

    def test_scripts_run_under_a_limit_of_the_data_segment(self):
        cluster = self.cluster(1, started_by=["prlimit", f"--data={250_000 * 1024}"])
        self.assertEqual(cluster[1].client().eval("return 1", 0), 1)

    def test_a_node_does_not_start_without_the_memory_for_scripts(self):
        node = self.cluster(1, ["--memory-limit", "16gb"], start=False, started_by=["prlimit", f"--data={200 * MIB}"])[1]
        self.assert_exits(node.start(), 78, "out of memory")

    def test_a_small_ulimit_leaves_room_for_what_the_program_reserves(self):
        for limit in (f"--data={64 * MIB}", f"--as={120 * MIB}"):
            with self.subTest(limit):
                cluster = self.cluster(1, started_by=["prlimit", "--core=0", limit])
                client = cluster[1].client()
                with self.assertRaisesRegex(redis.ResponseError, "command not allowed when used memory"):
                    for number in range(1_000):
                        client.mset({f"{number}:{i}": "x" * 1_000 for i in range(100)})
                client.save()
                self.assert_survives_a_restart(cluster)

    def test_a_node_does_not_start_without_room_for_data(self):
        node = self.cluster(1, start=False, started_by=["prlimit", f"--data={48 * MIB}"])[1]
        self.assert_exits(node.start(), 78, "leave no room for data")

    def killed_by_an_entry(self, limit, is_encrypted=False):
        """A cluster whose only node was told that it has more memory than it has."""
        cluster = self.cluster(1, ["--memory-limit", "1gb", *(self.encryption_flags() if is_encrypted else [])], started_by=["prlimit", limit])
        node = cluster[1]
        pipeline = node.client().pipeline()
        for i in range(14):
            pipeline.setbit(f"k{i}", LAST_BIT_OF_32_MIB, 1)
        self.assertRaises(redis.RedisError, pipeline.execute)
        node.wait_exit()
        return cluster

    def test_a_node_that_an_entry_has_killed_borrows_memory_at_its_next_start(self):
        for is_encrypted in False, True:
            cluster = self.killed_by_an_entry(f"--data={250 * MIB}", is_encrypted)
            for _ in range(2):  # the entry is still in the log
                self.assertEqual(cluster.start()[1].client().getbit("k13", LAST_BIT_OF_32_MIB), 1)
                with open(f"/proc/{cluster[1].process.pid}/maps") as maps:
                    self.assertEqual(f"{cluster[1].data}/#" in maps.read(), not is_encrypted)
                cluster[1].kill()

    def test_a_node_that_can_borrow_no_memory_says_what_to_do(self):
        cluster = self.killed_by_an_entry(f"--as={450 * MIB}")
        node = cluster[1]
        self.assertEqual(node.start().wait_exit(), 78)
        self.assertRegex(node.log_text(), r"entry \d+ needs more than .*ulimit -v.* Start the node with a higher limit")
        limit, node.started_by = node.started_by, []
        client = cluster.start()[1].client()
        self.assertEqual(client.delete(*[f"k{i}" for i in range(13)]), 13)
        client.save()
        node.kill()
        node.started_by = limit
        self.assertEqual(cluster.start()[1].client().keys(), ["k13"])

    @long_test
    def test_an_entry_that_kills_every_node_is_named_and_can_be_skipped(self):
        # They are told that they have more memory than they have.
        cluster = self.limited([700] * 3, ["--memory-limit", "64gb"])
        client = cluster[1].client()
        client.set("before", 1)
        pipeline = client.pipeline()
        for i in range(32):
            pipeline.setbit(f"k{i}", LAST_BIT_OF_32_MIB, 1)
        self.assertRaises(redis.RedisError, pipeline.execute)

        def named():
            for node in cluster.nodes:
                if not node.alive():
                    node.wait_exit()
                    node.start()
            found = [(node, re.search(r"died \d+ times while it applied entry (\d+) \(command EXEC\)", node.log_text())) for node in cluster.nodes]
            return next(((node, match[1]) for node, match in found if match), None)

        survivor, index = wait_until(named, "a node to name the entry")
        self.assertIn("out of memory", survivor.log_text())
        cluster.kill_all()

        def recover(*flags):
            return coterie("recover", "--data", survivor.data, *flags)

        self.assertIn("is not in this node's log", recover("--skip-entry", "999999", "--accept-loss").stderr)
        self.assertIn("1 EXEC", recover("--skip-entry", index).stdout)
        self.assertEqual(recover("--skip-entry", index, "--accept-loss").returncode, 0)
        for node in cluster.nodes:
            if node is not survivor:
                node.wipe()
        cluster.start().wait_same_state()
        self.assertEqual(cluster[1].client().keys(), ["before"])
