"""redis_exporter for Prometheus reads INFO, CONFIG, SLOWLOG and LATENCY."""

import urllib.request

from framework import FrameworkTest, kill_leader
from harness import free_ports, wait_until


class Exporter(FrameworkTest):
    def test_metrics(self):
        port, = free_ports(1)
        self.start("prometheus-redis-exporter", "-redis.addr", f"127.0.0.1:{self.other.resp_port}", "-web.listen-address", f"127.0.0.1:{port}")
        self.redis.set("before", 1)
        kill_leader()
        self.redis.set("after", 1, ex=600)
        self.redis.mget("before", "after", "missing")
        page = wait_until(lambda: urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics").read().decode(), "the exporter to answer")
        metrics = dict(line.rsplit(" ", 1) for line in page.splitlines() if line.startswith("redis_"))
        expected = {"redis_up": "1", 'redis_db_keys{db="db0"}': "2", 'redis_db_keys_expiring{db="db0"}': "1", "redis_config_maxmemory": "0",
                    'redis_commands_total{cmd="set"}': "2", "redis_keyspace_hits_total": "2", "redis_keyspace_misses_total": "1"}
        self.assertEqual({name: metrics.get(name) for name in expected}, expected)
        self.assertGreater(float(metrics["redis_memory_used_rss_bytes"]), 1e6)
        self.assertIn("redis_slowlog_length", metrics)
        self.assertNotIn("level=error", self.output.read_text())
