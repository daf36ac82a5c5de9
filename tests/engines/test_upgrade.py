"""A cluster of version 0.5 is upgraded node by node under load, rolled back, and upgraded for good (docs/operate/upgrades.md).

COTERIE_RELEASED_0_5 names that version's program. Without it, the program is built from the git history into COTERIE_ENGINES, once.
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import redis

from harness import BINARY, ROOT, Background, ClusterTest, wait_for_growth, wait_until

RELEASE, RELEASE_LEVEL = "1101848f", 18


def released_program(release=RELEASE, variable="COTERIE_RELEASED_0_5"):
    if os.environ.get(variable):
        return os.environ[variable]
    if not os.environ.get("COTERIE_ENGINES"):
        raise unittest.SkipTest(f"neither {variable} nor COTERIE_ENGINES says where the release {release} is kept")
    program = pathlib.Path(os.environ["COTERIE_ENGINES"]) / f"coterie-{release}" / "bin" / "coterie"
    if program.exists():
        return str(program)
    archive = subprocess.run(["git", "-C", str(ROOT), "archive", release], capture_output=True) if shutil.which("git") else None
    if archive is None or archive.returncode != 0:
        raise unittest.SkipTest(f"the git history with the release {release} is not here: name its program with {variable}")
    with tempfile.TemporaryDirectory(prefix="coterie-release-") as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        # That release treats every warning as an error, also those that newer compilers have added.
        subprocess.run(["cmake", "--preset", "release", "-DCOTERIE_TESTS=OFF", "-DCMAKE_CXX_FLAGS=-w", "-DCMAKE_C_FLAGS=-w"], cwd=folder, check=True)
        # From 0.5 on, backups and standbys need a second program. `coterie` comes last, since it marks the build as complete.
        names = ["coterie-transfer", "coterie"] if os.path.exists(f"{folder}/cli/transfer/main.cc") else ["coterie"]
        subprocess.run(["cmake", "--build", "build/release", "--target", *names, "-j", str(len(os.sched_getaffinity(0)))], cwd=folder, check=True)
        program.parent.mkdir(parents=True, exist_ok=True)
        for name in names:
            shutil.copy(f"{folder}/build/release/{name}", f"{program}.new")
            os.replace(f"{program}.new", program.with_name(name))
    return str(program)


class Upgrade(ClusterTest):
    def setUp(self):
        self.old = released_program()
        self.nodes = self.cluster(start=False)
        self.nodes.binary = self.old
        self.nodes.start()
        self.acknowledged = []

    def write(self, stop):
        """Appends rising numbers through all nodes in turn. A number whose outcome is unknown is not sent again."""
        clients = [node.client(socket_timeout=3) for node in self.nodes.nodes]
        number = 0
        while not stop.wait(0.002):
            number += 1
            with contextlib.suppress(redis.RedisError):
                clients[number % len(clients)].rpush("numbers", number)
                self.acknowledged.append(number)

    def let_writes_pass(self):
        wait_for_growth(self.acknowledged, 30, "writes to be acknowledged")

    def install(self, node, program, *flags, wipe=False):
        self.assertEqual(node.terminate(), 0)
        if wipe:
            node.wipe()
        self.nodes.binary = program
        node.start(*flags)
        self.nodes.wait_ready()
        self.let_writes_pass()

    def lead(self, node):
        self.nodes.make_leader(node)
        self.let_writes_pass()

    def save_all(self):
        for node in self.nodes.nodes:
            node.client().save()
        self.let_writes_pass()

    def levels(self, node):
        status = node.status()
        return status["feature_level"], status["feature_level_held_at"]

    def upgrade_all(self):
        for node in self.nodes.nodes:
            self.install(node, BINARY, "--feature-level-max", str(RELEASE_LEVEL))
            self.lead(node)
        for node in self.nodes.nodes:
            self.assertEqual(self.levels(node), (RELEASE_LEVEL, RELEASE_LEVEL))

    def test_upgrade_roll_back_and_upgrade_for_good(self):
        nodes = self.nodes.nodes
        with Background(self.write):
            self.let_writes_pass()
            self.save_all()
            self.upgrade_all()
            with self.assertRaisesRegex(redis.ResponseError, "when all nodes run this version"):
                nodes[0].client().client_pause(1)
            # The new version makes a whole directory, from a snapshot that the new version has made.
            nodes[0].client().set("filler", bytes(9 << 20))
            nodes[0].client().delete("filler")

            def compacted():  # a leader keeps its log for a follower that is behind
                self.save_all()
                return all(node.status()["first"] > 1 for node in nodes)

            wait_until(compacted, "the first entries to leave the logs")
            self.install(nodes[0], BINARY, "--feature-level-max", str(RELEASE_LEVEL), wipe=True)
            wait_until(lambda: nodes[0].status()["role"] != "learner", "the new replica to vote")
            self.assertIn("is installed", nodes[0].log_text())

            for node in nodes:
                self.install(node, self.old)
                self.lead(node)
            self.save_all()
            for node in nodes:
                self.assertNotRegex(node.log_text(), "malformed|damaged|cannot be used|differ|runs an older version")

            self.upgrade_all()
            for node in nodes[:-1]:
                node.client().config_set("feature-level-max", 0)
            self.lead(nodes[0])
            self.assertEqual(self.levels(nodes[0]), (RELEASE_LEVEL, RELEASE_LEVEL))  # one node is enough to hold it
            nodes[-1].client().config_set("feature-level-max", 0)
            known = nodes[0].status()["feature_level_known"]
            wait_until(lambda: all(self.levels(node) == (known, 0) for node in nodes), "the new level to be in force")
            nodes[0].client().client_pause(1)
            self.let_writes_pass()

            for node in nodes[1:]:
                self.assertEqual(node.terminate(), 0)
                before = {path.name: path.read_bytes() for path in node.data.iterdir() if path.suffix in (".log", ".snap")}
                self.nodes.binary = self.old
                self.assertEqual(node.start().wait_exit(), 65)
                self.assertRegex(node.log_text().splitlines()[-1], "install that version|use the program that wrote it")
                self.assertTrue(all((node.data / name).read_bytes() == content for name, content in before.items()))
                self.nodes.binary = BINARY
                node.start()
                self.nodes.wait_ready()
                self.let_writes_pass()

        self.nodes.wait_same_state()
        stored = [int(number) for number in nodes[1].client().lrange("numbers", 0, -1)]
        self.assertEqual(len(stored), len(set(stored)))
        acknowledged = set(self.acknowledged)
        self.assertEqual([number for number in stored if number in acknowledged], self.acknowledged)
