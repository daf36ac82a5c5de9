"""Readers of a stream wait at the followers while the leader is killed."""

from concurrent.futures import ThreadPoolExecutor

from harness import PATIENCE_S, ClusterTest, wait_until


class Streams(ClusterTest):
    def test_readers_wait_and_producers_repeat_across_a_failover(self):
        cluster = self.cluster()
        leader, followers = cluster.leader(), cluster.followers()
        first, second = (node.client(socket_timeout=PATIENCE_S, decode_responses=True) for node in followers)
        wait_until(lambda: first.xlen("events") == 0, "streams to be known")
        add_old = ("XADD", "events", "IDMP", "shop", "order-1", "*", "n", "old")
        old = leader.client(decode_responses=True).execute_command(*add_old)
        first.xgroup_create("events", "workers")
        with ThreadPoolExecutor() as pool:
            reader = pool.submit(first.xread, {"events": "$"}, block=0)
            consumer = pool.submit(second.xreadgroup, "workers", "ann", {"events": ">"}, block=0)
            wait_until(lambda: all(client.info("clients")["blocked_clients"] for client in (first, second)), "both to wait")
            for client in (first, second):
                client.set("behind", "the readers in the log")
            leader.kill()
            cluster.leader()
            self.assertEqual(second.execute_command(*add_old), old)
            new = first.xadd("events", {"n": "new"})
            for waiting in (reader, consumer):
                self.assertEqual(waiting.result(), [["events", [(new, {"n": "new"})]]])
        leader.start()
        cluster.wait_ready()
        cluster.wait_same_state()
        again = leader.client(decode_responses=True)
        self.assertEqual([entry for entry, _ in again.xrange("events")], [old, new])
        self.assertEqual(again.xpending("events", "workers")["consumers"], [{"name": "ann", "pending": 1}])
