"""`coterie import` of append-only files: docs/formats/aof.md. test_import.py has those of other releases of Redis and Valkey."""

import pathlib
import shutil

from harness import encode, wait_until
from importing import APPEND_ONLY, FAR_MS, LIBRARY, Importer, ImportTest, contents, fill, run


def commands(*lines):
    return b"".join(encode(*line.encode().split()) for line in lines)


class AppendOnly(ImportTest):
    def setUp(self):
        super().setUp()
        self.node = self.cluster(1)[1]
        self.client = self.target(self.node)

    def parts(self, *parts):
        """Writes a base and increments, and returns their manifest."""
        for number, part in enumerate(parts, 1):
            (self.folder / f"part-{number}").write_bytes(part)
        manifest = self.folder / "parts.manifest"
        manifest.write_text("file gone seq 1 type h\n" + "".join(f"file part-{i + 1} seq {i + 1} type {'i' if i else 'b'}\n" for i in range(len(parts))))
        return manifest

    def load(self, path, *flags):
        return Importer(self, path, self.node, *flags).result()

    def test_each_way_to_name_the_files_gives_what_redis_loads(self):
        for preamble in ("yes", "no"):
            source = self.redis(*APPEND_ONLY, "--aof-use-rdb-preamble", preamble, "--aof-timestamp-enabled", "yes")
            fill(source.client)
            run(source.client, ("FUNCTION", "LOAD", LIBRARY))
            self.rewrite(source)
            run(source.client, "MULTI", "INCR number", "SELECT 15", "RPUSH later a", "SELECT 0", "EXEC", "DEL few")
            data = pathlib.Path(source.directory)
            folder = data / "appendonlydir"
            files = sorted(folder.glob("*.2.*"))
            single = self.folder / "appendonly.aof"
            single.write_bytes(b"".join(file.read_bytes() for file in files))
            loaded = contents(self.redis(*APPEND_ONLY, "--dir", shutil.copytree(data, self.folder / preamble)).client)
            for path in (data, folder, folder / "appendonly.aof.manifest", single):
                report = self.imported(self.load(path, "--replace"))
                self.assertEqual((report["method"], report["files"]), ("aof", list(map(str, [single] if path == single else files))))
                self.assertEqual(contents(self.client), loaded)
                self.assertEqual(run(self.client, "FCALL answer 0"), [42])
            for file in files:
                self.assertIn("name the manifest", self.load(file)[1]["error"])

    def test_a_folder_is_read_only_if_the_choice_is_clear(self):
        self.assertEqual(self.load(self.folder)[0], 65)
        source = self.redis(*APPEND_ONLY)
        data = self.saved(source).parent
        self.assertRegex(self.load(data)[1]["error"], "several sources.*appendonly.aof.manifest.*dump.rdb")
        (data / "dump.rdb").rename(data / "saved")
        (data / "appendonlydir").rename(data / "other")
        self.assertIn("several sources", self.load(data)[1]["error"])
        shutil.rmtree(data / "other")
        self.assertEqual(self.imported(self.load(data))["method"], "file")

    def test_keys_expire_only_after_the_last_command(self):
        source = self.redis("--rdbchecksum", "no")
        run(source.client, f"SET renewed 1 PXAT {FAR_MS}", f"SET counter 1 PXAT {FAR_MS}")
        base = self.saved(source).read_bytes().replace(FAR_MS.to_bytes(8, "little"), (1000).to_bytes(8, "little"))
        later = commands("PERSIST renewed", "INCR counter", "SET late 5 PXAT 1000", "INCR late", f"PEXPIREAT late {FAR_MS}",
                         "HSET h f 1 g 1", "HPEXPIREAT h 1000 FIELDS 2 f g", "HPERSIST h FIELDS 1 f", "HINCRBY h g 1")
        self.imported(self.load(self.parts(base, later)))
        self.assertEqual(run(self.client, "MGET renewed counter late", "HGETALL h"), [[b"1", None, b"6"], [b"f", b"1"]])

    def test_only_the_last_file_may_be_torn(self):
        sound = commands("INCR a")
        for torn in (sound[:-3], commands("MULTI", "INCR a"), bytes(5000)):
            manifest = self.parts(sound + commands("SELECT 1"), sound + torn)
            self.assertIn("--accept-torn-end", self.load(manifest, "--replace")[1]["refusals"][0])
            importer = Importer(self, manifest, self.node, "--replace", "--accept-torn-end")
            self.assertEqual(self.imported(importer.result())["torn_bytes"], len(torn))
            self.assertRegex(importer.said(), "part-2 ends with .* at byte 21")
            self.assertEqual((self.folder / "part-2").read_bytes(), sound + torn)
            for parts in ([sound + torn, sound], [sound + b"damage" + torn]):
                code, report = self.load(self.parts(*parts), "--replace")
                self.assertEqual(code, 65)
                self.assertRegex(report["error"], "part-1 .* at byte 21")
            self.assertEqual(run(self.client, "GET a"), [b"2"])
        (self.folder / "part-1").unlink()
        self.assertEqual(self.load(manifest)[0], 66)

    def test_nothing_is_left_out_or_mixed_without_force(self):
        manifest = self.parts(commands("INCR a", "TS.ADD t 1 1", "SELECT 99", "SET b 1"))
        code, report = self.load(manifest)
        self.assertEqual((code, [one["examples"] for one in report["left_out"]]), (1, [["'SET b' in database 99"], ["'TS.ADD t'"]]))
        self.assertEqual((self.load(manifest, "--force", "--dry-run")[1]["commands"], contents(self.client)), (1, {}))
        self.imported(self.load(manifest, "--force"))
        self.assertIn("same names", self.load(self.parts(commands("INCR a")), "--merge")[1]["refusals"][0])
        self.assertIn("flush", self.load(self.parts(commands("FLUSHDB")), "--merge", "--force")[1]["refusals"][0])
        self.assertEqual(contents(self.client), {(0, b"a"): (b"1", False)})
        for _ in range(2):
            self.assertIn("WRONGTYPE", self.load(self.parts(commands("INCR a", "LPUSH a b")), "--replace")[1]["error"])

    def test_no_command_is_applied_twice_after_interruptions(self):
        rounds = 20_000
        work = commands("MULTI", "INCR count", "RPUSH list " + "x" * 100, "EXEC") * rounds
        manifest = self.parts(commands("SELECT 15") + work, b"", work + commands("DEL other"))
        run(self.client, "CONFIG SET maxmemory 1mb")
        self.assertIn("OOM", self.load(manifest)[1]["error"])
        run(self.client, "CONFIG SET maxmemory 4mb")  # so it cannot end before it is killed
        importer = Importer(self, manifest, self.node)
        wait_until(lambda: run(self.client, "EXISTS count") == [1], "the import to reach the last file")
        importer.kill()
        self.node.kill()
        self.node.start()
        wait_until(lambda: run(self.client, "EXISTS count") == [1], "the node to be back")
        run(self.client, "CONFIG SET maxmemory 0")
        self.assertTrue(self.imported(self.load(manifest))["resumed"])
        for db in (0, 15):
            self.assertEqual(run(self.client, f"SELECT {db}", "GET count", "LLEN list")[1:], [b"%d" % rounds, rounds])
