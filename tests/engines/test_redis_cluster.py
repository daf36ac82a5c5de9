"""Sends the commands of Coterie's table to a Redis Cluster and to the cluster port, and compares what a Cluster client makes of the replies.

COMMAND lists the commands, and docs/reference/commands.md what each declares. Commands with keys get generated arguments. One without keys needs an
example here if it declares something, uses the data, or is sent to all nodes by the clients of either server.
"""

import collections
import os
import re

import redis
from harness import ROOT, ClusterTest, Wire, open_cluster_ports, routed, start_redis_cluster, wait_for_primaries, wait_until

LIBRARY = "#!lua name=shop\nredis.register_function('price', function() return 5 end)"
SCRIPT, DIGEST = "return 1", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
KEYS = 60


def total(replies):
    return sum(int(reply[1:]) for reply in replies)


def joined(replies):
    return sorted(name for reply in replies for name in reply)


def summed(pattern):
    return lambda replies: sum(map(int, re.findall(pattern, str(replies))))


def failures(replies):
    return [str(reply).startswith("-") for reply in replies]


def counts(replies):
    return total(reply[1] for reply in replies)


# The arguments, and how a client joins the replies of all primaries.
SHARES = {
    "dbsize": ([], total),
    "keys": (["*"], joined),
    "scan": ([0, "COUNT", 100_000], lambda replies: joined(keys for _, keys in replies)),
    "randomkey": ([], lambda replies: len(set(replies))),
    "info": (["keyspace"], lambda replies: (summed(r"keys=(\d+)")(replies), summed(r"expires=(\d+)")(replies))),
    "memory|stats": ([], summed(r"'keys.count', ':(\d+)")),
    "client|list": (["TYPE", "pubsub"], lambda replies: "".join(replies).count(" addr=")),
    "pubsub|channels": ([], joined),
    "pubsub|numpat": ([], total),
    "pubsub|numsub": (["news"], counts),
    "pubsub|shardchannels": ([], joined),
    "pubsub|shardnumsub": (["b"], counts),
    # These are about a process, so only their success can be compared.
    **{name: ([], failures) for name in """config|resetstat config|rewrite slowlog|get slowlog|len slowlog|reset latency|doctor latency|latest
        latency|histogram latency|reset memory|doctor memory|malloc-stats memory|purge""".split()},
    "latency|graph": (["command"], failures),
    "latency|history": (["command"], failures),
    "hotkeys|start": (["METRICS", 1, "CPU"], failures),
    **{f"hotkeys|{name}": ([], failures) for name in ("stop", "get", "reset")},
}
FLUSHES = ["flushdb", "flushall"]

# In this order, each goes to every primary, and then once more.
CHANGES = {
    "function|load": [LIBRARY],
    "function|delete": ["shop"],
    "function|restore": [],  # gets a payload
    "function|flush": [],
    "script|load": [SCRIPT],
    "script|flush": [],
    "acl|setuser": ["ann", "on", ">secret"],
    "acl|deluser": ["ann"],
    "acl|save": [],
    "config|set": ["maxmemory-policy", "allkeys-lru"],
    "ft.create": "teas PREFIX 1 tea: SCHEMA name TAG".split(),
    "ft.alter": "teas SCHEMA ADD price NUMERIC".split(),
    "ft.aliasadd": ["drinks", "teas"],
    "ft.aliasupdate": ["drinks", "teas"],
    "ft.aliasdel": ["drinks"],
    "ft.dropindex": ["teas"],
}

# Every primary must reply as the ordinary port does.
WHOLE = {
    "ping": [],
    "wait": [0, 0],
    "waitaof": [0, 0, 0],
    "client|setname": ["shop"],
    "client|setinfo": ["LIB-NAME", "shop"],
    "script|exists": [DIGEST],
    "script|kill": [],
    "function|kill": [],
    "function|stats": [],
    "function|list": [],
    "eval": ["return redis.call('DBSIZE')", 0],
    "ft._list": [],
    "ft.info": ["teas"],
    "ft.search": "teas * SORTBY number LIMIT 0 99".split(),
    "ft.aggregate": "teas * GROUPBY 1 @name REDUCE COUNT 0 AS teas".split(),
    "ft.hybrid": "teas SEARCH * VSIM @taste $v PARAMS 2 v 0000".split(),
    "view|list": [],
    "feed|list": [],
    "ft.tagvals": ["teas", "name"],
}
# The first three hold another command, the next two read a view that has been opened, and the last draws a picture.
WITHOUT_EXAMPLE = ["once", "fence", "eventual", "view|scan", "view|info", "lolwut"]


def without_time(reply):
    return re.sub(r"execution_time', '.*?'", "", str(reply))


def names_in_reference(meaning):
    line = re.search(f"^- {meaning}: (.*)", (ROOT / "docs/reference/commands.md").read_text(), re.MULTILINE)[1]
    return {name.lower().replace(" ", "|") for name in re.findall("`(.*?)`", line)}


Command = collections.namedtuple("Command", "arity flags tips has_keys")


def table_at(port):
    with Wire(port) as wire:
        rows = wire.ask("COMMAND")
    rows += [subcommand for row in rows for subcommand in row[9]]
    return {row[0]: Command(int(row[1][1:]), {flag[1:] for flag in row[2]}, str(row[7]), bool(row[8])) for row in rows if not row[9]}


class Side:
    def __init__(self, test, ports):
        self.ports, self.table = ports, table_at(ports[0])
        self.wires = [test.enterContext(Wire(port)) for port in ports]

    def at_all(self, name, arguments=()):
        return [wire.ask(*name.split("|"), *arguments) for wire in self.wires]

    def fill(self):
        for number in range(KEYS):
            routed(self.ports[0], "HSET", f"tea:{number}", "name", f"kind{number % 7}", "number", number, "taste", f"{number:03}@")
            if number % 3 == 0:
                routed(self.ports[0], "EXPIRE", f"tea:{number}", 3600)

    def owner_of(self, key):
        return [str(reply).startswith("-MOVED") for reply in self.at_all("type", [key])].index(False)


class Sweep(ClusterTest):
    program = "redis-server"
    maxDiff = None

    def setUp(self):
        self.nodes = self.cluster(flags=["--fsync", "never"], start=False, shards=3)
        ports = open_cluster_ports(self.nodes)
        self.nodes.start()
        wait_for_primaries(ports, 3)
        self.ours, self.theirs = Side(self, ports), Side(self, start_redis_cluster(self, program=self.program))
        self.sides = (self.ours, self.theirs)

    def test_every_command_without_keys_has_an_example(self):
        self.assertEqual(names_in_reference("This node's share"), {*SHARES, *FLUSHES})
        self.assertEqual(names_in_reference("A change that may be repeated"), set(CHANGES))

        def matters(name, command):
            tips = command.tips + (self.theirs.table[name].tips if name in self.theirs.table else "")
            return not command.has_keys and (command.flags & {"readonly", "write"} or "request_policy:all" in tips)

        wanted = {name for name, command in self.ours.table.items() if matters(name, command)}
        self.assertEqual(wanted - {*SHARES, *FLUSHES, *CHANGES, *WHOLE, *WITHOUT_EXAMPLE}, {"swapdb"})
        for side in self.sides:
            self.assertEqual(failures(side.at_all("swapdb", [0, 1])), [True] * 3)

    def test_commands_with_keys_are_redirected_alike(self):
        """Every argument is 1, which is a key, a count of keys, and a timeout."""
        strangers = []
        for side in self.sides:
            wait_until(lambda: sum(failures(side.at_all("type", [1]))) == 2, "redirections")
            strangers.append(side.wires[side.owner_of(1) - 1])
        compared, differing = 0, set()
        for name, command in self.ours.table.items():
            if not command.has_keys or name not in self.theirs.table or "pubsub" in command.flags:
                continue
            words = name.split("|")
            words += {"xread": ["STREAMS", 1, 1], "xreadgroup": ["GROUP", 1, 1, "STREAMS", 1, 1]}.get(name, [1] * (abs(command.arity) - len(words)))
            ours, theirs = (str(wire.ask(*words)).split()[:2] for wire in strangers)
            strangers[0].ask("UNWATCH")
            compared += theirs[0] == "-MOVED"
            if theirs[0] == "-MOVED" and ours != theirs:
                differing.add(name)
        self.assertGreater(compared, 150)
        self.assertEqual(differing, {"watch", "object|freq", "object|idletime", "migrate"})  # any node answers these itself

    def test_shares_add_up_alike(self):
        for side in self.sides:
            side.fill()
            for number, port in enumerate(side.ports):
                listener = self.enterContext(Wire(port))
                listener.ask("SUBSCRIBE", "news")
                listener.ask("PSUBSCRIBE", f"news.{number}*")
            wait_until(lambda: sum(failures(side.at_all("type", ["b"]))) == 2, "redirections")
            self.enterContext(Wire(side.ports[side.owner_of("b")])).ask("SSUBSCRIBE", "b")
        self.nodes.wait_reported()
        for name, (arguments, join) in SHARES.items():
            with self.subTest(name):
                expected = join(self.theirs.at_all(name, arguments)) if name in self.theirs.table else [False] * 3
                self.assertEqual(join(self.ours.at_all(name, arguments)), expected)
        for name in FLUSHES:
            for side in self.sides:
                side.fill()
                for wire in side.wires:
                    left = total(side.at_all("dbsize")) - total([wire.ask("DBSIZE")])
                    self.assertEqual((wire.ask(name), total(side.at_all("dbsize"))), ("+OK", left), name)

    def test_changes_succeed_at_every_primary(self):
        """Where Redis lacks the command, the reference is one server: each primary must reply as that does, also in the second round."""
        single = self.wire(self.cluster(1)[1])
        with redis.Redis(port=self.start_redis().port) as source:
            source.execute_command("FUNCTION", "LOAD", LIBRARY)
            payload = source.execute_command("FUNCTION", "DUMP", NEVER_DECODE=True)
        for name, arguments in {**CHANGES, "function|restore": [payload]}.items():
            for round in (1, 2):
                with self.subTest(name, round=round):
                    expected = self.theirs.at_all(name, arguments) if name in self.theirs.table else [single.ask(name, *arguments)] * 3
                    replies = self.ours.at_all(name, arguments)
                    self.assertEqual(failures(replies), failures(expected), replies)
                    if name.startswith(("function", "script", "ft.")):
                        self.assertEqual(replies, expected)

    def test_other_commands_cover_the_whole_cluster(self):
        plain = self.wire(self.nodes[1])
        plain.ask(*"FT.CREATE teas PREFIX 1 tea: SCHEMA name TAG number NUMERIC SORTABLE taste VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2".split())
        for side in self.sides:
            side.at_all("script|load", [SCRIPT])
            side.at_all("function|load", [LIBRARY])
            side.fill()
        for name, arguments in WHOLE.items():
            with self.subTest(name):
                replies = self.ours.at_all(name, arguments)
                self.assertEqual(without_time(replies), without_time([plain.ask(*name.split("|"), *arguments)] * 3))
                self.assertEqual(failures(replies), failures(self.theirs.at_all(name, arguments)) if name in self.theirs.table else [False] * 3)

    def test_each_event_comes_once_from_the_primary_of_its_key(self):
        for side in self.sides:
            side.at_all("config|set", ["notify-keyspace-events", "Ex"])
            listeners = [self.enterContext(Wire(port)) for port in side.ports]
            for listener in listeners:
                listener.ask("SUBSCRIBE", "__keyevent@0__:expired")
            wait_until(lambda: all(sum(failures(side.at_all("type", [key]))) == 2 for key in "abc"), "redirections")
            for key in [*"abcdefghij", "{a}end", "{b}end", "{c}end"]:
                routed(side.ports[0], "SET", key, 1, "PX", 1)
                self.assertEqual(listeners[side.owner_of(key)].read(), ["message", "__keyevent@0__:expired", key])


class SweepBesideRedis8(Sweep):
    program = os.environ.get("COTERIE_REDIS_8", "redis-server")
