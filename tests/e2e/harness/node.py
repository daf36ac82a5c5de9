"""One process of `coterie serve`."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import unittest
import unittest.mock
import urllib.request

import redis

from .ports import free_ports
from .settings import BINARY, PATIENCE_S, SANITIZER, TOLERANT
from .waiting import wait_until


def _hold_signals():
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGINT})


def resident_bytes(node, name="VmRSS") -> int:
    """With "VmHWM", the most since its start."""
    words = pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split()
    return 1024 * int(words[words.index(f"{name}:") + 1])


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

    def restart(self, *more_flags):
        """kill -9, and start()."""
        self.kill()
        return self.start(*more_flags)

    def terminate(self):
        """TERM; returns the exit status."""
        self.send(signal.SIGTERM)
        return self.wait_exit()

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

    def wait_ready(self):
        wait_until(self.ready, f"node {self.number} to be ready")
        return self

    def wait_logged(self, text):
        wait_until(lambda: text in self.log_text(), f"node {self.number} to log: {text}")

    def blocked_clients(self):
        return self.client().info("clients")["blocked_clients"]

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
