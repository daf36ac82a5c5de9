"""Subcommands leave alone what is not theirs: other files in their folder, and nodes that still run."""

import os
import shutil
import unittest

import redis

from harness import BINARY, ClusterTest, coterie, files_below, free_ports, free_ports_for_up, run_program


class OtherFiles(ClusterTest):
    def setUp(self):
        self.port = free_ports_for_up()

    def write(self, *names):
        for name in names:
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text("mine")
        return files_below(self.folder)

    def up(self, *flags, code=0, folder=None):
        self.addCleanup(coterie, "down", "--data", folder or self.folder)
        return coterie("up", "--detach", "--nodes", 1, "--port", self.port, "--data", folder or self.folder, *flags, code=code).stderr

    def test_fresh_removes_only_the_earlier_cluster(self):
        mine = self.write("2024/invoice", "logs/shop.log")
        for _ in range(2):
            self.up("--fresh")
            self.assertEqual(redis.Redis("127.0.0.1", self.port).incr("starts"), 1)
            self.assertEqual(coterie("down", "--data", self.folder).returncode, 0)
        self.assertEqual([path for path in mine if not path.exists()], [])

    def test_up_does_not_move_into_a_folder_of_other_files(self):
        self.write("1/chapter")
        for flags in [], ["--fresh"]:
            self.assertIn("other than a node's data", self.up(*flags, code=73))
        self.assertEqual(os.listdir(self.folder / "1"), ["chapter"])

    def test_fresh_spares_a_node_that_runs(self):
        cluster = self.cluster(1)
        cluster[1].client().set("key", "value")
        for flags in ["--fresh"], []:
            self.assertIn("a node is running", self.up(*flags, code=69, folder=cluster.directory))
        cluster[1].kill()
        self.assertEqual(cluster.start()[1].client().get("key"), "value")

    @unittest.skipUnless(os.geteuid() == 0, "it must become another user")
    def test_down_fails_if_it_cannot_stop_the_nodes(self):
        self.up()
        self.folder.chmod(0o755)
        (self.folder / "up.json").chmod(0o644)
        done = run_program("setpriv", "--reuid=65534", shutil.copy(BINARY, self.folder), "down", "--data", self.folder)
        self.assertEqual((done.returncode, done.stdout, "still running" in done.stderr), (1, "", True), done.stderr)

    def test_a_node_replaces_no_file_of_another_program(self):
        for name in "history", "members", "state", "identity":
            mine = self.write(name)
            for command in ["serve", "--listen", f"127.0.0.1:{free_ports(1)[0]}", "--http", "off"], ["recover"]:
                self.assertIn(f"{name} is not a node's file", coterie(*command, "--data", self.folder, code=65).stderr)
            self.assertEqual(files_below(self.folder), mine)
            (self.folder / name).unlink()

    def test_a_copy_of_a_data_directory_needs_no_lock_file(self):
        cluster = self.cluster(1)
        cluster[1].client().set("key", "value")
        self.assertEqual(cluster[1].terminate(), 0)
        (cluster[1].data / ".lock").unlink()
        (cluster[1].data / "notes").write_text("mine")
        self.assertEqual(cluster.start()[1].client().get("key"), "value")

    def test_recover_creates_no_directory(self):
        self.assertEqual(coterie("recover", "--data", self.folder / "mistyped").returncode, 66)
        self.assertEqual(os.listdir(self.folder), [])
