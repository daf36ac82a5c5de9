"""coterie torture --network namespaces: the packets that a fault names really vanish, the majority goes on, and nothing is left behind.

The tests do not rely on the tool's counter. They stop the tool in the middle of a fault, and send packets of their own between its nodes' namespaces.
"""

import collections
import concurrent.futures
import contextlib
import ctypes
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import redis

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from harness import BINARY, wait_until  # noqa: E402

CLIENT_PORT, PROBE_PORT = 24000, 24199


def output_of(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout


def own_network():
    return [output_of(*command.split()) for command in ("ip address", "ip route", "ip netns list", "nft list ruleset")]


def address(node):
    return f"198.18.0.{node}"


def beside(pid, function):
    """Calls it in that process's network namespace. A socket stays in the namespace where it was made."""
    def call():
        with open(f"/proc/{pid}/ns/net") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        return function()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(call).result()


class Partitions(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie-partitions-")))

    def start(self, flags, before=()):
        with open(self.folder / "output", "w") as output:
            self.tool = subprocess.Popen([*before, BINARY, "torture", "--network", "namespaces", "--clients", "4", *flags.split()],
                                         stdout=output, stderr=output, env={**os.environ, "TMPDIR": str(self.folder)})
        self.addCleanup(self.tool.wait)
        self.addCleanup(self.tool.kill)

    def output(self):
        return (self.folder / "output").read_text()

    def assert_ends(self, code, pattern):
        self.assertEqual(self.tool.wait(timeout=300), code, self.output())
        self.assertRegex(self.output(), pattern)

    def stop_during(self, kind, pattern, nodes=3, seed=1):
        """Stops the tool during the first fault that matches, which then stays in force. Returns the numbers that the pattern captures.

        Any seed gets there. Those that the tests name do so early."""
        def match():
            self.assertIsNone(self.tool.poll(), self.output())
            begun = re.findall(r"^\+.*: (.*)\n", text := self.output(), re.MULTILINE)
            return len(begun) == text.count("the links heal") + 1 and text.endswith(begun[-1] + "\n") and re.match(pattern, begun[-1])

        def match_while_stopped():
            self.tool.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, self.tool.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            return match() or self.tool.send_signal(signal.SIGCONT)

        self.start(f"--nodes {nodes} --seconds 300 --faults {kind} --seed {seed}")
        found = wait_until(lambda: match() and match_while_stopped(), pattern, 300)
        self.pids = {node: self.status(node)["pid"] for node in range(1, nodes + 1)}
        self.links = set(itertools.permutations(self.pids, 2))
        return map(int, found.groups())

    def command(self, node, *words, patience_s=30):
        with redis.Redis(address(node), CLIENT_PORT, password="torture", socket_timeout=patience_s) as client:
            return beside(self.tool.pid, lambda: client.execute_command(*words))

    def status(self, node):
        return json.loads(self.command(node, "COTERIE", "STATUS"))

    def probe(self, rounds, healthy):
        """Sends a datagram over each link in each round, and counts those that arrive. A round waits for the links in `healthy`."""
        arrived = collections.Counter()
        sockets = {node: self.enterContext(beside(pid, lambda: socket.socket(type=socket.SOCK_DGRAM))) for node, pid in self.pids.items()}
        for node, one in sockets.items():
            one.bind((address(node), PROBE_PORT))

        def have_arrived(count):
            for node, one in sockets.items():
                with contextlib.suppress(BlockingIOError):
                    while True:
                        arrived[one.recv(1, socket.MSG_DONTWAIT)[0], node] += 1
            return all(arrived[link] == count for link in healthy)

        for count in range(1, rounds + 1):
            for sender, receiver in self.links:
                sockets[sender].sendto(bytes([sender]), (address(receiver), PROBE_PORT))
            wait_until(lambda: have_arrived(count), f"datagrams on {healthy}")
        return arrived

    def assert_blocked(self, is_blocked):
        blocked = {link for link in self.links if is_blocked(*link)}
        self.assertEqual(set(self.probe(20, self.links - blocked)), self.links - blocked)
        sender, receiver = min(blocked)
        with self.assertRaises(TimeoutError):  # neither a reset nor an ICMP error
            beside(self.pids[sender], lambda: socket.create_connection((address(receiver), CLIENT_PORT), timeout=0.2))

    def assert_the_others_go_on(self, victim):
        for node in self.pids.keys() - {victim}:
            wait_until(lambda: self.command(node, "SET", "probe", node), f"node {node} to take a write")

    def test_a_leader_is_cut_off(self):
        [node] = self.stop_during("cut", r"cut node (\d) \(leader\)", seed=1)
        self.assert_blocked(lambda *ends: node in ends)
        self.assert_the_others_go_on(node)
        with self.assertRaises(redis.RedisError):  # any answer would be stale
            self.command(node, "GET", "probe", patience_s=0.5)

    def test_nothing_reaches_a_leader(self):
        [node] = self.stop_during("one-way", r"let nothing reach node (\d) \(leader\)", seed=4)
        self.assert_blocked(lambda _, receiver: receiver == node)
        self.assert_the_others_go_on(node)

    def test_nothing_leaves_a_leader(self):
        [node] = self.stop_during("one-way", r"let nothing leave node (\d) \(leader\)", seed=1)
        self.assert_blocked(lambda sender, _: sender == node)
        self.assert_the_others_go_on(node)

    def test_a_leader_of_five_reaches_only_one_other(self):
        node, peer = self.stop_during("one-peer", r"connect node (\d) \(leader\) only with node (\d)", nodes=5, seed=1)
        self.assert_blocked(lambda *ends: node in ends and peer not in ends)
        self.assert_the_others_go_on(node)

    def test_a_share_of_the_packets_vanishes(self):
        percent, node = self.stop_during("loss", r"drop (\d+) % of the packets to and from node (\d)")
        lossy = {link for link in self.links if node in link}
        arrived = self.probe(5000, self.links - lossy)
        for link in lossy:
            self.assertAlmostEqual(100 - arrived[link] / 50, percent, delta=4)  # over five standard deviations

    def test_the_history_holds_and_the_cluster_recovers(self):
        self.start("--nodes 3 --seconds 8 --faults kill,cut,one-way,one-peer,loss --seed 1")
        self.assert_ends(0, r"\nfaults: .*kill.*cut.*one-way.*one-peer.*loss.*\n[1-9]\d* packets dropped\n.*\nholds\n")

    def test_the_callers_network_is_untouched_and_a_kill_leaves_nothing(self):
        before = own_network()
        self.stop_during("cut", "cut")
        self.assertEqual(own_network(), before)
        # An id does not keep a namespace alive, and the kernel withdraws it when the namespace is destroyed.
        for pid in (self.tool.pid, *self.pids.values()):
            for command in (f"attach watched {pid}", "set watched auto", "delete watched"):
                output_of("ip", "netns", *command.split())
        self.assertEqual(len(output_of("ip", "netns", "list-id").splitlines()), 4)
        self.tool.kill()
        wait_until(lambda: output_of("ip", "netns", "list-id") == "", "the namespaces to be destroyed", 180, step_s=0.1)
        self.assertEqual(own_network(), before)

    def test_without_the_privilege_it_says_so(self):
        self.start("--seconds 1 --faults cut", before=["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"])
        self.assert_ends(69, "cannot use network namespaces: .* Run as root")

    def start_with_nft(self, script):
        (self.folder / "nft").write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / "nft").chmod(0o755)
        self.start("--nodes 3 --seconds 2 --faults cut --seed 1", before=["env", f"PATH={self.folder}:{os.environ['PATH']}"])

    def test_a_refusal_of_nftables_ends_the_run(self):
        self.start_with_nft("echo not supported >&2; exit 1")
        self.assert_ends(69, "nft ended with code 1: not supported")

    def test_rules_that_drop_nothing_prove_nothing(self):
        self.start_with_nft(f'case "$*" in *"add rule"*) ;; *) exec {shutil.which("nft")} "$@";; esac')
        self.assert_ends(1, "VACUOUS: too few packets were dropped.*\nthe same again: .* --network namespaces")


def enter_own_namespaces():
    """Starts this program anew in them, so that even a faulty tool cannot change the machine's network."""
    if "COTERIE_OWN_NAMESPACE" not in os.environ:
        apart = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        trial = "ip link add type veth && ip link add type bridge && nft add table bridge trial"
        tried = subprocess.run([*apart, "sh", "-c", trial], capture_output=True, text=True)
        if tried.returncode != 0:
            print(f"skipped: this test needs root, network namespaces, ip and nft: {tried.stderr}")
            sys.exit(77)
        os.execvpe("unshare", [*apart, sys.executable, "-B", *sys.argv], {**os.environ, "COTERIE_OWN_NAMESPACE": "1"})
    output_of("mount", "-t", "tmpfs", "run", "/run")  # for the names of network namespaces


if __name__ == "__main__":
    enter_own_namespaces()
    unittest.main()
