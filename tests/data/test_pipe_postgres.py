"""However a pipe into PostgreSQL is interrupted, its rows and its rejected records are those of one clean run."""

import contextlib
import itertools
import json
import random
import subprocess
import threading

import redis

from harness import Background, Forwarder
from pipe_postgres import LONG_PATIENCE_S, PipeTest
from postgres import skip_without_postgres

KILLS = 100
KEYS = 6_000
# While `brake` has a row, the check takes a millisecond for one row in `every`. So a load lasts some seconds on any machine.
BRAKE = """
CREATE TABLE brake AS SELECT true AS is_on;
CREATE FUNCTION slowly(n bigint, every int) RETURNS boolean LANGUAGE plpgsql AS
  'BEGIN IF n % every = 0 THEN PERFORM pg_sleep(0.001) FROM public.brake; END IF; RETURN true; END';
"""
USERS = """CREATE TABLE {} (key text PRIMARY KEY, name varchar(12), age int CONSTRAINT adult CHECK (age >= 18), coterie_revision bigint,
                            coterie_expires timestamptz {})"""
ORDERS = "CREATE TABLE {} (id bigint, item text, price numeric(6, 2) {})"


def some_user(chance):
    """One in ten is refused: by the pipe, by a type or by the constraint."""
    fields = {"name": f"n{chance.randrange(10**6)}", "age": chance.randrange(18, 99)}
    if chance.random() < 0.1:
        fields |= chance.choice([{"age": "old"}, {"age": 3}, {"name": "x" * 13}, {"name": b"\xff"}, {"name": "a\0b"}, {"age": 10**12}])
    return fields


def change_users(cluster, chance, stop):
    for node in itertools.cycle(cluster.nodes):
        with contextlib.suppress(redis.RedisError), node.client() as client:
            while not stop.wait(0.03):
                batch = client.pipeline()
                for _ in range(chance.randrange(1, 8)):
                    key = f"user:{chance.randrange(chance.choice([5, KEYS + 500]))}"
                    kind = chance.random()
                    if kind < 0.7:
                        batch.hset(key, mapping=some_user(chance))
                    elif kind < 0.85:
                        batch.delete(key)
                    else:
                        batch.pexpire(key, chance.choice([20, 300, 10**9]))
                batch.execute()
        if stop.wait(0.03):
            return


def orders_file(rows):
    """Returns the text, and how many rows are good."""
    bad = {0: "{},thing,dear", 1: "{},thing,1e+9", 2: "{},one,cell,more"}
    lines = [bad.get(n % 1009, '{},"a ""b""\nc",12.50').format(n) for n in range(1, rows + 1)]
    return "\n".join(["id,item,price", *lines, ""]), sum(n % 1009 not in bad for n in range(1, rows + 1))


class CommitCutter(Forwarder):
    """Cuts the connection at a pipe's commits: by turns, one never arrives and one is never answered."""

    commits = 0

    def _watchers(self):
        has_committed = threading.Event()

        def on_request(data):
            if data.endswith(b"; COMMIT\0"):
                self.commits += 1
                if self.commits % 2:
                    raise ConnectionAbortedError
                has_committed.set()

        def on_reply(_):
            if has_committed.is_set():
                raise ConnectionAbortedError

        return on_request, on_reply


class InterruptedPipeTest(PipeTest):
    def setUp(self):
        super().setUp()
        seed = random.randrange(2**32)
        print(f"{self.id()}: seed {seed}")
        self.chance = random.Random(seed)
        self.sql(BRAKE)

    def checkpoint(self, pipe):
        rows = self.sql("SELECT checkpoint FROM coterie_pipes WHERE name = %s", [pipe]) if self.exists("coterie_pipes") else []
        return json.loads(rows[0][0]) if rows else {"position": "", "records": 0}

    def kill_at_random(self, table, flags, after_progress):
        """With `after_progress`, not before the pipe has committed more records. Returns False if it has finished by itself."""
        before = self.checkpoint(table)["records"] if after_progress else 0
        process = self.start_pipe(table, *flags)
        if after_progress:
            self.wait_for(lambda: process.poll() == 0 or self.checkpoint(table)["records"] > before, "a commit", process)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(self.chance.uniform(0, 0.3))
        process.kill()
        self.assertIn(process.wait(), (0, -9), self.log())
        return process.returncode != 0

    def changing_users(self, cluster):
        chance = random.Random(self.chance.random())
        return Background(lambda stop: change_users(cluster, chance, stop))

    def assert_same_result(self, table, order):
        self.assert_same_rows(self.sql(f"SELECT * FROM {table} ORDER BY {order}"), self.sql(f"SELECT * FROM clean ORDER BY {order}"))
        columns = "origin, replace(reason, pipe, 'the table'), record"
        self.assert_same_rows(self.rejected(table, columns), self.rejected("clean", columns))
        self.assertEqual(self.checkpoint(table)["records"], self.checkpoint("clean")["records"])
        self.assertGreater(len(self.rejected("clean")), 10)

    def mirror_twice(self, cluster, keys):
        """Starts the clean pipe, and the other one's backfill. Nothing changes in between, so both begin with the same data."""
        self.sql(USERS.format("clean", "") + ";" + USERS.format("users", ", CHECK (slowly(age, 1))"))
        with cluster[1].client().pipeline(transaction=False) as batch:
            for number in range(keys):
                batch.hset(f"user:{number}", mapping=some_user(self.chance))
            batch.execute()
        flags = [*self.keys(cluster), "--batch", "200", "--interval", "20ms"]
        clean, other = self.start_pipe("clean", *self.keys(cluster)), self.start_pipe("users", *flags)
        self.wait_for(lambda: self.checkpoint("clean")["records"] and self.checkpoint("users")["position"], "both backfills to begin", clean, other)
        return flags, clean, other

    def assert_mirrors_agree(self, cluster, *pipes):
        client = cluster.leader().client(decode_responses=False)
        names = list(set(client.scan_iter("user:*", count=10_000)))

        def ask_all(command):
            with client.pipeline(transaction=False) as batch:
                for name in names:
                    batch.execute_command(command, name)
                return batch.execute()

        self.wait_for(lambda: all(not 0 <= left < 10**6 for left in ask_all("PTTL")), "keys to expire")
        wanted = sorted((name.decode(), user[b"name"].decode(), int(user[b"age"])) for name, user in zip(names, ask_all("HGETALL"))
                        if user and user[b"name"][:1] == b"n" and user[b"age"].isdigit() and 18 <= int(user[b"age"]) < 100)
        self.wait_for(lambda: client.dbsize() == len(list(filter(None, ask_all("EXISTS")))) + 2, "expired keys to be removed")  # 2 feeds
        client.hset("user:last", mapping={"name": "last", "age": 50})
        for table in ("clean", "users"):
            self.wait_for(lambda: self.sql(f"SELECT 1 FROM {table} WHERE key = 'user:last'"), "the last change", *pipes)
        self.assert_same_rows(self.sql("SELECT key, name, age FROM users WHERE key <> 'user:last' ORDER BY key"), wanted)
        self.assert_same_result("users", "key")

    def test_kills_during_the_backfill_and_while_following(self):
        cluster = self.cluster(1)
        flags, clean, first = self.mirror_twice(cluster, KEYS)
        first.kill()
        first.wait()
        with self.changing_users(cluster):
            for number in range(KILLS):
                if number == KILLS // 3:
                    self.sql("DELETE FROM brake")
                self.assertTrue(self.kill_at_random("users", flags, after_progress=number % 8 == 0))
        self.assert_mirrors_agree(cluster, clean, self.start_pipe("users", *flags))

    def test_a_crash_of_postgresql_and_a_killed_leader(self):
        cluster = self.cluster(3)
        _, *pipes = self.mirror_twice(cluster, 1_500)

        def progress():
            before = self.checkpoint("users")["records"]
            self.wait_for(lambda: self.checkpoint("users")["records"] > before, "a commit", *pipes)

        with self.changing_users(cluster):
            for _ in range(2):
                self.server.crash()
                self.server.start()
                progress()
            self.sql("DELETE FROM brake")
            self.wait_for(lambda: all("view" not in self.checkpoint(pipe)["position"] for pipe in ("clean", "users")), "the end of both backfills", *pipes)
            cluster.leader().kill()
            cluster.leader()
            progress()
            self.server.restart()
            progress()
        self.assert_mirrors_agree(cluster, *pipes)

    def load_clean(self, rows):
        text, good = orders_file(rows)
        flags = [*self.file("orders.csv", text), "--accept-loss"]
        self.sql(ORDERS.format("clean", ""))
        self.pipe("clean", *flags)
        self.assertEqual((self.count("clean"), len(self.rejected("clean"))), (good, rows - good))
        return flags

    def test_kills_while_loading_a_file(self):
        flags, kills = self.load_clean(60_000), 0
        while kills < KILLS:
            table = f"orders{kills}"
            self.sql(ORDERS.format(table, ", CHECK (slowly(id, 20))"))
            for number in itertools.count():
                if kills == KILLS or not self.kill_at_random(table, flags, after_progress=number % 40 == 39):
                    break
                kills += 1
            self.pipe(table, *flags)
            self.assert_same_result(table, "id")

    def test_the_second_of_two_pipes_takes_over(self):
        flags = self.load_clean(30_000)
        self.sql(ORDERS.format("orders", ", CHECK (slowly(id, 10))"))
        pipes = [self.start_pipe("orders", *flags) for _ in range(2)]
        codes = sorted(process.wait(LONG_PATIENCE_S) for process in pipes)
        self.assertIn(codes, ([0, 75], [0, 0]), self.log())  # on a busy machine, one may finish before the other begins
        self.assert_same_result("orders", "id")

    def test_a_connection_that_is_lost_during_a_commit(self):
        flags = self.load_clean(12_000)
        self.sql(ORDERS.format("orders", ""))
        cutter = CommitCutter(self.server.port)
        to = self.to.replace(f":{self.server.port}/", f":{cutter.port}/")
        with contextlib.closing(cutter):
            self.pipe("orders", *flags, "--patience", "10m", to=to)
        self.assertGreaterEqual(cutter.commits, 4)
        self.assert_same_result("orders", "id")


if __name__ == "__main__":
    skip_without_postgres()
