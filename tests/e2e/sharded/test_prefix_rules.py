"""A queue without a hash tag gets a prefix rule, and loses it again, while it is in use (docs/operate/prefix-rules.md)."""

import unittest

import redis

from harness import Background, ClusterTest, free_ports, wait_until

ADD_JOB = "local id = redis.call('incr', KEYS[1]) redis.call('set', 'q:job:' .. id, id) redis.call('rpush', KEYS[2], id) return id"
OLD = {f"q:old:{i}": str(i) for i in range(200)}


class PrefixRules(ClusterTest):
    def shard(self, *words, code=0):
        done = self.nodes.shard(*words)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_a_live_queue(self):
        self.nodes = nodes = self.cluster(3, start=False)
        ports = free_ports(3)
        for node, port in zip(nodes.nodes, ports):
            node.flags = ["--cluster-port", str(port)]
        client = nodes.start()[1].client()
        client.mset(OLD)
        added, worked = [], []

        def produce(stop):
            while not stop.wait(0.02):
                added.append(client.eval(ADD_JOB, 2, "q:id", "q:wait"))

        def work(stop):
            own = nodes[2].client()
            while not stop.is_set():
                if job := own.blpop("q:wait", 1):
                    worked.append(int(own.getdel(f"q:job:{job[1]}")))

        def gathered():
            return len(set(client.execute_command("CLUSTER", "GETKEYSINSLOT", redis.crc.key_slot(b"q:"), 10_000)) & set(OLD))

        with Background(work):
            with Background(produce):
                self.assertIn("when the cluster is sharded", self.shard("prefix", "add", "q:"))
                self.shard("add", 3)
                self.assertEqual(gathered(), len(OLD))
                opened = client.execute_command("VIEW", "OPEN")
                self.shard("prefix", "drop", "q:")
                self.assertEqual(gathered(), 0)
                for key in list(OLD)[:8]:
                    self.assertIn(key, str(client.execute_command("VIEW", "GET", opened[opened.index("id") + 1], key, 0)))
                self.shard("prefix", "add", "q:", "--no-wait")
                nodes[3].kill()
                self.shard("prefix", "add", "q:")
            wait_until(lambda: worked == added, "every job to be worked off once")
        for node in nodes[1], nodes[2]:
            node.kill()
        for node in nodes.nodes:
            node.start()
        nodes.wait_ready()
        client = nodes[3].client()
        self.assertEqual(gathered(), len(OLD))
        self.assertEqual(set(client.scan_iter("q:old:*", 50)), set(OLD))
        self.assertEqual(client.execute_command("CLUSTER", "KEYSLOT", "q:x"), redis.crc.key_slot(b"q:"))
        for port in ports:  # every node forwards the key
            self.assertEqual(redis.Redis(port=port).get("q:old:7"), b"7")
        self.assertIn("The prefix 'q:' has slot", self.shard("list"))
        self.assertIn("keys in common", self.shard("prefix", "add", "q:old:", code=1))
        self.assertIn("not a pattern", self.shard("prefix", "add", "r:*", code=64))


if __name__ == "__main__":
    unittest.main()
