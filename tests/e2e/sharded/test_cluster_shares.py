"""The shares of the cluster port add up to the cluster: docs/develop/cluster-port.md. tests/engines compares them with a Redis Cluster."""

import collections
import itertools
import queue
import re
import threading

import coterie
import redis
from harness import PATIENCE_S, ClusterTest, Wire, long_test, open_cluster_ports, wait_for_primaries, wait_until

INDEX = "FT.CREATE teas PREFIX 1 tea: SCHEMA name TAG".split()


class SharesTest(ClusterTest):
    def setUp(self):
        self.nodes = self.cluster(flags=["--fsync", "never"], start=False, shards=3)
        self.ports = open_cluster_ports(self.nodes)
        self.nodes.start()
        wait_for_primaries(self.ports, 3)
        self.plain = self.nodes[1].client()
        self.wires = [self.enterContext(Wire(port)) for port in self.ports]

    def fill(self, count=60):
        for number in range(count):
            self.plain.hset(f"tea:{number}", "name", "green")

    def at_all(self, *words):
        return [wire.ask(*words) for wire in self.wires]


class Commands(SharesTest):
    def test_searches_flushes_and_transactions(self):
        self.assertEqual(self.at_all(*INDEX), ["+OK"] * 3)
        self.fill()
        self.assertEqual(self.at_all("FT.SEARCH", "teas", "*", "LIMIT", 0, 0), [[":60"]] * 3)
        sizes = [int(size[1:]) for size in self.at_all("DBSIZE")]
        self.assertEqual(sum(sizes), 60)
        for wire, size in zip(self.wires, sizes):
            own, page, found, of_script = wire.ask_all(["MULTI"], ["DBSIZE"], ["SCAN", 0, "COUNT", 99], ["FT.SEARCH", "teas", "*", "LIMIT", 0, 0],
                                                       ["EVAL", "return redis.call('DBSIZE')", 0], ["EXEC"])[-1]
            self.assertEqual((own, found, of_script), (f":{size}", [":60"], ":60"))
            self.assertEqual(page[1], wire.ask("SCAN", 0, "COUNT", 99)[1])

        other = self.wires[1].ask("RANDOMKEY")
        self.assertEqual(self.wires[0].ask_all(["MULTI"], ["FLUSHDB"], ["HGET", other, "name"], ["EXEC"])[-1], ["+OK", "green"])
        self.assertEqual(self.at_all("FT.SEARCH", "teas", "*", "LIMIT", 0, 0), [[f":{60 - sizes[0]}"]] * 3)
        self.assertEqual(self.at_all("FT.DROPINDEX", "teas", "DD"), ["+OK"] * 3)
        self.assertEqual(self.plain.dbsize(), 0)

        self.plain.execute_command(*INDEX)
        self.fill()
        for wire in self.wires:  # at once, as clients do
            wire.send(["FLUSHALL"])
        self.assertEqual([wire.read() for wire in self.wires], ["+OK"] * 3)
        self.assertEqual((self.plain.dbsize(), self.plain.execute_command("FT._LIST")), (0, []))

    def test_only_the_same_change_is_accepted_again(self):
        first, second, third = self.wires
        library = "#!lua name=shop\nredis.register_function('price', function() return %d end)"
        self.assertEqual(first.ask("FUNCTION", "LOAD", library % 5), "shop")
        self.assertIn("already exists", second.ask("FUNCTION", "LOAD", library % 6))
        self.assertEqual(second.ask("FUNCTION", "LOAD", library % 5), "shop")
        self.assertIn("already exists", self.wire(self.nodes[3]).ask("FUNCTION", "LOAD", library % 5))
        self.plain.execute_command("ACL", "SETUSER", "ann", "on", ">secret", "+ping")
        third.ask("AUTH", "ann", "secret")
        self.assertIn("NOPERM", third.ask("FUNCTION", "LOAD", library % 5))
        self.assertEqual(first.ask(*INDEX), "+OK")
        self.assertIn("already exists", second.ask(*INDEX, "SORTABLE"))
        self.assertIn("not found", second.ask("FUNCTION", "DELETE", "shoq"))
        self.assertIn("Unknown index", second.ask("FT.DROPINDEX", "tees"))

    def test_own_clients_and_subcommands_act_on_the_whole_cluster(self):
        self.fill()
        url = f"redis://127.0.0.1:{self.ports[0]}"
        self.plain.execute_command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "&*", "+@all", "-coterie|status")
        for own in (url, url.replace("//", "//ann:secret@")):
            with coterie.Client(own + "?discover=false") as client:
                self.assertEqual(client.read("DBSIZE"), self.plain.dbsize())
                self.assertEqual({client.read("HLEN", f"tea:{number}") for number in range(9)}, {1})
            for name in "abc":  # one in each group
                self.coterie("lock", name, "--url", own + "?discover=false", "--", "true")
        self.coterie("bench", "--url", url, "--requests", 200, "--clients", 2)


class Events(SharesTest):
    def setUp(self):
        super().setUp()
        self.plain.config_set("notify-keyspace-events", "E$x")
        self.events = []
        self.probes = queue.SimpleQueue()
        for node, port in enumerate(self.ports, 1):
            wire = self.enterContext(Wire(port, timeout_s=None))
            wire.ask("CLIENT", "NO-EVICT", "ON")  # a drain would close it
            wire.ask("PSUBSCRIBE", "__keyevent@0__:*")
            listener = threading.Thread(target=self.listen, args=(node, wire))
            listener.start()
            self.addCleanup(listener.join)
            self.addCleanup(wire.send, ["QUIT"])

    def listen(self, node, wire):
        while isinstance(message := wire.read(), list):
            self.probes.put(node) if message[3].startswith("probe") else self.events.append((message[2], message[3]))

    def write_until(self, is_done, first):
        """Each round's keys expire together, so groups are behind with their removal."""
        for count in itertools.count(first + 500, 500):
            with self.plain.pipeline(transaction=False) as pipeline:
                pipeline.execute_command("COTERIE", "ORDER", "GROUP")
                for number in range(count - 500, count):
                    pipeline.set(f"key:{number}", 1, px=20)
                pipeline.execute()
            if is_done():
                return count

    def assert_each_came_once(self, count):
        wait_until(lambda: len(set(self.events)) == 2 * count, f"{2 * count} events")
        for number in range(20):  # these follow all earlier events of their groups
            self.plain.set(f"last:{number}", 1)
        wait_until(lambda: len(set(self.events)) == 2 * count + 20, "the last events")
        self.assertEqual([event for event, times in collections.Counter(self.events).items() if times != 1][:9], [])

    def announcer_of_probe(self, node):
        """Of a key in the group whose preferred leader this node is."""
        group, = (group for group in self.nodes[1].shard_list()["groups"] if group["slots"] and group["nodes"][0] == node)
        slot = int(group["slots"].rsplit("-", 1)[1])
        key = next(key for key in map("probe:{}".format, itertools.count()) if slot - 100 < redis.crc.key_slot(key.encode()) <= slot)
        self.plain.set(key, 1)
        return self.probes.get(timeout=PATIENCE_S)

    def test_expiry_is_announced_and_counted_once(self):
        self.assert_each_came_once(self.write_until(lambda: True, 0))
        wait_until(lambda: sum(int(re.search(r"\nexpired_keys:(\d+)", info)[1]) for info in self.at_all("INFO", "stats")) == 500, "the counts")

    def test_claims_take_effect(self):
        """A node repeats its claim every second until it does, so the logs would never come to rest."""
        seen = []

        def rests():
            seen.append([group["applied"] for group in self.nodes[1].status("DIGEST")["group_digests"] if group["group"] > 1])
            return len(seen) > 1 and seen[-1] == seen[-2]

        wait_until(rests, "the logs to rest", step_s=2)
        self.assertEqual(len(seen[-1]), 3)

    @long_test
    def test_while_slots_move_and_primaries_change(self):
        count = 0
        for group in (3, 4, 2):
            self.plain.execute_command("COTERIE", "SHARD", "MOVE", "0-2999", group)
            count = self.write_until(lambda: not self.nodes[1].shard_list()["moves"], count)
        for node, verb in itertools.product((2, 3), ("DRAIN", "UNDRAIN")):
            self.plain.execute_command("COTERIE", verb, node)
            count = self.write_until(lambda: (self.announcer_of_probe(node) == node) == (verb == "UNDRAIN"), count)
        self.assert_each_came_once(count)
