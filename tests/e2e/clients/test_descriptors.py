"""A process may open only so many files (ulimit -n). Clients never take those that the log, the snapshots and the peers need."""

import contextlib
import json
import os

from harness import ClusterTest, Wire, get, long_test, wait_until

REFUSED = "-ERR max number of clients reached"


class Descriptors(ClusterTest):
    def connections(self, port, count):
        """That many, which stay open until the test ends."""
        return [self.enterContext(Wire(port)) for _ in range(count)]

    def pinged(self, wires):
        """What each hears when it says PING. Those that are refused have been told so, and then closed."""
        for wire in wires:
            with contextlib.suppress(ConnectionError):
                wire.write(b"PING\r\n")
        return [wire.line() for wire in wires]

    @long_test
    def test_more_clients_than_the_limit_stop_neither_log_nor_snapshots_nor_peers(self):
        files = 200
        cluster = self.cluster(started_by=["prlimit", f"--nofile={files}"])
        writer = cluster[1].client(decode_responses=False)
        limits = {int(node.client().config_get("maxclients")["maxclients"]) for node in cluster.nodes}
        self.assertEqual(len(limits), 1)
        most = limits.pop()
        self.assertTrue(50 < most < files, most)
        self.assertEqual(writer.info("clients")["maxclients"], most)
        self.assertIn(f"serves {most} clients at once, not 10000", cluster[1].log_text())

        for node in cluster.nodes:
            heard = self.pinged(self.connections(node.resp_port, files))
            self.assertEqual(set(heard), {"+PONG", REFUSED})
            self.assertGreaterEqual(heard.count("+PONG"), most - 10)
            self.assertLessEqual(heard.count("+PONG"), most)
            self.connections(node.http_port, files)
            self.connections(node.peer_port, files)
        self.assertGreater(writer.info("stats")["rejected_connections"], 0)
        self.assertTrue(cluster[1].ready(), "idle HTTP connections are in the way of a health check")

        # More than a snapshot and some segments of the log.
        for i in range(110):
            writer.set(f"key-{i % 20}", os.urandom(1 << 20))
        wait_until(lambda: all(self.status(node)["snapshot"] for node in cluster.nodes), "each node to make a snapshot")

        restarted = next(node for node in cluster.nodes[1:] if self.status(node)["role"] == "follower")
        restarted.kill()
        writer.set("while it was away", b"1")
        restarted.start()
        cluster.wait_ready()
        writer.set("after", b"2")
        self.assertEqual(restarted.client().get("while it was away"), "1")
        self.assertTrue(all(node.alive() for node in cluster.nodes))

    def status(self, node):
        """By HTTP: the node's clients are all there may be."""
        return json.loads(get(node, "/status.json")[1])

    def test_the_soft_limit_is_raised(self):
        cluster = self.cluster(1, started_by=["prlimit", "--nofile=100:11000"])
        self.assertEqual(cluster[1].client().config_get("maxclients"), {"maxclients": "10000"})
        self.assertNotIn("clients at once", cluster[1].log_text())

    def test_fewer_can_be_asked_for(self):
        cluster = self.cluster(1, flags=["--maxclients", "3"])
        heard = self.pinged(self.connections(cluster[1].resp_port, 5))
        self.assertEqual(heard, ["+PONG"] * 3 + [REFUSED] * 2)

    def test_a_limit_that_is_too_low_for_the_log_is_refused_at_the_start(self):
        node = self.cluster(1, start=False, started_by=["prlimit", "--nofile=30"])[1]
        self.assert_exits(node.start(), 78, "ulimit -n 1024")
