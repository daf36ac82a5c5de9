"""The HAProxy example of docs/develop/clients.md, as it is written there, but for its addresses and its shorter timeouts."""

import re
import shutil
import subprocess
import unittest

import redis

from harness import PATIENCE_S, ROOT, ClusterTest, free_ports, wait_until

PAGE = ROOT / "docs/develop/clients.md"


@unittest.skipUnless(shutil.which("haproxy"), "haproxy is not installed")
class HAProxy(ClusterTest):
    def start_haproxy(self, cluster):
        port, = free_ports(1)
        example = re.search(r"```\n(listen redis\n.*?)```", PAGE.read_text(), re.DOTALL).group(1)
        for line, mine in [("bind :6379", f"bind 127.0.0.1:{port}"), ("timeout client 1m", "timeout client 1s"),
                           ("timeout server 1m", "timeout server 1s"), ("check port 7479", "check")]:
            self.assertIn(line, example)
            example = example.replace(line, mine)
        for node in cluster.nodes:
            address = f"10.0.0.{node.number}:7379"
            self.assertIn(address, example)
            example = example.replace(address, f"127.0.0.1:{node.resp_port} port {node.http_port}")
        path = cluster.directory / "haproxy.cfg"
        path.write_text(example)
        self.spawn("haproxy", "-f", path, stderr=subprocess.DEVNULL)
        wait_until(lambda: redis.Redis(port=port).ping(), "HAProxy to serve")
        return port

    def test_silent_clients_are_not_cut_and_a_dead_node_is_left(self):
        cluster = self.cluster()
        port = self.start_haproxy(cluster)
        subscriber = redis.Redis(port=port, retry=None).pubsub()
        subscriber.subscribe("news")
        self.assertEqual(subscriber.get_message(timeout=PATIENCE_S)["type"], "subscribe")
        # Three times the timeouts: it waits for a message that does not come.
        self.assertIsNone(redis.Redis(port=port, retry=None).blpop("queue", timeout=3))
        redis.Redis(port=port).publish("news", "hello")
        self.assertEqual(subscriber.get_message(timeout=PATIENCE_S)["data"], b"hello")

        cluster.leader().kill()
        for i in range(12):
            client = redis.Redis(port=port, retry=None, socket_timeout=PATIENCE_S)
            self.assertTrue(client.set("k", i))
            client.close()
