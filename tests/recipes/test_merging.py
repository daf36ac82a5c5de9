"""Writes that merge, on real nodes that are cut off from each other."""

import asyncio
import json
import os
import random
import re
import unittest

from base import RecipeTest, coterie, harness
from coterie.objects import object_key
from harness import ROOT, forward_peers
from guides import Guide


class MergingTest(RecipeTest):
    def site(self, node, name="a", **options):
        """The set and the value of a new client."""
        client = self.client([node], decode_responses=True, **options)
        return coterie.AddWinsSet(client, name), coterie.VersionedValue(client, name)

    def settle(self, *recipes):
        for recipe in recipes:
            self.assertTrue(recipe.wait(harness.PATIENCE_S))


class Partitions(MergingTest):
    def linked_cluster(self, count=3, shards=0):
        cluster = self.cluster(count, start=False, shards=shards)
        self.ports = forward_peers(self, cluster)
        return cluster.start()

    def cut(self, *numbers):
        """Cuts each of these nodes off from all others, and heals the other links."""
        for number, port in self.ports.items():
            port.refused = set(self.ports if number in numbers else numbers)

    def check_against_a_model(self, shards):
        """The model gives each write a number, and lets it remove the numbers that its site has seen. All three sites are cut off in each round."""
        cluster, choose = self.linked_cluster(shards=shards), random.Random(shards)
        sites = [self.site(node) for node in cluster.nodes]
        adds, versions, conflicts = set(), set(), 0
        for first in range(0, 180, 60):
            self.cut(1, 2, 3)
            seen_adds, seen_versions, gone = [set(adds) for _ in sites], [set(versions) for _ in sites], set()
            for step in range(first, first + 60):
                i, item = choose.randrange(3), choose.choice("abcdefgh")
                (cart, value), action = sites[i], choose.choice(["add", "add", "remove", "remove", "write", "delete"])
                if action == "add":
                    cart.add(item)
                    seen_adds[i].add((item, step))
                elif action == "remove":
                    undone = {add for add in seen_adds[i] if add[0] == item}
                    self.assertEqual(cart.remove(item), bool(undone))
                    seen_adds[i] -= undone
                    gone |= undone
                else:
                    clock = value.read().clock
                    value.write(step, clock) if action == "write" else value.delete(clock)
                    gone |= seen_versions[i]
                    seen_versions[i] = {str(step)} if action == "write" else set()
                self.assertEqual((cart.members(), set(value.read().values)), ({item for item, _ in seen_adds[i]}, seen_versions[i]))
            self.assertFalse(sites[0][0].wait(0))
            self.cut()
            self.settle(*(cart for cart, _ in sites))
            adds, versions = set().union(*seen_adds) - gone, set().union(*seen_versions) - gone
            conflicts += len(versions) > 1
            for cart, value in sites:
                harness.wait_until(lambda: (cart.members(), set(value.read().values)) == ({item for item, _ in adds}, versions), "the sites to agree")
            for node in cluster.nodes:  # equal contents do not show that each node has all dots
                harness.wait_until(lambda: self.is_current(node), "the node to have all writes")
        self.assertGreater(conflicts, 0)

    @staticmethod
    def is_current(node):
        local, keys = node.client(single_connection_client=True), [object_key(kind, "a") for kind in ("set", "versions")]
        current = [local.hgetall(key) for key in keys]
        local.readonly()
        return [local.hgetall(key) for key in keys] == current

    def test_sites_agree_with_a_model(self):
        self.check_against_a_model(0)

    def test_sharded_sites_agree_with_a_model(self):
        self.check_against_a_model(3)

    def test_a_site_that_is_killed_while_cut_off_goes_on(self):
        cluster = self.linked_cluster()
        cart, _ = self.site(cluster[3])
        self.cut(3)
        cart.add("milk")
        cart.add("tea")
        cluster[3].restart()
        self.assertTrue(cart.remove("milk"))
        self.site(cluster[3])[0].add("bread")
        self.assertEqual(cart.members(), {"tea"})
        self.cut()
        self.settle(cart)
        other, _ = self.site(cluster[1])
        harness.wait_until(lambda: other.members() == {"tea", "bread"}, "the writes to arrive")

    def test_a_write_keeps_a_version_that_a_restarted_site_does_not_show(self):
        cluster = self.linked_cluster()
        _, value = self.site(cluster[3])
        cluster[3].client().save()
        value.write("first", {})
        self.settle(value)
        self.cut(3)
        cluster[3].restart()  # with the data of its snapshot, until it reaches a majority
        value.write("second", {})
        versions = value.read()
        self.assertEqual(versions.values, ["second"])
        value.write("third", versions.clock)
        self.cut()
        self.settle(value)
        self.assertEqual(value.read().values, ["first", "third"])

    def test_a_site_without_a_replica_takes_writes_but_cannot_read(self):
        cluster = self.linked_cluster(4, shards=1)
        group, = [group for group in cluster[1].shard_list()["groups"] if group["slots"]]
        node, = [node for node in cluster.nodes if node.number not in group["nodes"]]
        cart, value = self.site(node)
        self.cut(node.number)
        cart.add("milk")
        value.write("x", {})
        self.assertRaises(coterie.Timeout, self.site(node, timeout=1)[0].members)
        self.cut()
        self.settle(cart)
        self.assertEqual((cart.members(), value.read().values), ({"milk"}, ["x"]))

    def test_the_backlog_holds_as_many_writes_as_the_guide_says(self):
        cluster = self.linked_cluster()
        cluster[3].client().config_set("eventual-backlog-max", (32 << 20) // 250)
        cart, stored = self.site(cluster[3])[0], 0
        self.cut(3)
        with self.assertRaisesRegex(coterie.ReplyError, "^BACKLOGFULL"):
            while stored < 200:
                cart.add(stored)
                stored += 1
        self.assertAlmostEqual(stored * 250, 32_000, delta=3000)
        self.cut()
        self.settle(cart)
        self.assertEqual(cart.members(), set(map(str, range(stored))))


class OneNode(MergingTest):
    def test_the_state_stays_bounded_while_clients_come_and_go(self):
        name, r, sizes = self.name(), self.node.client(), []
        keys = [object_key(kind, name) for kind in ("set", "versions")]
        for i in range(200):
            with coterie.Client(self.node.url()) as client:
                cart, value = coterie.AddWinsSet(client, name), coterie.VersionedValue(client, name)
                cart.add("bread")
                cart.add(f"item {i + 1000}")
                cart.remove(f"item {i + 999}")
                value.write("x", value.read().clock)
                self.settle(cart)
            sizes.append(sum(len(field) + len(text) for key in keys for field, text in r.hgetall(key).items()))
        self.assertEqual(max(sizes[70:]), sizes[70])
        self.assertLess(sizes[-1], 3000)
        cart, value = self.site(self.node, name)
        self.assertEqual([r.ttl(key) for key in keys], [-1, -1])
        self.assertEqual([cart.remove(item) for item in ("bread", "item 1199", "tea")], [True, True, False])
        value.delete(value.read().clock)
        self.settle(cart)
        self.assertEqual([(r.hkeys(key), r.ttl(key) > 0) for key in keys], [(["writers"], True)] * 2)
        self.assertEqual(len(r.keys(f"*{name}*")), 2)
        cart.add("")
        self.settle(cart)
        self.assertEqual((cart.members(), r.ttl(keys[0])), ({""}, -1))

    def test_a_client_that_only_writes_forgets_what_was_applied(self):
        client = self.client()
        for i in range(50):
            coterie.AddWinsSet(client, self.name()).add(i)
            self.node.client().execute_command("WAITEVENTUAL", 0)
        self.assertEqual((len(client.calls.site._waiting), len(client.calls.site._waiting_by_key)), (1, 1))

    def test_a_write_that_comes_twice_or_late_brings_nothing_back(self):
        tap, name = self.new_tap(), self.name()
        (cart, value), (other_cart, other_value) = self.site(tap, name, discover=False), self.site(self.node, name)
        for write, undo in [(lambda: cart.add("milk"), lambda: other_cart.remove("milk")),
                            (lambda: value.write("x", {}), lambda: other_value.delete(other_value.read().clock))]:
            tap.keep(b"EVAL", "closed")
            write()
            self.settle(cart)
            undo()
            self.assertRegex(tap.deliver(), rb"-\d+\r\n")
            self.node.client().execute_command("WAITEVENTUAL", 0)
        self.assertEqual((cart.members(), value.read()), (set(), ([], {})))

    def test_a_write_without_a_reply_is_in_doubt_and_one_to_a_dead_node_is_not(self):
        node = self.cluster(1)[1]
        tap = self.new_tap(node)
        cart, _ = self.site(tap, discover=False, timeout=2)
        tap.keep(b"EVAL", "silent")
        self.assertRaises(coterie.OutcomeUnknown, cart.add, "milk")
        node.kill()
        self.assertRaisesRegex(coterie.Timeout, "site's node", self.site(node, timeout=0.2)[0].add, "milk")

    def test_a_clock_replaces_only_what_it_has_seen(self):
        name = self.name()
        client = self.client()
        value, unrelated = coterie.VersionedValue(client, name), coterie.VersionedValue(client, self.name())
        value.write(b"\xff", {})
        clock = json.loads(json.dumps(value.read().clock))
        value.write("", {})
        unrelated.write("x", {})
        value.delete(unrelated.read().clock)
        self.settle(value)
        self.assertEqual(value.read().values, [b"\xff", b""])
        _, other = self.site(self.node, name)
        other.write("new", clock)
        self.assertEqual(sorted(other.read().values), ["", "new"])

    def test_threads_and_a_forked_child_lose_nothing(self):
        cart, _ = self.site(self.node, self.name())
        harness.in_threads(4, lambda i: [cart.add(10 * i + j) or self.assertIn(str(10 * i + j), cart.members()) for j in range(10)])
        if (child := os.fork()) == 0:
            try:
                cart.add(40)
                cart.wait(harness.PATIENCE_S)
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        cart.add(41)
        self.settle(cart)
        self.assertEqual(cart.members(), set(map(str, range(42))))

    def test_too_many_versions_are_reported(self):
        _, value = self.site(self.cluster(1)[1])
        for i in range(101):
            value.write(i, {})
        self.assertRaisesRegex(coterie.Error, "1 failed.*COTERIE BACKLOG", value.wait, harness.PATIENCE_S)
        self.assertEqual(len(value.read().values), 100)
        value.write("one", value.read().clock)
        self.settle(value)
        self.assertEqual(value.read().values, ["one"])

    def test_writes_wait_for_memory(self):
        node = self.cluster(1)[1]
        node.client().set("ballast", bytes(2 << 20))
        node.client().config_set("maxmemory", "1mb")
        cart, _ = self.site(node)
        cart.add("milk")
        harness.wait_until(lambda: "OOM" in node.status()["eventual"]["waits_for"], "the backlog to wait")
        node.client().delete("ballast")
        self.settle(cart)
        self.assertEqual(cart.members(), {"milk"})

    def test_the_documented_user_in_another_database_with_asyncio(self):
        async def use(client):
            cart, value = coterie.asyncio.AddWinsSet(client, "cart:a"), coterie.asyncio.VersionedValue(client, "cart:a")
            await asyncio.gather(cart.add("milk"), cart.add("tea"), value.write("x", {}))
            await value.delete((await value.read()).clock)
            self.assertEqual([await cart.remove("tea"), await cart.wait(), await value.wait(), await cart.members(), (await value.read()).values],
                             [True, True, True, {b"milk"}, []])
            with self.assertRaisesRegex(coterie.ReplyError, "^NOPERM"):
                await coterie.asyncio.AddWinsSet(client, "bank").add("x")

        node = self.cluster(1)[1]
        node.client().execute_command(*re.search("ACL SETUSER .*", (ROOT / "docs/recipes/merging.md").read_text())[0].split())
        asyncio.run(use(self.async_client([node], username="till", password="secret", db=2)))
        self.assertEqual(node.client(db=2).dbsize(), 2)

    def test_other_calls_of_the_client_stay_linearizable(self):
        client = self.client()
        coterie.AddWinsSet(client, self.name()).members()
        self.assertEqual([one for one in self.node.client().client_list() if "r" in one["flags"]], [])

    def test_mistakes_are_explained(self):
        with coterie.Client([self.node.url(), f"127.0.0.1:{self.node.http_port}"]) as client:
            self.assertRaisesRegex(ValueError, "only the URL of its site", coterie.AddWinsSet, client, "a")
        _, value = self.site(self.node)
        for clock in None, value.read(), {"a b": 1}, {"0" * 16: "1"}, {"0" * 16: -1}:
            self.assertRaisesRegex(ValueError, "`clock` of a read", value.write, "x", clock)


class Page(unittest.TestCase):
    def test_the_shopping_cart(self):
        guide = Guide(self, "merging.md", "--relay")
        expected = re.findall(r"^print.*  # (.*)", guide.block("python"), re.MULTILINE)
        self.assertEqual((guide.run_python(), len(expected)), (expected, 4))
