"""`coterie pipe` from keys and streams into folders and into Coterie, with kills, gaps and failing programs (docs/data/pipe.md)."""
import contextlib
import csv
import json
import os
import pathlib
import random
import shlex
import signal
import subprocess
import sys
import tempfile
import threading

import redis
from harness import BINARY, ROOT, Background, ClusterTest, run_program, wait_until

USERS = ("--from", "user:*")
MIRROR = (*USERS, "--to-prefix", "copy:")
READERS = {b"string": ["GET"], b"hash": ["HGETALL"], b"list": ["LRANGE", 0, -1], b"set": ["SMEMBERS"], b"zset": ["ZRANGE", 0, -1, "WITHSCORES"],
           b"stream": ["XRANGE", "-", "+"], b"ReJSON-RL": ["JSON.GET"]}


def keys_under(client, prefix):
    """The type, value and deadline of each key, by the rest of its name."""
    found = {}
    for key in client.keys(prefix + b"*"):
        kind = client.type(key)
        name, *rest = READERS.get(kind, ["EXISTS"])
        found[key[len(prefix):]] = kind, client.execute_command(name, key, *rest), client.execute_command("PEXPIRETIME", key)
    return found


def files_in(folder):
    return {path.name: path.read_bytes() for path in sorted(folder.glob("part-*"))}


def records_in(folder):
    return [json.loads(line) for text in files_in(folder).values() for line in text.splitlines()]


class PipeTest(ClusterTest):
    nodes = 1

    def setUp(self):
        self.servers = self.cluster(self.nodes)
        self.client = self.servers[1].client(decode_responses=False)
        self.url = ",".join(node.url() for node in self.servers.nodes)
        directory = tempfile.TemporaryDirectory(prefix="coterie pipe's ")
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.out = self.directory / "out"

    def command(self, words):
        return [BINARY, "pipe", "--url", self.url, *map(str, words)]

    def pipe(self, *words, code=0):
        done = run_program(*self.command(words), timeout=300, cwd=self.directory, code=code)
        return done.stdout + done.stderr

    def start(self, *words):
        return self.spawn(*self.command(["--json", *words]), stdout=subprocess.PIPE, text=True,
                          preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))  # a shell's & would have it ignored

    def following(self, *words):
        process = self.start(*words)
        self.assertIn("caught up", (json.loads(line)["state"] for line in process.stdout))
        return process

    def add_users(self, numbers):
        batch = self.client.pipeline(transaction=False)
        for number in numbers:
            batch.hset(f"user:{number}", mapping={"age": number % 50, "name": f"n{number}"})
        batch.execute()

    def is_mirrored(self):
        return keys_under(self.client, b"copy:user:") == keys_under(self.client, b"user:")

    def overtake(self, *destination):
        """Lets the feed drop a delete that the pipe has not read."""
        self.client.delete("user:1")
        self.add_users([1000])
        feed = json.loads(self.pipe(*destination, "--status", "--json"))["feed"]
        self.client.xtrim(feed, maxlen=1, approximate=False)

    def kill_often(self, words, kills, progress, between=lambda: None):
        """Kills each run at a random moment soon after it has committed something."""
        rng = random.Random(7)
        for _ in range(kills):
            between()
            before = progress()
            process = self.start(*words, "--interval", 0)
            wait_until(lambda: progress() != before or process.poll() is not None, "a commit", step_s=0.002)
            threading.Event().wait(rng.expovariate(1 / 0.01))
            process.kill()
            self.assertIn(process.wait(), (0, -signal.SIGKILL))


class Mirrors(PipeTest):
    def test_every_type_and_any_bytes_arrive_unchanged(self):
        def write(prefix):
            for odd in (b"", b"\xff\x00 '\"\n"):
                key = prefix + odd
                self.client.set(key + b"s", b"v" + odd, px=10**9)
                self.client.hset(key + b"h", mapping={b"f" + odd: "1", "base64": odd})
                self.client.rpush(key + b"l", odd, "b", odd)
                self.client.sadd(key + b"e", odd, "b")
                self.client.zadd(key + b"z", {odd: 0.1, "b": float("-inf")})
                self.client.xadd(key + b"x", {b"a b" + odd: odd}, id="5-1")
            self.client.execute_command("JSON.SET", prefix + b"j", "$", '{"a":[0.1,9007199254740993,null]}')
        write(b"user:old")
        self.pipe(*MIRROR, "--once")
        write(b"user:new")
        self.assertIn("13 records in this run", self.pipe(*MIRROR, "--once", "--", "cat"))
        self.assertEqual(keys_under(self.client, b"copy:user:"), keys_under(self.client, b"user:"))

    def test_a_large_value_is_fetched_when_the_feed_has_only_its_patches(self):
        self.client.hset("user:big", mapping={f"f{i}": "x" * 100 for i in range(15_000)})
        self.pipe(*MIRROR, "--once")
        for i in range(20):
            self.client.hset("user:big", f"f{i}", "changed")
            self.add_users([i])
        self.assertIn("21 records in this run", self.pipe(*MIRROR, "--once", "--batch", 4))
        self.assertTrue(self.is_mirrored())
        wait_until(lambda: self.client.execute_command("VIEW", "LIST") == [], "the end of the views")

    def test_keys_that_disappeared_in_a_gap_are_removed_and_no_others(self):
        self.add_users(range(5))
        self.client.set("copy:foreign", 1)
        self.pipe(*MIRROR, "--once")
        self.overtake("--to-prefix", "copy:")
        self.assertIn("backfilling again", self.pipe(*MIRROR, "--once"))
        self.assertTrue(self.is_mirrored())
        self.assertTrue(self.client.exists("copy:foreign"))

    def test_another_cluster_follows_flushes_and_swaps_and_a_restart_of_its_own(self):
        other = self.cluster(1)[1]
        target = other.client(decode_responses=False)
        self.add_users(range(5))
        process = self.following(*USERS, "--to", other.url())
        self.servers[1].client(db=1).set("user:swapped", 1)
        for change in (lambda: self.client.swapdb(0, 1), self.client.flushall, lambda: (other.kill(), self.add_users([9]), other.start())):
            change()
            wait_until(lambda: keys_under(target, b"user:") == keys_under(self.client, b"user:"), "the same keys", patience_s=90)
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(), 0)

    def test_kills_while_clients_write(self):
        self.add_users(range(400))
        rng = random.Random(1)

        def write():
            self.client.delete(f"user:{rng.randrange(400)}")
            self.add_users(rng.sample(range(500), 10))

        def committed():
            return json.loads(self.client.hget("coterie:pipe:{copy:}", "checkpoint") or "{}").get("records", 0)
        self.kill_often((*MIRROR, "--batch", 10), 15, committed, write)
        self.pipe(*MIRROR, "--once")
        self.assertTrue(self.is_mirrored())

    def test_a_filter_removes_a_key_that_stops_matching(self):
        adults = ("--once", "--", sys.executable, "-c", "import sys, json\nfor line in sys.stdin:\n"
                  "  if int(json.loads(line)['value']['age']) >= 18: print(line, end='')")
        self.add_users([17, 18, 19, 20])
        self.pipe(*MIRROR, *adults)
        self.client.hset("user:18", "age", 3)
        self.client.delete("user:19")
        self.pipe(*MIRROR, *adults)
        self.assertEqual(self.client.keys("copy:*"), [b"copy:user:20"])

    def test_a_record_that_the_server_refuses_is_set_aside_and_named(self):
        self.add_users([1])
        self.client.execute_command("JSON.SET", "user:deep", "$", "0")
        deepen = "sed 's/\"value\":0/\"value\":" + "[" * 200 + "]" * 200 + "/'"
        self.assertIn("set aside user:deep: ERR", self.pipe(*MIRROR, "--once", "--through", deepen, code=65))
        self.assertEqual(self.client.keys("copy:*"), [b"copy:user:1"])
        self.assertEqual(json.loads(self.pipe("--to-prefix", "copy:", "--rejected", "--json"))["origin"], "user:deep")

    def test_a_pipe_never_reads_what_it_writes(self):
        for words in ((*USERS, "--to", self.url.replace("127.0.0.1", "localhost")), (*USERS, "--to-prefix", "user:copy:"),
                      (*USERS, "--to-stream", "user:log"), ("--from", "*", "--to-prefix", "copy:"), ("--from-stream", "s", "--to-stream", "s")):
            self.assertIn("would read what it writes", self.pipe(*words, code=64))
        self.add_users([1])
        self.assertIn("the pipe itself reads", self.pipe(*USERS, "--to-prefix", "u", "--once", "--pass-deletes", "--through", "sed s/user:/ser:/", code=65))

    def test_the_later_of_two_processes_takes_over(self):
        first, second = self.following(*MIRROR), self.following(*MIRROR)
        self.add_users([1])
        self.assertEqual(first.wait(), 75)
        wait_until(self.is_mirrored, "the copy")
        second.send_signal(signal.SIGINT)
        self.assertEqual(second.wait(), 0)
        self.assertEqual(json.loads(second.stdout.readlines()[-1])["records"], 1)

    def test_a_missing_feed_does_not_empty_the_mirror(self):
        self.add_users([1])
        self.pipe(*MIRROR, "--once")
        self.client.execute_command("FEED", "DROP", *self.client.execute_command("FEED", "LIST"))
        self.assertIn("--restart", self.pipe(*MIRROR, "--once", code=66))
        self.client.rename("user:1", "user:2")
        self.pipe(*MIRROR, "--once", "--restart")
        self.assertTrue(self.is_mirrored())


class Failover(PipeTest):
    nodes = 3

    def test_a_log_has_each_change_once_after_the_leader_has_died(self):
        process = self.following(*USERS, "--to-stream", "log")
        leader, self.client = self.servers.leader(), self.servers.followers()[0].client()

        def count_up(stop):
            while not stop.is_set():
                with contextlib.suppress(redis.RedisError):
                    self.client.incr("user:count")
        with Background(count_up):
            wait_until(lambda: self.client.xlen("log") > 20, "changes in the log")
            leader.kill()
            seen = wait_until(lambda: self.client.xlen("log"), "a new leader")
            wait_until(lambda: self.client.xlen("log") > seen + 200, "more changes", patience_s=90)
        count = int(self.client.get("user:count"))
        wait_until(lambda: self.client.xlen("log") >= count, "all changes", patience_s=90)
        self.assertEqual([int(fields["value"]) for _, fields in self.client.xrange("log")], list(range(1, count + 1)))
        self.assertIsNone(process.poll())


class Logs(PipeTest):
    def test_a_hundred_kills_give_the_files_of_one_clean_run(self):
        def words(folder):
            return (*USERS, "--to", self.directory / folder, "--part-size", 8, "--once", "--batch", 7)

        def committed():
            return sum(json.loads(json.loads(path.read_bytes())["checkpoint"])["records"] for path in self.out.glob("_manifest.json"))
        self.add_users(range(1500))
        self.pipe(*words("clean"))
        self.kill_often(words("out"), 50, committed)
        self.pipe(*words("out"))
        for first in range(0, 1500, 30):
            transaction = self.client.pipeline()
            for number in range(first, first + 30):
                transaction.hincrby(f"user:{number}", "age", 1)
            transaction.execute()
        self.pipe(*words("clean"))
        self.kill_often(words("out"), 50, committed, lambda: self.assertEqual(committed() % 30, 0, "only whole transactions"))
        self.pipe(*words("out"))
        self.assertEqual(len(records_in(self.out)), 3000)
        self.assertEqual(files_in(self.out), files_in(self.directory / "clean"))

    def test_a_backfill_continues_in_its_view_and_stops_without_it(self):
        self.add_users(range(30))
        words = (*USERS, "--to", self.out, "--once", "--batch", 10, "--interval", 0, "--through", "cat; mkdir ran")
        self.pipe(*words, code=1)
        self.client.delete(*self.client.keys("user:*"))
        (self.directory / "ran").rmdir()
        self.pipe(*words, code=1)
        self.assertEqual(len({record["key"] for record in records_in(self.out)}), 20)
        view = json.loads(json.loads(self.pipe("--to", self.out, "--status", "--json"))["position"])["view"]
        self.client.execute_command("VIEW", "CLOSE", view)
        self.assertIn("--accept-gaps", self.pipe(*words, code=1))

    def test_a_backfill_continues_between_values_that_come_in_pieces(self):
        values = {f"user:{n}": str(n) * 1_500_000 for n in range(4)}
        self.client.mset(values)
        for _ in range(3):
            self.pipe(*USERS, "--to", self.out, "--once", "--batch", 1, "--interval", 0, "--through", "cat; mkdir ran", code=1)
            (self.directory / "ran").rmdir()
        self.assertIn("1 record in this run, 4 records in all", self.pipe(*USERS, "--to", self.out, "--once"))
        self.assertTrue({record["key"]: record["value"] for record in records_in(self.out)} == values)

    def test_an_overtaken_log_stops_unless_it_accepts_gaps(self):
        words = (*USERS, "--to", self.out, "--once")
        self.add_users([1])
        self.pipe(*words)
        self.overtake("--to", self.out)
        self.assertIn("would have a gap", self.pipe(*words, code=1))
        self.pipe(*words, "--accept-gaps")
        self.assertEqual([(one["op"], one.get("key")) for one in records_in(self.out)], [("put", "user:1"), ("flush", None), ("put", "user:1000")])

    def test_a_failing_program_commits_nothing_and_never_exits_with_zero(self):
        self.add_users([1])
        for program, code, message in (("cat; exit 3", 1, "code 3"), ("cat; echo done", 65, "not a JSON object"), ("no-such-program", 1, "code 127")):
            self.assertIn(message, self.pipe(*USERS, "--to", self.out, "--once", "--through", program, code=code))
        self.assertIn("--timeout", self.pipe(*USERS, "--to", self.out, "--timeout", "0.1", "--", "sleep", 1000, code=1))
        self.assertEqual(files_in(self.out), {})
        self.pipe(*USERS, "--to", self.out, "--once", "--", "awk", "{ print; print }")
        self.assertEqual(len(records_in(self.out)), 2)

    def test_a_stream_is_copied_once_despite_kills(self):
        entries = [{b"n": str(n).encode(), b"raw": b"\xff"} for n in range(300)]
        for fields in entries:
            self.client.xadd("events", fields)
        words = ("--from-stream", "events", "--to-stream", "copy", "--once", "--batch", 2)
        self.kill_often(words, 15, lambda: self.client.xlen("copy"))
        self.pipe(*words)
        self.assertEqual([fields for _, fields in self.client.xrange("copy")], entries)

    def test_a_trimmed_stream_is_noticed_only_if_unread_entries_are_gone(self):
        words = ("--from-stream", "events", "--to", self.out, "--once", "--columns", "id,n")

        def add(*numbers):
            for number in numbers:
                self.client.xadd("events", {"n": number}, id=f"{number}-0", maxlen=2, approximate=False)
        self.assertIn("no stream 'events'", self.pipe(*words, code=66))
        add(1, 2, 3)
        self.pipe(*words)
        add(4, 5)
        self.pipe(*words)
        add(6, 7, 8, 9)
        self.assertIn("2 entries were removed", self.pipe(*words, code=1))
        self.pipe(*words, "--accept-gaps")
        with open(self.out / "part-0000000001.csv", newline="") as part:
            self.assertEqual([row["n"] for row in csv.DictReader(part)], list("234589"))
        self.client.delete("events")
        add(10)
        self.assertIn("deleted or replaced", self.pipe(*words, code=1))

    def test_wrong_flags_are_named(self):
        for words, message in ((("--from", "user:*:x", "--to", "out"), "one * at the end"), (USERS, "--to is needed"),
                               (("--from", f"{self.directory}/*", "--to", "out"), "may mean files or keys"),
                               ((*USERS, "--to", "mysql://u:secret@localhost/db"), "--to takes"),
                               ((*USERS, "--to", "host=localhost password=secret"), "--to takes"),
                               ((*USERS, "--to", self.url + "/x"), "database"), (("--from-stream", "s", "--to-prefix", "p"), "--key-field")):
            said = self.pipe(*words, code=64)
            self.assertIn(message, said)
            self.assertNotIn("secret", said)

    def test_the_examples_of_the_page(self):
        """Runs the lines that begin with a prompt and need no PostgreSQL, and compares their output."""
        page = (ROOT / "docs/data/pipe.md").read_text()
        functions = f"coterie() {{ {shlex.quote(BINARY)} \"$@\"; }}; redis-cli() {{ command redis-cli -u {self.url} \"$@\"; }}; "
        examples = [block for block in page.split("\n\n") if block.startswith("    $ ") and "postgresql://" not in block]
        self.assertGreater(len(examples), 3)
        for example in "".join(f"\n{block}" for block in examples).split("\n    $ ")[1:]:
            command, *shown = example.replace("redis-cli -p 7379", "redis-cli").split("\n    ")
            done = run_program("bash", "-c", functions + command, cwd=self.directory, env={**os.environ, "COTERIE_URL": self.url}, timeout=300, code=0)
            self.assertEqual(done.stdout.splitlines(), shown, command)
