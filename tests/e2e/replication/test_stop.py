"""A node that is told to end (TERM, INT) at any moment of its life ends with success, and what it has acknowledged is there.

The moments are random. `COTERIE_STOPS=1000 tests/run tests/e2e/replication/test_stop.py` takes that many, beside the program's build.
"""

import os
import random
import signal
import threading
import time

import redis

from harness import Background, ClusterTest, wait_until

STOPS = int(os.environ.get("COTERIE_STOPS", "60"))
SEED = int(os.environ.get("COTERIE_SEED", random.randrange(1_000_000)))


class Stop(ClusterTest):
    def setUp(self):
        self.random = random.Random(SEED)
        print(f"{self.id()}: COTERIE_SEED={SEED}", flush=True)

    def count_up(self, node, counts):
        """Counts until the connection ends; `counts` takes what is acknowledged. None is ever given twice."""

        def count(stop):
            while not stop.is_set():
                try:
                    client = node.client(retry=None, socket_timeout=5)
                    while not stop.is_set():
                        counts.append(client.incr("counter"))
                except redis.RedisError:
                    stop.wait(0.001)

        return Background(count)

    def end(self, node, twice=False):
        number = self.random.choice([signal.SIGTERM, signal.SIGINT])
        node.send(number)
        if twice:
            threading.Event().wait(self.random.random() * 0.01)
            if node.alive():
                node.send(number)
        self.assertEqual(node.wait_exit(), 0, f"after signal {number}")

    def test_a_single_node_at_random_moments(self):
        cluster = self.cluster(1, start=False)
        node = cluster[1]
        node.signals_wait = True
        began = time.monotonic()
        node.start().wait_ready()
        full_start_s = time.monotonic() - began
        self.end(node)
        counts = []
        for number in range(STOPS):
            if self.random.random() < 0.3:
                node.wipe()
                counts.clear()
            node.start()
            with self.count_up(node, counts):
                threading.Event().wait(self.random.random() * 1.2 * full_start_s)
                if self.random.random() < 0.2:
                    node.kill()  # the next start is one after an unclean stop
                else:
                    self.end(node, twice=self.random.random() < 0.2)
            self.assertEqual(counts, sorted(set(counts)), f"a count was lost before stop {number}")
        node.start().wait_ready()
        self.assertGreaterEqual(int(node.client().get("counter") or 0), max(counts, default=0))

    def test_a_member_at_random_moments_of_its_replacement(self):
        cluster = self.cluster()
        counts = []
        for node in cluster.nodes:
            node.signals_wait = True
        for _ in range(max(1, STOPS // 10)):
            node = self.random.choice(cluster.nodes)
            other = next(n for n in cluster.nodes if n is not node)
            with self.count_up(other, counts):
                self.end(node)
                if self.random.random() < 0.5:
                    node.wipe()
                node.start()
                threading.Event().wait(self.random.random() * 0.6)
                self.end(node)
                node.start()
                # Another one may be lost only when this one votes again.
                wait_until(lambda: node.status()["role"] in ("leader", "follower"), "it to be a member again")
            cluster.wait_same_state()
        self.assertEqual(counts, sorted(set(counts)))
        self.assertGreaterEqual(int(cluster[1].client().get("counter")), counts[-1])

    def test_clients_that_wait_do_not_hold_it_up(self):
        cluster = self.cluster(1)
        node = cluster[1]
        for twice in (False, True):
            waiter = self.begin_request(node, "BLPOP", "nothing", 0)
            wait_until(lambda: any(c["cmd"] == "blpop" for c in node.client().client_list()), "BLPOP to wait")
            self.end(node, twice=twice)
            self.assertRaises((redis.ConnectionError, redis.ResponseError), waiter.read_response)
            node.start().wait_ready()
