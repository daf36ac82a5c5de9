"""A URL means the same in every subcommand as in the clients (scenarios/), and no part of it, and no flag, is dropped in silence."""

import os
import sys

from base import RecipeTest, coterie
from harness import BINARY, ROOT, free_ports, run_program, serve_tls


class Shell(RecipeTest):
    def shell(self, *words, code=0, stdin="", **environment):
        variables = {**os.environ, "COTERIE_URL": "", "BINARY": BINARY, "PYTHONPATH": str(ROOT / "python"), **environment}
        done = run_program(variables["BINARY"], *words, input=stdin, cwd=self.folder, env=variables)
        self.assertIn(done.returncode, code if isinstance(code, tuple) else (code,), done.stderr)
        self.assertNotIn("secret", done.stderr)
        return done


class Databases(Shell):
    def test_the_shell_and_python_share_a_lock_and_a_queue(self):
        for node in self.node, self.cluster(1, shards=2)[1]:
            url, name = node.url() + "/1", self.name()
            with coterie.Client(url) as client, coterie.Lock(client, name, ttl=600):
                self.shell("lock", name, "--try", "--", "true", COTERIE_URL=url, code=75)
                self.shell("lock", name, "--try", "--url", node.url(), "--", "true")
                coterie.Queue(client, name).put("work", id="job")
                self.shell("queue", "work", name, "--until-empty", "--url", url, "--", "cat")
                self.assertEqual(coterie.Queue(client, name).result("job", timeout=60), b"work")

    def test_keys_are_written_to_the_database_of_the_url(self):
        node = self.cluster(1)[1]
        for db, words in enumerate((["queue", "put", "a", "x"], ["cron", "add", "a", "@daily"], ["limit", "a", "--rate", "1/1h"],
                                    ["bench", "--requests", 5, "--clients", 2]), 1):
            with self.subTest(words):
                self.assertEqual(self.shell(*words, "--url", f"{node.url()}/{db}").stderr, "")
                self.assertGreater(node.client(db=db).dbsize(), 0)
                self.assertIn("out of range", self.shell(*words, "--url", f"{node.url()}/16", code=(69, 77)).stderr)
        self.assertEqual(node.client().dbsize(), 0)

    def test_mapreduce_reads_it(self):
        self.node.client(db=2).set("word:1", "two")
        self.shell("mapreduce", "--url", self.node.url() + "/2", "--view", "word:", "--view-parts", 1, "--mapper", "cat", "--output", "out")
        self.assertIn("two", "".join(part.read_text() for part in self.folder.glob("out/part*")))

    def test_a_pipe_copies_from_one_database_to_another(self):
        pipe, url = ["pipe", "--from", "user:*", "--once"], self.node.url()
        for name in "Ann", "Bob":
            self.node.client(db=3).hset("user:1", "name", name)
            self.shell(*pipe, "--url", url + "/3", "--to", url + "?db=4")
            self.assertEqual(self.node.client(db=4).hget("user:1", "name"), name)
        self.assertIn("database 3's keys", self.shell(*pipe, "--url", url + "/5", "--to", url + "/4", code=1).stderr)
        self.shell(*pipe, "--url", url + "/3", "--to", url + "/3", code=64)
        self.assertIn("and its feed", self.shell("pipe", "--remove", "--url", url, "--to", url + "/4").stdout)
        self.assertEqual(self.node.client().keys("user:*"), [])

    def test_what_concerns_all_databases_says_so(self):
        url = f"127.0.0.1:{free_ports(1)[0]}/1?zone=east,{self.node.url()}/1"
        for words in ["status"], ["member", "list"], ["shard", "list"], ["drain"], ["backup", "--to", "backup"]:
            with self.subTest(words):
                self.assertRegex(self.shell(*words, "--url", url).stderr, "all databases.*\n.*'zone' of the URL has no effect")
        for source, target in ("?db=1", ""), ("", "?db=1"):
            self.assertIn("leave out the number", self.shell("import", "--from", self.node.url() + source, "--url", self.node.url() + target, code=64).stderr)


class Flags(Shell):
    def test_a_flag_without_effect_is_named(self):
        for words in (["lock", "a", "--show", "--shared"], ["barrier", "a", "--show", "--try"], ["limit", "a", "--show", "--cost=2"],
                      ["cache", "a", "--invalidate", "--ttl=1s"], ["service", "watch", "a", "--once", "--settle=1s"], ["drain", "--grace=1s"],
                      ["member", "list", "--wait"], ["recipes", "source", "lock", "--zone=east"]):
            with self.subTest(words):
                self.assertIn(f"{words[-1].partition('=')[0]} has no effect", self.shell(*words, "--url", self.node.url()).stderr)

    def test_a_variable_that_is_not_used_is_named(self):
        for words in ["status"], ["member", "list"], ["bench"]:  # the lone --key ends them before they connect
            self.assertIn("$COTERIE_URL has no effect", self.shell(*words, "--key", "absent", code=64, COTERIE_URL=self.node.url()).stderr)

    def test_a_misplaced_url_is_shown_without_its_password(self):
        self.assertIn("was not expected", self.shell("status", self.node.url().replace("//", "//:secret@"), code=64).stderr)

    def test_a_password_from_a_pipe_serves_all_urls_and_replaces_theirs(self):
        user = self.name()
        self.node.client().execute_command("ACL", "SETUSER", user, "on", ">secret", "~*", "+@all")
        url = f"redis://{user}:old-secret@127.0.0.1:{free_ports(1)[0]},{self.node.url()}"
        done = self.shell("lock", user, "--show", "--url", url, "--password-file", "/dev/stdin", stdin="secret\n")
        self.assertEqual(done.stderr, "coterie: warning: --password-file replaces what the URL says\n")

    def test_cron_says_who_runs_commands(self):
        self.assertIn("coterie queue work", self.shell("cron", "add", "a", "@daily", "--url", self.node.url(), "--", "date", code=64).stderr)


class Children(Shell):
    def test_a_command_reaches_the_cluster_as_its_parent_does(self):
        cluster = self.cluster(1, start=False)
        authority = serve_tls(cluster, "--requirepass", "secret")
        cluster.client_options["password"] = "secret"
        node = cluster.start()[1]
        (self.folder / "a, b@c&d").write_text("secret\n")
        script = 'cd / && echo "${COTERIE_URL:?}" >&2 && "$BINARY" queue put jobs x && "$0" -Bc "import coterie; coterie.Client().incr(\'runs\')"'
        self.shell("lock", "a", "--url", node.url() + "/2", "--cacert", authority.certificate, "--password-file", "a, b@c&d",
                   "--", "sh", "-c", script, sys.executable)
        self.assertEqual((node.client(db=2).get("runs"), node.client().dbsize()), ("1", 0))

    def test_a_variable_that_is_set_stays(self):
        self.assertEqual(self.shell("lock", self.name(), "--url", self.node.url(), "--", "printenv", "COTERIE_URL", COTERIE_URL="other").stdout, "other\n")

    def test_quoted_values_are_written_as_they_are(self):
        name, url = self.name(), self.node.url()
        values = [b"O'Brien", b"", b"--help", b'"\r\nFLUSHALL\n\\', bytes(range(1, 256))]
        self.shell("queue", "put", name, "x", "--url", url)
        self.shell("queue", "work", name, "--max-jobs", 1, "--url", url, "--", "sh", "-c", '"$BINARY" quote RPUSH "$0" "$@" >>"$COTERIE_WRITES"',
                   name, *map(os.fsdecode, values))
        self.assertEqual(self.client().lrange(name, 0, -1), values)
