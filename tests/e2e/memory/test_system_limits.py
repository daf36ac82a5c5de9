"""What a node makes of the system's limits. Made-up files stand for those of the kernel, in a mount namespace of the node's own."""

import pathlib
import resource
import socket
import subprocess
import unittest

from harness import MIB, SANITIZER, ClusterTest, coterie, long_test, resident_bytes, wait_until

# A jemalloc without the call that HIDDEN names.
HIDING_LIBRARY = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
int mallctlnametomib(const char* name, size_t* numbers, size_t* count) {
  __typeof__(mallctlnametomib)* next = dlsym(RTLD_NEXT, __func__);
  return next(strcmp(name, HIDDEN) ? name : "unknown", numbers, count);
}
"""


def memory(node, name):
    return node.client().info("memory").get(name)


def fill_and_halve(client, keys, size):
    for call in "redis.call('set', i, value)", "if i % 2 == 0 then redis.call('del', i) end":
        for first in range(0, keys, 50):
            client.eval(f"local value = ('v'):rep({size}) for i = ARGV[1], ARGV[1] + 49 do {call} end", 0, first)


def unsent_bytes(node):
    """In the kernel, for all clients of the node."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return sum(int(row[4].split(":")[0], 16) for row in rows if row[1].endswith(f":{node.resp_port:04X}"))


@unittest.skipIf(SANITIZER, "a sanitizer brings its own allocator")
class SystemLimits(ClusterTest):
    def setUp(self):
        self.nodes = self.cluster(1, ["--fsync", "never"], start=False)
        self.node, self.folder = self.nodes[1], self.nodes.directory / "system"
        self.folder.mkdir()

    def write(self, name, text):
        (self.folder / "new").write_text(f"{text}\n")
        return (self.folder / "new").replace(self.folder / name)

    def start_with_mounts(self, *mounts):
        self.node.started_by = ["unshare", "--mount", "sh", "-c", "".join(f"mount {words} && " for words in mounts) + 'exec "$0" "$@"']
        if subprocess.run([*self.node.started_by, "true"], capture_output=True).returncode != 0:
            self.skipTest("this machine allows no mounts")
        return self.nodes.start()[1].client()

    def start_in_cgroup(self):
        self.write("memory.max", 300 * MIB)
        self.write("memory.stat", "anon 0\nsock 0")
        return self.start_with_mounts(f"--bind {self.folder} /sys/fs/cgroup", f"--bind {self.write('cgroup', '0::/')} /proc/$$/cgroup")

    def start_without(self, call):
        library = self.folder / "hiding.so"
        subprocess.run(["cc", "-shared", "-fPIC", f'-DHIDDEN="{call}"', "-o", library, self.write("hiding.c", HIDING_LIBRARY)], check=True)
        self.node.environment = {"LD_PRELOAD": str(library)}
        return self.nodes.start()[1].client()

    def pause_subscribers(self, client, count, messages):
        for _ in range(count):
            subscriber = self.enterContext(socket.create_connection(("127.0.0.1", self.node.resp_port)))
            subscriber.sendall(b"SUBSCRIBE news\r\n")
            subscriber.recv(100)
        for _ in range(messages):
            client.publish("news", "n" * 50_000)

    def test_holes_in_the_heap_take_no_mappings_when_overcommit_is_not_known(self):
        client = self.start_with_mounts("-t proc -o subset=pid proc /proc")
        fill_and_halve(client, 6000, 4000)
        client.memory_purge()
        self.assertLess(pathlib.Path(f"/proc/{self.node.process.pid}/maps").read_text().count("\n"), 1000)

    @long_test
    def test_single_free_pages_stop_counting_against_a_ulimit(self):
        self.node.started_by = ["prlimit", f"--data={300 * MIB}"]
        client = self.nodes.start()[1].client()
        before = resident_bytes(self.node, "VmData")
        fill_and_halve(client, 20_000, 4000)
        wait_until(lambda: client.memory_purge() and resident_bytes(self.node, "VmData") < before + 60 * MIB, "addresses to be returned")

    def test_the_limit_of_a_container_is_read_from_meminfo(self):
        self.start_with_mounts(f"--bind {self.write('meminfo', 'MemTotal:   409600 kB')} /proc/meminfo")
        self.assertEqual(memory(self.node, "memory_limit_of_node"), 400 * MIB)

    def test_the_ceiling_follows_the_limits_while_the_node_runs(self):
        self.start_in_cgroup()
        self.write("memory.max", 1024 * MIB)
        wait_until(lambda: memory(self.node, "memory_ceiling") == 672 * MIB, "the ceiling to rise")
        resource.prlimit(self.node.process.pid, resource.RLIMIT_DATA, (300 * MIB, 300 * MIB))
        wait_until(lambda: memory(self.node, "memory_ceiling") // MIB == 141, "the ceiling to fall")
        self.assertEqual(memory(self.node, "memory_limit_of_node"), 300 * MIB)
        self.assertIn("may use 1024 MiB", self.node.log_text())

    def test_the_kernel_holds_little_for_clients_that_pause(self):
        self.pause_subscribers(self.start_in_cgroup(), 40, 30)
        self.assertLess(unsent_bytes(self.node), 14 * MIB)

    @long_test
    def test_clients_are_closed_when_their_sockets_fill_the_cgroup(self):
        client = self.start_in_cgroup()
        client.config_set("maxmemory-clients", "1gb")
        self.pause_subscribers(client, 3, 60)
        self.pause_subscribers(client, 60, 8)
        self.write("memory.stat", f"anon {200 * MIB}\nsock {90 * MIB}")
        wait_until(lambda: memory(self.node, "memory_pressure") == "critical", "pressure")
        wait_until(lambda: unsent_bytes(self.node) < 10 * MIB, "the buffers to be freed")
        self.node.wait_logged("buffers of sockets take 90 MiB")
        self.assertTrue(client.set("still", "served"))

    def test_defragmentation_needs_only_the_batch_query(self):
        self.node.flags = ["--memory-limit", "300mb"]
        fill_and_halve(self.start_without("experimental.utilization.query"), 20_000, 3400)
        wait_until(lambda: memory(self.node, "allocator_frag_bytes") < 14 * MIB, "the gaps to be closed")
        self.assertIsNone(memory(self.node, "allocator_failed_calls"))

    def test_a_missing_call_of_the_allocator_is_reported(self):
        call = "experimental.utilization.batch_query"
        self.start_without(call)
        self.assertIn(call, coterie("doctor", "--url", self.node.url()).stdout)
        self.node.wait_logged(call)
