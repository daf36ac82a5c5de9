"""Runs the commands of docs/operate/redis-cluster.md in their order, while a Cluster client works."""

import itertools
import os
import re
import signal
import subprocess
import threading

import redis
from harness import BINARY, PATIENCE_S, ROOT, ClusterTest, open_cluster_ports, routed, run_program, start_redis_cluster, wait_for_primaries, wait_until

LIBRARY = "#!lua name=shop\nredis.register_function('sell', function(keys) return redis.call('INCR', keys[1]) end)"
SHOPS = [f"{{shop{number}}}" for number in range(20)]


class Application:
    """Each sale changes a counter by a function, a stream, and a key with a deadline."""

    def __init__(self):
        self.sales = 0

    def start(self, port):
        self.client = redis.RedisCluster("127.0.0.1", port, decode_responses=True)
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.sell, daemon=True)
        self.thread.start()
        self.wait_for_work()

    def sell(self):
        for shop in itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.cycle(SHOPS)):
            number = self.client.execute_command("FCALL", "sell", 1, f"{shop}sold", target_nodes=self.client.get_node_from_key(shop))
            self.client.xadd(f"{shop}log", {"number": number})
            self.client.set(f"receipt:{self.sales}", shop, ex=3600)
            self.sales += 1

    def wait_for_work(self):
        goal = self.sales + 100
        wait_until(lambda: self.sales > goal, "further sales")

    def stop(self):
        self.stopping.set()
        self.thread.join()


class MoveTest(ClusterTest):
    program = "redis-server"

    def setUp(self):
        self.redis_ports = start_redis_cluster(self, "--repl-diskless-sync-delay", "0", program=self.program)
        self.nodes = self.cluster(start=False, shards=3)
        self.cluster_ports = open_cluster_ports(self.nodes)
        self.nodes.start()
        wait_for_primaries(self.cluster_ports, 3)


class InAndOut(MoveTest):
    def next_step(self):
        command, output = self.steps.pop(0)
        ports = {"6379": self.redis_ports[0], "7379": self.nodes[1].resp_port, "7429": self.cluster_ports[0]}
        words = re.sub(r"\b[67]\d{3}\b", lambda port: str(ports[port[0]]), command).split()
        return [BINARY if word == "coterie" else word for word in words], output

    def run_step(self):
        words, output = self.next_step()
        self.assertIn(output, run_program(*words, code=0, cwd=self.folder).stdout)

    def check(self, application):
        client, sales = application.client, application.sales
        self.assertEqual(sum(int(client.get(f"{shop}sold")) for shop in SHOPS), sales)
        for shop in SHOPS:
            numbers = [int(fields["number"]) for _, fields in client.xrange(f"{shop}log")]
            self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        self.assertEqual(len(client.keys("*", target_nodes=client.PRIMARIES)), sales + 2 * len(SHOPS))
        self.assertEqual({0 < client.ttl(f"receipt:{number}") <= 3600 for number in range(sales)}, {True})

    def test_nothing_is_lost(self):
        self.steps = re.findall(r"^ +\$ (.*)\n +(.*)", (ROOT / "docs/operate/redis-cluster.md").read_text(), re.MULTILINE)
        for port in self.redis_ports:
            routed(port, "FUNCTION", "LOAD", LIBRARY)
        application = Application()
        application.start(self.redis_ports[0])

        words, output = self.next_step()
        importer = self.spawn(*words, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(output, map(str.strip, importer.stdout))
        application.wait_for_work()
        application.stop()
        importer.send_signal(signal.SIGINT)
        self.assertEqual(importer.wait(PATIENCE_S), 0, importer.stdout.read())
        self.run_step()
        application.start(self.cluster_ports[0])

        self.run_step()
        application.stop()
        self.check(application)
        routed(self.redis_ports[0], "SET", "stale", 1)
        self.run_step()
        application.start(self.redis_ports[0])
        application.stop()
        self.check(application)
        self.assertEqual(self.steps, [])


class InAndOutOfRedis8(InAndOut):
    program = os.environ.get("COTERIE_REDIS_8", "redis-server")


class InAndOutOfValkey(InAndOut):
    program = os.environ.get("COTERIE_VALKEY", "redis-server")


class Refusals(MoveTest):
    def export(self, port, *flags, code):
        return self.coterie("export", "--for", "redis-7.0", "--url", self.nodes[1].url(), "--to", self.folder / "dump.rdb",
                            "--into", f"redis://127.0.0.1:{port}", *flags, code=code)

    def test_the_target_keeps_its_data(self):
        port = self.redis_ports[0]
        routed(port, "SET", "own", 1)
        self.assertIn("add --replace", self.export(port, code=65))
        self.assertIn("is in no cluster", self.export(self.start_redis().port, code=65))
        self.assertIn("is Coterie", self.export(self.cluster_ports[0], "--replace", code=65))
        self.nodes[1].client(db=3).set("elsewhere", 1)
        self.assertIn("'elsewhere' is in database 3", self.export(port, "--replace", code=65))
        self.assertEqual(routed(port, "GET", "own"), "1")

    def test_the_user_of_the_guide_suffices(self):
        rights = " ".join(re.findall(r"`((?:~\* )?\+.*?)`", (ROOT / "docs/operate/redis-cluster.md").read_text())).split()
        for port in self.redis_ports:
            routed(port, "ACL", "SETUSER", "mover", "on", ">secret", *rights)
            routed(port, "CONFIG", "SET", "requirepass", "other")
        self.nodes[1].client().set("tea", "green")
        self.nodes[1].client().execute_command("FUNCTION", "LOAD", LIBRARY)
        (self.folder / "password").write_text("secret")
        self.assertIn("--into-password-file", self.export(port, code=77))
        self.export(port, "--replace", "--into-user", "mover", "--into-password-file", self.folder / "password", code=0)
        self.assertEqual(redis.RedisCluster("127.0.0.1", port, password="other").get("tea"), b"green")
