"""What the features share: a cluster, the way to reach it, and an application whose keys all begin with `shop:`."""

import contextlib
import itertools
import os

import redis

from feature import Refused
from harness import BINARY, run_program


class Stage:
    def __init__(self, test):
        self.test = test
        self.cluster = test.cluster(start=False)
        self.folder = self.cluster.directory
        self.features = []  # those whose set_up() has begun
        self.app_login = {}
        self.marker = os.urandom(16).hex()  # is in every value
        self.acknowledged = {}
        self._numbers = itertools.count()

    @property
    def members(self):
        return self.cluster.members()

    @property
    def nodes(self):
        """The members that hold data."""
        return [node for node in self.members if "--witness" not in node.flags]

    def admin(self):
        return self.nodes[0].client()

    def app(self, node=None):
        return (node or self.nodes[0]).client(**self.app_login)

    def start(self, node):
        node.flags = [str(flag) for feature in self.features for flag in feature.node_flags(node)]
        if node.joins:
            user = self.cluster.client_options.get("username")
            node.joins = ",".join(other.url() for other in self.nodes if other is not node).replace("//", f"//{user}@" if user else "//")
        return node.start()

    def start_all(self):
        self.cluster.wait_ready([self.start(node) for node in self.members])

    def kill_all(self):
        for node in self.members:
            self.test.assertTrue(node.alive(), f"node {node.number} has exited")
            node.kill()

    def restart_in_turn(self, nodes=None):
        for node in nodes or self.members:
            self.test.assertEqual(node.terminate(), 0)
            self.start(node)
            self.cluster.wait_ready(self.members)

    def replace(self, old, new, *flags):
        """Adds `new` with these flags of `coterie member add`, and then removes `old`."""
        new.removed = True  # it is no member unless the cluster agrees
        self.coterie("member", "add", new.number, new.peer_address(), *flags, *self.access())
        self.cluster.wait_joined(self.start(new))
        new.removed = False
        self.cluster.remove(old, at=new)
        return new

    def access(self):
        """The flags with which a subcommand reaches the cluster."""
        return ["--url", self.nodes[0].url(), *self.cluster.login_flags]

    def command_line(self, subcommand, *words):
        return [BINARY, subcommand, *map(str, words), *(str(flag) for feature in self.features for flag in feature.tool_flags(subcommand))]

    def coterie(self, *words):
        """Returns the subcommand's output, or raises Refused."""
        done = run_program(*self.command_line(*words))
        self.test.assertGreaterEqual(done.returncode, 0, done.stderr)
        if done.returncode:
            raise Refused(done.stderr or done.stdout)
        return done.stdout

    def order(self, client, count):
        orders = {f"shop:order:{number}": f"{self.marker} {number}" for number in itertools.islice(self._numbers, count)}
        client.mset(orders)
        self.acknowledged |= orders

    def write(self):
        """Writes through every node. No error is allowed."""
        for node in self.nodes:
            self.order(self.app(node), 10)
        self.keys_written()

    def keys_written(self):
        for feature in self.features:
            feature.keys_written()

    def keep_writing(self, stop):
        """Work for a Background. Nodes and passwords may change meanwhile. It is bounded, so that the keys fit under any limit that a feature sets."""
        for turn in range(200):
            nodes = self.nodes
            with contextlib.suppress(redis.RedisError):
                self.order(self.app(nodes[turn % len(nodes)]), 2)
            if stop.wait(0.05):
                return

    def content(self, client=None):
        """All of the application's keys, with their values."""
        client = client or self.admin()
        keys = client.keys("shop:*")
        return dict(zip(keys, client.mget(keys))) if keys else {}

    def check_acknowledged(self, client):
        expected = self.acknowledged.copy()  # the application may be writing
        lost = [key for (key, value), found in zip(expected.items(), client.mget(expected)) if found != value]
        self.test.assertFalse(lost, "acknowledged writes are lost")
