"""Bad input: one line that says what to do, a code as in sysexits, and nothing damaged. Files as people save them: the same as clean ones."""

import os
import signal
import subprocess
import unittest
from pathlib import Path

from checksum import crc32c
from harness import BINARY, PATIENCE_S, ClusterTest, coterie, free_ports, long_test, wait_until


def with_format(identity, version):
    """The identity file as a program of another format version would have written it (docs/formats/log.md)."""
    half = len(identity) // 2
    copy = bytearray(identity[:half])
    copy[8:12] = version.to_bytes(4, "little")
    copy[12:16] = bytes(4)
    copy[12:16] = crc32c(bytes(copy)).to_bytes(4, "little")
    return bytes(copy) * 2


def serve(data, *flags, port=None):
    """A node that is to be refused. Its ports are free, unless `port` is given."""
    free, http = free_ports(2)
    return coterie("serve", "--listen", f"127.0.0.1:{port or free}", "--http", f"127.0.0.1:{http}", "--data", data, *flags)


class BadInput(ClusterTest):
    def refused(self, outcome, code, *words):
        self.assertEqual(outcome.returncode, code, outcome.stderr)
        lines = outcome.stderr.strip().splitlines()
        self.assertEqual(len(lines), 1, outcome.stderr)
        for word in words:
            self.assertIn(word, lines[0])

    def test_unknown_flags_and_subcommands(self):
        self.refused(coterie("serve", "--colour", "red"), 64, "--colour")
        self.refused(coterie("fly"), 64, "fly")
        self.refused(coterie("sim", "--seeds", "banana"), 64, "--seeds")
        self.refused(coterie("serve", "--fsync", "sometimes"), 64, "fsync")

    @unittest.skipIf(os.environ.get("COTERIE_SANITIZER"), "a sanitizer would report the crash")
    def test_a_campaign_that_crashes_names_its_seed(self):
        def runs():
            return Path(f"/proc/{campaign.pid}/task/{campaign.pid}/children").read_text().split()

        campaign = self.spawn(BINARY, "sim", "--seeds", "7..1000", "--duration", "3600", "--failures", "1", stdout=subprocess.PIPE, text=True)
        wait_until(runs, "the campaign to begin")
        os.kill(int(runs()[0]), signal.SIGSEGV)
        self.assertRegex(campaign.communicate(timeout=PATIENCE_S)[0], r"(?s)seed 7 FAILED \(crash\).*replay: coterie sim --seed 7 ")
        self.assertEqual(campaign.returncode, 1)

    def test_a_cluster_that_does_not_name_the_node(self):
        one, two = free_ports(2)
        self.refused(coterie("serve", "--node", "4", "--cluster", f"1=127.0.0.1:{one},2=127.0.0.1:{two}"), 64, "4")

    def test_ports_and_directories_in_use(self):
        node = self.cluster(1)[1]
        self.refused(serve(self.folder, port=node.resp_port), 69, str(node.resp_port), "another process has this port")
        self.refused(serve(node.data), 69, "in use")
        node.client().set("still", "there")
        self.assertEqual(node.client().get("still"), "there")

    def test_two_nodes_with_one_id(self):
        cluster = self.cluster()
        node = cluster[2]
        self.refused(serve(self.folder, "--node", 2, "--cluster", cluster.addresses()), 69, str(node.peer_port), "another process has this port")
        self.assertTrue(node.ready())

    @long_test
    def test_two_nodes_with_one_id_on_different_addresses(self):
        cluster = self.cluster()
        cluster[2].client().set("x", "1")
        addresses = cluster.addresses().replace(cluster[2].peer_address(), f"127.0.0.1:{free_ports(1)[0]}")
        outcome = serve(self.folder, "--node", 2, "--cluster", addresses)
        self.assertEqual(outcome.returncode, 78, outcome.stderr)
        self.assertIn("coterie serve: node 2 is taken", outcome.stderr)
        self.assertIn("its own --node", outcome.stderr.splitlines()[-1])
        self.assertTrue(cluster[2].ready())
        self.assertEqual(cluster[2].client().incr("x"), 2)
        # The one that was first keeps its id, also through a restart.
        cluster[2].restart()
        cluster.wait_ready()
        self.assertEqual(cluster[2].client().get("x"), "2")

    def test_a_directory_of_another_node(self):
        cluster = self.cluster()
        first, second = cluster[1], cluster[2]
        first.client().set("x", "1")
        first.terminate()
        second.terminate()
        self.refused(serve(first.data, "--node", 2, "--cluster", cluster.addresses()), 65, "belongs to node 1", "--data")
        first.start()
        second.start()
        cluster.wait_ready()
        self.assertEqual(first.client().get("x"), "1")

    @long_test
    def test_a_directory_of_another_cluster(self):
        one, two = self.cluster(), self.cluster()
        one[1].client().set("x", "1")
        intruder, donor = one[3], two[3]
        intruder.terminate()
        donor.terminate()
        own, intruder.data = intruder.data, donor.data
        self.assert_exits(intruder.start(), 65, "belongs to another cluster")
        # Nothing is damaged: both go on with what is theirs.
        intruder.data = own
        intruder.start()
        donor.start()
        one.wait_ready()
        two.wait_ready()
        self.assertEqual(one[3].client().get("x"), "1")

    def test_a_directory_of_another_format(self):
        cluster = self.cluster(1)
        node = cluster[1]
        node.client().set("x", "1")
        node.terminate()
        identity = node.data / "identity"
        good = identity.read_bytes()
        identity.write_bytes(with_format(good, 99))
        self.refused(serve(node.data), 65, "format 99", "empty directory")
        identity.write_bytes(good)
        node.start().wait_ready()
        self.assertEqual(node.client().get("x"), "1")

    def test_beyond_loopback_only_when_told(self):
        port = free_ports(1)[0]
        self.refused(coterie("serve", "--node", "1", "--cluster", f"1=0.0.0.0:{port},2=10.0.0.2:{port}"), 64, "--insecure-network")
        self.refused(coterie("serve", "--http", f"0.0.0.0:{port}"), 64, "--insecure-network")


SCENARIO = """# a run of one node
seed 4711
nodes 1
duration 300ms
keys 2
early no
client 0 strings
at 100ms crash node 1 for 20ms seed 77
"""
CONFIG = """node = 1
listen = "127.0.0.1:0"
http = "off"
data = "d"
"""


def saved(text):
    """The text as editors of several systems save it."""
    windows = text.replace("\n", "\r\n")
    return {"as it is": text.encode(), "CR LF and a mark": b"\xef\xbb\xbf" + windows.encode(), "UTF-16": windows.encode("utf-16"),
            "CR": text.replace("\n", "\r").encode(), "empty lines": text.replace("\n", "\n\n").encode()}


class Files(ClusterTest):
    def setUp(self):
        self.path = self.folder / "file"

    def outcomes(self, text, *words):
        for how, data in saved(text).items():
            self.path.write_bytes(data)
            yield how, coterie(*words, str(self.path), timeout=PATIENCE_S)
        self.path.write_bytes(("# f\u00fcr J\u00f6rg\n" + text).encode("cp1252"))
        outcome = coterie(*words, str(self.path), timeout=PATIENCE_S)
        self.assertNotEqual(outcome.returncode, 0)
        self.assertIn(f"{self.path}: line 1, column 4: the byte 0xfc is not text in UTF-8: save the file as UTF-8", outcome.stderr)

    def test_scenarios(self):
        said = {outcome.stdout: how for how, outcome in self.outcomes(SCENARIO, "sim", "--quiet", "--scenario")}
        self.assertEqual(len(said), 1, said)
        self.assertIn("seed 4711: ", next(iter(said)))
        self.path.write_text(SCENARIO.replace("early no", "early perhaps"))
        outcome = coterie("sim", "--scenario", str(self.path))
        self.assertEqual((outcome.returncode, outcome.stderr.strip()),
                         (65, f"coterie sim: {self.path}: line 6: `early` takes yes or no, not `perhaps`"))

    def test_configurations(self):
        for how, outcome in self.outcomes(CONFIG, "serve", "--check-config", "--config"):
            self.assertEqual((outcome.returncode, outcome.stdout), (0, "the configuration is good: node 1 of 1, data in d\n"), how)

    def test_results_of_campaigns(self):
        self.assertEqual(coterie("sim", "--seeds", "1-2", "--nodes", "1", "--clients", "1", "--duration", "1", "--faults", "none",
                                 "--results", str(self.path), timeout=PATIENCE_S).stderr, "")
        results = self.path.read_text()
        said = {outcome.stdout for _, outcome in self.outcomes(results, "sim", "merge")}
        self.assertEqual(len(said), 1, said)
        self.assertIn("2 runs", said.pop())

    def test_what_may_have_been_meant(self):
        for words, meant in ((["sim", "--sed", "3"], "'--seed'"), (["serv"], "'serve'"), (["sim", "--nodes", "three"], "--nodes takes a whole number"),
                             (["sim", "--clients", "-5"], "--clients takes a whole number, not '-5'")):
            self.assertIn(meant, coterie(*words, code=64).stderr)


class Protocol(ClusterTest):
    def test_malformed_input_closes_that_connection_and_nothing_else(self):
        cluster = self.cluster(1)
        node = cluster[1]
        bystander = node.client()
        bystander.set("x", "1")
        for data in (b"*1\r\n$-5\r\n", b"*999999999\r\n", b"*1\r\n:1\r\n", b"$5\r\n" * 3 + b"\x00" * 70_000):
            wire = self.wire(node)
            wire.write(data)
            self.assertIn(b"-ERR", wire.input.read())
            self.assertEqual(bystander.get("x"), "1")
