"""Slots move between real groups while clients use them."""

from harness import Background, ClusterTest, wait_until

SLOT = "3300-3300"  # of the hash tag {b}, in group 2


def group_of(listing, number):
    return next(group for group in listing["groups"] if group["id"] == number)


class SlotMoves(ClusterTest):
    def test_a_busy_queue_moves_although_the_leader_of_its_group_is_killed(self):
        cluster = self.cluster(shards=2)
        leader = cluster[group_of(cluster.wait_settled(), 2)["leader"]]
        survivor = next(node for node in cluster.nodes if node is not leader)
        client, worker = survivor.client(), survivor.client()
        jobs = 5_000
        client.rpush("{b}queue", *(f"{i:040}" for i in range(jobs)))
        client.set("{b}session", "x", ex=3_600)
        client.execute_command("HSETEX", "{b}hash", "EX", 3_600, "FIELDS", 1, "field", "value")
        client.xadd("{b}stream", {"field": "value"})
        client.xgroup_create("{b}stream", "readers", "0")
        client.xreadgroup("readers", "first", {"{b}stream": ">"})

        def others():
            return (client.execute_command("PEXPIRETIME", "{b}session"), client.execute_command("HPEXPIRETIME", "{b}hash", "FIELDS", 1, "field"),
                    client.xpending("{b}stream", "readers"))

        before = others()
        popped = []

        def work(stop):
            while not stop.is_set():
                worker.rpush("{b}queue", f"{jobs + len(popped):040}")
                popped.append(int(worker.lpop("{b}queue")))

        with Background(work):
            client.execute_command("COTERIE", "SHARD", "MOVE", SLOT, 3, "RATE", 10_000)
            wait_until(lambda: any(move["from"] == 2 and move["bytes"] > 5_000 for move in survivor.shard_list()["moved"]), "keys to be sent")
            self.assertEqual(client.dbsize(), 4)
            leader.kill()
            wait_until(lambda: client.execute_command("COTERIE", "SHARD", "SET", "RATE", 0), "the rate to be lifted")
            wait_until(lambda: group_of(survivor.shard_list(), 3)["slot_count"] == 8193, "the slot to move")
        self.assertEqual(popped + [int(job) for job in client.lrange("{b}queue", 0, -1)], list(range(jobs + len(popped))))
        self.assertEqual(others(), before)
        self.assertEqual(client.dbsize(), 4)
