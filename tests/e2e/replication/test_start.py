"""Before there is a cluster: requests wait for it, within their time, as they wait in every other pause."""

import select
import time

import redis

from harness import ClusterTest, wait_until


class BeforeTheCluster(ClusterTest):
    def test_requests_wait_until_the_cluster_is_founded(self):
        cluster = self.cluster(start=False)
        first = cluster[1].start()
        wait_until(lambda: first.client().ping(), "node 1 to answer PING")
        wire = self.wire(first)
        wire.send(["SET", "early", 1], ["INCR", "early"], ["GET", "early"])
        # The request has arrived, and is held.
        wait_until(lambda: any(c["cmd"] == "get" for c in first.client().client_list()), "the request to arrive")
        self.assertEqual(select.select([wire.socket], [], [], 0)[0], [])
        self.assertEqual(first.client().info("persistence")["loading"], 1)
        cluster[2].start()
        cluster[3].start()
        self.assertEqual([wire.read() for _ in range(3)], ["+OK", ":2", "2"])
        self.assertEqual(first.client().info("persistence")["loading"], 0)
        cluster.wait_same_state()

    def test_when_none_comes_about_they_are_answered_after_their_time(self):
        cluster = self.cluster(start=False, flags=["--request-timeout", "700ms"])
        node = cluster[1].start()
        wait_until(lambda: node.client().ping(), "node 1 to answer PING")
        for command in (["SET", "k", "v"], ["GET", "k"]):
            began = time.monotonic()
            with self.assertRaisesRegex(redis.exceptions.BusyLoadingError, "not in a cluster yet"):
                node.client(retry_on_error=[]).execute_command(*command)
            self.assertGreaterEqual(time.monotonic() - began, 0.69)
        self.assertEqual(node.terminate(), 0)
