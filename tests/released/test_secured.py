"""Every version opens the encrypted data of earlier ones, with their users, limits and quotas: the files secured.tar.xz in the folders beside
this one. `tests/run tests/released/test_secured.py --make FOLDER` writes such a file with the program that COTERIE_BINARY names."""

import contextlib
import pathlib
import sys
import tarfile
import unittest

import redis

import harness

HERE = pathlib.Path(__file__).resolve().parent
NAMES = ("in_snapshot", "in_log")


def start(cluster):
    key = cluster.directory / "key"
    key.write_bytes(bytes(range(32)))
    cluster[1].start("--encryption-key-file", str(key))
    cluster.leader()
    return cluster[1]


def log_in(node, name):
    return redis.Redis(port=node.resp_port, username=name, password="password-of-" + name, socket_timeout=60)


def make(folder):
    with contextlib.closing(harness.Cluster(1)) as cluster:
        node = start(cluster)
        admin = node.client()
        for name in NAMES:
            admin.execute_command("ACL", "SETUSER", name, "on", ">password-of-" + name, f"~{name}:*", "+@all", "-del")
            admin.execute_command("COTERIE", "SETLIMITS", name, "FROM", "127.0.0.1")
            admin.execute_command("COTERIE", "SETQUOTA", name, "4kb", "PREFIX", name + ":")
            log_in(node, name).set(name + ":key", "x" * 5000)
            if name == NAMES[0]:
                admin.save()
        node.kill()
        folder.mkdir(exist_ok=True)
        with tarfile.open(folder / "secured.tar.xz", "w:xz") as archive:
            archive.add(node.data, "data")


class Secured(unittest.TestCase):
    def test_the_data_and_the_rules_are_all_there(self):
        archives = sorted(HERE.glob("*/secured.tar.xz"))
        self.assertTrue(archives)
        for path in archives:
            with self.subTest(path.parent.name), contextlib.closing(harness.Cluster(1)) as cluster:
                with tarfile.open(path) as archive:
                    archive.extractall(cluster.directory)
                (cluster.directory / "data").rename(cluster[1].data)
                node = start(cluster)
                for name in NAMES:
                    user = log_in(node, name)
                    self.assertEqual(user.get(name + ":key"), b"x" * 5000)
                    self.assertRaises(redis.exceptions.NoPermissionError, user.get, "other")
                    self.assertRaises(redis.exceptions.NoPermissionError, user.delete, name + ":key")
                    self.assertRaisesRegex(redis.ResponseError, "quota", user.set, name + ":more", "x")
                    self.assertRegex(str(node.client().execute_command("COTERIE", "LIMITS")), name + ".*127.0.0.1")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--make"]:
        sys.exit(make(pathlib.Path(sys.argv[2])))
