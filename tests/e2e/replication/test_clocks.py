"""Machines that were suspended, and clocks that were set: what becomes of deadlines, and of a leader that wakes (clock_shim.c)."""

import json
import os
import struct
import subprocess
import time
import unittest

import redis

from harness import BINARY, CLOCK_SHIM, PATIENCE_S, ClusterTest, coterie, long_test, usual_elections, wait_until

HOUR = 3_600
DAY = 24 * HOUR
BEFORE_AUTOMATIC_RESETS = "--feature-level-max", "18"


def complaint(node, check):
    """What `coterie doctor` has against the cluster in this check, with its advice."""
    found = json.loads(coterie("doctor", "--json", "--timeout=20s", "--url", node.url()).stdout)["findings"]
    return " ".join(f"{one['text']}. {one['advice']}" for one in found if one["check"] == check and one["severity"] != "ok")


def seconds_ahead(client):
    return client.time()[0] - time.time()


@unittest.skipUnless(CLOCK_SHIM, "the preloaded shim is not built")
class Clocks(ClusterTest):
    def cluster_with_clocks(self, count=3, flags=(), shards=0):
        cluster = self.cluster(count, flags, start=False, shards=shards)
        self.leaps = {}
        for node in cluster.nodes:
            clocks = cluster.directory / f"{node.number}.clocks"
            node.environment = {"LD_PRELOAD": CLOCK_SHIM, "COTERIE_SHIM_CLOCKS_FILE": str(clocks)}
            self.leaps[node] = [clocks, 0, 0]
            self.leap(node, 0, 0)
        return cluster.start()

    def leap(self, node, boottime_s, realtime_s):
        known = self.leaps[node]
        known[1] += boottime_s
        known[2] += realtime_s
        # In place: the node has mapped it.
        descriptor = os.open(known[0], os.O_WRONLY | os.O_CREAT)
        os.write(descriptor, struct.pack("=qq", known[1] * 10**9, known[2] * 10**9))
        os.close(descriptor)

    def suspend(self, nodes, seconds):
        for node in nodes:
            node.pause()
        for node in nodes:
            self.leap(node, seconds, seconds)
        for node in nodes:
            node.resume()

    def be_ahead_for_a_moment(self, cluster, meanwhile=lambda: None):
        client = cluster[1].client()
        for node in cluster.nodes:
            self.leap(node, 0, DAY)
        wait_until(lambda: client.set("any", 1) and seconds_ahead(client) > HOUR, "log time to follow")
        meanwhile()
        for node in cluster.nodes:
            self.leap(node, 0, -DAY)

    def reset_time(self, node):
        """The leader hears of the corrected clocks within a second."""
        client = node.client()
        wait_until(lambda: client.execute_command("COTERIE", "RESETTIME") and abs(seconds_ahead(client)) < 5, "log time to be right", step_s=0.3)

    def test_after_a_wrong_clock_and_a_restart_no_session_is_lost_and_log_time_follows(self):
        node = self.cluster_with_clocks(1)[1]
        node.client().execute_command("ACL", "SETUSER", "default", "-@admin")
        self.be_ahead_for_a_moment(node.cluster)
        node.cluster.restart()
        client, refusals = node.client(), []

        def store():
            try:
                return client.set("session", "ann", exat=int(time.time()) + HOUR)
            except redis.ResponseError as error:
                refusals.append(str(error))

        wait_until(store, "the session to be accepted", step_s=0.2)
        self.assertAlmostEqual(client.ttl("session"), HOUR, delta=30)
        self.assertTrue(all("log time is ahead" in one for one in refusals), refusals)
        self.assertLess(abs(seconds_ahead(client)), 5)

    def test_log_time_that_is_ahead_is_reported_and_can_be_reset(self):
        node = self.cluster_with_clocks(1, BEFORE_AUTOMATIC_RESETS)[1]
        client = node.client()
        client.set("before", 1, ex=DAY + HOUR)
        tokens = []
        self.be_ahead_for_a_moment(node.cluster, lambda: tokens.append(client.execute_command("SET", "lock", 1, "EX", 100, "TOKEN", get=True)))
        node.wait_logged("s ahead of the clocks")
        self.assertRegex(complaint(node, "clock"), "log time is 24 hours ahead .* Send COTERIE RESETTIME")
        self.assertEqual(client.execute_command("COTERIE", "RESETTIME"), "OK")
        self.assertTrue(client.set("session", "ann", exat=int(time.time()) + HOUR // 2))
        node.cluster.restart()
        self.assertAlmostEqual(client.ttl("session"), HOUR // 2, delta=30)
        self.assertAlmostEqual(client.ttl("before"), DAY + HOUR, delta=30)
        self.assertTrue(70 < client.ttl("lock") <= 200)
        self.assertGreater(client.execute_command("SET", "other", 1, "TOKEN", get=True), tokens[0])
        self.assertEqual(complaint(node, "clock"), "")

    @long_test
    def test_a_reset_reaches_all_groups_and_needs_its_permission(self):
        cluster = self.cluster_with_clocks(flags=["--fsync", "never", *BEFORE_AUTOMATIC_RESETS], shards=2)
        client = cluster[2].client()
        client.execute_command("COTERIE", "SHARD", "ADD", 1, "PINNEDONLY", "YES")
        cluster.wait_settled()
        keys = [f"key{i}" for i in range(8)]
        self.be_ahead_for_a_moment(cluster, lambda: client.mset(dict.fromkeys(keys, 1)))
        self.assertIn("RESETTIME", complaint(cluster[3], "clock"))
        client.execute_command("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all", "-@admin")
        with self.assertRaises(redis.exceptions.NoPermissionError):
            cluster[2].client(username="app", password="pw").execute_command("COTERIE", "RESETTIME")
        wait_until(lambda: client.execute_command("COTERIE", "RESETTIME") and not complaint(cluster[3], "clock"), "all groups to be right", step_s=0.3)
        client.mset(dict.fromkeys(keys, 2))
        for key in keys:
            client.expireat(key, int(time.time()) + HOUR)
            self.assertAlmostEqual(client.ttl(key), HOUR, delta=30)

    @long_test
    def test_a_restore_to_a_moment_after_a_reset_goes_past_the_wrong_times(self):
        node = self.cluster_with_clocks(1)[1]
        client, place = node.client(), node.cluster.directory / "backup"
        self.spawn(BINARY, "backup", "--continuous", f"--to={place}", "--url", node.url(), stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        wait_until(lambda: list(place.glob("*/manifest")), "the backup to begin")
        self.be_ahead_for_a_moment(node.cluster)
        self.reset_time(node)
        client.set("wanted", 1)
        seconds, microseconds = client.time()
        moment = seconds * 1000 + microseconds // 1000
        wait_until(lambda: client.time() > (seconds, microseconds + 2000), "the moment to pass")
        client.flushall()
        wait_until(lambda: "index:" in coterie("backup", "list", "--from", place, "--find", "FLUSHALL").stdout, "the log to be shipped", step_s=0.2)
        restored = self.cluster(1, start=False)
        coterie("restore", "--from", place, "--data", restored[1].data, "--at", moment, code=0)
        client = restored.start()[1].client()
        self.assertEqual(client.exists("any", "wanted"), 2)
        self.assertLess(abs(seconds_ahead(client)), 5)

    def test_an_abandoned_import_is_reported(self):
        node = self.cluster_with_clocks(1)[1]
        client = node.client()
        client.execute_command("COTERIE", "IMPORT", "BEGIN", "owner", "source", "RESTART")
        self.assertEqual(complaint(node, "import"), "")
        self.leap(node, 600, 600)
        wait_until(lambda: client.set("any", 1) and "an unfinished import has been silent" in node.log_text(), "the warning")
        self.assertRegex(complaint(node, "import"), "silent for 10 minutes.*COTERIE IMPORT END")
        client.execute_command("COTERIE", "IMPORT", "END")
        self.assertEqual(complaint(node, "import"), "")

    def test_after_an_hour_of_sleep_keys_have_expired_as_they_should(self):
        cluster = self.cluster_with_clocks()
        client = cluster[1].client()
        now = int(time.time())
        client.set("minute", 1, ex=60)
        client.set("hours", 1, ex=2 * HOUR)
        client.set("past", 1, exat=now + HOUR // 2)
        client.set("future", 1, exat=now + 2 * HOUR)
        self.suspend(cluster.nodes, HOUR)
        cluster.wait_ready()
        wait_until(lambda: client.exists("minute", "past") == 0, "the keys to expire")
        self.assertEqual(client.exists("hours", "future"), 2)
        self.assertAlmostEqual(client.expiretime("future") - now, 2 * HOUR, delta=1)
        self.assertAlmostEqual(client.ttl("hours"), HOUR, delta=30)

    @long_test
    def test_one_clock_that_is_set_moves_nothing_and_a_majority_is_followed(self):
        cluster = self.cluster_with_clocks()
        client = cluster[1].client()
        client.set("minutes", 1, ex=HOUR // 2)
        client.set("tomorrow", 1, exat=int(time.time()) + DAY)
        leader = cluster.leader()
        self.leap(leader, 0, 2 * DAY)
        client.set("more", 1, ex=2)  # until it has expired, every node has said several times how late it is
        wait_until(lambda: not client.exists("more"), "log time to go on")
        self.assertEqual(client.exists("minutes", "tomorrow"), 2)
        self.leap(next(n for n in cluster.nodes if n is not leader), 0, 2 * DAY)
        wait_until(lambda: client.exists("minutes", "tomorrow") == 0, "the majority to be followed")

    @usual_elections
    def test_a_leader_that_was_asleep_serves_nothing_old(self):
        cluster = self.cluster_with_clocks()
        leader = cluster.leader()
        sleeper = leader.client(retry=None, socket_timeout=PATIENCE_S)
        sleeper.set("x", "old")
        connection = sleeper.connection_pool.get_connection("GET")
        others = cluster.followers()
        leader.pause()
        wait_until(lambda: others[0].client().set("x", "new"), "the others to go on")
        connection.send_command("GET", "x")
        for node in cluster.nodes:
            self.leap(node, HOUR, HOUR)
        leader.resume()
        self.assertEqual(connection.read_response(), "new")
