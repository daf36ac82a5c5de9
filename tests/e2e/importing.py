"""For the tests of docs/operate/migration.md: data of all types, a comparison that uses nothing of Coterie's own, and `coterie import` as a process."""

import contextlib
import json
import pathlib
import signal
import subprocess

import redis

from harness import BINARY, PATIENCE_S, ClusterTest, RedisServer, as_dict, run_program, wait_until

FAR_MS = 4_000_000_000_000
APPEND_ONLY = ["--appendonly", "yes", "--appendfsync", "always"]
LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"


def raw(client):
    """A client that returns replies as they come."""
    client.response_callbacks.clear()
    return client


def run(client, *commands):
    return [client.execute_command(*(command.split() if isinstance(command, str) else command)) for command in commands]


def fill(client):
    """Each type in each of its encodings. Works from Redis 6.2 on."""
    many = range(600)
    run(client, "SET plain text", "SET number 12345", ("SET", b"\x00\xff\r\n", "ab" * 500), f"SET expiring v PXAT {FAR_MS}", "PFADD visitors a b c",
        "RPUSH short 1 two -70000", ("RPUSH", "long", *(f"element {i}" for i in many)), "SADD integers 1 2 70000", "SADD few a b",
        ("SADD", "many", *(f"m{i}" for i in many)), "ZADD ranks 1.5 a -inf b", ("ZADD", "board", *(w for i in many for w in (i / 7, f"m{i}"))),
        "HSET small f 1", ("HSET", "wide", *(w for i in many for w in (f"f{i}", i))), "XGROUP CREATE empty g $ MKSTREAM",
        *(f"XADD events {i}-1 n {i}" for i in range(1, 6)), "XGROUP CREATE events g 0", "XREADGROUP GROUP g ann COUNT 3 STREAMS events >",
        "XDEL events 2-1", "SELECT 15", "SET elsewhere 15", "SELECT 0")


def contents(client, databases=(0, 15)):
    """All keys with their values and whether they expire."""

    def stream(key):
        groups = [as_dict(one) for one in client.execute_command("XINFO", "GROUPS", key)]
        pending = [[entry[:2] for entry in client.execute_command("XPENDING", key, group[b"name"], "-", "+", 10_000)] for group in groups]
        return client.execute_command("XRANGE", key, "-", "+"), [(group[b"name"], group[b"last-delivered-id"]) for group in groups], pending

    def pairs(words, convert=bytes):
        return {name: convert(value) for name, value in zip(words[::2], words[1::2])}

    ask = client.execute_command
    readers = {b"string": lambda key: ask("GET", key), b"list": lambda key: ask("LRANGE", key, 0, -1), b"set": lambda key: set(ask("SMEMBERS", key)),
               b"hash": lambda key: pairs(ask("HGETALL", key)), b"zset": lambda key: pairs(ask("ZRANGE", key, 0, -1, "WITHSCORES"), float),
               b"stream": stream}
    found = {}
    for database in reversed(databases):
        ask("SELECT", database)
        for key in ask("KEYS", "*"):
            found[database, key] = readers[ask("TYPE", key)](key), ask("PTTL", key) >= 0
    return found


class Importer:
    """`coterie import --json`. Standard error goes to a file."""

    def __init__(self, test, source, node, *flags, started_by=()):
        self.test = test
        test.stop_writers()
        self.log = test.folder / f"import-{len(list(test.folder.glob('import-*')))}.log"
        with open(self.log, "wb") as log:
            self.process = test.spawn(*started_by, BINARY, "import", "--from", source, "--url", f"redis://127.0.0.1:{node.resp_port}", "--json",
                                      "--spool", test.folder, *flags, stdout=subprocess.PIPE, stderr=log)

    def said(self):
        return self.log.read_text(errors="replace")

    def wait_following(self, times=1):
        wait_until(lambda: self.said().count("and following") >= times or self.process.poll() is not None, "the import to follow")
        assert self.process.poll() is None, self.said()
        return self

    def result(self):
        """The exit code and the report."""
        printed = self.process.communicate(timeout=4 * PATIENCE_S)[0]
        assert printed, self.said()
        return self.process.returncode, json.loads(printed)

    def switch(self):
        self.test.stop_writers()
        self.process.send_signal(signal.SIGINT)
        return self.result()

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


class ImportTest(ClusterTest):
    program = "redis-server"
    source_clients = ()

    def redis(self, *flags, **options):
        """A server with the attributes `url` and `client`."""
        server = RedisServer("--repl-diskless-sync-delay", "0", *map(str, flags), program=self.program)
        self.addCleanup(server.close)
        server.url = f"redis://127.0.0.1:{server.port}"
        wait_until(redis.Redis(port=server.port, **options).ping, "redis-server to answer")
        server.client = raw(self.enterContext(redis.Redis(port=server.port, single_connection_client=True, **options)))
        self.source_clients += (server.client,)
        return server

    def stop_writers(self):
        """An import waits for a client whose last command is a write."""
        for client in self.source_clients:
            with contextlib.suppress(redis.RedisError):
                client.ping()

    def target(self, node, **options):
        """A client that also reads during an import."""
        def connect(connection):
            connection.on_connect()
            connection.send_command("COTERIE", "IMPORT", "READ")
            with contextlib.suppress(redis.ResponseError):
                connection.read_response()

        return raw(self.enterContext(node.client(decode_responses=False, single_connection_client=True, redis_connect_func=connect, **options)))

    def saved(self, server):
        server.client.execute_command("SAVE")
        return pathlib.Path(server.directory) / "dump.rdb"

    def rewrite(self, server):
        """Lets it write a new base of its append-only files."""
        run(server.client, "BGREWRITEAOF")
        wait_until(lambda: b"aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0" in run(server.client, "INFO persistence")[0], "the rewrite to end")

    def imported(self, result):
        """Checks that it has succeeded, and returns the report."""
        code, report = result
        self.assertEqual((code, report.get("result")), (0, "imported"), report)
        return report

    def export(self, node, *flags):
        """Runs the redis-cli that belongs to the server program."""
        program = self.program.replace("-server", "-cli")
        (self.folder / "export.rdb").unlink(missing_ok=True)
        return run_program(program, "-p", node.resp_port, *(flags or ["--rdb"]), self.folder / "export.rdb")

    def open_export(self):
        return self.redis("--dir", self.folder, "--dbfilename", "export.rdb")
