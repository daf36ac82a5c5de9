"""JSON documents through redis-py: Debian's, and version 7 in both protocols. node-redis is in tests/frameworks."""

import os
import pathlib
import sys
import unittest

from harness import ClusterTest, in_threads, run_program

REDIS_PY_7 = pathlib.Path(os.environ.get("COTERIE_ENGINES", "")) / "redis-py/bin/python"


class JsonClients(ClusterTest):
    def use_interface(self, python, *protocols):
        node = self.cluster(1)[1]
        for protocol in protocols:
            run_program(python, pathlib.Path(__file__).with_name("json_client.py"), node.resp_port, protocol, code=0)

    def test_debians_redis_py(self):
        self.use_interface(sys.executable, 2)

    @unittest.skipUnless(REDIS_PY_7.exists(), "redis-py 7 is not installed: ./dev test --tier engines")
    def test_redis_py_7(self):
        self.use_interface(REDIS_PY_7, 2, 3)

    def test_concurrent_updates_of_different_paths_survive_the_leaders_death(self):
        writers, rounds = 6, 40
        cluster = self.cluster()
        leader = cluster.leader()
        others = [node for node in cluster.nodes if node is not leader]
        user = {"UserID": 1, "Name": "Alice", "Email": "alice@example.com"}
        others[0].client().json().set("user:1", "$", {**user, "total": 0})

        def write(writer):
            documents = others[writer % 2].client().json()
            documents.set("user:1", f"$.writer{writer}", {"seen": []})
            for number in range(rounds):
                self.assertEqual(documents.arrappend("user:1", f"$.writer{writer}.seen", number), [number + 1])
                documents.set("user:1", f"$.writer{writer}.last", number)
                if documents.numincrby("user:1", "$.total", 1) == [writers * rounds // 2]:
                    leader.kill()

        in_threads(writers, write)
        leader.start()
        cluster.wait_ready().wait_same_state()
        written = {f"writer{writer}": {"seen": list(range(rounds)), "last": rounds - 1} for writer in range(writers)}
        for node in cluster.nodes:
            self.assertEqual(node.client().json().get("user:1"), {**user, "total": writers * rounds, **written})
