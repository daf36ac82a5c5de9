"""Every version opens the data of all released ones, whole, and old entries have the effect that they had: the folders beside this file, made
by make.py."""

import itertools
import json
import os
import pathlib
import shutil
import tarfile
import unittest

import redis

import make
from make import harness

HERE = pathlib.Path(__file__).resolve().parent
FOLDERS = sorted(path.parent for path in HERE.glob("*/expected.json"))


class Released(unittest.TestCase):
    def each(self, flags=()):
        self.assertTrue(FOLDERS)
        for folder in FOLDERS:
            cluster = harness.Cluster(1, flags)
            self.addCleanup(cluster.close)
            with tarfile.open(folder / "data.tar.xz") as archive:
                archive.extractall(cluster.directory)
            (cluster.directory / "data").rename(cluster[1].data)
            with self.subTest(folder.name):
                yield cluster, json.loads((folder / "expected.json").read_text())

    def check_newer_types(self, node, recorded):
        if recorded.get("answers"):
            self.assertEqual(make.newer_types.answers(make.newer_types.connect(node.resp_port), make.PREFIXES), recorded["answers"])

    def memory_credit(self, cluster, recorded):
        """Measured on a copy of the data at level 18, where every answer is still as it was recorded."""
        copy = harness.Cluster(1, [*cluster.flags, "--feature-level-max", "18"])
        self.addCleanup(copy.close)
        shutil.copytree(cluster[1].data, copy[1].data)
        self.check_newer_types(copy.start()[1], recorded)
        credit = copy[1].client().info("memory").get("memory_credit", 0)
        copy.kill_all()
        return credit

    def test_the_data_are_all_there(self):
        for cluster, recorded in itertools.chain(self.each(), self.each(["--tiering", "yes", "--tiering-cache", "0"])):
            if recorded.get("answers"):  # level 19 adds the credit to maxmemory
                recorded["answers"][1] = str([b"maxmemory", b"%d" % (2**30 + self.memory_credit(cluster, recorded))])
            cluster.start()
            harness.wait_until(lambda: cluster[1].status()["feature_level"] >= 19, "the newest feature level")
            self.check_newer_types(cluster[1], recorded)
            client = make.connect(cluster[1].resp_port)
            for name, got, want in make.expected(client):
                self.assertEqual(got, want, name)
            # From here on the newest rules hold: a key that came and went under WATCH is noticed.
            with client.pipeline() as watcher:
                watcher.watch("visited")
                client.set("visited", 5)
                client.delete("visited")
                watcher.multi()
                watcher.incr("executed")
                self.assertRaises(redis.WatchError, watcher.execute)
            # And again from what this version has made of them.
            client.save()
            cluster.restart()
            self.check_newer_types(cluster[1], recorded)
            for name, got, want in make.expected(client):
                self.assertEqual(got, want, name)

    def test_old_entries_have_the_effect_that_they_had(self):
        for cluster, expected in self.each():
            replayed = harness.run_program(os.environ.get("COTERIE_REPLAY", "build/release/replay"), cluster[1].data, expected["applied"], code=0)
            self.assertEqual(replayed.stdout.strip(), expected["digest"])
