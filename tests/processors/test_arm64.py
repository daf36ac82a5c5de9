"""The same commands give the same replies and the same state on x86-64 and on ARM64. COTERIE_ARM64_OPTIMIZATION=-O2 compiles as a release does."""

import itertools
import os
import pathlib
import random
import subprocess
import sys
import unittest

import arm64

NATIVE = pathlib.Path(os.environ.get("COTERIE_TRANSCRIPT", "build/release/transcript")).resolve()
# The processors differ in the sign of a NaN, and in what a cast makes of a number that is out of range.
EDGES = "0 -0.0 0.1 -7.5 3 2147483648 -2147483649 4294967296.5 9223372036854775808 1e19 -1e19 1e39 1e308 5e-324 inf -inf".split()
BUCKET = ["EVAL", "return tonumber(redis.sha1hex('user1'):sub(1, 15), 16) % 100", 0]


def encoded(commands):
    lines = []
    for words in commands:
        lines += [str(len(words)), *(f"{len(str(word).encode())} {word}" for word in words)]
    return "\n".join(lines).encode()


def output(program, commands=b""):
    return subprocess.run(program, input=commands, stdout=subprocess.PIPE, check=True, timeout=900).stdout


def reply_in(line):
    return line.split(b"\t")[1].strip(b'"')


class Arm64(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.emulated = arm64.build(NATIVE.with_name("arm64"), os.environ.get("COTERIE_ARM64_OPTIMIZATION", "-O0"))

    def assert_same(self, commands):
        """The first line is the fingerprint. Returns the replies."""
        here, there = (output(program, commands).splitlines() for program in ([NATIVE], self.emulated))
        differing = [b"\n".join(pair).decode(errors="replace") for pair in zip(here, there, strict=True) if pair[0] != pair[1]]
        self.assertEqual(len(differing), 0, "\n".join(["", *differing[:8]]))
        replies = list(map(reply_in, here[1:]))
        self.assertGreater(sum(not reply.startswith(b"-") for reply in replies), len(replies) / 3, "too many commands are refused")
        return replies

    def test_remainders_of_numbers_strings_and_constants(self):
        chance = random.Random(1)
        pairs = [(chance.uniform(-1, 1) * 10 ** chance.randrange(20), chance.choice([0.1, -0.3, 100, 2147483647])) for _ in range(100)]
        scripts = [["EVAL", f"local a, b = {a}, {b} return redis.call('APPEND', 'k', struct.pack('ddd', a % b, '{a}' % b, {a} % {b}))", 0] for a, b in pairs]
        self.assertEqual(self.assert_same(encoded([BUCKET, *scripts]))[0], rb":0\r\n")

    def test_entries_of_released_levels_keep_the_results_of_their_processor(self):
        replies = [reply_in(output([*program, "17"], encoded([BUCKET])).splitlines()[1]) for program in ([NATIVE], self.emulated)]
        self.assertEqual(replies, [rb":0\r\n", rb":20\r\n"])

    def test_random_commands_and_scripts(self):
        self.assertGreater(len(self.assert_same(output([NATIVE, "draw"]))), 4000)

    def test_extreme_numbers_in_scripts(self):
        uses = ["n", "tostring(n)", "n % 3 .. ''", "('%d %x %c %g'):format(n, n, n, n)", "struct.pack('bIlfd', n, n, n, n, n)", "cmsgpack.pack(n, {[n] = 1})",
                "cmsgpack.pack(n)", "cjson.encode({[n] = n})", "bit.tohex(n, n)", "('abc'):byte(n)", "select(n, 1)", "{double = n}", "math.random(n)",
                "redis.call('SET', 'k', n)", "table.remove({1, 2}, n)", "tostring(math.atan2(n, -n))", "redis.setresp(n)", "redis.log(n, '')"]
        self.assert_same(encoded(["EVAL", f"local n = tonumber(ARGV[1]) n = {n} return {use}", 0, edge]
                                 for use in uses for n, edge in [*(("n", edge) for edge in EDGES), ("n / n", 0), ("-(n / n)", 0)]))

    def test_extreme_numbers_in_commands(self):
        lines = ["FLUSHALL", "ZADD z {a} é", "ZINCRBY z {b} é", "ZUNIONSTORE y 2 z z WEIGHTS {a} {b}", "INCRBYFLOAT f {a}", "GEOADD g 0.1 3 m",
                 "GEOSEARCH g FROMLONLAT 0 3 BYBOX {a} {b} km WITHDIST", "JSON.SET j $ [{a}]", "JSON.NUMMULTBY j $[0] {b}", "JSON.NUMPOWBY j $[0] {b}",
                 "JSON.GET j $[?(@<{b})]", "BF.RESERVE b {a} 10", "BF.ADD b é", "DUMP y",
                 *(line for kind in ("Q8", "NOQUANT", "BIN") for line in (
                     f"VADD {kind} VALUES 2 {{a}} {{b}} e {kind}", f"VEMB {kind} e", f"VSIM {kind} VALUES 2 {{b}} 1 WITHSCORES"))]
        self.assert_same(encoded(line.format(a=a, b=b).split() for a, b in itertools.product(EDGES, EDGES[::3]) for line in lines))

    def test_extreme_numbers_in_searches(self):
        lines = ["FT.CREATE i SCHEMA n NUMERIC t TEXT", *(f"HSET k{place} n {edge} t été,{'word,' * place}" for place, edge in enumerate(EDGES)),
                 "FT.SEARCH i word|été WITHSCORES",
                 *(f"FT.AGGREGATE i * LOAD 1 @n APPLY {term} AS x LIMIT 0 20" for term in (
                     "@n/@n", "@n%3", "7%@n", "@n^0.3", "sqrt(@n)", "log(@n)", "floor(@n)", "substr('abc',@n,@n)", "day(@n)", "timefmt(@n)")),
                 *(f"FT.AGGREGATE i * GROUPBY 0 REDUCE {reducer} 1 @n" for reducer in ("SUM", "AVG", "STDDEV"))]
        self.assert_same(encoded(map(str.split, lines)))


if __name__ == "__main__":
    try:
        arm64.prepare()
    except arm64.Unavailable as reason:
        print(f"skipped: {reason}")
        sys.exit(77)
    unittest.main()
