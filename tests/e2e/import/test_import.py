"""Moving in and out: docs/operate/migration.md. The classes named Engine... belong to the tier `engines`."""

import gzip
import os
import pathlib
import random
import shutil
import struct
import unittest

import redis

from harness import Authority, Background, coterie, free_ports, long_test, routed, start_redis_cluster, wait_until
from importing import APPEND_ONLY, FAR_MS, LIBRARY, Importer, ImportTest, contents, fill, run


def writes(server):
    """Work for Background: commands that must not be applied twice, alone and in transactions."""

    def work(stop):
        with redis.Redis(port=server.port, db=15) as client:
            while not stop.wait(0.002):
                client.pipeline(transaction=True).incr("counter").rpush("queue", "x").execute()
                client.append("log", "y")

    return work


def wait_for_more(target, count=10):
    """Until so many more of writes() have arrived."""
    def counter():
        return int(run(target, "SELECT 15", "GET counter", "SELECT 0")[1] or 0)

    before = counter()
    wait_until(lambda: counter() >= before + count, "the import to apply writes")


def restart_without_data(server):
    server.process.kill()
    server.process.wait()
    for file in pathlib.Path(server.directory).iterdir():
        file.unlink()
    server.restart()
    wait_until(server.client.ping, "redis-server to answer again")


class Files(ImportTest):
    def test_all_types_arrive_and_a_used_target_is_refused(self):
        node, source = self.cluster(1)[1], self.redis()
        target = self.target(node)
        fill(source.client)
        run(source.client, ("FUNCTION", "LOAD", LIBRARY))
        file = self.saved(source)
        self.assertEqual(Importer(self, file, node, "--dry-run").result()[1]["result"], "possible")
        self.assertEqual(contents(target), {})
        report = self.imported(Importer(self, file, node).result())
        self.assertEqual(contents(target), contents(source.client))
        self.assertEqual((report["keys"], report["comparison"]), (17, {"keys": 17, "differences": []}))
        self.assertEqual(run(target, "FCALL answer 0", "PEXPIRETIME expiring", "SET own 1"), [42, FAR_MS, b"OK"])

        code, report = Importer(self, file, node).result()
        self.assertEqual(code, 1)
        self.assertIn("the target is not empty", report["refusals"][0])
        self.imported(Importer(self, file, node, "--merge").result())
        self.assertEqual(run(target, "EXISTS own"), [1])
        self.imported(Importer(self, file, node, "--replace").result())
        self.assertEqual(contents(target), contents(source.client))

    def test_bad_files_are_named_and_nothing_is_written(self):
        node, source = self.cluster(1)[1], self.redis()
        fill(source.client)
        good = self.saved(source).read_bytes()
        for content, cause in [(good[:len(good) // 2], "is truncated"), (good[:-3], "is truncated"), (good.replace(b"plain", b"plaid"), "checksum is wrong"),
                               (gzip.compress(good), "compressed with gzip"), (b"*2\r\n$6\r\nSELECT\r\n", "append-only file"), (b"", "is empty")]:
            (self.folder / "bad.rdb").write_bytes(content)
            code, report = Importer(self, self.folder / "bad.rdb", node).result()
            self.assertEqual(code, 65, report)
            self.assertIn(cause, report["error"])
        self.assertEqual(Importer(self, self.folder / "none.rdb", node).result()[0], 66)
        self.assertEqual(node.status()["keys"], 0)

    def test_what_does_not_fit_is_named_first_and_a_full_target_is_resumed(self):
        node, source = self.cluster(1, ["--maxmemory", "1mb"])[1], self.redis("--databases", 20)
        target = self.target(node)
        run(source.client, *(("SET", i, os.urandom(10_000)) for i in range(200)), "SELECT 16", "SET beyond 1", "SELECT 0")
        file = self.saved(source)
        code, report = Importer(self, file, node).result()
        self.assertEqual((code, node.status()["keys"]), (1, 0))
        self.assertEqual(report["left_out"], [{"what": "keys in databases above 15", "count": 1, "examples": ["'beyond' in database 16"]}])
        self.assertIn("memory limit is 1.0 MiB", report["refusals"][1])
        self.assertIn("OOM", Importer(self, file, node, "--force").result()[1]["error"])
        run(target, "CONFIG SET maxmemory 0")
        self.assertTrue(self.imported(Importer(self, file, node, "--force").result())["resumed"])
        self.assertEqual(contents(target), contents(source.client))


class Servers(ImportTest):
    def test_nothing_is_lost_or_doubled_by_breaks_on_any_side(self):
        cluster, source = self.cluster(3), self.redis("--repl-diskless-sync", "no")
        leader = cluster.leader()
        other = cluster.followers()[0]
        target = self.target(other)
        fill(source.client)
        with Background(writes(source)):
            first = Importer(self, source.url, leader, "--follow").wait_following()
            wait_for_more(target)
            first.kill()
            second = Importer(self, source.url, leader, "--follow", "--compare", "early").wait_following()
            run(source.client, "CLIENT KILL TYPE replica", "SPOP many 7", "RENAME long longer", "XREADGROUP GROUP g bob STREAMS events >",
                ("FUNCTION", "LOAD", LIBRARY), ("EVAL", "redis.call('INCRBYFLOAT', 'number', 0.5) redis.call('DEL', 'few')", 0))
            wait_for_more(target)
            leader.kill()
            wait_for_more(target)
        report = self.imported(second.switch())
        self.assertEqual((report["resumed"], report["full_copies"], report["comparison"]["differences"]), (True, 0, []))
        self.assertEqual(contents(target), contents(source.client))
        self.assertEqual(run(target, "FCALL answer 0"), [42])
        self.assertIn(b"sync_full:1\r\n", run(source.client, "INFO stats")[0])

    @long_test
    def test_the_import_leaves_a_drained_node(self):
        cluster, source = self.cluster(3), self.redis()
        drained, other = cluster.followers()
        target = self.target(other)
        with Background(writes(source)):
            # Its steps alone do not make it a client that a drain moves, but the reads of the comparison do.
            importer = Importer(self, source.url, drained, "--follow", "--compare", "early").wait_following()
            coterie("drain", drained.number, "--grace", "1s", "--url", f"127.0.0.1:{other.resp_port}", code=0)
            wait_until(lambda: "trying again" in importer.said(), "the import to lose its connection")
            wait_for_more(target)
        self.assertEqual(self.imported(importer.switch())["full_copies"], 1)
        self.assertEqual(contents(target), contents(source.client))

    def test_the_source_decides_about_expiry_and_a_second_copy_drops_deleted_keys(self):
        node, source = self.cluster(1)[1], self.redis("--repl-backlog-size", "16kb")
        target = self.target(node)
        run(source.client, "SET deleted 1", "SET kept 1")
        importer = Importer(self, source.url, node, "--follow").wait_following()
        importer.kill()
        # Both are in the stream when the import resumes, after the first deadline.
        run(source.client, "MULTI", "SET session 1 PX 5", "PEXPIRE session 100000", "EXEC")
        importer = Importer(self, source.url, node, "--follow").wait_following()
        self.assertEqual(run(target, "EXISTS session"), [1])
        importer.kill()

        run(source.client, "DEL deleted", *(("SET", "filler", os.urandom(50_000)) for _ in range(20)))
        self.assertEqual(self.imported(Importer(self, source.url, node).result())["full_copies"], 1)
        self.assertEqual(contents(target), contents(source.client))
        self.assertEqual(run(target, "COTERIE IMPORT STATUS")[0][:2], [b"source", b""])

    def test_keys_that_the_stream_has_not_made_equal_are_copied_again(self):
        node, source = self.cluster(1)[1], self.redis()
        fill(source.client)
        run(source.client, ("RPUSH", "large", *(os.urandom(3_000) for _ in range(600))))
        importer = Importer(self, source.url, node, "--follow").wait_following()
        unreplicated = "redis.set_repl(redis.REPL_NONE) redis.call(unpack(ARGV))"
        run(source.client, *(("EVAL", unreplicated, 0, *one.split()) for one in ("DEL plain", "SET new 1", "LPOP large", "PERSIST expiring")))
        self.assertEqual(self.imported(importer.switch())["copied_again"], 4)
        self.assertEqual(contents(self.target(node)), contents(source.client))

    def test_differences_are_reported_and_an_emptied_source_erases_nothing(self):
        node, source = self.cluster(1, ["--feature-level-max", "18"])[1], self.redis()
        target = self.target(node)
        fill(source.client)
        importer = Importer(self, source.url, node, "--follow", "--accept-clients").wait_following()
        run(target, "DEL plain", "SET stray 1", "HSET wide f7 other", "PERSIST expiring")
        code, report = importer.switch()
        self.assertEqual((code, {one["what"]: one["examples"] for one in report["comparison"]["differences"]}),
                         (1, {"keys that are missing in the target": ["'plain'"], "keys that only the target has": ["'stray'"],
                              "keys with another value": ["'wide'"], "keys with another expiry time": ["'expiring'"]}))

        importer = Importer(self, source.url, node, "--follow", "--replace", "--accept-clients").wait_following()
        restart_without_data(source)
        code, report = importer.result()
        self.assertEqual((code, node.status()["keys"]), (1, 17), report)
        self.assertIn("the source is empty now", report["refusals"][0])

    def test_a_source_that_has_lost_most_keys_replaces_the_copy_only_deliberately(self):
        node, source = self.cluster(1)[1], self.redis()
        fill(source.client)
        Importer(self, source.url, node, "--follow", "--replace").wait_following().kill()
        restart_without_data(source)
        run(source.client, "MSET a 1 b 2 c 3")
        for flags in ([], ["--replace"], ["--scan", "--force"]):
            code, report = Importer(self, source.url, node, *flags).result()
            self.assertEqual((code, node.status()["keys"]), (1, 17), report)
            self.assertRegex(report["refusals"][0], "has only 3 keys now.* 17 .*COTERIE IMPORT END.*--replace")
        run(self.target(node), "COTERIE IMPORT END")
        self.imported(Importer(self, source.url, node, "--replace").result())
        self.assertEqual(node.status()["keys"], 3)

    @long_test
    def test_one_emptied_primary_of_three_does_not_replace_the_copy(self):
        node, ports = self.cluster(1)[1], start_redis_cluster(self, "--repl-diskless-sync-delay", "0")
        source = f"redis://127.0.0.1:{ports[0]}"
        for key in "bca":  # one at each primary
            routed(ports[0], "SET", key, 1)
        Importer(self, source, node, "--follow").wait_following().kill()
        routed(ports[1], "FLUSHALL")
        code, report = Importer(self, source, node, "--scan").result()  # which does not see the FLUSHALL in a stream
        self.assertEqual((code, node.status()["keys"]), (1, 3), report)
        self.assertIn("has only 2 keys now", report["refusals"][0])

    def test_a_resumed_import_still_merges_unless_it_is_told_to_replace(self):
        node, source = self.cluster(1)[1], self.redis()
        target = self.target(node)
        run(target, "MSET own 1 more 2 most 3")
        run(source.client, "SET theirs 1")
        Importer(self, source.url, node, "--follow", "--merge").wait_following().kill()
        self.assertTrue(self.imported(Importer(self, source.url, node).result())["resumed"])

        Importer(self, source.url, node, "--follow", "--merge").wait_following().kill()
        run(source.client, "FLUSHALL", "SET theirs 2")
        code, report = Importer(self, source.url, node).result()
        self.assertEqual((code, run(target, "EXISTS own")), (1, [1]), report)
        self.assertIn("has run FLUSHALL", report["error"])
        self.assertFalse(self.imported(Importer(self, source.url, node, "--replace").result())["resumed"])
        self.assertEqual(contents(target), contents(source.client))

    def test_another_cluster_at_the_address_of_the_target_is_left_alone(self):
        node, source = self.cluster(1)[1], self.redis()
        run(source.client, "SET k 1")
        importer = Importer(self, source.url, node, "--follow").wait_following()
        node.kill()
        shutil.rmtree(node.data)
        node.start()
        wait_until(lambda: node.client().set("own", 1), "the new cluster to take a write")
        run(source.client, "SET k 2")
        code, report = importer.result()
        self.assertEqual((code, node.client().keys()), (1, ["own"]), report)
        self.assertIn("belongs to another cluster now", report["error"])

    def test_scan_where_psync_is_forbidden_with_tls_and_users_on_both_sides(self):
        authority, port = Authority(self.folder), free_ports(1)[0]
        identity = authority.issue("redis")
        source = self.redis("--tls-port", port, "--tls-cert-file", identity.certificate, "--tls-key-file", identity.key, "--tls-ca-cert-file",
                            authority.certificate)
        node = self.cluster(1)[1]
        target = self.target(node)
        fill(source.client)
        run(source.client, "ACL SETUSER mover on >secret ~* +@all -psync")
        run(target, "ACL SETUSER narrow on >pw ~a* +@all", "ACL SETUSER wide on >pw ~* +@all")
        (self.folder / "password").write_text("pw\n")
        url = f"rediss://mover:secret@127.0.0.1:{port}"
        flags = ["--from-cacert", authority.certificate, "--from-cert", identity.certificate, "--from-key", identity.key,
                 "--password-file", self.folder / "password", "--user"]
        self.assertIn("WRONGPASS", Importer(self, url.replace("secret", "wrong"), node, *flags, "wide").result()[1]["error"])
        self.assertIn("cannot be followed", Importer(self, url, node, *flags, "wide", "--follow").result()[1]["error"])
        self.assertIn("NOPERM", Importer(self, url, node, *flags, "narrow").result()[1]["error"])
        self.assertEqual(contents(target), {})
        self.assertEqual(self.imported(Importer(self, url, node, *flags, "wide").result())["method"], "scan")
        self.assertEqual(contents(target), contents(source.client))

    def test_a_full_spool_a_missing_source_and_the_target_as_its_own_source(self):
        node, source = self.cluster(1)[1], self.redis()
        run(source.client, ("SET", "large", os.urandom(100_000)))
        code, report = Importer(self, source.url, node, started_by=["prlimit", "--fsize=50000"]).result()
        self.assertEqual((code, node.status()["keys"]), (73, 0))
        self.assertIn("--spool", report["error"])
        self.assertEqual(Importer(self, f"redis://127.0.0.1:{free_ports(1)[0]}", node).result()[0], 69)
        self.imported(Importer(self, source.url, node).result())
        self.assertIn("the same cluster", Importer(self, f"redis://127.0.0.1:{node.resp_port}", node, "--replace").result()[1]["error"])
        text = coterie("import", "--from", source.url, "--url", f"127.0.0.1:{node.resp_port}", "--replace").stdout
        self.assertIn("1 keys: no differences", text)


class Export(ImportTest):
    def test_redis_opens_what_redis_cli_fetches_from_a_follower(self):
        cluster = self.cluster(3)
        target, follower = self.target(cluster.leader()), cluster.followers()[0]
        fill(target)
        run(target, ("FUNCTION", "LOAD", LIBRARY), *(("SET", i, os.urandom(100_000)) for i in range(10)))
        follower.pause()
        run(target, "SET last acknowledged")
        follower.resume()
        self.assertEqual(self.export(follower).returncode, 0)
        opened = self.open_export().client
        self.assertEqual(contents(opened), contents(target))
        self.assertEqual(run(opened, "FCALL answer 0", "PEXPIRETIME expiring"), [42, FAR_MS])
        self.assertEqual(self.export(follower, "--functions-rdb").returncode, 0)
        self.assertEqual(run(self.open_export().client, "FCALL answer 0", "DBSIZE"), [42, 0])

    def test_users_who_may_not_read_everything_are_refused(self):
        node = self.cluster(1)[1]
        run(self.target(node), "SET k v", "ACL SETUSER some on >pw ~k* +@all", "ACL SETUSER admin on >pw ~* +@admin",
            "ACL SETUSER reader on >pw %R~* +sync +replconf +dump")
        for user, refused in [("some", True), ("admin", True), ("reader", False)]:
            ran = self.export(node, "--user", user, "--pass", "pw", "--rdb")
            self.assertEqual(("NOPERM" in ran.stderr, ran.returncode), (refused, int(refused)), ran.stderr)


# Commands that a primary changes before it passes them on, or whose results could depend on the server.
REWRITTEN = ["EXPIRE plain 1000", "SETEX cached 1000 v", "GETEX cached PERSIST", "SET cached w GET EX 500", "GETDEL number", "GETSET plain 1", "SPOP many 3",
             "SPOP few 9", "INCRBYFLOAT plain 0.1", "HINCRBYFLOAT small f 0.1", "MOVE integers 15", "COPY ranks ranks DB 15", "XACK events g 2-1",
             "XAUTOCLAIM events g bob 0 0", "XADD events MAXLEN ~ 2 * n 6", "XADD events MINID ~ 2 LIMIT 500 * n 7",
             "XREADGROUP GROUP g c NOACK STREAMS events >", "XADD short-stream * n 1", "XTRIM short-stream MAXLEN ~ 0 LIMIT 500",
             "GEOADD places 13.4 52.5 here 13.5 52.6 there", "GEOSEARCHSTORE near places FROMMEMBER here BYRADIUS 50 km", "BLMOVE short long LEFT RIGHT 1",
             "BRPOP long 1", "BZPOPMAX board 1", "ZINCRBY board 0.1 m1", "ZUNIONSTORE both 2 board ranks", "SORT long ALPHA LIMIT 0 5 STORE sorted",
             "PFADD visitors d", "PFCOUNT visitors", "PFMERGE all visitors", "BITFIELD bits INCRBY u8 3 7", "BITOP NOT inverse bits", "UNLINK inverse",
             "SWAPDB 0 15", "SWAPDB 0 15", "PUBLISH c m", ("SCRIPT", "LOAD", "return 1")]


class EngineCases:
    """For each release of Redis and Valkey. `newer` are commands that Debian's Redis does not know."""

    newer = ()

    def test_append_only_files_in_each_form(self):
        node = self.cluster(1)[1]
        target = self.target(node)
        for preamble in ("no base", "yes", "no"):
            with self.subTest(preamble=preamble):
                source = self.redis(*APPEND_ONLY)
                fill(source.client)
                run(source.client, *self.newer)
                if preamble != "no base":
                    run(source.client, f"CONFIG SET aof-use-rdb-preamble {preamble}")
                    self.rewrite(source)
                run(source.client, *REWRITTEN)
                self.imported(Importer(self, source.directory, node, "--replace").result())
                self.assertEqual(contents(target), contents(source.client))

    def test_settings_and_users_are_equal_once_they_are_copied(self):
        node, source = self.cluster(1)[1], self.redis("--notify-keyspace-events", "KEA", "--acl-pubsub-default", "resetchannels", "--maxclients", 50)
        run(source.client, "ACL SETUSER shop on >secret ~shop:* &news +@all -@dangerous")
        report = self.imported(Importer(self, source.url, node, "--copy-settings", "--copy-users").result())
        self.assertEqual([(one["name"], one["copied"]) for one in report["settings"] + report["users"]], [("notify-keyspace-events", True), ("shop", True)])
        report = Importer(self, source.url, node, "--dry-run").result()[1]
        self.assertEqual(report["settings"] + report["users"], [])

    def test_file_scan_stream_and_the_way_back(self):
        node, source = self.cluster(1)[1], self.redis()
        target = self.target(node)
        fill(source.client)
        run(source.client, *self.newer)
        for origin, flags in [(self.saved(source), []), (source.url, ["--scan"]), (source.url, [])]:
            self.imported(Importer(self, origin, node, "--replace", *flags).result())
            self.assertEqual(contents(target), contents(source.client))
        importer = Importer(self, source.url, node, "--replace", "--follow").wait_following()
        run(source.client, "FLUSHALL")
        fill(source.client)
        run(source.client, *self.newer, *REWRITTEN)
        self.imported(importer.switch())
        self.assertEqual(contents(target), contents(source.client))
        run(target, *(f"DEL {key}" for key in self.cannot_open))
        self.assertEqual(self.export(node).returncode, 0)
        self.assertEqual(contents(self.open_export().client), contents(target))


@unittest.skipUnless(os.environ.get("COTERIE_REDIS_6"), "COTERIE_REDIS_6 is not set")
class EngineRedis6(EngineCases, ImportTest):
    program = os.environ.get("COTERIE_REDIS_6", "")
    cannot_open = ["events", "empty", "short-stream"]

    def test_a_time_to_live_that_began_late_is_corrected(self):
        node, source = self.cluster(1)[1], self.redis()
        Importer(self, source.url, node, "--follow").wait_following().kill()
        run(source.client, "SETEX k 1000 v")
        wait_until(lambda: run(source.client, "TTL k")[0] <= 996, "the import to lag by seconds")
        self.assertTrue(self.imported(Importer(self, source.url, node).result())["resumed"])
        self.assertLessEqual(run(self.target(node), "TTL k")[0], 997)


FIELDS = [f"HPEXPIREAT small {FAR_MS} FIELDS 1 f", f"HPEXPIREAT wide {FAR_MS} FIELDS 2 f1 f2",
          "HSETEX wide EX 1000 FIELDS 1 g 1", "HGETEX wide PERSIST FIELDS 1 f1"]


@unittest.skipUnless(os.environ.get("COTERIE_VALKEY"), "COTERIE_VALKEY is not set")
class EngineValkey(EngineCases, ImportTest):
    program = os.environ.get("COTERIE_VALKEY", "")
    newer = [*FIELDS, "SET plain other IFEQ text", "DELIFEQ expiring v"]
    cannot_open = ["small", "wide"]


@unittest.skipUnless(os.environ.get("COTERIE_REDIS_8"), "COTERIE_REDIS_8 is not set")
class EngineRedis8(EngineCases, ImportTest):
    program = os.environ.get("COTERIE_REDIS_8", "")
    newer = [*FIELDS, *2 * ["XADD events IDMP p m * n 7"], "XADD events IDMPAUTO p * n 8", "XADD none MAXLEN 0 IDMP p m * n 1",
             "XNACK events g FAIL IDS 1 1-1", "XACKDEL events g IDS 1 3-1", "MSETEX 1 m v EX 1000", "INCREX hits EX 100",
             "DELEX expiring IFEQ v"]
    cannot_open = []

    def test_arrays_are_named_and_left_out(self):
        node, source = self.cluster(1)[1], self.redis()
        run(source.client, "ARSET sparse 7 1 2.5 abc some-longer-text", "ARINSERT sparse x", "SET other 1")
        code, report = Importer(self, self.saved(source), node).result()
        self.assertEqual((code, report["left_out"]), (1, [{"what": "arrays", "count": 1, "examples": ["'sparse'"]}]))
        importer = Importer(self, source.url, node, "--follow", "--force").wait_following()
        run(source.client, "ARSET sparse 0 y", "INCR other")
        self.assertEqual(self.imported(importer.switch())["failed_commands"], 1)
        self.assertEqual(run(self.target(node), "KEYS *", "GET other"), [[b"other"], b"2"])

    def test_vectors_that_are_added_while_following_end_up_equal(self):
        node, source, numbers = self.cluster(1)[1], self.redis(), random.Random(1)
        importer = Importer(self, source.url, node, "--follow").wait_following()
        for kind in ("Q8", "NOQUANT", "BIN"):
            for count, dimensions in ((20, 32), (300, 4_000)):  # the larger sets are copied in parts
                for i in range(count):
                    vector = struct.pack(f"<{dimensions}f", *(numbers.random() - 0.5 for _ in range(dimensions)))
                    run(source.client, ("VADD", f"{kind}:{count}", "FP32", vector, i, kind))
        self.assertGreater(self.imported(importer.switch())["copied_again"], 0)

    def test_large_values_go_in_parts(self):
        node, source = self.cluster(1)[1], self.redis("--rdbcompression", "no")
        target, big = self.target(node), [random.randbytes(3_000) for _ in range(600)]
        run(source.client, ("RPUSH", "list", *big), ("SADD", "set", *big), ("ZADD", "zset", "inf", "top", *(w for i, m in enumerate(big) for w in (i / 3, m))),
            ("HSET", "hash", "f", "v", *big), f"HPEXPIREAT hash {FAR_MS} FIELDS 1 f", f"PEXPIREAT list {FAR_MS}",
            *(("XADD", "stream", f"{i + 1}-0", "f", one) for i, one in enumerate(big)), "XGROUP CREATE stream g 0",
            "XREADGROUP GROUP g ann COUNT 9 STREAMS stream >", "XDEL stream 5-0", "XTRIM stream MINID 3", "XNACK stream g FAIL IDS 1 7-0",
            "SETRANGE string 34000000 end", ("RPUSH", "huge", bytes(34_000_000)))
        importer = Importer(self, source.url, node, "--follow", "--force").wait_following()
        run(source.client, ("SET", "later", b"ab" * 17_000_000, "NX", "EX", 1_000))
        self.assertEqual(self.imported(importer.switch())["left_out"][0]["examples"], ["'huge'"])
        run(source.client, "DEL huge")
        self.assertTrue(contents(target) == contents(source.client))

    def test_a_redis_cluster_with_a_failover_a_flush_and_slots_that_move(self):
        node = self.cluster(1)[1]
        buses = free_ports(3)
        old, b, a = (self.redis("--cluster-enabled", "yes", "--cluster-port", port) for port in buses)
        run(old.client, "CLUSTER SET-CONFIG-EPOCH 1", "CLUSTER ADDSLOTSRANGE 0 8191")
        run(b.client, "CLUSTER SET-CONFIG-EPOCH 2", "CLUSTER ADDSLOTSRANGE 8192 16383", f"CLUSTER MEET 127.0.0.1 {old.port} {buses[0]}")
        run(a.client, f"CLUSTER MEET 127.0.0.1 {old.port} {buses[0]}", f"CLUSTER MEET 127.0.0.1 {b.port} {buses[1]}")
        wait_until(lambda: all(b"cluster_state:ok" in run(one.client, "CLUSTER INFO")[0] for one in (old, a, b)), "the cluster to form")
        run(a.client, ("CLUSTER", "REPLICATE", *run(old.client, "CLUSTER MYID")))
        wait_until(lambda: b"master_link_status:up" in run(a.client, "INFO replication")[0], "the replica to be ready")
        run(old.client, "SET {b}1 1", "SET {c}1 1")  # slots 3300 and 7365
        run(b.client, "SET {a}1 1")
        importer = Importer(self, old.url, node, "--follow").wait_following()
        run(old.client, "WAIT 2 0")
        run(a.client, "CLUSTER FAILOVER TAKEOVER")
        importer.wait_following(2)
        self.assertIn("resuming", importer.said())
        run(a.client, "INCR {c}1")
        run(b.client, "FLUSHALL", "SET {a}2 2")
        importer.wait_following(3)
        ids = [run(one.client, "CLUSTER MYID")[0].decode() for one in (a, b)]
        run(b.client, f"CLUSTER SETSLOT 3300 IMPORTING {ids[0]}")
        run(a.client, f"CLUSTER SETSLOT 3300 MIGRATING {ids[1]}", f"MIGRATE 127.0.0.1 {b.port} {{b}}1 0 10000")
        for one in (b, a):
            run(one.client, f"CLUSTER SETSLOT 3300 NODE {ids[1]}")
        self.assertEqual(self.imported(importer.switch())["comparison"]["keys"], 3)
        self.assertEqual(run(self.target(node), "DBSIZE", "MGET {a}2 {b}1 {c}1"), [3, [b"2", b"1", b"2"]])
