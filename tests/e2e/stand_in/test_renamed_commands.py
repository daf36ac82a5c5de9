"""rename-command, beside Debian's Redis, and --renamed-commands."""

from harness import coterie, wait_until
from stand_in.stock import STAND_IN, StockTest, reply

HARDENED = b'''rename-command FLUSHALL ""
rename-command flushdb ''
rename-command CONFIG first-name
rename-command first-name Settings-4f1c
rename-command DEL remove
rename-command KEYS del
'''


class RenamedCommands(StockTest):
    def test_clients_transactions_and_scripts_get_what_redis_gives_them(self):
        def ask(server):
            client = self.connect(server)
            plain = [reply(client, *line.split()) for line in (
                "MSET a 1 b 2 c 3", "FLUSHALL", "flushdb ASYNC", "CONFIG GET timeout", "first-name GET timeout", "SETTINGS-4F1C SET timeout 700",
                "settings-4f1c GET timeout", "remove a", "remove", "DEL b", "KEYS *", "MULTI", "remove b", "EXEC", "MULTI", "FLUSHALL", "EXEC",
                "ACL SETUSER ann on nopass ~* +@all -del")]
            scripts = [reply(client, "EVAL", f"local r = redis.pcall({words}) return type(r) == 'table' and r.err or r", 0)
                       for words in ("'flushall'", "'keys', '*'", "'del', 'c'", "'REMOVE', 'absent'", "'config', 'get', 'timeout'")]
            return plain, scripts, reply(client, "AUTH", "ann", "any"), reply(client, "remove", "c"), reply(client, "DBSIZE")

        self.assertEqual(self.on_both(HARDENED, ask)[-1], 1)

    def test_no_wrapper_and_no_parameter_undoes_it(self):
        where = self.new_folder()
        (where / "redis.conf").write_bytes(HARDENED)
        server = self.start(STAND_IN, where, "redis.conf")
        client = self.connect(server)
        client.mset({"a": 1, "b": 2})
        for wrapper in "ONCE me 1", "FENCE door 1", "EVENTUAL", "ONCE me 2 FENCE door 1":
            self.assertIn("unknown command 'FLUSHALL'", reply(client, *wrapper.split(), "FLUSHALL"))
        self.assertEqual(reply(client, "ONCE", "me", 3, "remove", "a"), 1)
        self.assertIn("Unknown option", reply(client, "settings-4f1c", "SET", "renamed-commands", ""))
        self.assertNotIn("4f1c", str(reply(client, "settings-4f1c", "GET", "*")) + str(reply(client, "INFO", "everything")) + server.said())
        self.assertEqual(coterie("status", "--url", f"redis://127.0.0.1:{server.port}").returncode, 0)
        backup = coterie("backup", "--url", f"redis://127.0.0.1:{server.port}", "--to", self.folder / "backups")
        self.assertEqual(backup.returncode, 0, backup.stderr)
        server.kill()
        server.wait()
        client = self.connect(self.start(STAND_IN, where))
        self.assertEqual(reply(client, "DBSIZE"), 1)
        wait_until(lambda: reply(client, "EVAL", "return redis.call('flushall')", 0) == b"OK", "the command to be back")

    def test_what_redis_refuses_is_refused(self):
        for words in ("NOSUCH", ""), ("GET", "SET"), ("GET",):
            for program in (self.program,), STAND_IN:
                self.refusal(program, self.new_folder(), "--rename-command", *words)
        self.assertIn("need COTERIE", self.refusal(STAND_IN, self.new_folder(), "--rename-command", "coterie", ""))

    def test_an_append_only_file_has_the_new_names(self):
        flags = "--appendonly", "yes", "--rename-command", "DEL", "remove", "--rename-command", "FLUSHDB", "wipe"
        old = self.start((self.program,), self.new_folder(), *flags)
        for line in "SET a 1", "wipe", "MSET b 2 c 3", "remove b":
            self.connect(old).execute_command(*line.split())
        self.stop(old)
        node = self.cluster(1)[1]
        done = coterie("import", "--from", old.where / "appendonlydir/appendonly.aof.manifest", "--url", f"redis://127.0.0.1:{node.resp_port}",
                       "--from-renamed", "del=remove flushdb=wipe")
        self.assertEqual((done.returncode, node.client(decode_responses=False).keys()), (0, [b"c"]), done.stderr)
        self.assertEqual(self.connect(self.start(STAND_IN, old.where, *flags)).keys(), [b"c"])

    def test_one_node_renames_for_a_whole_sharded_cluster(self):
        cluster = self.cluster(3, shards=2)
        other = cluster[2].client()
        other.mset({"a": 1, "b": 2, "c": 3})

        def script(command, key):
            return reply(other, "EVAL", f"return redis.call('{command}', KEYS[1])", 1, key)

        cluster[1].kill()
        cluster[1].start("--renamed-commands", "strlen=length flushall=")
        wait_until(lambda: all(script("length", key) == 1 for key in "abc"), "all groups to know the name")
        self.assertIn("Unknown Redis command", script("strlen", "a"))
        self.assertIn("unknown command", reply(other, "FLUSHALL"))
        cluster[1].kill()
        cluster[1].start("--renamed-commands", "none")
        wait_until(lambda: reply(other, "STRLEN", "a") == 1, "the old name to be back")
