"""The service registry: its functions, and its Python front. test_registry_shell.py tests `coterie service`."""

import asyncio
import collections
import http.server
import socket
import threading
import unittest
import unittest.mock

from base import RecipeTest

import coterie
import coterie.asyncio
from coterie.objects import Object, library, object_key
from harness import PATIENCE_S, free_ports, wait_until

LONG_MS = 600_000
HOSTILE = "a b\"'{}{{count}}#\\\n\r\0\udcff"


def addresses(instances):
    return [instance.address for instance in instances]


class Functions:
    """A service's functions, called as a program in another language would."""

    def __init__(self, client, name):
        self.client, self.name = client, name
        self.object = Object(client, library("registry"), object_key("service", name))

    def __call__(self, verb, *arguments):
        return self.client.run(self.object.call(verb, *arguments))

    def states(self):
        return {row[0].decode(): row[1].decode() for row in self("inspect")[1]}

    def wait_unobserved_expiry(self):
        """inspect gives no notice, even as a write."""
        wait_until(lambda: all(row[6] == 0 for row in self("inspect")[1]), "the leases to end", step_s=0.05)


class RegistryTest(RecipeTest):
    def setUp(self):
        self.call = Functions(self.client(), self.name())
        self.service = coterie.Service(self.call.client, self.call.name)

    def assertRefused(self, code, *call):
        with self.assertRaises(coterie.ReplyError, msg=call) as caught:
            self.call(*call)
        self.assertEqual(caught.exception.code, code, call)


class Rules(RegistryTest):
    def test_only_host_and_port_pass_as_an_address(self):
        for address in ["10.0.0.7:1", "web-1.internal.:65535", "a_b:80", "[::1]:80", "[fd00::]:80", "[1:2:3:4:5:6:7:8]:80", "[::ffff:10.0.0.1]:80"]:
            self.call("register", "o", address, LONG_MS, "up")
        before = self.call("watch")[0]
        for address in ["", "a", "a:", ":80", "a:0", "a:080", "a:65536", "a:80 backup", "a b:80", "a:80\n", "a\n:80", "a\0:80", "-a:80", "$A:80", "unix@/a:80",
                        "a..b:80", "a:1-9", "a:+1", "é:80", "0.0.0.0:80", "0:80", "0x0:80", "1.2.3:80", "1.2.3.256:80", "1.2.3.04:80", "::1:80", "[::]:80",
                        "[]:80", "[:::1]:80", "[1::2::3]:80", "[1:2:3]:80", "[12345::]:80", "[1:2:3:4:5:6:7::8]:80", "[fe80::1%lo]:80", "a" * 257 + ":80"]:
            self.assertRefused("INVALID", "register", "o", address, LONG_MS, "up")
        self.assertEqual(self.call("watch")[0], before)

    def test_wrong_arguments_change_nothing(self):
        many = [word for i in range(65) for word in ("META", i, "")]
        for rest in [[], [99, "up"], [LONG_MS, "fine"], *([LONG_MS, "up", *options] for options in [
                ["WEIGHT", 0], ["WEIGHT", 257], ["WEIGHT"], ["ZONE", "z" * 256], ["META", "a"], ["META", "", "b"], ["META", "a", "b" * 4096],
                ["META", "a", 1, "META", "a", 2], many, ["COLOUR", "red"]])]:
            self.assertRefused("INVALID", "register", "o", "a:1", *rest)
        self.assertEqual(self.call.client.keys(self.call.object.key + b"*"), [])

    def test_the_newest_owner_has_an_address(self):
        self.call("register", "old", "a:1", LONG_MS, "up")
        self.call("register", "new", "a:1", LONG_MS, "starting")
        self.assertRefused("TAKEN", "renew", "old", "a:1", "up")
        self.assertEqual(self.call("leave", "old", "a:1"), [0])
        self.assertEqual(self.call.states(), {"a:1": "starting"})
        self.assertEqual(self.call("leave", "new", "a:1"), [1])
        self.assertRefused("LOST", "renew", "old", "a:1", "up")
        changes = self.call.object.key + b":changes"
        self.assertEqual(self.call.client.keys(self.call.object.key + b"*"), [changes])
        self.assertIn(self.call.client.ttl(changes), range(1, 61))

    def test_a_plain_renewal_wakes_nobody_and_stopping_is_final(self):
        version = self.call("register", "o", "a:1", LONG_MS, "up")
        self.assertEqual(self.call("renew", "o", "a:1", "up"), version)
        self.assertNotEqual(self.call("renew", "o", "a:1", "stopping"), version)
        self.call("renew", "o", "a:1", "up")
        self.assertEqual(self.call.states(), {"a:1": "stopping"})

    def test_a_service_has_a_limit(self):
        self.call("watch")
        key = self.call.object.key
        self.call.client.pipeline([("FCALL", "coterie_registry_v1_register", 1, key, "o", f"a:{i + 1}", LONG_MS, "up") for i in range(1000)])
        self.assertRefused("FULL", "register", "o", "b:1", LONG_MS, "up")
        self.call("register", "successor", "a:1", LONG_MS, "up")
        self.assertEqual(len(self.service.instances()), 1000)

    def test_an_instance_expires_even_if_one_of_the_keys_was_evicted(self):
        for suffix in b":due", b":changes":
            self.call("register", "o", "a:1", 100, "up")
            self.call.client.delete(self.call.object.key + suffix)
            self.assertNotEqual(self.call("watch")[0], b"0-0")
            wait_until(lambda: self.call("watch") and not self.call.client.exists(self.call.object.key), "the instance to be removed")

    def test_instances_renew_and_leave_at_the_memory_limit(self):
        node = self.cluster(1)[1]
        self.call = Functions(self.client([node]), "web")
        self.call("register", "o", "a:1", LONG_MS, "up")
        self.call.client.set("ballast", "x" * 2_000_000)
        node.client().config_set("maxmemory", "1mb")
        self.assertRefused("OOM", "register", "o", "b:1", LONG_MS, "up")
        self.call("renew", "o", "a:1", "failing")
        self.call("watch")
        self.assertEqual(self.call.states(), {"a:1": "failing"})
        self.assertEqual(self.call("leave", "o", "a:1"), [1])


class Watching(RegistryTest):
    def test_a_watcher_hears_of_arrivals_changes_and_departures(self):
        watcher = self.service.watch()
        self.assertEqual(watcher.next(), [])
        with self.service.register("a:1", weight=3, zone=HOSTILE, metadata={HOSTILE: HOSTILE}, ttl=600, timeout=PATIENCE_S) as first:
            self.assertTrue(first.valid())
            self.assertEqual(watcher.next(PATIENCE_S), [coterie.Instance("a:1", 3, HOSTILE, {HOSTILE: HOSTILE})])
            self.call("register", "o", "b:1", LONG_MS, "starting")
            self.assertRaises(coterie.Timeout, watcher.next, 0.1)
            self.call("renew", "o", "b:1", "up")
            self.assertEqual(addresses(watcher.next(PATIENCE_S)), ["a:1", "b:1"])
            first.drain()
            self.assertEqual(addresses(watcher.next(PATIENCE_S)), ["b:1"])
            self.assertEqual([report.state for report in self.service.inspect()], ["stopping", "up"])
            first.leave()
        self.assertFalse(first.valid())
        self.assertEqual(self.call.states(), {"b:1": "up"})

    def test_a_watcher_notices_a_lease_that_ends_while_nobody_else_calls(self):
        self.call("register", "o", "a:1", LONG_MS, "up")
        watcher = self.service.watch()
        self.assertEqual(addresses(watcher.next()), ["a:1"])
        self.call("register", "o", "a:1", 300, "up")
        self.assertEqual(watcher.next(PATIENCE_S), [])

    def test_an_instance_in_doubt_is_kept_by_old_watchers_and_hidden_from_new_ones(self):
        self.call("register", "o", "a:1", LONG_MS, "up")
        old, new = self.service.watch(), self.service.watch()
        old.next()
        self.call("register", "o", "a:1", 100, "up")
        self.call.wait_unobserved_expiry()
        # The notice lasts as long as the lease, which must be long now and had to be short before.
        lengthen = """local record = cmsgpack.unpack(redis.call('HGET', KEYS[1], 'a:1')) record.ttl = tonumber(ARGV[1])
                      redis.call('HSET', KEYS[1], 'a:1', cmsgpack.pack(record))"""
        self.call.client.eval(lengthen, 1, self.call.object.key, LONG_MS)
        self.call("register", "o", "b:1", LONG_MS, "up")
        self.assertEqual(addresses(old.next(PATIENCE_S)), ["a:1", "b:1"])
        self.assertEqual(addresses(new.next(PATIENCE_S)), ["b:1"])
        self.call("renew", "o", "a:1", "up")
        self.assertEqual(addresses(new.next(PATIENCE_S)), ["a:1", "b:1"])

    def test_a_balancer_outlasts_the_cluster_and_an_instance_registers_when_it_is_back(self):
        cluster = self.cluster(1)
        service = coterie.Service(self.client(cluster.nodes), "web")
        with service.register("a:1", ttl=600), service.balancer() as balancer:
            self.assertEqual(balancer.pick(timeout=PATIENCE_S).instance.address, "a:1")
            cluster[1].kill()
            with self.assertLogs("coterie"):
                late = service.register("b:1", ttl=600, timeout=0.2)
            self.assertFalse(late.valid())
            self.assertEqual(balancer.pick(timeout=0).instance.address, "a:1")
            cluster.start()
            with late:
                late.wait_up(PATIENCE_S)
                wait_until(lambda: balancer.pick(timeout=0).instance.address == "b:1", "the new instance to be picked")

    def test_an_instance_registers_again_after_everything_was_flushed(self):
        node = self.cluster(1)[1]
        client = self.client([node])
        service = coterie.Service(client, "web")
        with self.assertLogs("coterie"), service.register("a:1", ttl=0.3, timeout=PATIENCE_S, metadata={"v": "1"}):
            node.client().execute_command("FUNCTION", "FLUSH")
            node.client().flushall()
            self.assertEqual(wait_until(service.instances, "the instance to be back"), [coterie.Instance("a:1", metadata={"v": "1"})])

    def test_mistakes_are_raised(self):
        self.assertRaisesRegex(coterie.ReplyError, "HOST:PORT", self.service.register, "a b:1", timeout=PATIENCE_S)
        self.assertRaises(ValueError, self.service.register, "a:1", ttl=0)
        self.assertRaises(ValueError, self.service.register, "a:1", rise=0)
        self.assertRaises(ValueError, self.service.balancer, "fastest")
        for make, argument in (coterie.tcp_check, "a"), (coterie.http_check, "http://a/b c"), (coterie.command_check, "true"):
            self.assertRaises(ValueError, make, argument)


class Health(RegistryTest):
    def test_rise_and_fall_count_results_in_a_row(self):
        # Each result is reported with the state that the earlier ones have led to.
        results, seen, finished = iter([1, 0, 1, 1, 0, 0, 1, 0, 0, 0, 1, 1, 1]), [], threading.Event()

        class Scripted:
            def __init__(run, *_):
                run.done, result = coterie.Event(), next(results, None)
                run.failure = "" if result else "scripted"
                run.done.set()
                if result is None:
                    finished.set()
                else:
                    seen.append(keeper._health[0])

        keeper = coterie._registry.Keeper(self.call.object, coterie.Instance("a:1"), 600, coterie._registry.CheckOptions(bool, 0.001, 1, 2, 3), None)
        with unittest.mock.patch.object(coterie._registry, "CheckRun", Scripted), self.assertLogs("coterie"):
            with coterie.Registration(self.call.client, self.call.client.run(keeper.start(coterie.now() + PATIENCE_S))):
                self.assertTrue(finished.wait(PATIENCE_S))
        self.assertEqual("".join(seen), "ssssuuuuuuffu")

    def test_a_check_that_hangs_has_failed(self):
        healthy = threading.Event()
        self.addCleanup(healthy.set)
        registration = self.service.register("a:1", ttl=600, check=healthy.wait, check_interval=0.1, rise=1, timeout=PATIENCE_S)
        with self.assertLogs("coterie"), registration:
            self.assertEqual(self.call.states(), {"a:1": "starting"})
            self.assertRaisesRegex(coterie.Timeout, "health check", registration.wait_up, 0.01)
            healthy.set()
            registration.wait_up(PATIENCE_S)
            healthy.clear()
            wait_until(lambda: self.call.states() == {"a:1": "failing"}, "the instance to fail")

    def test_the_built_in_checks(self):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(int(self.path.partition("=")[2]))
                self.end_headers()

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        address = f"127.0.0.1:{server.server_port}"
        for check in coterie.tcp_check(address), coterie.http_check(f"http://{address}/?status=302"), coterie.command_check(["test", "a b", "=", "a b"]):
            check.run(PATIENCE_S)
        for check in coterie.tcp_check(f"127.0.0.1:{free_ports(1)[0]}"), coterie.http_check(f"http://{address}/?status=503"):
            self.assertRaises(OSError, check.run, PATIENCE_S)
        self.assertRaisesRegex(Exception, "status 1", coterie.command_check(["false"]).run, PATIENCE_S)
        self.assertRaisesRegex(Exception, "timed out", coterie.command_check(["sleep", "600"]).run, 0.05)
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.assertRaises(OSError, coterie.http_check(f"http://127.0.0.1:{silent.getsockname()[1]}").run, 0.05)

    def test_asyncio_with_a_coroutine_as_the_check(self):
        async def check():
            return True

        async def main():
            service = coterie.asyncio.Service(self.async_client(zone="east"), self.call.name)
            lists = service.watch().__aiter__()
            self.assertEqual(await lists.__anext__(), [])
            async with service.balancer() as balancer:
                async with await service.register("a:1", ttl=600, check=check, rise=1, fall=1000) as registration:
                    await registration.wait_up(PATIENCE_S)
                    self.assertEqual(await lists.__anext__(), [coterie.Instance("a:1", zone="east")])
                    with await balancer.pick(timeout=PATIENCE_S) as instance:
                        self.assertEqual((instance.host, instance.port), ("a", 1))
                    await registration.leave()
                self.assertEqual(await lists.__anext__(), [])
                self.assertEqual(await service.inspect(), [])

        asyncio.run(asyncio.wait_for(main(), 2 * PATIENCE_S))


class Picking(unittest.TestCase):
    INSTANCES = [coterie.Instance("a:1", 1, "east"), coterie.Instance("b:1", 2, "west"), coterie.Instance("c:1", 5, "west")]

    def picker(self, policy, instances=INSTANCES, **options):
        picker = coterie.Picker(policy, **options)
        picker.update(instances)
        return picker

    def shares(self, picker, count):
        return collections.Counter(picker.pick(str(i)).instance.host for i in range(count))

    def test_turns_and_weights(self):
        self.assertEqual(self.shares(self.picker("round_robin"), 24), {"a": 8, "b": 8, "c": 8})
        self.assertEqual(self.shares(self.picker("weighted"), 24), {"a": 3, "b": 6, "c": 15})
        self.assertEqual([host for host, _ in self.shares(self.picker("random"), 4000).most_common()], ["c", "b", "a"])
        self.assertRaises(coterie.NoInstance, self.picker("weighted", []).pick)

    def test_an_outstanding_call_counts_until_it_is_done_even_if_its_instance_goes_and_comes_back(self):
        for policy in "fewest_calls", "two_choices":
            picker = self.picker(policy, self.INSTANCES[:1])
            with picker.pick():
                picker.update([])
                picker.update(self.INSTANCES[:2])
                self.assertEqual(self.shares(picker, 20), {"b": 20})
            self.assertIn("a", self.shares(picker, 200))

    def test_other_zones_are_the_fallback(self):
        picker = self.picker("round_robin", zone="east")
        self.assertEqual(self.shares(picker, 4), {"a": 4})
        picker.update(self.INSTANCES[1:])
        self.assertEqual(self.shares(picker, 4), {"b": 2, "c": 2})

    def test_a_new_instance_starts_slowly(self):
        instances = [coterie.Instance("a:1"), coterie.Instance("b:1", up_since=coterie.now() - 1)]
        self.assertEqual(self.shares(self.picker("round_robin", instances, slow_start=86400), 111), {"a": 100, "b": 11})

    def test_hashing_follows_the_weights_and_moves_only_the_keys_of_an_instance_that_goes(self):
        before, after = self.picker("consistent_hash", zone="east"), self.picker("consistent_hash", self.INSTANCES[:0:-1])
        self.assertEqual(self.shares(before, 800), {"a": 103, "b": 216, "c": 481})  # as in registry_picker_test.cc
        for key in map(str, range(200)):
            self.assertIn(before.pick(key).instance, [self.INSTANCES[0], after.pick(key).instance])
