"""What operators do to a redis-server. The class InRedis does the same to the real one."""

import contextlib
import os
import shutil
import signal
import socket

import redis

from harness import BINARY, PATIENCE_S, Authority, files_below, long_test, new_key_file, wait_until
from importing import contents, fill, raw, run
from standing_in import StandInTest


class HabitTest(StandInTest):
    def become(self, program):
        """Later starts run this program on the same files."""
        self.link = shutil.which(program)

    def stop(self, server):
        server.terminate()
        self.assertEqual(server.wait(PATIENCE_S), 0, self.log.read_text())

    def raw_client(self, **options):
        return raw(self.client(single_connection_client=True, **options))

    def logs_in(self, password, user=None):
        with contextlib.suppress(redis.ResponseError, redis.AuthenticationError):
            return self.client(username=user, password=password).ping()
        return False

    def in_redis(self, dump):
        """A client of a Redis that has loaded a copy of the file."""
        shutil.copy(dump, self.folder / "export.rdb")
        return self.open_export().client

    def wait_for_dumps(self, count):
        wait_until(lambda: (info := self.client().info("persistence"))["rdb_saves"] >= count and not info["rdb_bgsave_in_progress"], "the dump")


class Habits:
    def test_a_dump_that_is_copied_after_bgsave_has_all_data(self):
        self.start()
        fill(self.raw_client())
        self.client().bgsave()
        self.wait_for_dumps(1)
        settings, info = self.client().config_get("dir", "dbfilename"), self.client().info("persistence")
        self.assertEqual((info["rdb_last_bgsave_status"], info["rdb_changes_since_last_save"]), ("ok", 0))
        self.assertEqual(contents(self.in_redis(f"{settings['dir']}/{settings['dbfilename']}")), contents(self.raw_client()))

    def test_a_dump_is_written_at_a_save_point(self):
        self.start("--save", "1 2")
        run(self.client(), "SET a 1", "SET b 2")
        self.wait_for_dumps(1)
        self.assertEqual(run(self.in_redis(self.dir / "dump.rdb"), "MGET a b"), [[b"1", b"2"]])

    def test_the_dump_is_there_when_shutdown_returns(self):
        self.start()
        blocked = self.client().connection_pool.get_connection("BLPOP")
        blocked.send_command("BLPOP", "jobs", 0)
        self.client().set("last", 1)
        self.client().shutdown()
        self.assertEqual(run(self.in_redis(self.dir / "dump.rdb"), "GET last"), [b"1"])

    def test_a_dump_is_put_back(self):
        server = self.start()
        run(self.client(), "SET balance 100", "SAVE")
        shutil.copy(self.dir / "dump.rdb", self.folder / "backup")
        run(self.client(), "FLUSHALL", "SET mistake 1")
        self.client().connection_pool.get_connection("BLPOP").send_command("BLPOP", "jobs", 0)
        self.stop(server)
        shutil.copy(self.folder / "backup", self.dir / "dump.rdb")
        self.start()
        self.assertEqual(self.client().mget("balance", "mistake"), [b"100", None])

    def test_a_dump_is_put_back_without_save_points(self):
        server = self.start()
        run(self.client(), "SET balance 100", "SAVE", ("CONFIG", "SET", "save", ""))
        self.stop(server)
        shutil.copy(self.saved(self.redis()), self.dir)
        self.start()
        self.assertEqual(self.client().dbsize(), 0)

    def test_redis_and_this_server_take_turns_on_the_same_files(self):
        own = self.link
        for name, flags in (("dump", []), ("commands", ["--appendonly", "yes", "--save", ""])):
            self.dir = self.folder / name
            self.dir.mkdir()
            for turn in range(1, 6):
                self.become(own if turn % 2 == 0 else self.program)
                server = self.start(*flags)
                self.assertEqual(self.client().rpush("turns", turn), turn)
                self.stop(server)

    def test_a_password_is_rotated(self):
        (self.dir / "redis.conf").write_text("requirepass first\n")
        server = self.start("redis.conf")
        for password, keeps in (("lost", False), ('a "b', True), ("third", True)):
            before = next(one for one in ("first", 'a "b') if self.logs_in(one))
            client = self.client(password=before, single_connection_client=True)
            client.config_set("requirepass", password)
            self.assertEqual((self.logs_in(before), self.logs_in(password), client.ping()), (False, True, True))
            if keeps:
                client.config_rewrite()
            self.kill(server)
            server = self.start("redis.conf")
            self.assertEqual((self.logs_in(before), self.logs_in(password)), (not keeps, keeps))

    def test_a_rewritten_file_starts_this_server_and_redis(self):
        (self.dir / "redis.conf").write_bytes(b"# the shop\nmaxmemory 100mb\nrequirepass secret\ntimeout 5\ntimeout 600")
        server = self.start("redis.conf")
        wanted = {"maxmemory": str(100 << 20), "maxmemory-policy": "allkeys-lru", "timeout": "700", "save": "900 1"}
        run(self.client(password="secret"), "CONFIG SET maxmemory-policy allkeys-lru timeout 700", ("CONFIG", "SET", "save", "900 1"),
            "ACL SETUSER ann on >hers ~a:* +ping (~b:* +get)", "ACL SETUSER bob on >his +ping", "CONFIG REWRITE")
        lines = (self.dir / "redis.conf").read_text().splitlines(keepends=True)
        self.assertEqual(lines[0], "# the shop\n")
        (self.dir / "redis.conf").write_text("".join(line for line in lines if not line.startswith("user bob")))
        for program in (self.link, self.program):
            self.kill(server)
            self.become(program)
            server = self.start("redis.conf")
            self.assertEqual(self.client(password="secret").config_get(*wanted), wanted)
            self.assertEqual([self.logs_in(None), self.logs_in("hers", "ann"), self.logs_in("his", "bob")], [False, True, False])
            self.assertIsNone(self.client(username="ann", password="hers").get("b:1"))

    def test_saved_users_keep_the_password_in_redis(self):
        (self.dir / "users.acl").touch()
        server = self.start("--aclfile", "users.acl")
        run(self.client(single_connection_client=True), "ACL SETUSER ann on >hers +ping", "CONFIG SET requirepass secret", "ACL SAVE")
        for program in (self.link, self.program):
            self.kill(server)
            self.become(program)
            server = self.start("--aclfile", "users.acl")
            self.assertEqual([self.logs_in(None), self.logs_in("secret"), self.logs_in("hers", "ann")], [False, True, True])

    def test_without_a_file_there_is_nothing_to_save_settings_into(self):
        self.start("--user", "default", "on", "nopass", "+@all")
        self.assertRaisesRegex(redis.ResponseError, "without a config file", self.client().config_rewrite)
        for command in (self.client().acl_save, self.client().acl_load):
            self.assertRaisesRegex(redis.ResponseError, "not configured to use an ACL file", command)

    def test_a_pause_ends_with_a_restart(self):
        server = self.start()
        run(self.client(), "SET n 1", "CLIENT PAUSE 3600000 WRITE", "SAVE")
        self.stop(server)
        self.start()
        self.assertEqual(self.client().incr("n"), 2)

    def test_the_first_request_waits_for_the_settings(self):
        self.launch("--notify-keyspace-events", "Ex")
        first = self.enterContext(wait_until(lambda: socket.create_connection(("127.0.0.1", self.port), PATIENCE_S), "the port", step_s=0.001))
        first.sendall(b"CONFIG GET notify-keyspace-events\r\n")
        self.assertIn(b"\r\nxE\r\n", first.recv(100))


class OfTheStandIn(Habits, HabitTest):
    pass


class InRedis(Habits, HabitTest):
    def setUp(self):
        super().setUp()
        self.become(self.program)


class NoLoss(HabitTest):
    """Where Redis' effect would lose acknowledged writes or show secrets."""

    def start_with_newer_write(self, *flags):
        server = self.start(*flags)
        run(self.client(), "SET n 1", "SAVE", "INCR n")
        self.kill(server)

    def test_a_kill_loses_nothing_even_if_the_folder_is_then_copied(self):
        self.start_with_newer_write()
        self.dir = shutil.copytree(self.dir, self.folder / "copy", copy_function=shutil.copy)
        os.utime(self.dir / "dump.rdb", (1, 1))
        self.start()
        self.assertEqual(self.client().get("n"), b"2")

    def test_a_file_is_not_loaded_over_writes_that_no_dump_has(self):
        self.start_with_newer_write()
        os.utime(self.dir / "dump.rdb", (1, 1))
        self.assert_refused(65, "writes that no dump has")
        shutil.copy(self.saved(self.redis()), self.dir)
        self.assert_refused(65, "writes that no dump has")
        (self.dir / "dump.rdb.coterie.loaded").unlink()
        self.start()
        self.assertEqual(self.client().get("n"), b"2")

    def test_another_dbfilename_does_not_load_old_commands(self):
        self.start_with_newer_write("--appendonly", "yes")
        self.assert_refused(65, "lacks the newest writes", "--appendonly", "yes", "--dbfilename", "other.rdb")

    def test_a_removed_dump_is_noticed(self):
        self.stop(self.start())
        (self.dir / "dump.rdb").unlink()
        self.assert_refused(65, "was removed")

    def test_the_files_of_redis_are_kept_once(self):
        old = self.redis("--appendonly", "yes", "--appendfsync", "always")
        old.client.set("n", 1)
        self.saved(old)
        shutil.copytree(old.directory, self.dir, dirs_exist_ok=True)
        files = {path.relative_to(self.dir): content for path, content in files_below(self.dir).items()}
        self.start("--appendonly", "yes")
        run(self.client(), "INCR n", "SAVE", "INCR n", "SAVE")
        kept = self.dir / "dump.rdb.coterie.original"
        self.assertEqual({path.relative_to(kept): content for path, content in files_below(kept).items()}, files)
        self.assertEqual(len(os.listdir(self.dir / "appendonlydir")), 2)

    def test_a_dump_that_fails_is_an_error_and_stops_no_write(self):
        self.start()
        (self.dir / "dump.rdb/in the way").mkdir(parents=True)
        self.assertRaisesRegex(redis.ResponseError, "dump.rdb: Is a directory", self.client().save)
        self.assertEqual((self.client().info()["rdb_last_bgsave_status"], self.client().incr("n")), ("err", 1))
        self.assertEqual(list(self.dir.glob("*draft*")), [])

    def test_an_encrypted_node_writes_no_dump(self):
        new_key_file(self.folder / "key")
        server = self.start("--encryption-key-file", self.folder / "key")
        self.client().set("key", "a secret")
        for command in (self.client().save, self.client().bgsave):
            self.assertRaisesRegex(redis.ResponseError, "would be plaintext", command)
        self.stop(server)
        self.assertEqual([path for path, content in files_below(self.dir).items() if b"a secret" in content], [])

    def test_an_erasure_renews_the_dump(self):
        self.start()
        run(self.client(), "SET name Eve-7", "SAVE", "DEL name", "COTERIE ERASE")
        wait_until(lambda: b"Eve-7" not in (self.dir / "dump.rdb").read_bytes(), "a dump without the name")

    def test_a_dump_has_the_values_that_are_on_disk(self):
        self.start("--tiering", "yes", "--tiering-cache", "1mb")
        values = {f"key{i}".encode(): os.urandom(20_000) for i in range(400)}
        self.client().mset(values)
        self.client().bgrewriteaof()
        wait_until(lambda: self.client().info()["tiering_stored_values"] > 0, "values on disk")
        self.client().save()
        self.assertEqual(self.in_redis(self.dir / "dump.rdb").mget(values), list(values.values()))

    def test_told_to_follow_it_serves_no_data(self):
        (self.dir / "redis.conf").touch()
        server = self.start("redis.conf")
        client, queued = self.client(), self.raw_client()
        run(queued, "MULTI", "INCR n")
        self.assertRaisesRegex(redis.ResponseError, "second primary", client.slaveof, "127.0.0.1", self.other_port)
        self.assertRaises(redis.ReadOnlyError, client.incr, "n")
        self.assertRaisesRegex(redis.ResponseError, "told to follow", client.get, "n")
        self.assertRaisesRegex(redis.ResponseError, "told to follow", queued.execute_command, "EXEC")
        self.assertEqual(client.execute_command("ROLE")[:3], [b"slave", b"127.0.0.1", self.other_port])
        client.slaveof()
        self.assertEqual(client.incr("n"), 1)
        self.assertRaises(redis.ResponseError, client.slaveof, "127.0.0.1", self.other_port)
        client.config_rewrite()
        self.kill(server)
        self.assert_refused(78, "replicaof", "redis.conf")


class Loading(HabitTest):
    @long_test
    def test_the_ports_answer_and_systemd_is_asked_for_time(self):
        old = self.redis("--enable-debug-command", "yes", "--rdbcompression", "no")
        run(old.client, "DEBUG POPULATE 30000 key 100")
        shutil.copy(self.saved(old), self.dir)
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(str(self.folder / "notify"))
        systemd.settimeout(PATIENCE_S)
        self.environment["NOTIFY_SOCKET"] = systemd.getsockname()
        authority = Authority(self.folder)
        identity = authority.issue("node")
        server = self.launch("--supervised", "systemd", "--tls-port", self.other_port, *identity.flags(), "--tls-ca-cert-file", authority.certificate)
        self.assertIn(b"EXTEND_TIMEOUT_USEC=", systemd.recv(100))
        # The load stands still while its private node does.
        with open(f"/proc/{server.pid}/task/{server.pid}/children") as children:
            loader = int(children.read().split()[0])
        os.kill(loader, signal.SIGSTOP)
        clients = self.client(), self.client(self.other_port, **authority.redis_options(identity))
        try:
            for client in clients:
                self.assertEqual(client.info()["loading"], 1)
                self.assertRaises(redis.BusyLoadingError, client.ping)
        finally:
            os.kill(loader, signal.SIGCONT)
        self.assertEqual([wait_until(client.dbsize, "the data") for client in clients], [30000, 30000])


class AsANode(HabitTest):
    def test_the_written_settings_start_a_node_on_the_same_data(self):
        (self.dir / "redis.conf").write_text(f"bind 127.0.0.1\nport {self.port}\ndir '{self.dir}'\nmaxmemory 200mb\nhz 20\nsave 900 1\nunixsocket socket\n"
                                             "requirepass 007\nuser ann on >hers ~* +@all\n")
        server = self.start("redis.conf")
        self.client(password="007").set("n", 1)
        self.stop(server)
        settings = self.folder / "coterie.toml"
        self.assertIn("writes no dump", self.coterie("stand-in", self.dir / "redis.conf", "--write-config", settings))
        self.assertIn("File exists", self.coterie("stand-in", self.dir / "redis.conf", "--write-config", settings, code=74))
        self.assertEqual([path.stat().st_mode & 0o777 for path in self.folder.glob("coterie.toml*")], [0o600, 0o600])
        node = self.spawn(BINARY, "serve", "--config", settings, log=self.log)
        self.assertEqual(wait_until(lambda: self.client(username="ann", password="hers").incr("n"), "the node"), 2)
        self.assertEqual((self.client(password="007").config_get("maxmemory"), (self.dir / "socket").is_socket()), ({"maxmemory": str(200 << 20)}, True))
        self.stop(node)

        settings.write_text("".join(line for line in settings.read_text().splitlines(keepends=True) if "maxmemory" not in line))
        node = self.spawn(BINARY, "serve", "--config", settings, log=self.log)
        wait_until(lambda: "no longer started with maxmemory" in self.log.read_text(), "the warning")
        self.stop(node)
        shutil.copy(self.saved(self.redis()), self.dir)
        self.assert_refused(65, "writes that no dump has", "redis.conf")
