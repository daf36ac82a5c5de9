"""What `coterie pipe` stores in PostgreSQL, what it sets aside, and what ends it (docs/data/pipe-postgresql.md, docs/data/pipe-files.md)."""

import datetime
import gzip
import json
import os
import random
import re
import subprocess
from decimal import Decimal

from harness import BINARY, ROOT
from pipe_postgres import ENVIRONMENT, LONG_PATIENCE_S, PipeTest
from postgres import PROGRAMS, skip_without_postgres

DOCS = ROOT / "docs/data"


class MirrorTest(PipeTest):
    def setUp(self):
        super().setUp()
        self.nodes = self.cluster(1)
        self.client = self.nodes[1].client()

    def mirror(self, table="users", *flags, code=0):
        return self.pipe(table, *self.keys(self.nodes), "--once", *flags, code=code)

    def make_unfit_for_jsonb(self, key):
        self.client.execute_command("JSON.SET", "draft", "$", '"\\u0000"')
        self.client.rename("draft", key)

    def test_the_new_table_has_every_type(self):
        self.client.set("user:string", "a\\.\n\\N\t'", pxat=4_102_444_800_123)
        self.client.hset("user:hash", mapping={"name": "Zoë"})
        self.client.rpush("user:list", "a", "b")
        self.client.zadd("user:zset", {"a": 1.5})
        self.client.execute_command("JSON.SET", "user:json", "$", '{"a":[1,null]}')
        self.client.set("user:bytes", b"\xff", pxat=2**60)
        self.client.set("other", "not mirrored")
        self.mirror()
        self.assertEqual(self.sql("SELECT key, type, value, expires::text FROM users WHERE revision > 0 ORDER BY key"), [
            ("user:bytes", "string", {"base64": "/w=="}, "infinity"), ("user:hash", "hash", {"name": "Zoë"}, None),
            ("user:json", "json", {"a": [1, None]}, None), ("user:list", "list", ["a", "b"], None),
            ("user:string", "string", "a\\.\n\\N\t'", "2100-01-01 00:00:00.123+00"), ("user:zset", "zset", {"a": 1.5}, None)])
        self.client.flushdb()
        self.client.set("user:new", "1")
        self.mirror()
        self.assertEqual(self.sql("SELECT key FROM users"), [("user:new",)])

    def test_what_no_table_of_text_can_hold_is_set_aside(self):
        self.client.set("user:nul", "fine at first")
        self.mirror()
        long_key = "user:" + "k" * 3000
        self.make_unfit_for_jsonb("user:nul")
        for key, value in [(b"user:\xff", "v"), (long_key, "v"), ("user:good", "v")]:
            self.client.set(key, value)
        self.client.delete(long_key)
        self.assertIn("user:nul", self.mirror(code=65))
        self.assertEqual(self.sql("SELECT key FROM users"), [("user:good",)])
        reasons = dict(self.rejected("users"))
        self.assertEqual(len(reasons), 3)
        self.assertIn("Unicode escape", reasons["user:nul"])
        self.assertIn("3005 bytes", reasons[long_key])
        self.assertIn("not UTF-8", reasons["user:\\xff"])
        self.assertEqual(len(self.pipe("users", "--rejected", "--json").splitlines()), 3)

    def test_fields_go_into_columns_by_name(self):
        self.sql("""CREATE DOMAIN short AS varchar(3);
                    CREATE TABLE users (id int GENERATED ALWAYS AS IDENTITY, key text UNIQUE, first_name text, code short, type text, photo bytea,
                      tags text[], extra jsonb, plan text NOT NULL DEFAULT 'free', born date, coterie_type text, first int, s text,
                      twice int GENERATED ALWAYS AS (2 * first) STORED)""")
        self.client.hset("user:1", mapping={"First Name": "Ann", "type": "admin", "photo": b"\xff\0", "extra": '{"a": 1}', "plan": "gold", "other": 1})
        self.client.execute_command("JSON.SET", "user:2", "$", '{"tags":["a,b","\\"",null],"extra":"text","first":21.0,"born":"2024-02-01"}')
        self.client.hset("user:3", "code", "toolong")
        self.client.hset("user:4", "born", "01/02/2024")
        self.client.set("user:5", "a string")
        self.mirror(code=65)
        query = "SELECT first_name, type, photo::text, tags, extra, plan, born::text, coterie_type, twice FROM users ORDER BY key"
        self.assertEqual(self.sql(query), [("Ann", "admin", "\\xff00", None, {"a": 1}, "gold", None, "hash", None),
                                           (None, None, None, ["a,b", '"', None], "text", "free", "2024-02-01", "json", 42)])
        for (_, reason), cause in zip(self.rejected("users"), ["too long", "--dates", "no named fields"], strict=True):
            self.assertIn(cause, reason)
        (number,), = self.sql("SELECT id FROM users WHERE key = 'user:1'")
        self.client.hdel("user:1", "plan", "type")
        self.mirror(code=65)
        self.assertEqual(self.sql("SELECT id, plan, type FROM users WHERE key = 'user:1'"), [(number, "free", None)])

    def test_the_result_does_not_depend_on_the_batches(self):
        kinds = {"plain": "", "uniq": ", UNIQUE (n)", "deferred": ", UNIQUE (n) DEFERRABLE INITIALLY DEFERRED", "refers": ", FOREIGN KEY (n) REFERENCES known"}
        tables = [(kind, batch) for kind in kinds for batch in (7, 10_000)]
        self.sql("CREATE TABLE known (n int PRIMARY KEY); INSERT INTO known SELECT generate_series(0, 9)")
        for kind, batch in tables:
            self.sql(f"CREATE TABLE {kind}{batch} (key text PRIMARY KEY, n int CHECK (n <> 5) {kinds[kind]})")
            self.mirror(f"{kind}{batch}")
        chance = random.Random(1)
        changes = [(f"user:{chance.randrange(8)}", chance.choice([None, None, *range(12)])) for _ in range(200)]
        with self.client.pipeline(transaction=False) as commands:
            for key, n in changes:
                commands.delete(key) if n is None else commands.hset(key, "n", n)
            commands.execute()
        for kind, batch in tables:
            rows, refused = {}, []
            for key, n in changes:
                rows.pop(key, None)
                if n == 5 or (kind in ("uniq", "deferred") and n in rows.values()) or (kind == "refers" and n in (10, 11)):
                    refused.append((key, str(n)))
                elif n is not None:
                    rows[key] = n
            with self.subTest(kind=kind, batch=batch):
                self.mirror(f"{kind}{batch}", "--batch", str(batch), code=65)
                self.assertEqual(dict(self.sql(f"SELECT * FROM {kind}{batch}")), rows)
                self.assertEqual(sorted(self.rejected(f"{kind}{batch}", "origin, record::json #>> '{value,n}'")), sorted(refused))

    def test_a_row_that_another_table_needs_stays(self):
        self.client.mset({"user:1": "a", "user:2": "b"})
        self.mirror()
        self.sql("CREATE TABLE orders (who text COLLATE \"C\" REFERENCES users); INSERT INTO orders VALUES ('user:1')")
        self.make_unfit_for_jsonb("user:1")
        self.client.delete("user:1", "user:2")
        self.mirror(code=65)
        self.assertEqual(self.sql("SELECT key, value FROM users"), [("user:1", "a")])
        self.assertEqual(["foreign key" in reason for _, reason in self.rejected("users")], [True, True])

    def test_a_repeated_backfill_removes_vanished_rows(self):
        self.sql('CREATE TABLE users (key text COLLATE "POSIX" PRIMARY KEY, value jsonb)')
        self.client.mset({f"user:{n}": n for n in range(300)})
        self.mirror()
        self.pipe("users", "--remove", "--url", self.nodes[1].url())
        self.client.delete(*(f"user:{n}" for n in range(100)))
        self.make_unfit_for_jsonb("user:299")
        self.client.set("user:300", 300)
        self.assertIn("--restart", self.mirror(code=65))
        self.assertEqual(self.count("users"), 300)
        self.mirror("users", "--restart", "--batch", "50", code=65)
        self.assertEqual(self.sql("SELECT key FROM users ORDER BY key"), [(f"user:{n}",) for n in [*range(100, 299), 300]])
        self.assertEqual(self.count("coterie_unseen"), 0)
        self.sql("DROP TABLE users")
        self.assertIn("it is gone", self.mirror(code=65))
        self.mirror("users", "--restart", code=65)
        self.assertEqual((self.count("users"), len(self.rejected("users"))), (200, 1))

    def test_a_running_pipe_notices_a_new_column(self):
        self.sql("CREATE TABLE users (key text PRIMARY KEY)")
        self.client.hset("user:1", "age", 1)
        process = self.start_pipe("users", *self.keys(self.nodes))
        self.wait_for(lambda: self.count("users"), "the backfill", process)
        self.sql("ALTER TABLE users ADD age int")
        self.client.hset("user:1", "age", 2)
        self.wait_for(lambda: self.sql("SELECT age FROM users") == [(2,)], "the new column's value", process)

    def test_the_entries_of_a_stream(self):
        self.client.xadd("clicks", {"page": "home", "ms": 12}, id="1-1")
        self.sql("CREATE TABLE typed (id text, ms int)")
        for table in ("typed", "made"):
            self.pipe(table, "--from-stream", "clicks", "--url", self.nodes[1].url(), "--once")
        self.assertEqual(self.sql("SELECT * FROM typed, made"), [("1-1", 12, "1-1", {"page": "home", "ms": "12"})])

    def test_the_examples_of_the_pages(self):
        """Each block of commands is run, and must print the lines that it shows."""
        (self.folder / "coterie").symlink_to(BINARY)
        environment = ENVIRONMENT | {"PATH": f"{self.folder}:{PROGRAMS}:{os.environ['PATH']}", "COTERIE_URL": self.nodes[1].url(), "DB": self.to,
                                     "PSQLRC": os.devnull}
        for page in ("pipe-postgresql.md", "pipe-files.md"):
            examples = re.findall(r"^    \$ (.*)\n((?:    [^$].*\n)*)", (DOCS / page).read_text(), re.MULTILINE)
            self.assertGreater(len(examples), 2)
            for command, shown in examples:
                command = command.replace("redis-cli -p 7379", f"redis-cli -p {self.nodes[1].resp_port}")
                done = subprocess.run(["bash", "-c", command], cwd=self.folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      text=True, timeout=LONG_PATIENCE_S, check=False)
                self.assertEqual(done.returncode, 65 if "set aside" in shown else 0, done.stdout)
                for line in shown.splitlines():
                    self.assertIn(line.strip(), done.stdout, command)


class FileTest(PipeTest):
    def columns(self, table):
        return self.sql("SELECT attname, atttypid::regtype FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0 ORDER BY attnum", [table])

    def test_a_new_table_has_the_columns_of_the_file(self):
        self.pipe("clean", *self.file("clean.csv", "id,name,zip,price,born,paid\n1,Zoë,00742,1234.50,2024-01-31,true\n2,,10115,0.5,,false\n"))
        saved = "Orders;;;;;\r\n;;;;;\r\nid;name;zip;price;born;paid\r\n1;Zoë;00742;1.234,50;31.01.2024;TRUE\r\n;;;;;\r\n2;;10115;0,5;;FALSE\r\n"
        self.pipe("saved", *self.file("as 'saved' [1].CSV", saved.encode("cp1252")), "--encoding", "windows-1252")
        for table in ("clean", "saved"):
            self.assertEqual([kind for _, kind in self.columns(table)], ["bigint", "text", "text", "numeric", "date", "boolean"])
            self.assertEqual(self.sql(f"SELECT * FROM {table} ORDER BY id"), [
                (1, "Zoë", "00742", Decimal("1234.50"), datetime.date(2024, 1, 31), True), (2, None, "10115", Decimal("0.5"), None, False)])

    def test_several_files_give_one_table(self):
        for name, content in [("1.csv", "id,price\n"), ("2.csv", "id,price\n1,2\n"), ("3.csv", "price;note;id\n0,5;x;2\n")]:
            self.file(name, content)
        self.pipe("t", "--from", "*.csv")
        self.assertEqual(self.sql("SELECT * FROM t ORDER BY id"), [(1, 2, None), (2, Decimal("0.5"), "x")])

    def test_json_lines_keep_every_digit(self):
        lines = b'{"id":1,"n":0.1234567890123456789012,"value":{"a":[1]}}\n{"id":2,"n":1e999999}\n{"id":"\xff"}\n{"id":3,"late":true}\n'
        self.pipe("t", *self.file("t.jsonl", lines), code=65)
        self.assertEqual(self.sql("SELECT * FROM t ORDER BY id"), [(1, Decimal("0.1234567890123456789012"), {"a": [1]}, None), (3, None, None, True)])
        self.assertEqual([origin for origin, _ in self.rejected("t")], ["t.jsonl:2", "t.jsonl:3"])

    def test_a_key_keeps_the_last_row(self):
        self.sql("CREATE TABLE typed (id int PRIMARY KEY, v int); INSERT INTO typed VALUES (9, 9)")
        flags = [*self.file("t.csv", "id,v\n7,1\n8,2\n07,3\n8,4\nx,5\n"), "--key-field", "id"]
        self.pipe("typed", *flags, "--cast", code=65)
        self.pipe("made", *flags)
        self.assertEqual(self.sql("SELECT * FROM typed ORDER BY id"), [(7, 3), (8, 4), (9, 9)])
        self.assertEqual(self.sql("SELECT * FROM made ORDER BY id"), [("07", 3), ("7", 1), ("8", 4), ("x", 5)])
        self.assertIn("did you mean 'id'", self.pipe("other", "--from", "t.csv", "--key-field", "Id", code=65))

    def test_text_stays_text(self):
        names = ['a "b"; DROP TABLE x; --', "it's $$ \\ {0} %s", "xmin", "é" * 40, "reason"]
        values = ["\\.", "\\N", "a\tb\n\\.\n", "'); --", "$$"]
        quoted = [",".join('"' + cell.replace('"', '""') + '"' for cell in row) for row in (names, values, ["\0", *values[1:]])]
        table, schema = "My \"t\".'x' $$ {} \\", "S'ch\"ema.$$"
        flags = [*self.file("t.csv", "\n".join(quoted)), "--encoding", "utf-8", "--schema", schema, "--name", "p'\\$$\t"]
        self.pipe(table, *flags, code=65)
        self.pipe(table + "2", *flags[:-1], "q'\\", "--key-field", "reason", code=65)
        full = ".".join('"' + name.replace('"', '""') + '"' for name in (schema, table))
        self.assertEqual([name for name, _ in self.columns(full)], [*names[:2], "xmin_", "é" * 31, "reason"])
        self.assertEqual(self.sql(f"SELECT * FROM {full}"), [tuple(values)])
        self.assertEqual(json.loads(self.pipe(table, "--status", "--json", *flags[-4:]))["rejected"], 1)
        self.assertIn("63 bytes", self.pipe("t" * 64, "--from", "t.csv", code=64))
        self.assertIn("63 bytes", self.pipe("t", *self.file("long.csv", f"{'n' * 63}a,{'n' * 63}b\nx,y\n"), code=65))
        self.pipe("sales.one", *self.file("one.csv", "only\n\\.\nafter\n"))
        self.assertEqual(self.sql("SELECT * FROM sales.one"), [("\\.",), ("after",)])

    def test_many_bad_rows(self):
        self.sql("CREATE TABLE t (n int CHECK (n % 3 = 0))")
        self.pipe("t", *self.file("t.csv", "n\n" + "".join(f"{n}\n" for n in range(12_000))), code=65)
        self.assertEqual((self.count("t"), self.count("coterie_rejected")), (4_000, 8_000))
        self.assertEqual(len(set(self.pipe("t", "--rejected", "--json").splitlines())), 8_000)

    def test_errors_that_are_not_a_records_fault_reject_nothing(self):
        flags = self.file("t.csv", "id,name\n1,Ann\n")
        self.sql("""CREATE TABLE misspelt (id int, nmae text); CREATE TABLE needs (id int, name text, age int NOT NULL);
                    CREATE TABLE crowded (id int, name text); CREATE VIEW seen AS TABLE crowded; CREATE UNLOGGED TABLE frail (LIKE crowded);
                    CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
                    CREATE TRIGGER no_room BEFORE INSERT ON crowded FOR EACH ROW EXECUTE FUNCTION no_room();
                    CREATE TABLE counted (n smallserial, id int, name text); SELECT setval('counted_n_seq', 32767)""")
        for table, more, code, cause in [("misspelt", [], 65, "did you mean 'nmae'"), ("needs", [], 65, "'age' is NOT NULL"), ("crowded", [], 73, "disk_full"),
                                         ("seen", [], 65, "not a table"), ("counted", [], 65, "maximum value"),
                                         ("needs", ["--key-field", "id"], 65, "unique index"), ("frail", [], 65, "unlogged")]:
            self.assertIn(cause, self.pipe(table, *flags, *more, code=code))
        self.sql("CREATE ROLE guest LOGIN; GRANT ALL ON coterie_pipes, coterie_rejected, coterie_unseen TO guest")
        self.assertIn("permission denied", self.pipe("misspelt", *flags, to=self.server.url(self.database, "guest"), code=65))
        self.assertEqual(self.count("coterie_rejected"), 0)
        self.pipe("misspelt", *flags, "--ignore-extra-columns")
        self.assertEqual(self.sql("TABLE misspelt"), [(1, None)])

    def test_passwords_stay_out_of_messages_and_tables(self):
        flags = self.file("t.csv", "id\n1\n")
        self.server.require_password("ann", "s3cret@/%")
        self.server.restart()
        self.sql(f"ALTER DATABASE {self.database} OWNER TO ann")
        place = f"127.0.0.1:{self.server.port}/{self.database}"
        for to, code, cause in [(f"postgresql://ann:s3cret@{place}", 65, "authentication failed"), (f"postgresql://ann@{place}", 65, "PGPASSWORD"),
                                (f"postgresql://ann:s3cret%zz@{place}", 64, "%25"), (f"postgresql://ann:a@s3cret@{place}", 64, "%40"),
                                (f"postgresql://ann:a/s3cret@{place}", 64, "%2F"), (self.server.url("absent"), 65, "does not exist"),
                                (self.server.url(self.database, "ann", "s3cret@/%"), 0, "1 record")]:
            said = self.pipe("t", *flags, to=to, code=code)
            self.assertIn(cause, said)
            self.assertNotIn("s3cret", said)
        self.assertNotIn("s3cret", str(self.sql("TABLE coterie_pipes")))

    def test_lines_may_be_appended_but_not_changed(self):
        self.pipe("t", *self.file("t.csv", "n\n1\n2\n"))
        self.pipe("t", *self.file("t.csv", "n\n1\n2\n3\n"))
        self.assertIn("not the text", self.pipe("t", *self.file("t.csv", "n\n1\n9\n3\n4\n"), code=65))
        self.assertEqual(self.sql("SELECT n FROM t ORDER BY n"), [(1,), (2,), (3,)])

    def test_a_file_that_cannot_be_understood_creates_nothing(self):
        for content, cause in [(b"", "empty"), (gzip.compress(b"a")[:-1], "short"), ("a,b\nü,1\n".encode() + b"x,2\n" * 100_000 + b"\xfc,3\n", "line 100003")]:
            self.assertIn(cause, self.pipe("t", *self.file("t.csv", content), code=65))
        self.assertFalse(self.exists("t") or self.exists("coterie_pipes"))

    def test_a_line_of_a_gigabyte_takes_bounded_memory(self):
        def run(name, before, after, *flags):
            with open(self.folder / name, "wb") as file:  # the line is a hole, which takes no room on the disk
                file.write(before)
                file.seek(10**9)
                file.write(after)
            process = self.start_pipe(name.replace(".", "_"), "--from", name, *flags)
            _, status, usage = os.wait4(process.pid, 0)
            self.assertLess(usage.ru_maxrss, 600 * 1024)
            return os.waitstatus_to_exitcode(status)

        self.assertEqual(run("t.csv", b'a,b\nx,"y', b"\n", "--encoding", "utf-8"), 65)
        self.assertIn("line 2: the line does not end within 64 MiB", self.log())
        self.assertEqual(run("t.jsonl", b'{"n":1}\n{"n":"', b'"}\n{"n":3}\n'), 65)
        self.assertEqual((self.count("t_jsonl"), self.rejected("t_jsonl")), (2, [("t.jsonl:2", "the line has more than 64 MiB")]))


if __name__ == "__main__":
    skip_without_postgres()
