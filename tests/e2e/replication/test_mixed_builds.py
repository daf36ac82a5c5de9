"""One cluster of two different builds under seeded random commands: all nodes must give the same replies and end with the same digest.

COTERIE_OTHER_BINARY names the second program: the same commit, built on another system or with another compiler. COTERIE_SEED and
COTERIE_COMMANDS choose other commands, or more of them. See docs/internals/testing.md.
"""

import os
import random
import unittest

import redis

from harness import BINARY, ClusterTest, wait_until

OTHER = os.environ.get("COTERIE_OTHER_BINARY", "")
SEED = int(os.environ.get("COTERIE_SEED", "1"))
COMMANDS = int(os.environ.get("COTERIE_COMMANDS", "6000"))

# Texts that C libraries, and their versions, read differently.
NUMERALS = ["0b101", "0B11", "-0b1", "0x1F", "0x", "0x1p-1074", "0x.8p1", "1e308", "1e309", "4.9e-324", "2.2250738585072011e-308", "inf", "-nan", "nan(1)",
            "infinity", "017", " 12 ", "+7", "-0", "1,5", "zz", "18446744073709551616", "9007199254740993", ""]

# Each gets a numeral and two floating-point numbers as s, x and y, and a base as b.
EXPRESSIONS = [
    "tonumber(s, b)", "tonumber(s)", "s + 1", "x ^ y", "x % y", "x / y", "0 / 0", "-(0 / 0)", "math.fmod(x, y)", "math.sqrt(x)", "math.exp(y)", "math.log(x)",
    "math.log10(x)", "math.sin(x)", "math.cos(x)", "math.tan(x)", "math.asin(y)", "math.atan2(x, y)", "math.sinh(y)", "math.pow(x, y)", "math.frexp(x)",
    "math.ldexp(x, b)", "math.floor(x)", "math.random()", "math.random(b)", "string.format('%g %.17g %5.2f %e', x, y, x, y)",
    "string.format('%d %x %5s', x, y, s)", "string.format('%q', s)",
    "s:upper() .. s:lower()", "s:find('%a+')", "s:gsub('%p', '_')", "s < tostring(x)", "s:rep(y)", "s:sub(x, y)", "tostring({})",
    "cjson.encode({x, y, s})", "cjson.decode(s)", "cmsgpack.pack({x, y, s})", "struct.pack('>dfi4', x, y, b)", "bit.tohex(bit.bxor(x, y))", "redis.sha1hex(s)",
    "(function() local t, all = {[x] = 1, [y] = 2, [s] = 3, [{}] = 4, b}, '' for _, v in pairs(t) do all = all .. v end return all end)()",
    "(function() local t = {s, tostring(x), 'a', 'B', '_'} table.sort(t) return table.concat(t) end)()",
]
SCRIPT = """local s, x, y, b = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local _, result = pcall(function() return %s end)
return redis.call('rpush', KEYS[1], type(result) == 'number' and string.format('%%.17g', result) or tostring(result))"""

# A word in lower case is drawn by Commands.draw. Results that depend on arithmetic are stored, so that they enter the digest.
TEMPLATES = """
    SET string word | SET string numeral | SET string float PX millis | APPEND string word | INCRBYFLOAT string float | INCRBYFLOAT string numeral
    INCRBY string small | SETRANGE string small word | GETDEL string | SETBIT string small 1 | BITOP XOR string string string
    BITFIELD string OVERFLOW SAT INCRBY i7 small small | HSET hash word float | HINCRBYFLOAT hash word float | HDEL hash word
    HPEXPIRE hash millis FIELDS 1 word
    RPUSH list float word | LPOP list | LMOVE list list LEFT RIGHT | SORT list ALPHA STORE list | SORT list STORE list | LTRIM list 0 small
    SADD set word small | SPOP set | SUNIONSTORE set set set | SDIFFSTORE set set set | ZADD zset float word | ZADD zset numeral word | ZINCRBY zset float word
    ZUNIONSTORE zset 2 zset zset WEIGHTS float float | ZINTERSTORE zset 2 zset zset AGGREGATE MAX | ZPOPMIN zset | ZREMRANGEBYSCORE zset float float
    GEOADD geo longitude latitude word | GEOSEARCHSTORE zset geo FROMLONLAT longitude latitude BYRADIUS 9000 km STOREDIST
    GEOSEARCHSTORE zset geo FROMLONLAT longitude latitude BYBOX 9000 9000 km ASC COUNT 5 STOREDIST | PFADD hll word float | PFMERGE hll hll hll | PFCOUNT hll
    XADD stream MAXLEN ~ 20 * word float | XGROUP CREATE stream readers 0 MKSTREAM | XREADGROUP GROUP readers word COUNT 2 STREAMS stream >
    XAUTOCLAIM stream readers word 0 0 COUNT 2 | COPY hash hash REPLACE | RENAME zset zset | PEXPIRE set millis
"""
READS = ["GEOPOS geo word", "GEODIST geo word word", "GEOHASH geo word", "ZRANGE zset 0 -1 WITHSCORES", "LRANGE list 0 -1", "DUMP zset"]


class Commands:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.templates = [one for line in TEMPLATES.strip().splitlines() for one in line.split("|")]

    def draw(self, word):
        chance = self.random
        if word in ("string", "hash", "list", "set", "zset", "geo", "hll", "stream"):
            return f"{word}:{chance.randrange(4)}"
        makers = {
            "word": lambda: chance.choice(["a", "B", "_c", "d1", "\u00e4", "\u00c9", "-", "Z z"]),
            "numeral": lambda: chance.choice(NUMERALS),
            "float": lambda: repr(chance.uniform(-1, 1) * 10.0 ** chance.choice([-300, -17, -3, 0, 0, 1, 2, 9, 19, 300])),
            "small": lambda: chance.randrange(100),
            "millis": lambda: chance.randrange(1, 2000),
            "longitude": lambda: chance.uniform(-180, 180),
            "latitude": lambda: chance.uniform(-85, 85),
        }
        return makers[word]() if word in makers else word

    def filled(self, template):
        return [self.draw(word) for word in template.split()]

    def script(self, expression, numeral, base):
        return ["EVAL", SCRIPT % expression, 1, f"results:{expression}", numeral, self.draw("float"), self.draw("float"), base]

    def next(self):
        if self.random.random() < 0.6:
            return self.filled(self.random.choice(self.templates))
        return self.script(self.random.choice(EXPRESSIONS), self.draw("numeral"), self.random.choice([2, 8, 10, 16, 36]))


def replies(node, commands):
    client = node.client(decode_responses=False)
    client.response_callbacks.clear()
    pipeline = client.pipeline(transaction=False)
    for command in commands:
        pipeline.execute_command(*command)
    return pipeline.execute(raise_on_error=False)


@unittest.skipUnless(OTHER, "set COTERIE_OTHER_BINARY to another build of this commit")
class MixedBuilds(ClusterTest):
    def start(self, node, program):
        node.cluster.binary = program
        node.start()

    def assert_same_everywhere(self, cluster, reads):
        first, *others = ([repr(reply) for reply in replies(node, reads)] for node in cluster.nodes)
        for other in others:
            self.assertEqual([read for read, a, b in zip(reads, first, other) if a != b], [], "these reads give different replies")
        cluster.wait_same_state()

    def test_both_builds_compute_the_same(self):
        cluster = self.cluster(start=False)
        for node, program in zip(cluster.nodes, (BINARY, OTHER, BINARY)):
            self.start(node, program)
        cluster.wait_ready()
        commands = Commands(SEED)
        work = [commands.script("tonumber(s, b)", numeral, base) for numeral in NUMERALS for base in (2, 10, 16)]
        work += [commands.next() for _ in range(COMMANDS)]
        refused = 0
        for at in range(0, len(work), 100):
            refused += sum(isinstance(reply, redis.RedisError) for reply in replies(commands.random.choice(cluster.nodes), work[at:at + 100]))
        self.assertLess(refused, len(work) / 5)

        reads = [["LRANGE", f"results:{expression}", 0, -1] for expression in EXPRESSIONS] + [commands.filled(read) for read in READS * 50]
        self.assert_same_everywhere(cluster, reads)
        for node in cluster.nodes:
            wait_until(lambda: node.status()["agreed_at"] > 0, "the nodes to compare digests by themselves")
            self.assertEqual(node.status()["divergence"], "")

        # Each build goes on from the snapshot and the log that the other has written.
        for node, program in ((cluster[1], OTHER), (cluster[2], BINARY)):
            node.client().save()
            replies(node, [commands.next() for _ in range(100)])
            self.assertEqual(node.terminate(), 0)
            self.start(node, program)
            cluster.wait_ready()
        self.assert_same_everywhere(cluster, reads)
