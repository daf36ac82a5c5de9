"""Producers and consumers across failovers: nothing is lost, nothing comes twice, consumers never hang."""

from harness import Background, ClusterTest, in_threads, long_test, usual_elections, wait_until


class Queue(ClusterTest):
    @long_test
    @usual_elections
    def test_producers_and_consumers_on_survivors_while_leaders_die(self):
        cluster = self.cluster()
        first, survivors = cluster.leader(), cluster.followers()
        producers, consumers, each = 8, 8, 150
        items, taken = [[f"video-{i}-{number}" for number in range(each)] for i in range(producers)], []

        def produce(i):
            client = survivors[i % 2].client(retry=None)
            for item in items[i]:
                client.rpush("tasks", item)

        def consume(produced, i):
            client = survivors[i % 2].client(retry=None)
            while True:
                was_complete = produced.is_set()
                if got := client.blpop("tasks", timeout=1):
                    taken.append(got[1])
                elif was_complete:
                    return

        def kill_twice(_):
            for share in (0.25, 0.6):
                wait_until(lambda: len(taken) >= share * producers * each, "progress", 240)
                first.kill()
                cluster.leader()
                first.start().wait_ready()
                # It leads again, so that the next kill hits a leader.
                cluster.make_leader(first)

        with Background(kill_twice), Background(lambda produced: in_threads(consumers, lambda i: consume(produced, i))):
            in_threads(producers, produce)
        self.assertCountEqual(taken, sum(items, []))

    def test_a_waiting_consumer_outlives_the_leader(self):
        cluster = self.cluster()
        leader = cluster.leader()
        home = cluster.followers()[0]
        consumer = self.begin_request(home, "BLPOP", "late", 0)
        wait_until(home.blocked_clients, "the consumer to wait")
        leader.kill()
        cluster.leader().client().rpush("late", "at last")
        self.assertEqual(consumer.read_response(), ["late", "at last"])
