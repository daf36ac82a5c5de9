"""Nodes that hold more data than their memory. A ulimit enforces that memory."""

import contextlib
import random
import secrets
import subprocess

import redis

from harness import BINARY, MIB, PATIENCE_S, SANITIZER, ClusterTest, as_dict, coterie, long_test, run_program, wait_until

LIMITED = ["prlimit", f"--data={160 * MIB}"]
TIERING = ["--tiering", "yes"]
ALL_COLD = [*TIERING, "--tiering-cache", "0"]
MANY = 14_000  # values of 16 KB: well above that memory


def value(number, size=16_000):
    return random.Random(number).randbytes(size)


def figure(node, name):
    return node.client().info("tiering").get("tiering_" + name, 0)


def fill(node, keys, size=16_000):
    pipeline = node.client().pipeline(transaction=False)
    for key in keys:
        pipeline.set(key, value(key, size))
        if len(pipeline) == 100:
            pipeline.execute()
    pipeline.execute()


def damage(node, content):
    with open(next(path for path in node.data.glob("*.values") if content in path.read_bytes()), "r+b") as file:
        file.seek(file.read().index(content) + 10)
        file.write(b"damage")


def restore_and_join(test, backup):
    """Restores a node with little memory, and lets another such node join it. Returns their cluster and the second node."""
    new = test.cluster(1, TIERING, start=False, started_by=LIMITED, joinable=True)
    test.coterie("restore", "--from", backup, "--data", new[1].data)
    new.start()[1].client().save()
    second = new.new_node()
    second.started_by = LIMITED
    return new, new.wait_joined(second.start())


class TieringTest(ClusterTest):
    def tiered(self, count, flags=TIERING, started_by=(), shards=0):
        cluster = self.cluster(count, flags, shards=shards, started_by=started_by)
        wait_until(lambda: figure(cluster[1], "in_force"), "tiering to be in force")
        return cluster

    def coterie(self, *words):
        limit = [] if SANITIZER else LIMITED  # a sanitizer needs an unlimited address space
        run_program(*limit, BINARY, *words, code=0)


class Tiering(TieringTest):
    def expect(self, node, keys, size=16_000):
        client = node.client(decode_responses=False)
        self.assertEqual([key for key in keys if client.get(key) != value(key, size)], [])

    @long_test
    def test_more_than_memory_through_a_kill_a_backup_and_a_new_node(self):
        old = self.tiered(1, started_by=LIMITED)
        fill(old[1], range(MANY))
        old.restart()
        self.expect(old[1], range(0, MANY, 37))
        self.coterie("backup", "--url", old[1].url(), "--to", old.directory / "backup")
        self.assertLess(figure(old[1], "blocking_reads"), MANY / 100)
        new, second = restore_and_join(self, old.directory / "backup")
        self.expect(second, range(0, MANY, 41))
        new.wait_same_state()

    @long_test
    def test_a_stream_longer_than_memory(self):
        cluster = self.tiered(1, started_by=LIMITED)
        client = cluster[1].client(decode_responses=False)
        for first in range(1, MANY, 100):
            pipeline = client.pipeline(transaction=False)
            for number in range(first, first + 100):
                pipeline.xadd("events", {"data": value(number)}, id=number)
            pipeline.execute()
        client.xgroup_create("events", "readers", 5000)
        cluster.restart()
        client = cluster[1].client(decode_responses=False)
        self.assertEqual([fields[b"data"] for _, fields in client.xrange("events", 70, 90)], [value(n) for n in range(70, 91)])
        self.assertEqual(client.xreadgroup("readers", "one", {"events": ">"}, 3)[0][1][2], (b"5003-0", {b"data": value(5003)}))
        self.assertEqual(figure(cluster[1], "blocking_reads"), 0)
        client.execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 2)
        cluster.wait_settled()
        self.assertEqual(client.xrange("events", 9000, 9000)[0][1], {b"data": value(9000)})
        client.xtrim("events", 100, approximate=False)
        wait_until(lambda: client.set("a", 1) and client.save() and figure(cluster[1], "file_bytes") < 16 * MIB, "the space to come back")

    @long_test
    def test_more_than_memory_is_sharded(self):
        cluster = self.tiered(1, started_by=LIMITED)
        fill(cluster[1], range(MANY))
        cluster[1].client().execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 2)
        cluster.wait_settled()
        self.assertLess(figure(cluster[1], "blocking_reads"), MANY / 4)
        fill(cluster[1], range(MANY, MANY + 100))
        cluster.restart()
        keys = range(0, MANY + 100, 101)
        self.assertTrue(cluster[1].client(decode_responses=False).mget(keys) == [value(key) for key in keys])
        self.coterie("backup", "--url", cluster[1].url(), "--to", cluster.directory / "backup")
        self.coterie("restore", "--from", cluster.directory / "backup", "--data", cluster.directory / "restored")

    def test_maxmemory_counts_cold_values_too(self):
        node = self.tiered(1, [*ALL_COLD, "--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru"])[1]
        fill(node, range(2000))
        wait_until(lambda: node.client().info("memory")["mem_counted_for_evict"] <= 8 * MIB, "keys to be evicted")
        self.assertEqual(figure(node, "reads"), 0)
        self.assertAlmostEqual(node.client().dbsize(), 450, delta=70)
        self.expect(node, map(int, node.client().keys()))

    def without_blocking(self, node, work):
        node.client().save()  # so that every value is cold
        reads, blocking = figure(node, "reads"), figure(node, "blocking_reads")
        result = work()
        self.assertGreater(figure(node, "reads"), reads)
        self.assertEqual(figure(node, "blocking_reads"), blocking)
        return result

    @long_test
    def test_values_that_a_request_does_not_name_are_fetched_in_the_background(self):
        for shards in 0, 2:
            cluster = self.tiered(1, ALL_COLD, shards=shards)
            node, client = cluster[1], cluster[1].client(decode_responses=False)
            client.execute_command("FEED", "CREATE", "changes", "PREFIX", "1")
            start = as_dict(client.execute_command("FEED", "INFO", "changes"))[b"position"]
            fill(node, range(400), 2000)
            wait_until(lambda: client.xlen("changes") == 111, "the feed to have all changes")
            client.rpush("{s}", 1, 2)
            client.mset({"{s}1": "one", "{s}2": "two"})
            client.save()
            view = as_dict(client.execute_command("VIEW", "OPEN"))[b"id"]
            script = "for i = 2, #KEYS do redis.call('append', KEYS[1], redis.call('get', KEYS[i])) end return 1"
            for words in (["FEED", "READ", "changes", start], ["VIEW", "SCAN", view, 0], ["VIEW", "GET", view, 7, 0], ["OBJECT ENCODING", 7],
                          ["SORT_RO", "{s}", "GET", "{s}*"], ["SORT", "{s}", "GET", "{s}*", "STORE", "{s}out"], ["EVAL", script, 6, *range(2, 8)],
                          ["EXPIRE", 1, 1000]):
                with self.subTest(words[:2], shards=shards):
                    self.assertTrue(self.without_blocking(node, lambda: client.execute_command(*words)))
            file = cluster.directory / "dump.rdb"
            export = ["redis-cli", "-h", "127.0.0.1", "-p", str(node.resp_port), "--rdb", file]
            for _ in range(2):
                self.without_blocking(node, lambda: subprocess.run(export, capture_output=True, check=True, timeout=PATIENCE_S))
                exported = file.read_bytes()
                self.assertEqual([key for key in range(400) if value(key, 2000) not in exported], [])

    def test_a_single_node_gets_past_a_write_to_a_damaged_value(self):
        cluster = self.tiered(1, ALL_COLD)
        node = cluster[1]
        fill(node, range(50), 5000)
        node.client().save()
        damage(node, value(7, 5000))
        with self.assertRaisesRegex(redis.ResponseError, "damaged"):
            node.client().append(7, "more")
        with self.assertRaisesRegex(redis.ResponseError, "damaged"):
            node.client().get(7)
        fill(node, [7], 4000)
        self.expect(node, [7], 4000)
        self.expect(node, range(8, 50), 5000)

    def test_a_single_node_starts_although_its_log_needs_a_damaged_value(self):
        for shards in 0, 1:
            cluster = self.tiered(1, ALL_COLD, shards=shards)
            node = cluster[1]
            fill(node, range(20), 5000)
            node.client().save()
            tried = figure(node, "tried_entries")
            for _ in range(20):
                node.client().pipeline().incr("{7}count").append(7, "more").execute()
            self.assertLess(figure(node, "tried_entries") - tried, 10)
            node.kill()
            damage(node, value(7, 5000))
            if shards:
                self.assertNotEqual(node.start().wait_exit(), 0)
                self.assertIn("--tiering-accept-loss", node.log_text())
            cluster.wait_ready([node.start(*["--tiering-accept-loss"] * shards)])
            self.assertEqual(node.client().get("{7}count"), "20")
            with self.assertRaisesRegex(redis.ResponseError, "damaged"):
                node.client().strlen(7)
            self.expect(node, range(8, 20), 5000)

    @long_test
    def test_a_damaged_value_that_enters_a_moving_slot_only_holds_the_move_up(self):
        cluster = self.tiered(1, ALL_COLD, shards=1)
        node, client = cluster[1], cluster[1].client()
        names = ["{b}lost", "{a}lost"]  # the first slot stays, and the second moves
        fill(node, [names[0], *(f"{{a}}{number}" for number in range(2500))], 4000)
        client.save()
        damage(node, value(names[0], 4000))
        reads = figure(node, "reads")
        client.execute_command("COTERIE", "SHARD", "ADD", "TOTAL", 2)
        wait_until(lambda: figure(node, "reads") > reads, "the first round to begin", step_s=0.002)
        with contextlib.suppress(redis.ResponseError):  # after the move, it is the one to read the value
            client.rename(*names)
        wait_until(lambda: figure(node, "damaged_values"), "the value to be read")
        client.delete(*names)
        cluster.wait_settled()
        self.assertEqual(client.dbsize(), 2500)

    def test_a_write_across_groups_that_meets_a_damaged_value_is_refused(self):
        node = self.tiered(1, ALL_COLD, shards=2)[1]
        client = node.client()
        client.rpush("{a}small", value(1000, 4000))
        client.sadd("{a}large", *(value(number, 4000) for number in range(300)))
        client.save()
        for key, number in ("{a}small", 1000), ("{a}large", 150):
            damage(node, value(number, 4000))
            with self.assertRaisesRegex(redis.ResponseError, "damaged"):
                client.rename(key, "{b}new")
            self.assertEqual(client.delete(key), 1)
        client.execute_command("FEED", "CREATE", "changes", "PREFIX", "7")
        fill(node, [7], 500)
        wait_until(lambda: client.xlen("changes"), "the feed to have the change")
        client.save()
        for path in node.data.glob("*.values"):
            path.write_bytes(path.read_bytes().replace(value(7, 500), bytes(500)))
        self.assertEqual(client.execute_command("FEED", "DROP", "changes"), 1)

    def test_a_committed_transaction_ends_although_its_feed_needs_a_damaged_value(self):
        node = self.tiered(1, ALL_COLD, shards=2)[1]
        client = node.client()
        client.hset("{a}old", "field", value(1, 4000))
        position = client.execute_command("FEED", "CREATE", "changes", "PREFIX", "{a}")
        client.save()
        damage(node, value(1, 4000))
        self.assertEqual(client.pipeline().rename("{a}old", "{a}new").set("{b}other", 1).execute(), [True, True])
        self.assertEqual((client.delete("{a}new"), client.get("{b}other")), (1, "1"))
        with self.assertRaisesRegex(redis.ResponseError, "OVERTAKEN"):
            client.execute_command("FEED", "READ", "changes", position, "BLOCK", int(PATIENCE_S * 500))

    def test_an_export_names_a_lost_key(self):
        for shards in 0, 2:
            node = self.tiered(1, ALL_COLD, shards=shards)[1]
            fill(node, range(100))
            node.client().save()
            damage(node, value(77))
            export = [BINARY, "export", "--for", "coterie", "--url", node.url(), "--to", node.cluster.directory / "dump.rdb"]
            self.assertIn('"77" in database 0', run_program(*export, code=65).stderr)
            node.client().delete(77)
            run_program(*export, code=0)

    @long_test
    def test_lost_files_of_groups_are_repaired(self):
        cluster = self.tiered(3, ALL_COLD, shards=2)
        fill(cluster[1], range(300), 500)
        cluster.wait_same_state()
        cluster[2].client().save()
        cluster[2].terminate()
        for path in cluster[2].data.glob("*.values"):
            path.unlink()
        cluster[2].start()
        wait_until(lambda: figure(cluster[2], "repaired_values") == 300, "the repair")
        self.expect(cluster[2], range(300), 500)
        doctor = coterie("doctor", "--url", cluster[2].url())
        self.assertIn("has had to repair 300", doctor.stdout)

    def test_a_script_never_gets_a_damaged_value(self):
        cluster = self.tiered(3, ALL_COLD)
        victim = cluster.followers()[0]
        fill(victim, range(50), 5000)
        victim.client().save()
        damage(victim, value(7, 5000))
        cluster.leader().client().eval("redis.call('set', 'copy', redis.call('get', 7))", 0)
        wait_until(lambda: not victim.alive() or figure(victim, "repaired_values"), "the damage to be noticed")
        if not victim.alive():  # or else scrubbing was quicker
            self.assertEqual(victim.wait_exit(), 74)
            victim.start()
        cluster.wait_same_state()
        self.assertEqual(victim.client(decode_responses=False).get("copy"), value(7, 5000))

    def test_value_files_follow_the_master_key(self):
        cluster = self.tiered(1, ALL_COLD)
        node, key_file = cluster[1], cluster.directory / "key"
        fill(node, range(100), 500)
        node.client().save()
        keys = []
        for _ in range(2):
            keys = [secrets.token_hex(32), *keys]
            key_file.write_text("\n".join(keys))
            node.terminate()
            node.start("--encryption-key-file", key_file)
            wait_until(lambda: node.client().info()["encryption_up_to_date"], "all files to be under the new key")
        self.assertFalse(any(value(3, 500) in path.read_bytes() for path in node.data.glob("*.values")))
        key_file.write_text(keys[0])
        node.kill()
        cluster.wait_ready([node.start("--encryption-key-file", key_file)])
        self.expect(node, range(100), 500)

    @long_test
    def test_a_full_disk_refuses_writes_until_keys_are_deleted(self):
        cluster = self.cluster(1, [*TIERING, "--memory-limit", "128mb"], start=False)
        node = cluster[1]
        self.mount_tmpfs(node.data, "256m")
        client = cluster.start()[1].client()
        for first in range(0, 8000, 500):
            wait_until(lambda: fill(node, range(first, first + 500)) is None, "room")
        with self.assertRaisesRegex(redis.ResponseError, "DISKFULL"):
            fill(node, range(8000, 20_000))
        self.expect(node, range(0, 8000, 53))
        client.delete(*(key for key in range(20_000) if key % 3))
        for first in range(20_000, 24_000, 500):
            wait_until(lambda: fill(node, range(first, first + 500)) is None, "the space to come back")
        self.expect(node, range(0, 8000, 51))
