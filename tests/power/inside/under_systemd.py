"""The shipped unit, the memory tests and the operations drill under systemd with cgroup v2. ../test_systemd.py runs this in the emulated machine."""

import os
import pathlib
import shutil
import signal
import socket
import tempfile
import unittest

import redis

import harness
from operations import test_drill
from memory import test_memory
from harness import MIB, ClusterTest, wait_until
from heap_load import HeapLoad
from services import UNIT, Service, properties, systemctl

STATE = "/var/lib/coterie"


def setUpModule():
    assert os.path.exists("/etc/systemd/system/agent.service"), "this is not the emulated machine: run tests/power/test_systemd.py"
    assert "memory" in pathlib.Path("/sys/fs/cgroup/cgroup.controllers").read_text()
    # As on a large machine, where the kernel's own limit for all sockets does not protect a small node.
    pathlib.Path("/proc/sys/net/ipv4/tcp_mem").write_text("300000 400000 600000")
    os.mkdir(STATE)
    shutil.chown(STATE, "coterie", "coterie")
    tempfile.tempdir = STATE
    harness.Node.launch = lambda node, words: Service(node, words)


class AsInstalled(unittest.TestCase):
    def test_it_takes_its_password_reloads_returns_after_a_kill_and_stops(self):
        password, settings = pathlib.Path("/etc/coterie/password"), pathlib.Path("/etc/coterie/coterie.toml")
        password.touch(0o600)
        password.write_text("secret\n")
        settings.write_text('requirepass-file = "/run/credentials/coterie.service/password"\n' + settings.read_text())
        systemctl("start", "coterie")
        self.addCleanup(systemctl, "stop", "coterie")
        client = self.enterContext(redis.Redis(port=7379, password="secret"))
        wait_until(lambda: client.set("greeting", "hello"), "the node to serve")
        self.assertRaises(redis.AuthenticationError, redis.Redis(port=7379).get, "greeting")
        pid = client.info("server")["process_id"]
        self.assertRegex(pathlib.Path(f"/proc/{pid}/status").read_text(), r"(?s)Uid:\t999.*Seccomp:\t2")
        systemctl("reload", "coterie")
        self.assertEqual(client.info("server")["process_id"], pid)
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: client.info("server")["process_id"] != pid, "systemd to start it again")
        self.assertEqual(client.get("greeting"), b"hello")
        systemctl("stop", "coterie")
        self.assertEqual(properties("coterie", "Result"), {"Result": "success"})


class Memory(ClusterTest):
    def limited(self, mebibytes, flags=(), lines=()):
        cluster = self.cluster(len(mebibytes), flags, start=False)
        for node, limit in zip(cluster.nodes, mebibytes):
            node.limits = [f"MemoryMax={limit}M" if limit else "", *lines]
        return cluster.start()

    def fill(self, client, count, size):
        """By scripts, because the client is emulated too."""
        step = MIB // size
        for first in range(0, count, step):
            client.eval("local v = ('v'):rep(ARGV[3]) for i = ARGV[1], ARGV[2] do redis.call('SET', i, v) end", 0, first, min(first + step, count) - 1, size)

    assert_survives_a_restart = test_memory.Memory.assert_survives_a_restart
    test_a_reply_that_is_too_large_is_refused = test_memory.Memory.test_a_reply_that_is_too_large_is_refused_in_the_log_and_outside
    test_large_bitmaps_are_refused_in_part = test_memory.Memory.test_a_pipeline_or_transaction_of_large_bitmaps_is_refused_in_part

    def test_holes_in_the_heap_take_no_mappings(self):
        node = self.limited([600], lines=["ProcSubset=pid"])[1]  # as in the units of released versions
        client = node.client()
        self.fill(client, 10_000, 4000)
        full = client.info("memory")["used_memory_rss"]
        client.delete(*range(0, 10_000, 2))
        wait_until(lambda: client.info("memory")["used_memory_rss"] < full - 10 * MIB, "the holes to be given back", 60, 0.5)
        self.assertLess(pathlib.Path(f"/proc/{node.process.pid}/maps").read_text().count("\n"), 1000)

    def test_subscribers_that_pause_do_not_get_the_node_killed(self):
        node = self.limited([300])[1]
        client = node.client(socket_timeout=60)
        self.fill(client, 1900, 64_000)
        for _ in range(100):
            subscriber = self.enterContext(socket.create_connection(("127.0.0.1", node.resp_port)))
            subscriber.sendall(b"SUBSCRIBE news\r\n")
            self.assertIn(b"subscribe", subscriber.recv(100))
        for _ in range(80):
            client.publish("news", b"m" * 64_000)
        self.fill(client, 100, 64_000)
        self.assertEqual(client.dbsize(), 1900)

    def test_a_fragmented_heap_is_compacted(self):
        client, load = self.limited([128])[1].client(socket_timeout=60), HeapLoad()
        for size in 1400, 2900, 7000:
            load.fill(client, size)
            load.thin_out(client)
        self.assertEqual(client.dbsize(), load.keys())
        self.assertGreater(client.info()["active_defrag_passes"], 0)

    def test_with_tiering_the_data_may_exceed_the_limit(self):
        cluster = self.limited([128], ["--tiering", "yes"])
        client = cluster[1].client(socket_timeout=60)
        self.fill(client, 2500, 64_000)
        self.assertEqual({client.get(key) for key in range(0, 2500, 50)}, {"v" * 64_000})

    def test_the_ceiling_follows_the_limit_of_a_parent_cgroup(self):
        UNIT.with_name("small.slice").write_text("[Slice]\nMemoryMax=512M\n")
        client = self.limited([None], lines=["Slice=small.slice"])[1].client()
        before = client.info("memory")
        self.assertEqual(before["memory_limit_of_node"], 512 * MIB)
        systemctl("set-property", "--runtime", "small.slice", "MemoryMax=300M")
        wait_until(lambda: client.info("memory")["memory_limit_of_node"] == 300 * MIB, "the node to notice the new limit", step_s=0.5)
        wait_until(lambda: 0 < client.info("memory")["memory_ceiling"] < before["memory_ceiling_of_node"], "the ceiling to fall", step_s=0.5)

    def test_a_limit_that_only_meminfo_shows_is_found(self):
        """As under LXC, where the cgroup with the limit is hidden."""
        pathlib.Path("/run/meminfo").write_text(f"MemTotal: {400 << 10} kB\n")
        client = self.limited([None], lines=["BindReadOnlyPaths=/run/meminfo:/proc/meminfo"])[1].client()
        self.assertEqual(client.info("memory")["memory_limit_of_node"], 400 * MIB)


class Drill(test_drill.Drill):
    def setUp(self):
        super().setUp()
        self.history.pause_s = 0.05  # one slow processor runs all nodes and clients


if __name__ == "__main__":
    unittest.main()
