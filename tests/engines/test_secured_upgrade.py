"""A cluster of version 0.5 with a password and a key, as the chart and the guides set it up, is upgraded node by node (docs/secure/safeguards.md).

COTERIE_RELEASED_0_5 names that version's program. Without it, the program is built from the git history into COTERIE_ENGINES, once.
"""

import os

from test_upgrade import RELEASE_LEVEL, Upgrade, released_program
from harness import BINARY, Background, ClusterTest, wait_until

from harness.peer_port import WRONG_SECRET, answer_to_stranger, wait_secret_demanded  # test_upgrade has set the path

HELD = ("--feature-level-max", str(RELEASE_LEVEL))


class SecuredUpgrade(ClusterTest):
    write, let_writes_pass, install, lead = Upgrade.write, Upgrade.let_writes_pass, Upgrade.install, Upgrade.lead

    def setUp(self):
        self.old = released_program()
        self.acknowledged = []

    def start_old(self, count):
        self.nodes = self.cluster(count, start=False)
        self.nodes.binary = self.old
        (self.nodes.directory / "key").write_text(os.urandom(32).hex())
        self.nodes.flags = ["--requirepass", "secret", "--http-auth", "yes", "--encryption-key-file", str(self.nodes.directory / "key")]
        self.nodes.client_options = {"password": "secret"}
        if count == 1:
            self.nodes[1].flags = ["--peer-listen", self.nodes[1].peer_address()]
        self.nodes.start()

    def finish(self):
        wait_secret_demanded(self.nodes)
        self.nodes.wait_same_state()
        self.assertLessEqual(set(self.acknowledged), set(map(int, self.nodes[1].client().lrange("numbers", 0, -1))))

    def test_with_a_roll_back_and_replacements_of_both_versions(self):
        self.start_old(3)
        nodes = self.nodes.nodes
        with Background(self.write):
            for node in nodes:
                self.install(node, BINARY, *HELD)
                self.lead(node)
            self.assertNotIn([WRONG_SECRET], map(answer_to_stranger, nodes))
            for node in nodes:
                self.install(node, self.old, wipe=node.number == 1)
                self.nodes.wait_joined(node)
            for node in nodes:
                self.install(node, BINARY, wipe=node.number == 2)
                self.lead(self.nodes.wait_joined(node))
        self.finish()

    def test_the_first_start_of_this_version_loses_no_safeguard(self):
        self.nodes = self.cluster(1, start=False)
        self.nodes.binary, self.nodes.client_options = self.old, {"password": "secret"}
        password, audit = ["--requirepass", "secret"], ["--audit-log", str(self.nodes.directory / "audit")]
        node = self.nodes[1].start(*password, *audit)
        self.nodes.wait_ready()
        node.terminate()
        if not os.listxattr(node.data):
            self.skipTest("the file system has no extended attributes")
        self.nodes.binary = BINARY
        for flags, lost in (password, "audit_log"), (audit, "login"), (audit, "login"):
            self.assertNotEqual(node.start(*flags).wait_exit(), 0)
            self.assertTrue(node.log_text().endswith(f"--drop-safeguards {lost}\n"), node.log_text())

    def test_users_alone_need_no_flag(self):
        self.nodes = self.cluster(1, start=False)
        self.nodes.binary = self.old
        node = self.nodes.start()[1]
        node.client().execute_command("ACL", "SETUSER", "default", ">secret")
        self.nodes.client_options = {"password": "secret"}
        wait_until(lambda: node.status()["members"][0]["protection"].get("login"), "the users to count")
        node.terminate()
        self.nodes.binary = BINARY
        node.start()
        wait_until(lambda: node.status()["members"][0]["protection"].get("login"), "the users to count again")
        self.assertEqual(node.terminate(), 0)

    def test_a_grown_cluster(self):
        self.start_old(1)
        self.nodes.join()
        self.nodes.join()
        with Background(self.write):
            for node in self.nodes.nodes:
                self.install(node, BINARY)
            wait_until(lambda: self.nodes[1].status()["feature_level"] > RELEASE_LEVEL, "the new level")
        self.finish()


del Upgrade  # it has its own entry in ctest
