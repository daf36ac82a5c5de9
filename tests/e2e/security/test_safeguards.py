"""A node gets and serves data only with the safeguards of its cluster, and peers prove the password."""

import os
import unittest

from harness import ROOT, ClusterTest, files_below, wait_until
from harness.peer_port import CHALLENGE, WELCOME, WRONG_SECRET, answer_to_stranger, wait_secret_demanded

EXIT_CONFIG = 78
FORMAT = ROOT / "docs/formats/safeguards.md"
MARKER = "a value that must stay protected"


class Safeguards(ClusterTest):
    def secured(self, shards=0):
        cluster = self.cluster(start=False, shards=shards)
        self.password, self.key = ["--requirepass", "first"], self.encryption_flags()
        cluster.client_options = {"password": "first"}
        for node in cluster.nodes:
            node.flags = self.password + self.key
        cluster.start()[1].client().set("card", MARKER)
        return cluster

    def assert_refused(self, node, dropped, *flags):
        self.assertEqual(node.start(*flags).wait_exit(), EXIT_CONFIG)
        self.assertTrue(node.log_text().endswith(f"--drop-safeguards {dropped}\n"), node.log_text()[-500:])

    def restart(self, node, *flags):
        self.assertEqual(node.terminate(), 0)
        node.flags = list(flags)
        node.cluster.wait_ready([node.start()])

    def test_a_restart_with_fewer_needs_the_flag_once(self):
        cluster = self.cluster(1, start=False)
        node = cluster[1].start("--requirepass", "secret", "--allow-clients", "127.0.0.1", "--audit-log", str(cluster.directory / "audit"))
        cluster.wait_ready()
        node.kill()
        self.assert_refused(node, "login,audit_log", "--allow-clients", "127.0.0.1")
        self.assert_refused(node, "login,audit_log,client_allow_list", "--check-config")
        self.assert_refused(node, "client_allow_list", "--drop-safeguards", "login,audit_log")
        for flags in (["--drop-safeguards", "all"], []):
            cluster.wait_ready([node.start(*flags)])
            self.assertEqual(node.terminate(), 0)

    def test_the_record_is_as_its_page_shows(self):
        node = self.cluster(1, ["--requirepass", "secret", "--allow-clients", "127.0.0.1"])[1]
        shown = bytes.fromhex(FORMAT.read_text().rpartition("these bytes:")[2])
        wait_until(lambda: (node.data / "safeguards").read_bytes() == shown, "the record of the page")

    def test_a_replacement_and_a_read_replica_get_no_data_without_the_key(self):
        cluster = self.secured(shards=1)
        cluster[3].kill()
        cluster[3].wipe()
        for node in cluster[3], cluster.new_node(read_replica=True):
            node.flags = self.password
            self.assert_refused(node, "encryption")
            self.assertFalse(any(MARKER.encode() in content for content in files_below(node.data).values()))
        cluster.wait_ready([cluster[3].start("--drop-safeguards", "encryption")])
        self.assertEqual(cluster[3].client().get("card"), MARKER)

    def test_no_cluster_is_founded_with_a_node_that_lacks_the_password(self):
        cluster = self.cluster(start=False)
        for node in cluster.nodes[1:]:
            node.start("--requirepass", "secret")
        self.assert_refused(cluster[1], "login")
        self.assertNotIn("bootstrapping", cluster[1].log_text())

    def test_the_peer_port_needs_the_password(self):
        cluster = self.secured()
        wait_secret_demanded(cluster)
        self.assertEqual(answer_to_stranger(cluster[1], claims_secret=True), [CHALLENGE, WRONG_SECRET])
        cluster[3].kill()
        cluster[3].wipe()
        for password in [], ["--requirepass", "guessed"]:
            cluster[3].flags = [*password, *self.key, "--drop-safeguards", "all"]
            cluster[3].log.unlink()
            cluster[3].start()
            wait_until(lambda: cluster[3].log_text().count("this node lacks the cluster's password") == 2, "both members to refuse it")
            self.assertFalse(cluster[3].ready())
            cluster[3].kill()
        cluster[1].kill()
        cluster[2].kill()
        cluster[1].start()
        self.assertEqual(wait_until(lambda: answer_to_stranger(cluster[1]), "an answer"), [WRONG_SECRET])

    @unittest.skipIf(os.geteuid() != 0, "only root can run a node as somebody else")
    def test_on_loopback_another_account_is_a_peer_only_with_the_password(self):
        cluster = self.cluster()
        cluster[1].client().execute_command("ACL", "SETUSER", "default", ">first")
        cluster.client_options = {"password": "first"}
        cluster[1].client().set("card", MARKER)
        other = cluster[3]
        other.kill()
        other.wipe()
        other.data.mkdir(exist_ok=True)
        other.data.chmod(0o777)
        cluster.directory.chmod(0o755)
        other.started_by = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        other.start("--insecure-network")
        for node in cluster.nodes[:2]:
            for refusal in "closed", other.peer_address():
                wait_until(lambda: f"{refusal}: the two nodes are not known to run under one account" in node.log_text(), "both links to be refused")
        self.assertFalse(any(MARKER.encode() in content for content in files_below(other.data).values()))
        other.terminate()
        for node in cluster.nodes[:2]:
            self.restart(node, "--requirepass", "first")
        cluster.wait_ready([other.start("--requirepass", "first")])
        self.assertEqual(other.client().get("card"), MARKER)

    def test_the_password_changes_node_by_node_and_the_old_one_ends(self):
        cluster = self.secured()
        wait_secret_demanded(cluster)
        record = cluster[1].data / "safeguards"
        size_with_one_key = record.stat().st_size
        for node in cluster.nodes:
            self.restart(node, "--requirepass", "second", *self.key)
            self.assertEqual(node.client(password="second").incr("restarts"), node.number)
        wait_until(lambda: all((node.data / "safeguards").stat().st_size == size_with_one_key for node in cluster.nodes), "the old key to be forgotten")
        cluster[3].kill()
        cluster[3].wipe()
        cluster[3].flags = self.password + self.key
        cluster[3].start()
        wait_until(lambda: cluster[3].log_text().count("this node lacks the cluster's password") == 2, "both members to refuse the old password")

    def test_a_password_is_added_and_dropped_node_by_node(self):
        cluster = self.cluster()
        for node in cluster.nodes:
            self.restart(node, "--requirepass", "secret")
        wait_secret_demanded(cluster)
        for node in cluster.nodes:
            self.restart(node, "--drop-safeguards", "login")
            self.assertEqual(node.client().incr("restarts"), node.number)
        cluster[3].kill()
        self.assertEqual(answer_to_stranger(cluster[1], says_it_is=3), [WELCOME])
