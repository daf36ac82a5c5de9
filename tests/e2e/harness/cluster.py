"""A cluster of nodes on free ports, in a directory of its own."""

import contextlib
import pathlib
import shutil
import ssl
import tempfile
from collections.abc import Iterable

import redis

from .node import Node
from .programs import run_program
from .settings import BINARY, EXIT_REMOVED, PATIENCE_S, TOLERANT
from .waiting import wait_until

_SHARD_LIST_STEP_S = 0.3 if TOLERANT else 0.1  # each list goes through all slots, which holds a slow node up

# No test trusts the system's authorities, and redis-py would parse them all for each connection.
ssl.SSLContext.load_default_certs = lambda *_: None


class Cluster:
    def __init__(self, count: int = 3, flags: Iterable[str] = (), shards: int = 0, *, started_by=(), environment=None, zones=(), witness=0,
                 joinable=False) -> None:
        """`started_by` and `environment` are for each of the first nodes. `zones` has one for each, and `witness` is the number of one.
        A single node must be `joinable` if others are to join it: its default port for peers may be taken."""
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-e2e-"))
        self.binary = ""  # another program than BINARY
        self.flags = list(flags)
        self.shards = shards  # the data groups that start() gives it
        self.client_options = {}  # for every client of its nodes
        self.login_flags = []  # for `coterie member` and `coterie shard`
        self.https = None  # the ssl.SSLContext for its HTTP ports
        self.nodes = []
        self.nodes = [Node(self, i + 1) for i in range(count)]
        for node in self.nodes:
            node.started_by, node.environment = list(started_by), dict(environment or {})
            node.flags = ["--peer-listen", node.peer_address()] if joinable else []
        for node, zone in zip(self.nodes, zones):
            node.flags += ["--zone", zone]
        if witness:
            self[witness].flags.append("--witness")

    def founders(self):
        return [n for n in self.nodes if not n.joins]

    def members(self):
        return [n for n in self.nodes if not n.removed]

    def addresses(self):
        return ",".join(f"{n.number}=127.0.0.1:{n.peer_port}" for n in self.founders())

    def new_node(self, read_replica=False, flags=()):
        """The node with the next number, not started yet. It will join through those that run now."""
        node = Node(self, len(self.nodes) + 1)
        node.joins = ",".join(n.url() for n in self.members() if n.alive()) or self[1].url()
        node.read_replica = read_replica
        node.flags = list(flags)
        self.nodes.append(node)
        return node

    def join(self, read_replica=False, flags=()):
        """Starts a new node; returns it when it is ready and, unless it is a read replica, votes."""
        return self.wait_joined(self.new_node(read_replica, flags).start())

    def wait_joined(self, node):
        node.wait_ready()
        if not node.read_replica:
            wait_until(lambda: node.status()["role"] in ("follower", "leader", "witness"), f"node {node.number} to vote")
        return node

    def member(self, *words, at=None, code=None):
        """Runs `coterie member WORDS` against node `at`, or any member that runs; returns the CompletedProcess. `code` is as for run_program()."""
        return self._operate("member", words, at, code)

    def _operate(self, subcommand, words, at, code):
        at = at or next(n for n in self.members() if n.alive())
        return run_program(self.binary or BINARY, subcommand, *words, "--url", at.url(), *self.login_flags, code=code)

    def remove(self, node, at=None):
        """`coterie member remove`; returns when the node, if it runs, has exited by itself."""
        self.member("remove", node.number, at=at, code=0)
        self.wait_removed(node)

    def wait_removed(self, node):
        node.removed = True
        if node.process is not None:
            status = node.wait_exit()
            assert status == EXIT_REMOVED, f"node {node.number} has exited with {status}"

    def connect_with_tls(self, authority, identity=None):
        """From now on the harness reaches the nodes by TLS. It trusts `authority` and shows `identity`, both of certificates.py."""
        self.client_options = authority.redis_options(identity)
        self.https = authority.client_context(identity)

    def __getitem__(self, number):
        return self.nodes[number - 1]

    def start(self) -> "Cluster":
        for node in self.nodes:
            node.start()
        self.wait_ready()
        if self.shards and not self[1].shard_list()["sharded"]:
            wait_until(lambda: self[1].client().execute_command("COTERIE", "SHARD", "ADD", "TOTAL", self.shards), "the cluster to be sharded")
            self.wait_planned_leaders()
        elif self.shards:
            self.wait_settled()
        return self

    def kill_all(self):
        for node in self.nodes:
            node.kill()

    def restart(self):
        """Kills all nodes at once, and returns when they are ready again."""
        self.kill_all()
        return self.start()

    def shard(self, *words, at=None, code=None):
        """Runs `coterie shard WORDS`, as member() does."""
        return self._operate("shard", words, at, code)

    def wait_settled(self):
        """All running nodes know the same settled shard map, and a leader of each group; returns COTERIE SHARD LIST."""

        def settled():
            lists = [n.shard_list() for n in self.members() if n.alive()]
            done = all(s["sharded"] and s["settled"] and s["version"] == lists[0]["version"] and all(g["leader"] for g in s["groups"]) for s in lists)
            return lists[0] if done else None

        return wait_until(settled, "the shard map to be settled", patience_s=PATIENCE_S * 4, step_s=_SHARD_LIST_STEP_S)

    def wait_planned_leaders(self):
        """Whoever wins a group's first election soon hands over, which would otherwise happen in the middle of the test."""
        wait_until(lambda: all(group["leader"] == group["nodes"][0] for group in self.wait_settled()["groups"]), "the planned leaders to take over",
                   step_s=_SHARD_LIST_STEP_S if TOLERANT else 0.02)

    def wait_reported(self):
        """All groups have reported their present keys to each running node, and with them their use of memory. INFO and the metrics show these
        reports. It goes by the number of keys, so the last write must have added or removed one, and all must be in database 0."""
        for node in self.members():
            if node.alive():
                wait_until(lambda: node.status()["keys"] == node.client().dbsize(), f"all groups to report to node {node.number}")

    def wait_ready(self, nodes=None):
        for node in nodes or [n for n in self.nodes if n.alive()]:
            node.wait_ready()
        return self

    def leader(self):
        """The node that a majority names as the leader now."""

        def agreed():
            votes = {}
            for node in self.nodes:
                if not node.alive():
                    continue
                with contextlib.suppress(redis.RedisError, OSError):
                    leader = node.status()["leader"]
                    votes[leader] = votes.get(leader, 0) + 1
            for leader, count in votes.items():
                if leader and count > len([n for n in self.members() if not n.read_replica]) // 2 and self[leader].alive():
                    return self[leader]
            return None

        return wait_until(agreed, "a leader that a majority names")

    def make_leader(self, node):
        """Returns when `node` leads. One request is not enough: a leader gives a transfer up after an election timeout."""

        def leads():
            leader = self.leader()
            if leader is not node:
                leader.client().execute_command("COTERIE", "TRANSFER", node.number)
            return leader is node

        wait_until(leads, f"node {node.number} to lead", step_s=0.1)

    def followers(self):
        leader = self.leader()
        return [n for n in self.nodes if n is not leader and n.alive()]

    @contextlib.contextmanager
    def hidden_from(self, node):
        """The follower is paused, and gets what is written meanwhile only in a snapshot. It has installed that at the end."""
        leader, others = self.leader(), [n for n in self.nodes if n is not node]
        node.pause()
        leader.client().set("filler", bytes(9 << 20))  # more than is sent ahead to a node that does not answer
        yield
        written_at = leader.status()["commit"]
        leader.client().set("filler", bytes(9 << 20))  # more than the log keeps behind a snapshot

        def compacted(other):  # a leader keeps its log for a follower until it notices the silence
            other.client().set("filler", "")
            other.client().save()
            return other.status()["first"] > written_at

        wait_until(lambda: all(map(compacted, others)), "the entries to leave the logs", step_s=0.1)
        node.resume()
        node.wait_logged("is installed")

    def wait_same_state(self, nodes=None):
        """All nodes have applied the same entries and hold the same state, in each group; returns the control group's digest."""

        def same():
            statuses = [n.status("DIGEST") for n in nodes or self.members()]
            seen = {(s["applied"], s.get("state_digest")) for s in statuses}
            of_groups = {(g["group"], (g["applied"], g["state_digest"])) for s in statuses for g in s.get("group_digests", [])}
            return seen.pop()[1] if len(seen) == 1 and len(dict(of_groups)) == len(of_groups) else None

        return wait_until(same, "all nodes to hold the same state")

    def close(self):
        for node in self.nodes:
            if node.process is not None:
                node.kill()
        shutil.rmtree(self.directory, ignore_errors=True)
