"""The same words to Coterie and to Debian's redis-server, and what both answer, byte for byte.

A script is text, a step a line, and its transcript has a line for each reply:

    SET k v             sends the command and reads the reply
    b: BLPOP q 0 &      another connection, named b; the reply is not waited for
    b:                  reads the next reply of b
    b: <PING\\r\\n        sends these bytes as they stand, and reads nothing
    b: half-close       says that b sends no more
    b: end              reads until the server has closed b
    b: close            closes b
    blocked 1           waits until one client waits in a blocking command
    until GET k = $-1   asks until the reply is this one

Words are written as in a shell; \\x00 and the like stand for bytes. `SET k v != +OK` states that Coterie answers +OK there and
that Redis answers something else: a difference that the page differences-from-redis.md explains.
"""

import codecs
import re
import shlex
import socket
import unittest

import redis

from harness import Cluster, RedisServer, Wire, encode, wait_until

# Their order is each server's own: how many elements belong together.
UNORDERED = {"KEYS": 1, "SMEMBERS": 1, "HKEYS": 1, "HVALS": 1, "HGETALL": 2, "CONFIG": 2}

# In the reply of HELLO.
SERVERS_OWN = re.compile(r'(?<="version", )"[0-9.]+"|(?<="id", ):[0-9]+')


def words_of(text):
    return [codecs.escape_decode(word.encode())[0] for word in shlex.split(text.replace("\\", "\\\\"))]


class TypedWire(Wire):
    """A connection whose replies are shown with their types."""

    def ask(self, text: str) -> str:
        self.socket.sendall(encode(*words_of(text)))
        return self.reply(UNORDERED.get(text.split()[0].upper(), 0))

    def reply(self, together=0):
        """One reply as text: "bulk", +simple, -error, :1, $-1, *[...], %[...]; 'closed' when the server has gone."""
        line = self.input.readline()
        if not line.endswith(b"\r\n"):
            return "closed"
        kind, rest = chr(line[0]), line[1:-2].decode("latin-1")
        if kind in "$=" and rest != "-1":
            return ("" if kind == "$" else kind) + '"' + repr(self.input.read(int(rest) + 2)[:-2])[2:-1] + '"'
        if kind not in "*%~>" or rest == "-1":
            return kind + rest
        elements = [self.reply() for _ in range(int(rest) * (2 if kind == "%" else 1))]
        if together:
            groups = sorted(elements[i:i + together] for i in range(0, len(elements), together))
            elements = [element for group in groups for element in group]
        return SERVERS_OWN.sub("...", f"{kind}[{', '.join(elements)}]")

    def rest(self):
        """What comes until the server closes."""
        return repr(self.input.read())


class Script:
    """One run of a script against one server."""

    def __init__(self, port):
        self.port = port
        self.wires = {}
        self.transcript = []  # (step, reply)

    def run(self, text):
        try:
            for line in filter(None, map(str.strip, text.splitlines())):
                answer = self.step(line.split(" != ")[0])
                if answer is not None:
                    self.transcript.append((line, answer))
        finally:
            for wire in self.wires.values():
                wire.close()
        return self.transcript

    def step(self, line):
        if line.startswith("blocked "):
            return self.wait_blocked(int(line.split()[1]))
        name = "a"
        if line[1:2] == ":":
            name, line = line[0], line[2:].strip()
        wire = self.wires.get(name) or self.wires.setdefault(name, TypedWire(self.port))
        if not line:
            return wire.reply()
        if line == "end":
            return wire.rest()
        if line == "close":
            return wire.close()
        if line == "half-close":
            return wire.socket.shutdown(socket.SHUT_WR)
        if line.startswith("<"):
            return wire.socket.sendall(codecs.escape_decode(line[1:].encode())[0])
        if line.endswith(" &"):
            return wire.socket.sendall(encode(*words_of(line[:-2])))
        if line.startswith("until "):
            command, wanted = line[6:].split(" = ")
            wait_until(lambda: wire.ask(command) == wanted, line, step_s=0.002)
            return None
        return wire.ask(line)

    def wait_blocked(self, count):
        with redis.Redis(port=self.port) as control:
            wait_until(lambda: control.info("clients")["blocked_clients"] == count, f"{count} blocked clients", step_s=0.002)


def differences(text, redis_port, coterie_port):
    """What the two answer differently, apart from what the script states."""
    found = []
    for (line, theirs), (_, ours) in zip(Script(redis_port).run(text), Script(coterie_port).run(text), strict=True):
        stated = line.partition(" != ")[2]
        if stated and theirs == stated:
            found.append(f"{line}\n  Redis answers the same")
        elif ours != (stated or theirs):
            found.append(f"{line}\n  Redis   {theirs}\n  Coterie {ours}")
    return "\n".join(found)


class SideBySide(unittest.TestCase):
    """Gives tests `self.ports`: of a redis-server and of a Coterie node."""

    @classmethod
    def setUpClass(cls):
        server = RedisServer()
        cls.addClassCleanup(server.close)
        server.wait_ready()
        cluster = Cluster(1)
        cls.addClassCleanup(cluster.close)
        cls.ports = (server.port, cluster.start()[1].resp_port)
