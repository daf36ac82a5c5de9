"""The drill of docs/operate/operations.md, under load: import from Redis, grow to five nodes, drain a zone, replace a node, shrink to three,
destroy everything, and restore to a point in time. `coterie check` then checks everything that the clients saw as one history.
"""

import contextlib
import datetime
import itertools
import json
import random
import shutil
import signal
import time

import redis

from harness import BINARY, Background, ClusterTest, fencing_token, wait_for_growth, wait_until

ZONES = {1: "a", 2: "b", 3: "c", 4: "a", 5: "b", 6: "a"}
SURVIVORS = (2, 3)  # they are never drained or removed
KEYS = range(8)
PATIENCE_S = 120


class History:
    """Operations on registers and counters, in the form of docs/formats/history.md. A client's error fails the test."""

    def __init__(self):
        self.operations = []
        self.clients = itertools.count()
        self.pause_s = 0.003

    def perform(self, number, client, op, key, value=None):
        operation = {"client": number, "op": op, "key": key, "start_ns": time.monotonic_ns(), **({"value": value} if value else {})}
        result = client.execute_command(op, key, *([value] if value else []))
        self.operations.append({**operation, "end_ns": time.monotonic_ns(), "outcome": "ok", "result": "OK" if op == "set" else result})

    def load(self, client):
        """Work for a Background."""
        number = next(self.clients)
        chance = random.Random(number)

        def work(stop):
            for step in itertools.count():
                key = chance.choice(KEYS)
                self.perform(number, client, *chance.choice([("set", f"register{key}", f"{number}-{step}"), ("get", f"register{key}"),
                                                             ("incr", f"counter{key}"), ("get", f"counter{key}")]))
                if stop.wait(self.pause_s):
                    return

        return work

    def wait_for_more(self):
        wait_for_growth(self.operations, 100, "the clients to go on")

    def go_back_to(self, earliest_ns, latest_ns):
        """Keeps what a restore to some moment between the two must explain. A write that was under way then may be in it or not."""
        finished = [o for o in self.operations if o["end_ns"] < earliest_ns]
        under_way = [o for o in self.operations if o["end_ns"] >= earliest_ns and o["start_ns"] <= latest_ns and o["op"] != "get"]
        self.operations = finished + [{**o, "outcome": "unknown"} for o in under_way]

    def read_everything(self, client):
        number = next(self.clients)
        for key in KEYS:
            self.perform(number, client, "get", f"register{key}")
            self.perform(number, client, "get", f"counter{key}")


def without_retries(node):
    return node.client(retry=None, socket_timeout=PATIENCE_S)


class Drill(ClusterTest):
    SHARDS = 0

    def setUp(self):
        self.history = History()
        self.old = self.cluster(flags=["--request-timeout", "30s"], shards=self.SHARDS, zones=[ZONES[number] for number in (1, 2, 3)])
        self.folder = self.old.directory
        self.entry = self.old[SURVIVORS[0]]

    def in_background(self, *words):
        return self.spawn(BINARY, *words, log=self.folder / f"{words[0]}.log")

    def finish(self, process):
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(PATIENCE_S), 0, process.said())

    def voters(self, node):
        return [member["id"] for member in node.status()["members"] if member["voter"]]

    def import_from_redis(self):
        server = self.start_redis()
        source = self.enterContext(redis.Redis(port=server.port, decode_responses=True))
        source.config_set("repl-diskless-sync-delay", 0)
        source.hset("user:1", mapping={"name": "Ann", "city": "Oslo"})
        source.set("session", "open", ex=3600)
        with Background(self.history.load(source)):
            self.history.wait_for_more()
            importer = self.in_background("import", "--from", f"redis://127.0.0.1:{server.port}", "--url", self.entry.url(), "--follow")
            target = self.enterContext(self.entry.client(single_connection_client=True))
            target.execute_command("COTERIE IMPORT READ")
            wait_until(lambda: target.exists("user:1"), "the first copy")
            source.set("written-later", 1)
            wait_until(lambda: target.exists("written-later"), "the import to follow Redis")
            self.history.wait_for_more()
        source.config_set("min-replicas-to-write", 99)
        self.finish(importer)

    def grow_to_five(self):
        for node in [self.old.new_node(flags=["--zone", ZONES[number]]).start() for number in (4, 5)]:
            self.coterie("member", "add", node.number, node.peer_address(), "--wait", "--url", self.entry.url())
        wait_until(lambda: "Voters: 5." in self.coterie("member", "list", "--url", self.entry.url()), "five voters")
        self.old.wait_ready()

    def drain_a_zone(self):
        self.old.make_leader(self.old[1])
        self.coterie("drain", "a", "--url", self.entry.url())
        self.assertNotEqual(ZONES[self.old.leader().number], "a")
        self.assertFalse(self.old[1].ready() or self.old[4].ready())
        self.old.wait_ready([self.old[number] for number in (2, 3, 5)])  # they may not have heard of the new leader yet
        for number in 1, 4:
            self.assertEqual(self.old[number].terminate(), 0)
        self.history.wait_for_more()
        for number in 1, 4:
            self.old[number].start()
        wait_until(lambda: all(self.old[number].status()["leader"] for number in (1, 4)), "the zone to be back")
        self.coterie("drain", "a", "--undo", "--url", self.entry.url())
        self.old.wait_ready()

    def replace_a_node(self):
        self.old.make_leader(self.old[1])
        self.old[1].kill()
        self.history.wait_for_more()
        successor = self.old.new_node(flags=["--zone", ZONES[6]])
        replace = self.in_background("member", "replace", 1, 6, successor.peer_address(), "--url", self.entry.url())
        wait_until(lambda: "awaited" in self.coterie("member", "list", "--url", self.entry.url()), "a place for node 6")
        successor.start()
        self.assertEqual(replace.wait(PATIENCE_S), 0, replace.said())
        wait_until(lambda: self.voters(self.entry) == [2, 3, 4, 5, 6], "node 6 to vote in the place of node 1")
        self.old.wait_removed(self.old[1].start())

    def shrink_to_three(self):
        self.old.make_leader(self.old[4])
        for number in 4, 5:
            self.coterie("member", "remove", number, "--url", self.entry.url())
            self.old.wait_removed(self.old[number])
        wait_until(lambda: self.voters(self.entry) == [2, 3, 6], "three voters")

    def choose_a_moment(self):
        """Returns the time for --at. Log time has whole milliseconds, so the moment lies within an interval of the history's clock."""
        earliest_ns, now, latest_ns = time.monotonic_ns(), datetime.datetime.now(datetime.timezone.utc), time.monotonic_ns()
        self.moment = (earliest_ns - 2_000_000, latest_ns + 2_000_000)
        return now.isoformat(timespec="milliseconds")

    def destroy_everything(self):
        self.entry.client().flushall()
        self.finish(self.backup)
        for node in self.old.nodes:
            if node.alive():
                node.kill()
            shutil.rmtree(node.data)

    def restore(self, at):
        self.coterie("backup", "verify", "--from", self.folder / "backup")
        new = self.cluster(1, start=False)
        self.coterie("restore", "--from", self.folder / "backup", "--data", new[1].data, "--at", at)
        new[1].start("--peer-listen", new[1].peer_address())
        new.wait_ready()
        for _ in range(2):
            new.join()
        wait_until(lambda: self.voters(new[1]) == [1, 2, 3], "the restored cluster to have three voters")
        return new.wait_ready()

    def test_the_drill(self):
        self.import_from_redis()
        self.backup = self.in_background("backup", "--url", self.old[1].url(), "--to", self.folder / "backup", "--continuous")
        with contextlib.ExitStack() as clients:
            for number in SURVIVORS * 2:
                clients.enter_context(Background(self.history.load(without_retries(self.old[number]))))
            for step in self.grow_to_five, self.drain_a_zone, self.replace_a_node, self.shrink_to_three:
                step()
                self.history.wait_for_more()
            at = self.choose_a_moment()
            self.history.wait_for_more()
        last_token = fencing_token(self.entry.client(), "NX")
        self.destroy_everything()

        new = self.restore(at)
        self.history.go_back_to(*self.moment)
        for node in new.nodes:
            self.history.read_everything(without_retries(node))
        history = self.folder / "history.jsonl"
        history.write_text("".join(json.dumps(operation) + "\n" for operation in self.history.operations))
        self.coterie("check", history, "--model", "kv")
        client = new[3].client()
        self.assertEqual(client.hgetall("user:1"), {"name": "Ann", "city": "Oslo"})
        self.assertGreater(client.ttl("session"), 0)
        self.assertGreater(fencing_token(new[3].client(), "NX"), last_token)
        new.wait_same_state()
