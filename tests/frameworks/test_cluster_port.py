"""Cluster clients and tools at the cluster port of a sharded cluster: docs/develop/cluster-port.md."""

import itertools
import os
import re
import subprocess
import sys

import redis
from framework import HERE
from harness import ClusterTest, free_ports, run_program, wait_until

CLIENTS = [[sys.executable, "cluster_port_client.py"], *(["node", "node/cluster_port.js", name] for name in ("ioredis", "nodeRedis", "glide"))]
KEYS_OF_CLIENT = 30


class ClusterPort(ClusterTest):
    """Four nodes and three groups, so one node is a primary without slots."""

    def setUp(self):
        self.nodes = self.cluster(4, ["--election-timeout", "1s", "--fsync", "never"], start=False, shards=3)
        self.ports = dict(zip(self.nodes.nodes, free_ports(4)))
        for node, port in self.ports.items():
            node.flags = ["--cluster-port", str(port)]
        self.nodes.start()
        self.plain = self.nodes[1].client()
        self.rounds = itertools.count()
        self.wait_steady()

    def direct(self, node):
        client = redis.Redis("127.0.0.1", self.ports[node], decode_responses=True, socket_timeout=15)
        client.response_callbacks.clear()
        return client

    def running(self):
        return [node for node in self.nodes.nodes if node.alive()]

    def is_redirected(self, node, key):
        try:
            self.direct(node).get(key)
        except redis.ResponseError as error:
            return str(error).startswith("MOVED")
        return False

    def wait_steady(self):
        """All nodes show the same slots, and all but one redirect each key. So a client that asks the wrong node is counted."""
        wait_until(lambda: len({str(self.direct(node).execute_command("CLUSTER", "SLOTS")) for node in self.running()}) == 1, "one view")
        for tag in range(KEYS_OF_CLIENT):
            wait_until(lambda: sum(not self.is_redirected(node, f"{{{tag}}}") for node in self.running()) == 1, "redirections")

    def redirections(self):
        reports = "".join(self.direct(node).execute_command("INFO", "errorstats") for node in self.running())
        return sum(map(int, re.findall(r"errorstat_MOVED:count=(\d+)", reports)))

    def work(self, clients, phase):
        """Each client writes and reads its keys. Returns whether none was redirected."""
        before, value = self.redirections(), f"{phase} {next(self.rounds)}\n"
        for client in clients:
            print(value, end="", file=client.stdin, flush=True)
        for client in clients:
            self.assertEqual(client.stdout.readline(), value, client.args)
        return self.redirections() == before

    def start_clients(self):
        environment = {**os.environ, "CLUSTER_PORTS": ",".join(map(str, self.ports.values()))}
        clients = []
        for command in CLIENTS:
            client = self.spawn(*command, cwd=HERE, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            clients.append(client)
        return clients

    def check_commands_about_all_keys(self, keys):
        primaries = [self.direct(node) for node in self.running()]
        wait_until(lambda: sorted(key for one in primaries for key in one.execute_command("KEYS", "*")) == keys, "each key at one node")
        wait_until(lambda: sum(one.execute_command("DBSIZE") for one in primaries) == len(keys), "each key to count once")

        def scan(one):
            cursor, found = one.execute_command("SCAN", 0)
            while cursor != "0":
                cursor, more = one.execute_command("SCAN", cursor)
                found += more
            return found

        wait_until(lambda: sorted(key for one in primaries for key in scan(one)) == keys, "each key in one scan")
        slot = primaries[0].execute_command("CLUSTER", "KEYSLOT", "{0}")
        for one in [*primaries, self.plain]:
            self.assertEqual(one.execute_command("CLUSTER", "COUNTKEYSINSLOT", slot), len(CLIENTS))
            self.assertEqual([key[:3] for key in one.execute_command("CLUSTER", "GETKEYSINSLOT", slot, 2)], ["{0}", "{0}"])

    def check_tools(self):
        port = str(self.ports[self.nodes[1]])

        def run(*command):
            return run_program(*command)

        report = wait_until(lambda: (done := run("redis-cli", "--cluster", "check", f"127.0.0.1:{port}")).returncode == 0 and done.stdout, "a clean check")
        self.assertIn("All 16384 slots covered", report)
        self.assertIn("keys in 4 masters", report)
        done = run("redis-benchmark", "--cluster", "-p", port, "-c", "3", "-n", "150", "-t", "set,get", "--csv")
        self.assertRegex(done.stdout, r'"SET","[0-9.]+".*\n"GET","[0-9.]+"', done.stderr)

    def test_clients_route_directly_through_a_move_and_a_death(self):
        clients = self.start_clients()
        wait_until(lambda: self.work(clients, "steady"), "a round without redirections")
        keys = sorted(self.plain.keys())
        self.assertEqual(len(keys), len(CLIENTS) * KEYS_OF_CLIENT)
        self.check_commands_about_all_keys(keys)
        self.check_tools()

        self.plain.execute_command("COTERIE", "SHARD", "MOVE", "0-1999", 4)
        wait_until(lambda: [self.work(clients, "moving")] and self.nodes[1].shard_list()["settled"], "the slots to move", patience_s=90)
        self.nodes.wait_settled()
        self.wait_steady()
        wait_until(lambda: self.work(clients, "moved"), "a round without redirections", patience_s=90)

        preferred = {group["nodes"][0] for group in self.nodes[1].shard_list()["groups"] if group["id"] > 1}
        self.nodes[max(preferred)].kill()
        self.work(clients, "killed")
        self.wait_steady()
        wait_until(lambda: self.work(clients, "killed"), "a round without redirections", patience_s=90)
        self.check_commands_about_all_keys(sorted(self.plain.keys()))

        for node in self.running():
            left = self.plain.dbsize() - self.direct(node).execute_command("DBSIZE")
            self.direct(node).execute_command("FLUSHALL")
            self.assertEqual(self.plain.dbsize(), left)
        self.assertEqual(left, 0)
