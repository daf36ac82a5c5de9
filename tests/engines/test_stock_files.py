"""Each real server writes its own configuration, users and data. That server and the stand-in then start from copies, and are compared."""

import os
import pathlib
import re
import unittest

from importing import FAR_MS, LIBRARY, contents, fill, run
from stand_in.stock import STAND_IN, StockTest, reply

SETTINGS = {"maxmemory": "209715200", "maxmemory-policy": "volatile-lfu", "maxmemory-samples": "7", "notify-keyspace-events": "Elg", "timeout": "700",
            "slowlog-log-slower-than": "2500", "slowlog-max-len": "77", "lua-time-limit": "3000", "stream-node-max-entries": "50", "acllog-max-len": "9",
            "hash-max-listpack-entries": "64", "latency-tracking-info-percentiles": "50 95", "acl-pubsub-default": "allchannels"}
TUNING = {"save": "900 1 60 1000", "appendfsync": "always", "client-output-buffer-limit": "pubsub 64mb 16mb 90", "oom-score-adj-values": "0 100 500",
          "repl-backlog-size": "4mb", "loglevel": "verbose", "shutdown-on-sigint": "save now", "masterauth": "a \"b\" \xe9"}
USERS = ["shop on >shop-pw ~shop:* %R~prices:* resetchannels &shop:* +@all -@dangerous +info -script|flush",
         "reader on >reader-pw >older-pw ~* +@read +@connection -keys (~cache:* resetchannels +set +publish &cache)",
         "former off >former-pw ~* +@all", "narrow on >narrow-pw +select|0 +config|get +ping", "default resetpass >admin-pw"]
LOGINS = [(name, f"{name}-pw") for name in ("shop", "reader", "former", "narrow", "nobody")] + [("reader", "older-pw"), ("default", "shop-pw")]
REQUESTS = ["GET shop:1", "SET shop:1 v", "GET prices:1", "SET prices:1 v", "SET cache:1 v", "KEYS *", "INFO", "FLUSHDB", "SCRIPT FLUSH", "SCRIPT EXISTS a",
            "PUBLISH shop:news m", "PUBLISH cache m", "PUBLISH other m", "SELECT 0", "SELECT 1", "CONFIG GET a", "CONFIG SET a b", "HGETALL h",
            "XADD shop:s * a b"]


class StockFiles:
    later_commands = ()

    def written_by_the_server(self, conf, saves):
        where = self.new_folder()
        (where / "redis.conf").write_text(conf)
        (where / "users.acl").touch()
        server = self.start((self.program,), where, "redis.conf")
        client = self.connect(server)
        fill(client)
        run(client, ("FUNCTION", "LOAD", LIBRARY), *self.later_commands, *(("CONFIG", "SET", *pair) for pair in {**SETTINGS, **TUNING}.items()))
        if "appendonly yes" in conf:
            server.client = client
            self.rewrite(server)
        run(client, "INCR number", "MULTI", "LPOP short", "SPOP few", "EXEC", "EXPIRE plain 100000", *(f"ACL SETUSER {user}" for user in USERS), *saves)
        self.stop(server)
        return where

    def observed(self, server):
        admin = self.connect(server, password="admin-pw")
        names = [name.decode() for name in reply(admin, "ACL", "USERS")]
        return {"open": isinstance(reply(self.connect(server), "DBSIZE"), int),
                "users": sorted(names),
                "logins": [reply(self.connect(server), "AUTH", *login) == b"OK" for login in LOGINS],
                "allowed": {(name, line) for name in names for line in REQUESTS if reply(admin, "ACL", "DRYRUN", name, *line.split()) == b"OK"},
                "settings": {name: reply(admin, "CONFIG", "GET", name)[1] for name in SETTINGS},
                "function": reply(admin, "FCALL", "answer", 0),
                "renamed": ["unknown command" in str(reply(admin, name, "0")) for name in ("FLUSHALL", "MONITOR", "TYPE", "kind")],
                "deadlines": [reply(admin, "PEXPIRETIME", key) for key in ("plain", "expiring")],
                "fields": self.later_commands and reply(admin, "HPEXPIRETIME", "small", "FIELDS", 1, "f"),
                "data": self.data_of(admin)}

    def data_of(self, client):
        ask = client.execute_command
        client.execute_command = lambda name, *words: ask("kind" if name == "TYPE" else name, *words)
        return contents(client)

    def compare(self, conf, *saves):
        conf += 'rename-command FLUSHALL ""\nrename-command MONITOR ""\nrename-command TYPE kind\n'
        where = self.written_by_the_server(conf, saves)
        theirs, ours = (self.observed(self.start(program, self.new_folder(where), "redis.conf")) for program in ((self.program,), STAND_IN))
        self.assertEqual((theirs["open"], theirs["function"], theirs["renamed"]), (False, 42, [True, True, True, False]))
        self.assertGreater(min(len(theirs["data"]), len(theirs["allowed"])), 15)
        for name, value in theirs.items():
            self.assertEqual(ours[name], value, name)

    def test_users_in_the_configuration_and_a_dump(self):
        self.compare("", "CONFIG REWRITE", "SAVE")

    def test_an_acl_file_and_append_only_files(self):
        self.compare("aclfile users.acl\nappendonly yes\naof-timestamp-enabled yes\n", "CONFIG REWRITE", "ACL SAVE")

    def test_append_only_files_of_commands_alone(self):
        self.compare("appendonly yes\naof-use-rdb-preamble no\n", "CONFIG REWRITE")

    def test_every_directive_with_its_default(self):
        where = self.new_folder()
        words = reply(self.connect(self.start((self.program,), self.new_folder())), "CONFIG", "GET", "*")
        (where / "all.conf").write_bytes(b"".join(b'%s "%s"\n' % pair for pair in zip(words[::2], words[1::2]) if pair[0] not in (b"replicaof", b"slaveof")))
        self.assertEqual(self.connect(self.start(STAND_IN, where, "all.conf")).incr("n"), 1)

    def test_a_rule_may_name_each_of_its_commands_and_categories(self):
        theirs, ours = (self.connect(self.start(program, self.new_folder())) for program in ((self.program,), STAND_IN))
        names = reply(theirs, "COMMAND", "LIST") + [b"@" + name for name in reply(theirs, "ACL", "CAT")]
        self.assertEqual([name for name in names if reply(ours, "ACL", "SETUSER", "ann", "reset", b"-" + name) != b"OK"], [])


class OfDebiansRedis(StockFiles, StockTest):
    pass


@unittest.skipUnless("COTERIE_REDIS_8" in os.environ, "needs Redis 8")
class OfRedis8(StockFiles, StockTest):
    program = os.environ.get("COTERIE_REDIS_8")
    later_commands = (f"HPEXPIREAT small {FAR_MS} FIELDS 1 f",)

    def test_the_configuration_that_it_ships(self):
        shipped = (pathlib.Path(self.program).parents[1] / "etc/redis.conf").read_text()
        self.compare(re.sub("(?m)^(dir|pidfile|logfile) .*", "", shipped), "CONFIG REWRITE", "SAVE")


@unittest.skipUnless("COTERIE_VALKEY" in os.environ, "needs Valkey")
class OfValkey(StockFiles, StockTest):
    program = os.environ.get("COTERIE_VALKEY")
    later_commands = OfRedis8.later_commands
