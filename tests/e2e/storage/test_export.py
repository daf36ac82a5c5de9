"""docs/operate/export.md, with Debian's Redis 7.0. tests/engines/test_export_targets.py has the other servers."""

import contextlib
import json
import random
import signal
import socket
import subprocess

from harness import BINARY, PATIENCE_S, free_ports, wait_until
from importing import FAR_MS, LIBRARY, Importer, ImportTest, contents, fill, run

VALKEY_LIBRARY = "#!lua name=valkeys\nserver.register_function('other', function() return 1 end)"
DOCUMENT = b'{"a":[1,"two"]}'


def fill_newer(client):
    """What not every server has."""
    run(client, "HSET timed stays 1", f"HSETEX timed PXAT {FAR_MS} FIELDS 1 goes 2", ("JSON.SET", "document", "$", DOCUMENT),
        "VADD tastes VALUES 2 3 4 smoked NOQUANT", f"PEXPIREAT tastes {FAR_MS}", "BF.ADD seen a", f"PEXPIREAT seen {FAR_MS}",
        "XADD produced IDMP me first * n 1", "XADD released 1-1 n 1", "XGROUP CREATE released g 0", "XREADGROUP GROUP g ann STREAMS released >",
        "XNACK released g FAIL IDS 1 1-1", ("FUNCTION", "LOAD", LIBRARY), ("FUNCTION", "LOAD", VALKEY_LIBRARY))


def named(findings):
    return {name.strip("'") for finding in findings for name in finding["examples"]}


class ExportTest(ImportTest):
    server = "redis-7.0"

    def begin(self, port, *flags, server=None, started_by=()):
        return self.spawn(*started_by, BINARY, "export", "--url", f"redis://127.0.0.1:{port}", "--to", self.folder / "export.rdb", "--for",
                          server or self.server, "--json", *flags, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def ended(self, process, code):
        report = json.loads(process.communicate(timeout=4 * PATIENCE_S)[0])
        self.assertEqual(process.returncode, code, report)
        return report

    def exported(self, node, *flags, code=0, **options):
        return self.ended(self.begin(node.resp_port, *flags, **options), code)

    def files(self):
        return [file.name for file in self.folder.glob("export*")]

    def saved(self, server):
        run(server.client, "SAVE")
        return self.folder / "export.rdb"

    def brought_back(self, file):
        node = self.cluster(1)[1]
        self.imported(Importer(self, file, node).result())
        return self.target(node)


class RoundTrip:
    """For an ExportTest. The attributes say what its server cannot take."""
    left_out = {"seen", "tastes", "valkeys"}
    changed = {"document", "timed", "produced", "released"}

    def test_the_types_of_every_server_go_there_and_back(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        fill(ours)
        # Servers disagree about how a listpack holds a value of this size.
        run(ours, ("XADD", "disputed", "1-1", "f", "x" * 16_378), "XADD disputed 2-1 f y", "SETBIT bits 9000000 1", "GEOADD places 13.4 52.5 berlin")
        expected, report, theirs = contents(ours), self.exported(node), self.open_export()
        self.assertEqual(report, {"result": "exported", "keys": len(expected), "libraries": 0, "bytes": (self.folder / "export.rdb").stat().st_size,
                                  "left_out": [], "changed": [], "notes": []})
        self.assertEqual(contents(theirs.client), expected)
        self.assertEqual(contents(self.brought_back(self.saved(theirs))), expected)
        questions = "XREVRANGE disputed + -", "PFCOUNT visitors"
        self.assertEqual(run(theirs.client, *questions), run(ours, *questions))

    def test_each_newer_type_goes_there_and_back_or_is_named(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        fill_newer(ours)
        report, theirs = self.exported(node, "--force"), self.open_export()
        self.assertEqual((named(report["left_out"]), named(report["changed"])), (self.left_out, self.changed))
        whole = {"timed": ["HPEXPIRETIME timed FIELDS 2 stays goes"], "tastes": ["VSIM tastes VALUES 2 1 1", "PEXPIRETIME tastes"],
                 "produced": ["XADD produced IDMP me first * n 1"], "released": ["XPENDING released g"], "shop": ["FCALL answer 0"],
                 "valkeys": ["FCALL other 0"]}
        questions = ["HMGET timed stays goes", "XRANGE produced - +", *(one for name in whole.keys() - self.left_out - self.changed for one in whole[name])]
        for other in theirs.client, self.brought_back(self.saved(theirs)):
            self.assertEqual(run(other, *questions), run(ours, *questions))
            self.assertEqual(run(other, "DBSIZE", "GET document"), [report["keys"], DOCUMENT])
            self.assertEqual(run(other, "XAUTOCLAIM released g bob 3600000 0 JUSTID")[0][1], [b"1-1"])


class ToRedis7(RoundTrip, ExportTest):
    pass


class Exports(ExportTest):
    def test_losses_need_force_and_an_old_file_needs_replace(self):
        node = self.cluster(1)[1]
        run(self.target(node), "SELECT 3", ("BF.ADD", b"{}\n\xff", "a"))
        report = self.exported(node, code=1)
        self.assertEqual(report["result"], "refused")
        self.assertEqual(report["left_out"], [{"what": "Bloom filters", "count": 1, "examples": ["'{}\\n\\xff' in database 3"]}])
        self.assertEqual(self.exported(node, "--dry-run", "--force")["result"], "possible")
        self.assertEqual(self.files(), [])
        (self.folder / "export.rdb").write_text("old")
        self.assertIn("--replace", self.exported(node, "--force", code=73)["error"])
        self.exported(node, "--force", "--replace", code=73, started_by=["prlimit", "--fsize=20"])
        self.assertEqual((self.files(), (self.folder / "export.rdb").read_text()), (["export.rdb"], "old"))
        self.exported(node, "--force", "--replace")
        self.open_export()

    def test_another_cluster_gets_each_value_exactly_and_a_module_gets_documents(self):
        node = self.cluster(1)[1]
        ours = self.target(node)
        fill_newer(ours)
        self.exported(node, server="coterie")
        dumps = [("DUMP", key) for key in run(ours, "KEYS *")[0]]
        self.assertEqual(run(self.brought_back(self.folder / "export.rdb"), *dumps), run(ours, *dumps))
        self.assertNotIn("document", named(self.exported(node, "--modules", "json", "--force", "--replace")["changed"]))
        self.assertEqual(run(self.brought_back(self.folder / "export.rdb"), "JSON.GET document"), [DOCUMENT])

    def test_cold_values_of_all_groups_arrive_and_the_rest_is_named(self):
        for shards in 0, 3:
            cluster = self.cluster(3, ["--tiering", "yes", "--tiering-cache", "0"], shards=shards)
            node, ours = cluster[2], self.target(cluster[2])
            wait_until(lambda: node.client().info("tiering")["tiering_in_force"], "tiering to be in force")
            run(ours, "FT.CREATE items PREFIX 1 item: SCHEMA kind TAG", "FEED CREATE changes PREFIX item:", "CONFIG SET maxmemory 1gb", "FENCE lock 7 SET a 1")
            values = {f"item:{i}": random.Random(i).randbytes(20_000) for i in range(120)}
            pipeline = node.client().pipeline(transaction=False)
            for key, value in values.items():
                run(pipeline, ("SET", key, value), ("BF.MADD", "seen:" + key, *range(200)), ("HSETEX", "h:" + key, "PXAT", FAR_MS, "FIELDS", 1, "f", value),
                    ("VADD", "v:" + key, "VALUES", 500, *range(500), "e"))
            pipeline.execute()
            cluster.wait_same_state()
            run(ours, "SAVE")
            before = node.client().info("tiering")
            self.exported(node, "--force", "--replace", server="redis-8.8")
            report = self.exported(node, "--force", "--replace")
            after = node.client().info("tiering")
            self.assertGreater(after["tiering_reads"], before["tiering_reads"])
            self.assertEqual(after["tiering_blocking_reads"], before["tiering_blocking_reads"])
            self.assertEqual([(one["count"], len(one["examples"])) for one in report["left_out"] + report["changed"]], [(120, 100)] * 3)
            self.assertEqual(named(report["notes"]), {"items", "changes", "maxmemory"})
            self.assertEqual([one["count"] for one in report["notes"]], [1] * 4)
            self.assertEqual(run(self.open_export().client, "DBSIZE", ("MGET", *values)), [report["keys"], list(values.values())])

    def test_a_user_must_be_allowed_to_read_everything(self):
        node = self.cluster(1)[1]
        run(self.target(node), "ACL SETUSER all on >pw %R~* +dump +sync +replconf", "ACL SETUSER some on >pw ~a* +@all", "ACL SETUSER default >other")
        (self.folder / "password").write_text("pw")
        login = "--password-file", self.folder / "password", "--user"
        for flags in (), (*login, "some"), (*login, "nobody"):
            self.exported(node, *flags, code=77)
        self.assertEqual(self.exported(node, *login, "all")["notes"], [{"what": "the file lacks users", "count": 3, "examples": []}])

    def test_wrong_servers(self):
        nobody = free_ports(1)[0]
        self.ended(self.begin(nobody, server="redis"), 64)
        self.ended(self.begin(nobody), 69)
        self.ended(self.begin(self.redis().port), 65)
        self.assertEqual(self.files(), [])

    def test_only_a_whole_file_appears(self):
        self.exported(self.cluster(1)[1])
        file, mark = (self.folder / "export.rdb").read_bytes(), b"m" * 40
        (self.folder / "export.rdb").unlink()
        whole = b"\n\n$EOF:" + mark + b"\r\n" + file + mark
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(PATIENCE_S)

        @contextlib.contextmanager
        def answering(answer):
            with listener.accept()[0] as link, link.makefile("rb") as lines:
                for last_word, reply in (b"redis-7.0\r\n", b"+OK\r\n"), (b"SYNC\r\n", answer):
                    self.assertIn(last_word, lines)
                    link.sendall(reply)
                yield

        process = self.begin(listener.getsockname()[1])
        with answering(whole.replace(b"ctime", b"Ctime")):
            self.assertIn("checksum", self.ended(process, 65)["error"])
        process = self.begin(listener.getsockname()[1])
        with answering(whole[:-1]):
            process.send_signal(signal.SIGTERM)
            self.ended(process, 75)
        self.assertEqual(self.files(), [])
        process = self.begin(listener.getsockname()[1])
        for answer in b"-TRYAGAIN later\r\n", whole[:-1], whole:
            with answering(answer):
                pass
        self.ended(process, 0)
        self.assertEqual((self.files(), (self.folder / "export.rdb").read_bytes()), (["export.rdb"], file))
