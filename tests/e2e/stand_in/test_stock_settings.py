"""What packages, images and newer servers bring: docs/operate/stand-in-packages.md. tests/engines/test_stock_files.py has the files of real servers."""

import hashlib
import subprocess

import redis

from harness import BINARY, coterie
from harness.settings import ROOT
from importing import contents, fill
from stand_in.stock import STAND_IN, StockTest, reply


def encoded(*lines):
    return b"".join(redis.Connection().pack_commands([line.split() for line in lines]))


class Directives(StockTest):
    def test_the_files_are_bytes(self):
        password = "sécret".encode("latin1")
        conf = "# 绑定的主机地址\n".encode("gbk") + "# パスワード表\r\n".encode("shift_jis") + b"requirepass " + password + b"\r\n"
        answers = self.on_both(conf, lambda server: [reply(self.connect(server), "AUTH", one) == b"OK" for one in (password, "sécret")])
        self.assertEqual(answers, [True, False])
        where = self.new_folder()
        (where / "users.acl").write_bytes(b"\xef\xbb\xbfuser ann on >" + password + b" ~caf\xe9:* +@all\r\n")
        for mark, encoding in ("\ufeff", "utf-8"), ("", "utf-16"):
            (where / "redis.conf").write_text(f"{mark}timeout 700\r\n{mark}aclfile users.acl\r\n", encoding)
            server = self.start(STAND_IN, where, "redis.conf")
            client = self.connect(server, username="ann", password=password)
            self.assertEqual([reply(client, *words) for words in (("SET", b"caf\xe9:1", 1), ("ACL", "SAVE"), ("ACL", "LOAD"))], [b"OK"] * 3)
            self.stop(server)

    def test_acl_pubsub_default_holds_for_the_configured_users(self):
        users = "user plain on nopass +@all\nuser again ~a reset on nopass +@all\nuser second on nopass (+publish)\nuser shut on nopass resetchannels +@all\n"
        (self.folder / "users.acl").write_text(users)

        def ask(server):
            reply(self.connect(server), "ACL", "LOAD")
            return [reply(self.connect(server, username=name, password="any"), "PUBLISH", "news", 1) == 0 for name in ("plain", "again", "second", "shut")]

        for lines in users, f"aclfile {self.folder}/users.acl\n":
            self.assertEqual(self.on_both(f"acl-pubsub-default allchannels\n{lines}".encode(), ask), [True, True, True, False])
        self.assertEqual(self.on_both(users.encode(), ask), [False] * 4)

    def test_saving_at_shutdown_keeps_the_data(self):
        where, flags = self.new_folder(), ("--save", "", "--shutdown-on-sigterm", "save", "now")
        for count in 1, 2:
            server = self.start(STAND_IN, where, *flags)
            self.assertEqual(self.connect(server).incr("n"), count)
            self.stop(server)

    def test_a_torn_end_is_loaded_only_if_redis_loads_it(self):
        for program in (self.program,), STAND_IN:
            where = self.new_folder()
            (where / "appendonly.aof").write_bytes(encoded("SET a 1", "SET b 2")[:-3])
            self.refusal(program, where, "--appendonly", "yes", "--aof-load-truncated", "no")
            self.assertEqual(self.connect(self.start(program, where, "--appendonly", "yes")).keys(), [b"a"])

    def test_the_modules_of_the_packages_are_accepted_and_their_arguments_count(self):
        modules = [word for name in ("rejson", "redisbloom", "redistimeseries", "redisgears") for word in ("--loadmodule", f"/usr/lib/redis/{name}.so")]
        server = self.start(STAND_IN, self.new_folder(), *modules, "--loadmodule", "redisearch.so", "MAXSEARCHRESULTS", 10000, "DEFAULT_DIALECT", 2,
                            "--hide-user-data-from-log", "yes", "--rdbcompression", "lz4", "--forkless-policy", "prefer-forkless",
                            "--hash-min-template-entries", 4, "--bf-error-rate", "0.010000", "--locale-collate", "C")
        self.assertEqual(reply(self.connect(server), "CONFIG", "GET", "search-default-dialect")[1], b"2")
        for lack in "has no time series", "the log can name keys":
            self.assertIn(lack, server.said())

    def test_a_directive_that_would_change_results_is_refused(self):
        for line in ("bf-error-rate 0.00001", "loadmodule redisbloom.so INITIAL_SIZE 400", "bf.bloom-capacity 5", "search-min-stem-len 2",
                     "locale-collate de_DE.UTF-8", "preload-file rdb:/old.rdb", "lua-enable-insecure-api yes", "tls-groups X25519", "role readers +@read"):
            self.assertIn("is refused", self.refusal(STAND_IN, self.new_folder(), *f"--{line}".split()))

    def test_valkeys_rules_for_databases(self):
        digest = hashlib.sha256(b"pw").hexdigest()
        client = self.connect(self.start(STAND_IN, self.new_folder(), *f"--user ann on #{digest} ~a alldbs +get (~b alldbs +set)".split()))
        self.assertEqual(reply(client, "ACL", "SETUSER", "ann", "(alldbs ~c +del)", "ALLDBS", "-@pathhash", "-acl|setrole", "-sexpire"), b"OK")
        self.assertEqual([reply(client, "ACL", "DRYRUN", "ann", *line.split()) for line in ("GET a", "SET b 1", "DEL c")], [b"OK"] * 3)
        for rule in "db=1,2", "resetdbs", "role=readers":
            self.assertIn("not supported", self.refusal(STAND_IN, self.new_folder(), "--user", "ann", "on", rule))

    def test_an_application_finds_the_primary_but_cannot_replace_it(self):
        server = self.start(STAND_IN, self.new_folder(), *"--user shop on >pw ~shop:* &shop:* &+switch-master +@all -@dangerous -@admin".split())
        shop = self.connect(server, username="shop", password="pw")
        self.assertIn("no permissions", reply(shop, "SENTINEL", "FAILOVER", "mymaster"))
        sentinel = redis.Sentinel([("127.0.0.1", server.port)], sentinel_kwargs={"username": "shop", "password": "pw"}, username="shop", password="pw")
        self.assertEqual(sentinel.master_for("mymaster").incr("shop:orders"), 1)


class Variables(StockTest):
    def setUp(self):
        super().setUp()
        (self.folder / "valkey-server").symlink_to(BINARY)
        self.entry = "env", "SKIP_DROP_PRIVS=1", "sh", ROOT / "dist/stand-in-entrypoint", self.folder / "valkey-server"

    def test_each_way_to_give_a_password_holds(self):
        (self.folder / "password").write_text("s*cret\n")
        for variables in ({"VALKEY_EXTRA_FLAGS": "--requirepass s*cret"}, {"REDIS_EXTRA_FLAGS": '--save ""\n--requirepass s*cret'},
                          {"REDIS_ARGS": "--requirepass s*cret", "REDIS_PASSWORD": "other"}, {"REDIS_PASSWORD": "s*cret"}, {"VALKEY_PASSWORD": "s*cret"},
                          {"REDIS_PASSWORD_FILE": str(self.folder / "password")}):
            server = self.start(self.entry, self.new_folder(), variables=variables)
            self.assertRaises(redis.AuthenticationError, self.connect(server).set, "a", 1)
            self.assertEqual(self.connect(server, password="s*cret").incr("a"), 1)
            self.stop(server)

    def test_they_mean_nothing_outside_the_image(self):
        self.assertEqual(self.connect(self.start(STAND_IN, self.new_folder(), variables={"REDIS_PASSWORD": "secret"})).incr("a"), 1)

    def test_what_cannot_be_obeyed_is_refused_by_its_name(self):
        (self.folder / "empty").touch()
        for name, value in {"REDIS_REPLICATION_MODE": "slave", "VALKEY_NODES": "a b c", "REDIS_PASSWORD_FILE": "/absent", "REDIS_TLS_ENABLED": "on",
                            "VALKEY_PASSWORD_FILE": str(self.folder / "empty"), "REDISBLOOM_ARGS": "ERROR_RATE 0.001", "REDIS_ARGS": "requirepass x",
                            "REDIS_DISABLE_COMMANDS": "FLUSHAL"}.items():
            self.assertIn(name, self.refusal(self.entry, self.new_folder(), variables={name: value}))


class NewerFiles(StockTest):
    """The files of Valkey 9.2 and Redis 8.12 are made from those of Debian's Redis."""

    def setUp(self):
        super().setUp()
        self.old = self.redis("--rdbchecksum", "no")
        fill(self.old.client)
        self.items = self.saved(self.old).read_bytes()[9:-9]

    def folder_with(self, name, content):
        where = self.new_folder()
        (where / name).write_bytes(content)
        return where

    def file(self, header, more=b""):
        return header + self.items + more + b"\xff" + bytes(8)

    def assert_loaded(self, where, *flags):
        self.assertEqual(contents(self.connect(self.start(STAND_IN, where, *flags))), contents(self.old.client))

    def test_a_newer_version_loads_until_an_unknown_type_occurs(self):
        for header in b"VALKEY081", b"REDIS0017":
            self.assert_loaded(self.folder_with("dump.rdb", self.file(header)))
            self.assertIn("type or opcode 60", self.refusal(STAND_IN, self.folder_with("dump.rdb", self.file(header, b"\x3c\x01k\x01v"))))

    def test_the_new_types_are_named_and_can_be_left_out(self):
        time = bytes(8)
        for header, more, names in (
                (b"VALKEY081", b"\x17\x01p\x01\x02/a\x01\x01f\x01v", ["path hashes"]),
                (b"REDIS0017", b"\x21\x01b\x08\x02xy\x22\x01s" + time + b"\x02xy\x23\x01t" + time + b"\x01\x00\x01m", ["Roaring bitmaps", "members expire"])):
            where, node = self.folder_with("dump.rdb", self.file(header, more + b"\x00\x04last\x01v")), self.cluster(1)[1]
            said = self.refusal(STAND_IN, where)
            self.assertEqual([name for name in names if name in said], names, said)
            coterie("import", "--from", where / "dump.rdb", "--url", f"redis://127.0.0.1:{node.resp_port}", "--accept-loss")
            self.assertEqual(node.client(db=15, decode_responses=False).mget("elsewhere", "last"), [b"15", b"v"])

    def test_compressed_files(self):
        for codec, program in (1, "lz4"), (2, "zstd"):
            packed = b"VCS\1%c\0\1" % codec + subprocess.run([program], input=self.file(b"VALKEY081"), capture_output=True, check=True).stdout
            self.assert_loaded(self.folder_with("dump.rdb", packed))
            self.assertIn("is truncated", self.refusal(STAND_IN, self.folder_with("dump.rdb", packed[:-9])))
            self.assertIn("is damaged", self.refusal(STAND_IN, self.folder_with("dump.rdb", packed[:-2] + bytes([packed[-2] ^ 1]) + packed[-1:])))
            self.old.client.set("later", codec)
            where = self.new_folder()
            (where / "appendonlydir").mkdir()
            for name, content in {"1.base.rdb": packed, "1.incr.aof": b"#HDR:v1;len:31;\r\n" + encoded(f"SET later {codec}"),
                                  "manifest": b"file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n"}.items():
                (where / f"appendonlydir/appendonly.aof.{name}").write_bytes(content)
            self.assert_loaded(where, "--appendonly", "yes")
            self.old.client.delete("later")

    def test_changes_of_search_indexes_are_skipped_unless_they_delete_documents(self):
        lines = ["HSET doc:1 t a", "_FT._CREATEIFNX new ON HASH SCHEMA t TEXT", "FT._ALTERIFNX old SCHEMA ADD u TAG", "FT._ALIASADDIFNX now old",
                 "FT.DROPINDEX old", "_FT._DROPINDEXIFX new DD _FORCEKEEPDOCS", "HSET doc:2 t b"]
        server = self.start(STAND_IN, self.folder_with("appendonly.aof", encoded(*lines)), "--appendonly", "yes")
        self.assertEqual(self.connect(server).dbsize(), 2)
        self.assertIn("create them again", server.said())
        self.assertIn("FT._DROPIFX", self.refusal(STAND_IN, self.folder_with("appendonly.aof", encoded(*lines, "FT._DROPIFX old")), "--appendonly", "yes"))
