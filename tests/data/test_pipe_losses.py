"""A pipe's exit code 0 means that everything has arrived (docs/data/pipe.md)."""
import json
import signal

from harness import wait_until
from test_pipe import MIRROR, USERS, PipeTest, records_in

FAR = 4_000_000_000_000
TEXTS = ["+49 30 1234", "=1+1", "'=1+1", "''@a", "'tis", " padded ", "", "two\r\nlines\r", "1,5", "1.234", "TRUE", "31.01.2024", "\\N",
         'a;"b"', "nul\0", b"\xff"]


class WholeValues(PipeTest):
    def write(self, prefix):
        for words in (f"HSET {prefix}h name ada code 4711 pin 1", f"HPEXPIREAT {prefix}h {FAR} FIELDS 2 code pin", f"BF.ADD {prefix}b x",
                      f"VADD {prefix}v VALUES 2 1 2 a", f"PEXPIREAT {prefix}v {FAR}", f"XGROUP CREATE {prefix}x workers 0 MKSTREAM",
                      f"XADD {prefix}x 1-1 n 1", f"XADD {prefix}x 1-2 n 2", f"XREADGROUP GROUP workers w1 COUNT 1 STREAMS {prefix}x >",
                      f"XADD {prefix}e MAXLEN 0 7-7 n 1"):
            self.client.execute_command(*words.split())

    def assert_copied(self):
        def values(prefix):
            return {key[len(prefix):]: (self.client.dump(key), self.client.execute_command("PEXPIRETIME", key)) for key in self.client.keys(prefix + "user:*")}
        self.assertEqual(values("copy:"), values(""))

    def test_deadlines_groups_filters_and_vectors_arrive_from_a_view_and_from_a_feed(self):
        for options in {}, {"shards": 2}, {"flags": ["--tiering", "yes"]}:
            with self.subTest(options):
                node = self.cluster(1, **options)[1]
                self.url, self.client = node.url(), node.client(decode_responses=False)
                for prefix in "user:old:", "user:new:":
                    self.write(prefix)
                    self.pipe(*MIRROR, "--once")
                    self.assert_copied()
                self.client.xack("user:old:x", "workers", "1-1")
                self.client.hset("user:old:h", "name", "tim")
                self.pipe(*MIRROR, "--once")
                self.assert_copied()

    def test_a_mirror_follows_what_consumers_do(self):
        def groups(key):
            return self.client.exists(key) and [(one["name"], one["last-delivered-id"], one["pending"]) for one in self.client.xinfo_groups(key)]

        for options in {}, {"shards": 2}:
            node = self.cluster(1, **options)[1]
            self.url, self.client = node.url(), node.client(decode_responses=False)
            self.client.xadd("user:small", {"n": 1}, "1-1")
            self.client.xadd("user:large", {"n": "x" * 50_000}, "1-1")
            process = self.following(*MIRROR, "--interval", 0)
            for key in "user:small", "user:large":
                for words in "XGROUP CREATE {} g 0", "XREADGROUP GROUP g ann STREAMS {} >", "XACK {} g 1-1", "XGROUP DESTROY {} g":
                    self.client.execute_command(*words.format(key).split())
                    wait_until(lambda: groups("copy:" + key) == groups(key), words)
            process.kill()

    def test_a_source_below_level_19_is_refused_and_copied_again_after_its_upgrade(self):
        servers = self.cluster(1, ["--feature-level-max", "18"])
        self.url, self.client = servers[1].url(), servers[1].client(decode_responses=False)
        for how in "--snapshot", "--once":
            self.assertIn("--accept-loss", self.pipe(*MIRROR, how, "--restart", code=1))
        self.assertEqual(self.client.execute_command("FEED", "LIST"), [])
        self.pipe(*MIRROR, "--once", "--accept-loss")
        self.write("user:")
        self.pipe(*MIRROR, "--once", "--accept-loss")
        self.client.execute_command("CONFIG", "SET", "feature-level-max", 19)
        wait_until(lambda: servers[1].status()["feature_level"] == 19, "the level to rise")
        self.assertIn("backfilling again", self.pipe(*MIRROR, "--once"))
        self.assert_copied()
        self.assertNotIn("backfilling", self.pipe(*MIRROR, "--once"))

    def test_the_deadlines_of_a_hash_that_comes_in_pieces(self):
        fields = [b"\xff%d" % i for i in range(3000)]
        self.client.hset("user:big", mapping=dict.fromkeys(fields, "x" * 1000))
        self.client.execute_command("HPEXPIREAT", "user:big", FAR, "FIELDS", 2999, *fields[1:])
        self.pipe(*MIRROR, "--snapshot")
        self.assertEqual(self.client.execute_command("HPEXPIRETIME", "copy:user:big", "FIELDS", 3000, *fields), [-1] + [FAR] * 2999)

    def test_what_a_program_or_a_folder_cannot_take_is_a_loss(self):
        self.write("user:")
        self.pipe(*MIRROR, "--once", "--", "cat", code=65)
        self.assertEqual(sorted(json.loads(line)["origin"] for line in self.pipe(*MIRROR, "--rejected", "--json").splitlines()),
                         ["user:b", "user:e", "user:v", "user:x"])
        self.assertEqual((self.client.execute_command("HPEXPIRETIME", "copy:user:h", "FIELDS", 1, "code"), self.client.xlen("copy:user:x")), ([FAR], 2))
        self.assertIn("2 more set aside", self.pipe(*USERS, "--to", self.out, "--snapshot", code=65))
        self.assertIn({"code": FAR, "pin": FAR}, [record.get("field_expires") for record in records_in(self.out)])


class ExitCodes(PipeTest):
    def test_every_run_fails_until_the_loss_is_accepted(self):
        words, rows = ("--from", "rows.csv", "--to", self.out), self.directory / "rows.csv"
        rows.write_text("id,name\n1,Jo\n2,Smith, Jo\n3,Al\n")
        for _ in range(2):
            self.assertIn("To accept that, add --accept-loss", self.pipe(*words, code=65))
        self.pipe(*words, "--accept-loss")
        self.pipe(*words)
        self.assertIn("Smith", self.pipe(*words, "--rejected"))
        rows.write_text(rows.read_text() + "4,Ed\n5\n")
        self.pipe(*words, code=65)

    def test_a_pipe_that_is_stopped_while_it_follows(self):
        self.client.execute_command("BF.ADD", "user:seen", "x")
        process = self.following(*USERS, "--to", self.out, "--interval", 0)
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(), 65)

    def test_a_key_that_would_outlive_its_original(self):
        self.add_users([1])
        words = (*MIRROR, "--once", "--through", "sed s/user:/person:/")
        self.assertIn("--pass-deletes", self.pipe(*words, code=1))
        self.pipe(*words, "--accept-loss")
        self.assertEqual(self.client.keys("copy:*"), [b"copy:person:1"])

    def test_a_number_that_a_document_would_round(self):
        (self.directory / "rows.csv").write_text("id,share\n1,9.90\n2,0.12345678901234567890\n")
        words = ("--from", "rows.csv", "--key-field", "id", "--to-type", "json", "--to-prefix")
        self.assertIn("would round 0.12345678901234567890", self.pipe(*words, "a:", code=65))
        self.pipe(*words, "b:", "--cast")
        self.assertEqual(sorted(self.client.keys("?:*")), [b"a:1", b"b:1", b"b:2"])


class OwnCsv(PipeTest):
    def test_every_cell_comes_back(self):
        names = [f"c{i}" for i in range(len(TEXTS))] + ["=name", "2024"]
        self.client.hset("user:1", mapping=dict(zip(names, [*TEXTS, "a", "9.90"])))
        self.client.hset("user:2", mapping={"c6": 5, "2024": 7})
        for flags in (), ("--keep-formulas",):
            folder = f"out{len(flags)}"
            self.pipe(*USERS, "--to", folder, "--columns", ",".join(["key", *names]), "--snapshot", *flags)
            self.pipe("--from", f"{folder}/part-*.csv", "--to-prefix", folder, "--key-field", "key", *flags)
            for key in "user:1", "user:2":
                self.assertEqual(self.client.hgetall(folder + key), {b"key": key.encode(), **self.client.hgetall(key)})

    def test_other_files_keep_their_apostrophes_unless_they_are_called_parts(self):
        (self.directory / "moved.csv").write_text("id,phone\n1,'+49 30\n")
        for prefix, flags, phone in ("a:", (), b"'+49 30"), ("b:", ("--from-format", "part"), b"+49 30"):
            self.pipe("--from", "moved.csv", "--to-prefix", prefix, "--key-field", "id", *flags)
            self.assertEqual(self.client.hget(prefix + "1", "phone"), phone)
