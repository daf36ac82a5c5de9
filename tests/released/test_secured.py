"""Every version opens the encrypted data of earlier ones, with their users, limits and quotas: the files secured.tar.xz in the folders beside
this one."""

import contextlib

import redis

import harness
from archives import ArchiveTest, make_if_asked

NAMES = ("in_snapshot", "in_log")


def start(cluster):
    key = cluster.directory / "key"
    key.write_bytes(bytes(range(32)))
    cluster[1].start("--encryption-key-file", str(key))
    cluster.leader()
    return cluster[1]


def log_in(node, name):
    return redis.Redis(port=node.resp_port, username=name, password="password-of-" + name, socket_timeout=60)


def make(archive):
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
        archive.add(node.data, "data")


class Secured(ArchiveTest):
    def test_the_data_and_the_rules_are_all_there(self):
        for path in self.archives("secured"):
            with self.unpacked(path, data="data") as cluster:
                node = start(cluster)
                for name in NAMES:
                    user = log_in(node, name)
                    self.assertEqual(user.get(name + ":key"), b"x" * 5000)
                    self.assertRaises(redis.exceptions.NoPermissionError, user.get, "other")
                    self.assertRaises(redis.exceptions.NoPermissionError, user.delete, name + ":key")
                    self.assertRaisesRegex(redis.ResponseError, "quota", user.set, name + ":more", "x")
                    self.assertRegex(str(node.client().execute_command("COTERIE", "LIMITS")), name + ".*127.0.0.1")


make_if_asked("secured", make)
