"""A leader that is stopped (SIGSTOP) and wakes later believes that it leads: no stale read may come from it."""

import time

import redis

from harness import PATIENCE_S, ClusterTest, long_test, usual_elections, wait_until


@usual_elections
class Pause(ClusterTest):
    @long_test
    def test_no_stale_read_from_a_leader_that_wakes(self):
        cluster = self.cluster()
        leader = cluster.leader()
        sleeper = leader.client(retry=None, socket_timeout=PATIENCE_S)
        sleeper.set("x", "old")
        leader.pause()
        paused = time.monotonic()
        others = [n for n in cluster.nodes if n is not leader]
        new_leader = wait_until(lambda: self.leader_of(others, leader), "another leader")
        # Long enough for its connections to be given up, and the world goes on without it.
        client, count = new_leader.client(), 0
        while count == 0 or time.monotonic() < paused + 10:
            count += 1
            client.set("x", count)
        # Asked while it sleeps, so that the question is the first thing it finds.
        sleeper_connection = sleeper.connection_pool.get_connection("GET")
        sleeper_connection.send_command("GET", "x")
        leader.resume()
        self.assertEqual(sleeper_connection.read_response(), str(count))
        wait_until(lambda: leader.status()["role"] == "follower", "the sleeper to follow")

    @staticmethod
    def leader_of(nodes, but_not):
        leaders = {n.status()["leader"] for n in nodes}
        found = leaders.pop()
        if leaders or found in (None, 0, but_not.number):
            return None
        return next(n for n in nodes if n.number == found)

    def test_a_leader_without_a_majority_answers_no_read(self):
        cluster = self.cluster(flags=["--request-timeout", "1s"])
        wait_until(lambda: cluster[1].client().set("x", "1"), "a write within the short timeout")
        leader = cluster.leader()
        client, followers = leader.client(retry=None), cluster.followers()
        for node in followers:
            node.pause()
        with self.assertRaisesRegex(redis.ResponseError, "CLUSTERDOWN not executed"):
            client.get("x")
        self.assertFalse(leader.ready())
        for node in followers:
            node.resume()
        wait_until(leader.ready, "the majority to be back")
        self.assertEqual(wait_until(lambda: [client.get("x")], "a read within the short timeout"), ["1"])


class ToleratedSilence(ClusterTest):
    def test_a_frozen_leader_keeps_its_followers_for_that_long(self):
        cluster = self.cluster(environment={"COTERIE_TOLERATED_SILENCE": "2s"})
        leader, follower = cluster.leader(), cluster.followers()[0]
        began = time.monotonic()
        follower.client().set("heard", "from the leader")
        leader.pause()
        wait_until(lambda: follower.status()["leader"] != leader.number, "the leader to be given up")
        self.assertGreater(time.monotonic() - began, 1.9)

    def test_a_wrong_value_is_named(self):
        node = self.cluster(1, start=False)[1]
        for count, value in enumerate(("soon", "11s"), 1):
            node.environment = {"COTERIE_TOLERATED_SILENCE": value}
            self.assertEqual(node.start().wait_exit(), 64)
            self.assertEqual(node.log_text().count("COTERIE_TOLERATED_SILENCE: give a time of at most 10s"), count)
