"""Every command, with extreme arguments, alone, repeated in MULTI and in a script, against nodes with little memory. No node may die.

The commands and their syntax come from tests/golden/command_syntax.txt, which a test keeps equal to the command table.
The second sweep meets a node that has shards, indexes and feeds, and is nearly full (crowded_node.py). COTERIE_SEED chooses other draws.
"""

import collections
import contextlib
import os
import random
import re
import socket

import redis

from crowded_node import crowded_cluster, fill
from harness import MIB, PATIENCE_S, ROOT, ClusterTest, encode

SYNTAX = ROOT / "tests/golden/command_syntax.txt"
LONG = "m" * (MIB // 2)
# It is their purpose to end a node, or to make it stop serving.
LEFT_OUT = ("SHUTDOWN", "CLIENT PAUSE", "DEBUG")
KEY_OF_SECTION = {"Lists": "list", "Hashes": "hash", "Sets": "set", "Sorted sets": "zset", "Streams": "stream", "HyperLogLog": "hll",
                  "Geospatial indexes": "geo", "Strings": "string", "Bitmaps": "string", "JSON documents": "json", "Vector sets": "vectors",
                  "Bloom filters": "filter"}
KEYS = sorted(set(KEY_OF_SECTION.values()))
NUMBERS = [0, 1, -1, 100_000, -100_000, 2**25 - 9, 2**28 - 1, 2**31, 2**32 - 1, -2**31, 2**62, 2**63 - 1, -2**63 + 1, -2**63]
ORDINARY = {"id": ["0", "1-1", "9999999999999-0"], "start": [0, "-"], "end": [-1, "+"], "stop": [-1], "min": ["-inf", "-"], "max": ["+inf", "+"],
            "unit": ["km"], "longitude": [13], "latitude": [52], "type": ["u63", "i64"], "group": ["group"], "cursor": [0], "database": [0, 2],
            "pattern": ["*", "string*", "#"], "bit": [1], "value": [1, LONG], "script": ["return string.rep('x', 2^40)", "return {ARGV, KEYS}"],
            "vector": ["four", LONG], "error-rate": [0.5, 1e-9, 1e-300],
            "command": ["GET"], "argument": ["string"], "index": [0, -1], "path": ["$", "$..*", ".a", "$.a[*]", "$[" + "'a'," * 200 + "'a'][*]"]}
TEXTS = ("field", "member", "element", "pivot", "message", "channel", "shardchannel", "consumer", "text", "name", "producer", "client", "resource")
REPEAT_IN_SCRIPT = """
local words = {unpack(ARGV)}
for i = 1, 48 do
  for place, word in ipairs(ARGV) do if word == 'fresh' then words[place] = word .. i end end
  redis.pcall(unpack(words))
end"""


def documented_commands():
    """(section, syntax) of every command."""
    return [line.split("\t") for line in SYNTAX.read_text().splitlines()]


def all_commands(node):
    """The list names only some subcommands. HELP has them all, each on a line without indentation."""
    connection = redis.Connection(port=node.resp_port, host="127.0.0.1", decode_responses=True)
    connection.send_command("COMMAND", "LIST")
    holders = {name.split("|")[0].upper() for name in connection.read_response() if name.endswith("|help")}
    for section, syntax in documented_commands():
        name = syntax.split()[0]
        if name not in holders:
            yield section, syntax
            continue
        connection.send_command(name, "HELP")
        yield from ((section, f"{name} {re.sub('[<>()]', '', line)}") for line in connection.read_response()[1:] if line[:1].isupper())
    connection.disconnect()


def parse(tokens):
    """Up to the closing bracket. An item is a word, or the list of what stands in brackets."""
    items = []
    while tokens and (token := tokens.pop(0)) != "]":
        items.append(parse(tokens) if token == "[" else token)
    return items


class Drawer:
    def __init__(self, chance, section):
        self.chance = chance
        self.key = KEY_OF_SECTION.get(section) or chance.choice(KEYS)
        self.repeats = chance.choice([0, 0, 2, 40])
        self.long_words = 0

    def request(self, syntax):
        words = self.sequence(parse(re.findall(r"[\[\]]|[^\s\[\]]+", syntax)), whole=True)
        return [word for word in words if word is not None]

    def sequence(self, items, whole=False):
        if "..." in items and not whole:
            once = [item for item in items if item != "..."]
            return [word for _ in range(self.repeats) for word in self.sequence(once)]
        alternatives = [[]]
        for item in items:
            alternatives.append([]) if item == "|" else alternatives[-1].append(item)
        if whole:  # outside brackets a bar stands between single words
            items = alternatives[0]
            for other in alternatives[1:]:
                items = items[:-1] + other if self.chance.random() < 0.5 else items + other[1:]
        else:
            items = self.chance.choice(alternatives)
        words = []
        for item in items:
            if not isinstance(item, list):
                words.append(self.word(item, words))
            elif "..." in item or self.chance.random() < 0.4:
                words += self.sequence(item)
        return words

    def word(self, name, before):
        choose = self.chance.choice
        if name == "...":
            return None
        if not name[0].islower():
            return name
        if name in ("numkeys", "numfields"):
            return 1 + self.repeats
        if name == "timeout" or before[-1:] == ["BLOCK"]:
            return 1 if before[:1] in (["WAIT"], ["WAITAOF"]) or name != "timeout" else 0.001
        if name in ("destination", "newkey"):
            return "fresh"
        if name in ("key", "source"):
            return choose([self.key, self.key, "fresh"]) if len(before) == 1 else self.key
        if name == "value" and self.key == "json":
            self.long_words += 1
            return choose(['{"a": [1]}', f'"{LONG}"' if self.long_words == 1 else 1])
        word = choose(ORDINARY.get(name) or ([LONG, "7"] if name in TEXTS else NUMBERS))
        if name in ("start", "end", "stop", "index") and self.chance.random() < 0.3:
            word = choose(NUMBERS)
        self.long_words += word is LONG
        return "7" if word is LONG and self.long_words > 1 else word


def repeated(words):
    """With a new key each time, and no more often than makes a request of a few MiB."""
    times = max(2, min(48, 2 * MIB // len(encode(*words))))
    return [[f"fresh{i}" if word == "fresh" else word for word in words] for i in range(times)]


def converse(node, requests):
    """The start and the end of what the node answers on a connection of its own."""
    start = end = b""
    with socket.create_connection(("127.0.0.1", node.resp_port), timeout=PATIENCE_S) as connection:
        with contextlib.suppress(ConnectionError):
            connection.sendall(b"".join(encode(*words) for words in [*requests, ["QUIT"]]))
            while piece := connection.recv(MIB):
                start, end = start or piece[:500], (end + piece[-500:])[-500:]
    return start + end


def make_values(client):
    """A long element and many short ones of each type."""
    small = [str(i) for i in range(500)]
    client.set("string", LONG * 2)
    client.rpush("list", LONG, *small)
    client.hset("hash", mapping={LONG: LONG, **dict.fromkeys(small, 1), "7": LONG})
    client.sadd("set", LONG, *small)
    client.zadd("zset", dict.fromkeys([LONG, *small], 1))
    client.json().set("json", "$", {"a": [LONG, True, *small, *range(100), *[[]] * 100]})
    client.pfadd("hll", *small)
    client.execute_command("BF.MADD", "filter", *small)
    for name in LONG, "7":
        client.execute_command("VADD", "vectors", "FP32", "four", name)
    client.execute_command("GEOADD", "geo", *[word for member in [LONG, *small] for word in (13, 52, member)])
    client.xadd("stream", {"field": LONG}, id="1-1")
    client.xgroup_create("stream", "group", 0)


class ExtremeArguments(ClusterTest):
    def test_no_command_kills_a_node(self):
        cluster = self.cluster(started_by=["prlimit", f"--as={300 * MIB}"])
        self.sweep(cluster, ["FLUSHDB"], LEFT_OUT, draws=3)

    def test_no_command_kills_a_crowded_node(self):
        cluster = crowded_cluster(self)
        fill(cluster[1].client(db=3), 0.5)  # the feeds and the values take the rest
        keep_the_crowd = ("FLUSH", "SWAPDB", "FT.DROP", "FEED DROP", "COTERIE SHARD")
        self.sweep(cluster, ["DEL", *KEYS, "fresh", *[f"fresh{i}" for i in range(49)]], LEFT_OUT + keep_the_crowd, draws=1)

    def sweep(self, cluster, clear, left_out, draws):
        make_values(cluster[1].client(db=1))
        reset = [["SELECT", 2], ["FLUSHDB"], ["SELECT", 0], clear, ["SELECT", 1], *[["COPY", key, key, "DB", 0] for key in KEYS]]
        chance = random.Random(int(os.environ.get("COTERIE_SEED", 1)))
        commands = [(section, syntax) for section, syntax in all_commands(cluster[1]) if not syntax.startswith(left_out)]
        self.assertGreater(len(commands), 300)
        seen, executed = collections.Counter(), set()
        for section, syntax in commands:
            for _ in range(draws if section in KEY_OF_SECTION else 1):
                words = Drawer(chance, section).request(syntax)
                node = chance.choice(cluster.nodes)
                forms = {"alone": [words], "in MULTI": [["MULTI"], *repeated(words), ["EXEC"]], "in a script": [["EVAL", REPEAT_IN_SCRIPT, 0, *words]]}
                for form, requests in forms.items():
                    what = f"{form}: {[str(word)[:30] for word in words[:20]]}"
                    converse(node, reset)
                    try:
                        answer = converse(node, requests)
                    except TimeoutError:
                        self.fail(f"no answer {what}")
                    self.assertTrue(all(one.alive() for one in cluster.nodes), what)
                    seen.update(re.findall(rb"-OOM|reply is too large", answer))
                    if form == "alone" and not answer.startswith(b"-ERR"):
                        executed.add(syntax)
            if syntax.startswith(("FLUSH", "SWAPDB")):
                cluster[1].client().flushall()
                make_values(cluster[1].client(db=1))
        of_data = {syntax for section, syntax in commands if section in KEY_OF_SECTION}
        self.assertGreater(len(of_data & executed), (0.7 if draws > 1 else 0.4) * len(of_data), "too many requests were malformed")
        self.assertEqual(len(seen), 2, f"the limits were not reached: {seen}")
        cluster.wait_same_state()
