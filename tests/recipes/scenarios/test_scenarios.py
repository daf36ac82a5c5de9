"""Runs scenarios.txt with the C++ client and with the Python client. -k selects scenarios, as in -k Python.test_several_URLs."""

import functools
import logging
import os
import pathlib
import re
import socket
import string
import subprocess
import sys
import unittest
import uuid

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent))

from base import coterie, shared_node  # noqa: E402
from coterie import _settings, _url  # noqa: E402
from harness import BINARY, Authority, Cluster, free_ports, wait_until  # noqa: E402
from tap import Tap  # noqa: E402

CPP_CLIENT = os.environ.get("COTERIE_SCENARIO_CLIENT") or pathlib.Path(BINARY).with_name("scenario_client")
FAULTS = {ValueError: "invalid", coterie.Unsupported: "invalid", coterie.Refused: "refused", coterie.Timeout: "timed out",
          coterie.OutcomeUnknown: "outcome unknown"}


def shown(reply):
    if isinstance(reply, list):
        return ", ".join(map(shown, reply))
    if isinstance(reply, coterie.ReplyError):
        return f"error {reply}"
    return "nil" if reply is None else reply.decode() if isinstance(reply, bytes) else str(reply)


class CppClient:
    def __init__(self, test):
        self.process = test.enterContext(subprocess.Popen([CPP_CLIENT], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        test.addCleanup(self.process.kill)

    def perform(self, verb, rest):
        print(verb, rest, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, "the client has ended"
        return answer[:-1]


class PythonClient(logging.Handler):
    def __init__(self, test):
        super().__init__(logging.WARNING)
        self.test, self.client, self.limit, self.warnings = test, None, None, ""
        _url.warn.cache_clear()
        logging.getLogger("coterie").addHandler(self)
        test.addCleanup(logging.getLogger("coterie").removeHandler, self)

    def emit(self, record):
        self.warnings += f"{record.getMessage()}. "

    def perform(self, verb, rest):
        try:
            return shown(self._perform(verb, rest))
        except coterie.ReplyError as error:
            return shown(error)
        except tuple(FAULTS) as error:
            return f"{FAULTS[type(error)]}: {error}"

    def _perform(self, verb, rest):
        words, (limit, self.limit) = rest.split(), (self.limit, None)
        if verb == "parse":
            return [self._meaning(url) for url in _settings.parse_urls(rest)]
        if verb == "warnings":
            taken, self.warnings = self.warnings, ""
            return taken
        if verb == "connect":
            times = {name: int(value) / 1000 for name, value in zip(words[1::2], words[2::2])}
            self.client = self.test.enterContext(coterie.Client(words[0], hedge_after=None, **times))
            return "OK"
        if verb == "limit":
            self.limit = int(rest) / 1000
            return "OK"
        if verb == "block":
            return self.client.block(*words, blocks_for=60)
        return getattr(self.client, verb)(*(words if verb in ("read", "write") else [[one.split() for one in rest.split(";")]]), timeout=limit)

    @staticmethod
    def _meaning(url):
        parts = {"tls": url.use_tls and "on", "user": url.username != b"default" and url.username, "password": url.password, "db": url.db,
                 "files": "".join(filter(None, (url.ca_file, url.cert_file, url.key_file))), "zone": url.zone,
                 "timeout": url.timeout and f"{url.timeout:g}", "discover": url.discover is False and "off"}
        return str(url.address) + "".join(f" {name}={shown(value)}" for name, value in parts.items() if value)


@functools.cache
def shared_stage():
    """The cluster of three, the secured node, and the names that stay the same."""
    three, secured = Cluster(3), Cluster(1)
    for cluster in three, secured:
        unittest.addModuleCleanup(cluster.close)
    authority, password_file = Authority(secured.directory), secured.directory / "password"
    identity = authority.issue("node")
    password_file.write_bytes(b"secret\r\n")
    secured.flags = [*identity.flags(), "--requirepass", "secret", "--tls-ca-cert-file", str(authority.certificate), "--tls-auth-clients", "yes"]
    secured.connect_with_tls(authority, identity)
    secured.client_options["password"] = "secret"
    mute = unittest.enterModuleContext(socket.create_server(("127.0.0.1", 0)))
    names = {"ca": authority.certificate, "cert": identity.certificate, "cert_key": identity.key, "password_file": password_file,
             "dead": f"127.0.0.1:{free_ports(1)[0]}", "mute": f"127.0.0.1:{mute.getsockname()[1]}"}
    return three.start(), secured.start()[1], names


class Stage:
    """Its methods are the steps that are not the client's."""

    def __init__(self, test):
        self._three, secured, names = shared_stage()
        self._test, self._tap, leader = test, None, self._three.leader()
        self._nodes = {"leader": leader, "follower": self._three[leader.number % 3 + 1], "open": shared_node(), "secured": secured}
        self.names = {**names, **{name: f"127.0.0.1:{node.resp_port}" for name, node in self._nodes.items()}, "key": uuid.uuid4().hex}
        test.addCleanup(self.at, "open", 0, "ACL", "SETUSER", "default", "+@all")

    def at(self, node, database, *words):
        with self._nodes[node].client(db=int(database)) as admin:
            return shown(admin.execute_command(*words))

    def user(self, *rules):
        self.at("leader", 0, "ACL", "SETUSER", "ann", "reset", "on", ">secret", "~*", "+@all", *rules)
        for node in self._three.nodes:
            node.client().dbsize()  # after a read, the node has applied the change

    def kill(self):
        self._test.addCleanup(self._await_all)
        self._test.addCleanup(self._nodes["leader"].start)
        self._nodes["leader"].kill()

    def pause(self):
        self._test.addCleanup(self._await_all)
        self._test.addCleanup(self._nodes["leader"].resume)
        self._nodes["leader"].pause()

    def _await_all(self):
        self._three.wait_ready()
        wait_until(lambda: all(member["resp"] for node in self._three.nodes for member in node.status()["members"]), "the nodes to know each other")

    def tap(self, node):
        self._await_all()
        self._tap = Tap(self._nodes[node])
        self._test.addCleanup(self._tap.close)
        self.names["tap"] = f"127.0.0.1:{self._tap.port}"

    def lose(self, word):
        self._tap.lose_reply(word.encode())

    def keep(self, word, then):
        self._tap.keep(word.encode(), then)

    def deliver(self):
        wait_until(self._tap.sprung.is_set, "the request to be kept")
        self._tap.deliver()

    def cut(self):
        self._tap.move(free_ports(1)[0])


class Scenarios:
    def play(self, lines):
        stage, client, expected_warnings = Stage(self), self.client_class(self), set()
        for line in lines:
            only, step, expected = re.fullmatch(r"(?:(cpp|python): )?(.*?)(?: +=> (.*))?", string.Template(line).substitute(stage.names)).groups()
            if only not in (None, type(self).__name__.lower()):
                continue
            verb, _, rest = step.partition(" ")
            result = (getattr(stage, verb)(*rest.split()) or "OK") if hasattr(stage, verb) else client.perform(verb, rest)
            self.assertRegex(result, f"^{'.*'.join(map(re.escape, (expected or 'OK').split('*')))}$", line)
            if verb != "parse" or result.startswith("invalid"):
                self.assertNotIn("secret", result, line)
            if verb == "warnings":
                expected_warnings.update(result.split(". "))
        self.assertEqual(set(client.perform("warnings", "").split(". ")) - expected_warnings - {""}, set())


def add_scenarios():
    for title, body in re.findall(r"^\[(.*)\]\n((?:[^\[\n].*\n|\n)*)", (HERE / "scenarios.txt").read_text(), re.M):
        lines = [line for line in body.splitlines() if line and not line.startswith("#")]
        setattr(Scenarios, "test_" + re.sub(r"\W+", "_", title), lambda self, lines=lines: self.play(lines))


class Cpp(Scenarios, unittest.TestCase):
    client_class = CppClient


class Python(Scenarios, unittest.TestCase):
    client_class = PythonClient


add_scenarios()
