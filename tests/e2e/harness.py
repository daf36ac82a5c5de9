"""Real processes, real clients: a cluster of `coterie serve` on free ports in a directory of its own.

Everything waits on conditions, with a deadline that only a defect reaches; nothing sleeps for luck. What a test starts it
ends, by pid, also when it fails; on failure the nodes' logs are shown.
"""

import atexit
import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import unittest.mock
import urllib.request
from collections.abc import Iterable

import redis

BINARY = os.environ.get("COTERIE_BINARY", "build/release/coterie")
SHIM = os.environ.get("COTERIE_DISK_SHIM", "")
SANITIZER = os.environ.get("COTERIE_SANITIZER", "")
# With this variable, a node that a busy machine holds up causes no election: docs/internals/testing/real-time.md.
TOLERANT = "COTERIE_TOLERATED_SILENCE" in os.environ
LONGER_THAN_SILENCE_S = 7  # a leader that is silent for so long is replaced, with or without the variable
PATIENCE_S = 120.0 if SANITIZER else 90.0 if TOLERANT else 30.0
EXIT_REMOVED = 77
_SHARD_LIST_STEP_S = 0.3 if TOLERANT else 0.1  # each list goes through all slots, which holds a slow node up

# No test trusts the system's authorities, and redis-py would parse them all for each connection.
ssl.SSLContext.load_default_certs = lambda *_: None

# The ports from 10000 to 19999 form blocks, and a block belongs to the process that has bound its first port (as in tests/main/ports.h).
# So no other test takes a port before its node has started, or while it is down. `coterie torture` and the system choose higher ports.
_PORT_BLOCKS = range(10_000, 20_000, 250)
_unused_ports = set()
_ports_lock = threading.Lock()


def _claim_block():
    for first in random.sample(_PORT_BLOCKS, len(_PORT_BLOCKS)):
        with contextlib.suppress(OSError):
            atexit.register(socket.create_server(("127.0.0.1", first)).close)
            _unused_ports.update(range(first + 1, first + _PORT_BLOCKS.step))
            return
    raise AssertionError("every block of ports is taken")


def _is_free(port):
    with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
        return True
    return False


def _reserve_ports(offsets):
    with _ports_lock:
        while True:
            for port in random.sample(sorted(_unused_ports), len(_unused_ports)):
                wanted = {port + offset for offset in offsets}
                if wanted <= _unused_ports and all(map(_is_free, wanted)):
                    _unused_ports.difference_update(wanted)
                    return port
            _claim_block()


def free_ports(count):
    """Ports that are free, and that no other call and no other test gets while this process runs."""
    return [_reserve_ports([0]) for _ in range(count)]


def free_ports_for_up():
    """The --port of `coterie up`: it and its two neighbours are free, and so are those 50, 100 and 200 higher."""
    return _reserve_ports([0, 1, 2, 50, 51, 52, 100, 101, 102, 200, 201, 202])


def wait_until(condition, what, patience_s=PATIENCE_S, step_s=0.02):
    """Returns the condition's first true value; fails naming `what` when it does not come."""
    give_up = time.monotonic() + patience_s
    pause = threading.Event()
    while True:
        with contextlib.suppress(redis.RedisError, OSError):
            value = condition()
            if value:
                return value
        if time.monotonic() > give_up:
            raise AssertionError(f"waited {patience_s} s in vain for: {what}")
        pause.wait(step_s)


def files_below(folder):
    """The content of each file by its path. A running node may rename or remove a file at any time: then they are all read again."""
    return wait_until(lambda: [{path: path.read_bytes() for path in folder.rglob("*") if not path.is_dir()}], f"the files in {folder}")[0]


def long_test(test):
    """Moves a test, or a class of tests, to the tier `long` (see run_part.py)."""
    test.is_long = True
    return test


def usual_elections(test):
    """For a test, or a class of tests, whose nodes must react to silence as they do in production. It does not cover setUp()."""
    return unittest.mock.patch.dict(os.environ, COTERIE_TOLERATED_SILENCE="")(test)


def _hold_signals():
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGINT})


class Node:
    """One process of a cluster. Its data directory outlives it."""

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.number = number
        self.data = cluster.directory / str(number)
        self.log = cluster.directory / f"{number}.log"
        self.resp_port, self.http_port, self.peer_port = free_ports(3)
        self.process = None
        self.flags = []  # for this node alone, at every start
        self.environment = {}
        self.signals_wait = False  # until the program takes them: none can come before its first instruction
        self.started_by = []  # a command that becomes the node: ["prlimit", "--nofile=200"]
        self.joins = None  # the value of --join; None: it is one of --cluster
        self.read_replica = False
        self.removed = False
        self._paused = False

    def start(self, *more_flags):
        assert self.process is None
        if SANITIZER and any(str(word).startswith(("--as=", "--data=")) for word in self.started_by):
            raise unittest.SkipTest("a sanitizer needs an unlimited address space")
        flags = [
            *self.started_by, self.cluster.binary or BINARY, "serve", "--node", str(self.number),
            "--listen", f"127.0.0.1:{self.resp_port}",
            "--http", f"127.0.0.1:{self.http_port}",
            "--data", str(self.data),
        ]
        if self.joins:
            flags += ["--join", self.joins, "--peer-listen", self.peer_address(), *(["--read-replica"] if self.read_replica else [])]
        elif len(self.cluster.founders()) > 1:
            flags += ["--cluster", self.cluster.addresses()]
        flags += [*self.cluster.flags, *self.flags, *more_flags]
        self.process = self.launch(flags)
        self._paused = False
        return self

    def launch(self, words):
        with open(self.log, "ab") as log:
            return subprocess.Popen(words, stdout=log, stderr=log, stdin=subprocess.DEVNULL, env={**os.environ, **self.environment},
                                    preexec_fn=_hold_signals if self.signals_wait else None)

    def url(self):
        return f"{'rediss' if self.cluster.https else 'redis'}://127.0.0.1:{self.resp_port}"

    def peer_address(self):
        return f"127.0.0.1:{self.peer_port}"

    def send(self, number):
        self.process.send_signal(number)

    def kill(self):
        """kill -9; returns when the process is gone."""
        self.send(signal.SIGKILL)
        self.process.wait()
        self.process = None

    def terminate(self):
        """TERM; returns the exit status."""
        self.send(signal.SIGTERM)
        status = self.process.wait(timeout=PATIENCE_S)
        self.process = None
        return status

    def wait_exit(self, patience_s=PATIENCE_S):
        status = self.process.wait(timeout=patience_s)
        self.process = None
        return status

    def pause(self):
        self.send(signal.SIGSTOP)
        self._paused = True

    def resume(self):
        self.send(signal.SIGCONT)
        self._paused = False

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def wipe(self):
        assert self.process is None
        shutil.rmtree(self.data, ignore_errors=True)

    def client(self, **options):
        options = {"socket_timeout": PATIENCE_S / 2, "decode_responses": True, **self.cluster.client_options, **options}
        return redis.Redis(host="127.0.0.1", port=self.resp_port, **options)

    def _probe_timeout_s(self):
        return PATIENCE_S / 4 if TOLERANT and not self._paused else 2

    def status(self, *words):
        return json.loads(self.client(socket_timeout=self._probe_timeout_s()).execute_command("COTERIE", "STATUS", *words))

    def shard_list(self):
        return json.loads(self.client().execute_command("COTERIE", "SHARD", "LIST"))

    def ready(self):
        if "--witness" in self.flags:  # its /readyz keeps clients away
            with contextlib.suppress(redis.RedisError, OSError):
                return self.status()["ready"]
            return False
        scheme = "https" if self.cluster.https else "http"
        try:
            with urllib.request.urlopen(f"{scheme}://127.0.0.1:{self.http_port}/readyz", timeout=self._probe_timeout_s(), context=self.cluster.https) as answer:
                return answer.status == 200
        except OSError:
            return False

    def log_text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def threads_text(self):
        """A line for each thread, with its state and what it waits for in the kernel. A node that hangs writes nothing about that to its log."""
        lines = []
        with contextlib.suppress(OSError):
            for thread in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir() if self.alive() else ():
                state = (thread / "stat").read_text().rpartition(")")[2].split()[0]
                lines.append(f"thread {thread.name}: state {state}, in {(thread / 'wchan').read_text()}\n")
        return "".join(lines)


class Cluster:
    def __init__(self, count: int = 3, flags: Iterable[str] = (), shards: int = 0) -> None:
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="coterie-e2e-"))
        self.binary = ""  # another program than BINARY
        self.flags = list(flags)
        self.shards = shards  # the data groups that start() gives it
        self.client_options = {}  # for every client of its nodes
        self.login_flags = []  # for `coterie member` and `coterie shard`
        self.https = None  # the ssl.SSLContext for its HTTP ports
        self.nodes = []
        self.nodes = [Node(self, i + 1) for i in range(count)]

    def founders(self):
        return [n for n in self.nodes if not n.joins]

    def members(self):
        return [n for n in self.nodes if not n.removed]

    def addresses(self):
        return ",".join(f"{n.number}=127.0.0.1:{n.peer_port}" for n in self.founders())

    def new_node(self, read_replica=False, flags=()):
        """The node with the next number, not started yet. It will join through those that run now. A single node needs the flag
        --peer-listen to be joined: its default port may be taken."""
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
        wait_until(node.ready, f"node {node.number} to be ready")
        if not node.read_replica:
            wait_until(lambda: node.status()["role"] in ("follower", "leader", "witness"), f"node {node.number} to vote")
        return node

    def member(self, *words, at=None):
        """Runs `coterie member WORDS` against node `at`, or any member that runs; returns the CompletedProcess."""
        return self._operate("member", words, at)

    def _operate(self, subcommand, words, at):
        at = at or next(n for n in self.members() if n.alive())
        command = [self.binary or BINARY, subcommand, *map(str, words), "--url", at.url(), *self.login_flags]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S * 2, check=False)

    def remove(self, node, at=None):
        """`coterie member remove`; returns when the node, if it runs, has exited by itself."""
        done = self.member("remove", node.number, at=at)
        assert done.returncode == 0, done.stderr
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

    def shard(self, *words, at=None):
        """Runs `coterie shard WORDS`, as member() does."""
        return self._operate("shard", words, at)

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
            wait_until(node.ready, f"node {node.number} to be ready")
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
                node.process.kill()
                node.process.wait()
                node.process = None
        shutil.rmtree(self.directory, ignore_errors=True)


class ClusterTest(unittest.TestCase):
    """Gives tests `self.cluster(...)`, and ends what they have started."""

    def cluster(self, count=3, flags=(), start=True, shards=0):
        cluster = Cluster(count, flags, shards)
        self.addCleanup(self._close, cluster)
        return cluster.start() if start else cluster

    def _failed(self):
        """Whether this test has failed so far. The outcome's own flag speaks of the clean-up alone."""
        result = self._outcome.result
        return any(test is self for test, _ in [*result.failures, *result.errors])

    def _close(self, cluster):
        if self._failed():
            for node in cluster.nodes:
                sys.stderr.write(f"--- node {node.number}\n{node.log_text()[-4000:]}{node.threads_text()}\n")
        cluster.close()


def in_threads(count, work):
    """Runs work(i) in `count` threads; re-raises the first failure."""
    failures = []

    def run(i):
        try:
            work(i)
        except BaseException as failure:  # noqa: BLE001 - it is raised again below
            failures.append(failure)

    threads = [threading.Thread(target=run, args=(i,)) for i in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failures:
        raise failures[0]


class Background:
    """A thread that works until it is told to stop: `with Background(work) as b`, where work(stop_event)."""

    def __init__(self, work):
        self._stop = threading.Event()
        self._failure = None
        self._thread = threading.Thread(target=self._run, args=(work,))

    def _run(self, work):
        try:
            work(self._stop)
        except BaseException as failure:  # noqa: BLE001
            self._failure = failure

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, kind, *_):
        self._stop.set()
        self._thread.join()
        if self._failure and kind is None:
            raise self._failure
