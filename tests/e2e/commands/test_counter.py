"""The course's page-view counter: exactly as many as were counted, whoever dies meanwhile."""

import redis

from harness import Background, ClusterTest, in_threads, long_test, usual_elections, wait_for_growth, wait_until


class Counter(ClusterTest):
    def test_a_hundred_threads_count_to_exactly_a_hundred(self):
        cluster = self.cluster()
        in_threads(100, lambda i: cluster.nodes[i % 3].client().incr("page_views:homepage"))
        for node in cluster.nodes:
            self.assertEqual(node.client().get("page_views:homepage"), "100")

    @long_test
    @usual_elections
    def test_leaders_die_while_a_hundred_clients_count(self):
        cluster = self.cluster()
        clients, each, kills = 100, 1000, 3
        acknowledged = [0] * clients
        cut_off = [0] * clients     # connections lost with a command under way
        killed = set()

        def count(i):
            home = cluster.nodes[i % 3]
            client = home.client(retry=None)
            for _ in range(each):
                try:
                    client.incr("count")
                    acknowledged[i] += 1
                except redis.ConnectionError:
                    # The node of this client was killed: it goes to the next one, and does not count again.
                    self.assertIn(home.number, killed, "the node lives, yet its client has lost its connection")
                    cut_off[i] += 1
                    client = wait_until(lambda: next((node for node in cluster.nodes if node.ready()), None), "a node to serve").client(retry=None)

        def kill_leaders(stop):
            for round_number in range(kills):
                target = 100_000 * (round_number + 1) // (kills + 1)
                wait_until(lambda: sum(acknowledged) + sum(cut_off) >= target or stop.is_set(), "progress", 240)
                victim = cluster.leader()
                killed.add(victim.number)
                victim.kill()
                cluster.leader()
                victim.start().wait_ready()

        with Background(kill_leaders):
            in_threads(clients, count)
        total = int(cluster.leader().client().get("count"))
        self.assertLessEqual(sum(acknowledged), total)
        self.assertLessEqual(total, sum(acknowledged) + sum(cut_off))
        self.assertGreater(sum(cut_off), 0)

    @usual_elections
    def test_clients_of_survivors_see_a_pause_and_no_error(self):
        cluster = self.cluster()
        victim, survivors, counts = cluster.leader(), cluster.followers(), []

        def count(stop, i):
            client = survivors[i % 2].client(retry=None)
            while not stop.is_set():
                counts.append(client.incr("count"))  # an error fails the test

        with Background(lambda stop: in_threads(20, lambda i: count(stop, i))):
            wait_for_growth(counts, 500, "the clients to be at work")
            victim.kill()
            wait_for_growth(counts, 500, "the clients to go on")
        self.assertEqual(int(survivors[0].client().get("count")), len(counts))
