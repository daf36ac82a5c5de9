"""The limits of requests, transactions, scripts and data types in docs/reference/limits.md."""

import socket

from harness import PATIENCE_S, long_test
from refusals import KIB, MIB, RefusalTest


class Requests(RefusalTest):
    flags = ("--audit-log", "/dev/null")

    def last_words(self, data):
        """What the node answers before it closes the connection."""
        with socket.create_connection(("127.0.0.1", self.node.resp_port), PATIENCE_S) as plain, plain.makefile("rb") as answer:
            plain.sendall(data)
            return answer.read().decode()

    def test_a_request(self):
        begun = b"*3\r\n$4\r\nMGET\r\n$%d\r\n%s\r\n$%d\r\n" % (9 * MIB, bytes(9 * MIB), 31 * MIB)
        self.assertRegex(self.last_words(begun), "Protocol error.* 41943040 bytes")

    def test_an_argument(self):
        self.assertRegex(self.last_words(b"*2\r\n$6\r\nEXISTS\r\n$%d\r\n" % (32 * MIB + 1)), "Protocol error.* 33554432 bytes")
        self.ask(("EXISTS", bytes(32 * MIB)))

    def test_an_inline_command(self):
        self.assertRegex(self.last_words(b"x" * (64 * KIB + 1)), "Protocol error: too big inline request")

    def test_databases(self):
        self.at_most(15, "SELECT {}".format, "out of range")

    def test_a_string_in_pages(self):
        self.ask("PFADD long:1 a", f"SETRANGE long:1 {32 * MIB} x", "RPUSH ids 1")
        for option in "BY", "GET":
            self.refused(f"SORT ids {option} long:*", "at most 32 MiB")
        self.refused("PFCOUNT long:1", "^WRONGTYPE")

    def test_a_polygon(self):
        self.at_most(4096, lambda count: f"GEOSEARCH g BYPOLYGON {count}" + " 1 1" * count, "at most 4096 vertices")

    def test_names_and_parameters(self):
        self.at_most(KIB, lambda size: ("CLIENT", "SETNAME", "n" * size), "1024")
        self.at_most(KIB, lambda size: ("CLIENT", "SETINFO", "LIB-NAME", "n" * size), "1024")
        self.at_most(KIB, lambda size: ("CONFIG", "SET", "notify-keyspace-events", "g" * size), "1024")

    def test_statistics(self):
        self.at_most(100_000, "CONFIG SET slowlog-max-len {}".format, "100000")
        for verb in "INFO", "DOCS":
            self.at_most(1024, lambda count: f"COMMAND {verb}" + " nosuch" * count, "1024")

    def test_tracked_prefixes(self):
        self.at_most(KIB, lambda size: "CLIENT TRACKING ON BCAST PREFIX " + "p" * size, "1024")
        self.ask("CLIENT TRACKING OFF")
        self.at_most(1024, lambda count: "CLIENT TRACKING ON BCAST" + "".join(f" PREFIX {i}:" for i in range(count)), "1024")

    def test_names_of_once_and_fence(self):
        for wrapper in "ONCE", "FENCE":
            self.at_most(256, lambda size: f"{wrapper} {'n' * size} 1 INCR k", "256")

    def test_replies_of_once(self):
        self.ask(*(f"ONCE payer {number} INCR k" for number in range(1, 130)))
        self.assertEqual(self.ask("ONCE payer 2 INCR k"), 2)
        self.refused("ONCE payer 1 INCR k", "^ONCEEXPIRED")

    def test_what_a_transaction_cannot_hold(self):
        for command in ("SUBSCRIBE c", "PSUBSCRIBE c", "UNSUBSCRIBE", "CLIENT REPLY ON", "CLIENT TRACKING ON", "CLIENT CACHING YES", "FAILOVER",
                        "COTERIE STATUS", "COTERIE TRANSFER", "COTERIE SETLIMITS u RATE 1", "COTERIE SETQUOTA q 1mb DB 1", "EVENTUAL INCR k",
                        "FEED CREATE f PREFIX p", "FEED DROP f", "VIEW OPEN", "VIEW SCAN 1 0", "VIEW GET 1 k 0"):
            with self.subTest(command):
                self.connect()
                self.ask("MULTI")
                self.refused(command, "(not allowed|cannot be used) inside a transaction")

    def test_what_cannot_be_rolled_back(self):
        for command in "SELECT 1", "PING":
            self.connect()
            self.ask("MULTI", "ONERROR ROLLBACK")
            self.refused(command, "cannot be rolled back")

    def test_parameters_of_both_kinds(self):
        self.assertRegex(str(self.ask("MULTI", "CONFIG SET maxmemory 0 timeout 0", "EXEC")), "ResponseError.*by separate commands")

    def test_audited_commands_of_a_transaction(self):
        self.ask("MULTI")
        self.has_room_for(1000, lambda _: "FLUSHDB", "at most 1000 commands that the audit log records")

    def test_what_once_and_fence_cannot_hold(self):
        for wrapper in "ONCE", "FENCE":
            for number, command in enumerate(["VIEW SCAN 1 0", "VIEW GET 1 k 0", "EVENTUAL INCR k", "PING"]):
                self.refused(f"{wrapper} name {number} {command}", "cannot hold|no other command can hold")


class Scripts(RefusalTest):
    def test_steps(self):
        self.at_most(20_000_000_000, "CONFIG SET script-steps-max {}".format, "20000000000")
        self.at_least(10_000, "CONFIG SET script-steps-max {}".format, "10000")
        self.refused(("EVAL", "redis.call('SET', 'k', 1) while true do end", 0), "10000 steps")
        self.assertEqual(self.ask("CONFIG SET script-steps-max 5000000000", "EXISTS k"), 0)

    def test_the_source(self):
        self.at_most(MIB, lambda size: ("EVAL", "return 1".ljust(size), 0), "1048576")

    def test_the_body_of_a_library(self):
        self.refused(("FUNCTION", "LOAD", "#!lua name=endless\nwhile true do end"), "steps|timeout")
        self.refused(("FUNCTION", "LOAD", "#!lua name=hungry\nlocal s = 'x' while true do s = s .. s end"), "memory")

    def test_nesting(self):
        def nested(result):
            return lambda depth: ("EVAL", f"local t = {{}} for i = 2, {depth} do t = {{t}} end return {result}", 0)

        self.at_most(1000, nested("cjson.encode(t)"), "nesting")
        self.at_most(1000, lambda depth: ("EVAL", f"cjson.decode(('['):rep({depth}) .. (']'):rep({depth}))", 0), "nested")
        self.assertIn(b"stack limit", self.last_line_of(nested("t")(1002)))

    def last_line_of(self, command):
        """redis-py cannot parse a reply that is nested so deeply."""
        with socket.create_connection(("127.0.0.1", self.node.resp_port), PATIENCE_S) as plain, plain.makefile("rb") as answer:
            plain.sendall(b"".join(self.connection.pack_command(*command)))
            return next(line for line in answer if line != b"*1\r\n")

    def test_what_a_script_cannot_call(self):
        for command in ("CLUSTER INFO", "COMMAND COUNT", "MEMORY STATS", "SLOWLOG LEN", "LASTSAVE", "WAIT 0 0", "WAITAOF 0 0 0", "OBJECT IDLETIME k",
                        "OBJECT FREQ k", "INFO clients", "VIEW LIST", "FEED CREATE f PREFIX p", "FEED DROP f", "EVENTUAL INCR k",
                        "COTERIE SETQUOTA q 1mb DB 1", "CONFIG GET save", "CLIENT ID"):
            with self.subTest(command):
                self.refused(("EVAL", "return redis.call(unpack(ARGV))", 0, *command.split()), "not allowed from script")

    def test_what_a_script_lacks(self):
        for name in "io", "dofile", "require", "debug", "setfenv", "newproxy":
            self.refused(("EVAL", f"return {name}", 0), f"nonexistent global variable '{name}'")
        self.refused(("EVAL", b"\x1bLuaQ", 0), "Error compiling script")


class Values(RefusalTest):
    def test_remembered_messages_of_a_stream(self):
        self.ask("XADD s * f v")
        self.at_most(10_000, "XCFGSET s IDMP-MAXSIZE {}".format, "10000")
        self.at_most(86_400, "XCFGSET s IDMP-DURATION {}".format, "86400")

    @long_test
    def test_an_entry_of_a_stream(self):
        """Only a script can send so much."""
        script = "local words, text = {}, ('x'):rep(2^20) for i = 1, 258 do words[i] = text end return redis.call('XADD', 's', '*', unpack(words))"
        self.refused(("EVAL", script, 0), "Elements are too large to be stored")

    def test_the_deadline_of_a_field(self):
        self.ask("HSET h f v")
        self.at_most(2**46 - 1, "HPEXPIREAT h {} FIELDS 1 f".format, "invalid expire time")

    def test_the_depth_of_a_document(self):
        self.at_most(128, lambda depth: ("JSON.SET", "d", "$", "[" * depth + "]" * depth), "recursion limit")

    def test_a_string_in_a_document(self):
        self.ask(("JSON.SET", "d", "$", f'"{"x" * (32 * MIB - 2)}"'))
        self.at_most(2, lambda size: ("JSON.STRAPPEND", "d", "$", f'"{"x" * size}"'), "maximum allowed size")

    def test_the_size_of_a_document(self):
        self.ask(("JSON.SET", "d", "$", str([0] * 513)))
        self.refused(("JSON.SET", "d", "$[*]", f'"{"x" * MIB}"'), "at most 512 MiB")

    @long_test
    def test_values_in_the_arguments(self):
        self.refused(("JSON.SET", "d", "$", "[" + "0," * (2**23 - 1) + "0]"), "too many|8388608")

    def test_a_bloom_filter(self):
        self.refused(f"BF.RESERVE f 0.5 {2**32 + 1}", "capacity")
        self.at_most(32_768, "BF.RESERVE f 0.5 1 EXPANSION {}".format, "32768")
        self.ask("BF.RESERVE layered 0.5 1 EXPANSION 1")
        self.assertIn("has all its layers", str(self.replies([f"BF.ADD layered {item}" for item in range(200)])[-1]))
        self.assertEqual(self.ask("BF.INFO layered FILTERS"), [64])

    def test_what_filters_and_vector_sets_lack(self):
        self.refused("VADD v REDUCE 1 VALUES 2 1 2 a", "REDUCE")
        for command in "BF.SCANDUMP f 0", "BF.LOADCHUNK f 1 x":
            self.refused(command, "unknown command|not supported")


class Search(RefusalTest):
    def setUp(self):
        super().setUp()
        self.ask("FT.CREATE i PREFIX 1 doc: SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")

    def test_indexes(self):
        self.has_room_for(999, "FT.CREATE i{0} PREFIX 1 {0}: SCHEMA t TAG".format, "at most 1000 indexes")

    def test_the_definition_of_an_index(self):
        self.at_most(1024, lambda count: "FT.CREATE wide SCHEMA" + "".join(f" f{i} TAG" for i in range(count)), "at most 1024 fields")
        self.has_room_for(64, "FT.ALIASADD a{} i".format, "at most 64 aliases")
        self.at_most(KIB, lambda size: f"FT.CREATE {'n' * size} SCHEMA t TAG", "at most 1024 bytes")

    def test_dimensions(self):
        self.at_most(32_768, "FT.CREATE long SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM {} DISTANCE_METRIC L2".format, "32768")
        self.at_most(32_768, lambda count: ("VADD", "set", "FP32", b"\0\0\x80?" * count, "a"), "32768")

    def test_other_databases(self):
        self.ask("SELECT 1")
        self.refused("FT.CREATE other SCHEMA t TAG", "db != 0|database 0")

    def test_what_an_index_keeps_of_a_key(self):
        self.refused(("HSET", "doc:1", "t", "w" * 65_536), "more than 65535 bytes")
        self.refused(("HSET", "doc:2", "t", " ".join(f"{i}{'w' * 999}" for i in range(4200))), "exceed 4194304 bytes")
        self.assertEqual(self.ask("FT.SEARCH i * NOCONTENT"), [0])

    def test_a_query(self):
        def search(query):
            return "FT.SEARCH", "i", query, "DIALECT", 2

        self.at_most(MIB, lambda size: search("word".ljust(size)), "too large|1048576")
        self.refused(search(" ".join(f"w{i}" for i in range(16_385))), "too large|16384")
        self.at_most(64, lambda count: search(" ".join(f"w{i}*" for i in range(count))), "too large|64 wildcards")
        self.refused(search("(" * 129 + "word" + ")" * 129), "128 levels")

    def test_results(self):
        self.at_most(1_000_000, "FT.SEARCH i * LIMIT 0 {}".format, "1000000")
        self.at_most(10_000, "FT.HYBRID i SEARCH word VSIM @v $b COMBINE RRF 2 WINDOW {} PARAMS 2 b four".format, "10000")

    def test_an_aggregation(self):
        self.at_most(64, lambda count: "FT.AGGREGATE i *" + " APPLY 1 AS one" * count, "at most 64 steps")
        self.at_most(4 * KIB, lambda size: ("FT.AGGREGATE", "i", "*", "APPLY", "1".ljust(size), "AS", "one"), "at most 4096 bytes")

    def test_cursors(self):
        self.ask("HSET doc:1 t a", "HSET doc:2 t b")
        self.has_room_for(1024, lambda _: "FT.AGGREGATE i * LOAD 1 @t WITHCURSOR COUNT 1", "too many")

    def test_what_is_not_supported(self):
        self.refused(("FT.SEARCH", "i", "w'a?c'", "DIALECT", 2), "not supported")
        self.refused("FT.CREATE other SCHEMA shape GEOSHAPE", "GEOSHAPE")


class Changes(RefusalTest):
    def tearDown(self):
        for name in self.ask("FEED LIST"):
            self.ask(("FEED", "DROP", name))

    def test_feeds(self):
        self.has_room_for(64, "FEED CREATE f{} PREFIX p".format, "64")

    def test_feeds_of_a_restricted_user(self):
        self.ask("ACL SETUSER shop on nopass ~shop:* +@all", "AUTH shop any")
        self.has_room_for(16, "FEED CREATE shop:f{} PREFIX shop:p".format, "feeds")

    def test_the_definition_of_a_feed(self):
        self.at_most(64, lambda count: "FEED CREATE wide" + "".join(f" PREFIX {i}:" for i in range(count)), "64")
        self.at_most(KIB, lambda size: f"FEED CREATE {'n' * size} PREFIX p", "1024")
        self.at_most(KIB, lambda size: f"FEED CREATE long PREFIX {'p' * size}", "1024")
        self.refused("XADD long * f v", "only the feed may write")

    def test_the_definition_of_a_view(self):
        self.at_most(64, lambda count: "VIEW OPEN" + "".join(f" PREFIX {i}:" for i in range(count)), "64")
        self.at_least(100, "VIEW OPEN TTL {}".format, "100")
        self.at_most(86_400_000, "VIEW OPEN TTL {}".format, "86400000")


class Views(RefusalTest):
    def fill(self, count, command, error):
        """Four users take their quarters."""
        for user in "abcde":
            self.connect()
            self.ask(f"ACL SETUSER {user} on nopass ~* +@all", f"AUTH {user} any")
            if user != "e":
                self.ask(*[command] * count)
            self.refused(command, error)
        self.connect()
        self.ask(*(("VIEW", "CLOSE", view) for view in self.ask("VIEW LIST")))

    def test_open_views(self):
        self.fill(256, "VIEW OPEN", "too many views")

    def test_their_prefixes(self):
        self.fill(4, "VIEW OPEN" + "".join(f" PREFIX {i:0992}" for i in range(64)), "too many views")
