"""The cached value. Leases last an hour unless a test waits for their end, so a waiter that goes on was woken."""

import asyncio
import concurrent.futures
import threading

from base import RecipeTest, coterie, harness
from coterie.objects import Object, library, object_key

HOUR = 3600


class Cache(RecipeTest):
    def setUp(self):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))
        self.r, self.cache_name = self.client(), self.name() + " {\0é}"
        self.key = object_key("cache", self.cache_name)
        self.value = self.cache()

    def cache(self, ttl=HOUR, **options):
        return coterie.CachedValue(self.r, self.cache_name, ttl, **{"lease": HOUR, **options})

    def call(self, *arguments):
        return self.r.run(Object(self.r, library("cache"), self.key).call(*arguments))

    def never(self):
        self.fail("the value must not be loaded")

    def start_loading(self, cache, outcome):
        """Returns a function that lets the loader end with `outcome()`, and then gives what get() gives."""
        began, may_end = threading.Event(), threading.Event()
        self.addCleanup(may_end.set)
        future = self.pool.submit(cache.get, lambda: (began.set(), may_end.wait(), outcome())[2])
        self.assertTrue(began.wait(harness.PATIENCE_S))
        return lambda: (may_end.set(), future.result(harness.PATIENCE_S))[1]

    def start_waiters(self, count, load):
        futures = [self.pool.submit(self.value.get, load) for _ in range(count)]
        harness.wait_until(lambda: self.value.inspect().waiters == count, "the waiters")
        return lambda: [future.result(harness.PATIENCE_S) for future in futures]

    def keys(self):
        return [key for key in self.r.keys() if key.startswith(self.key)]

    def test_one_loads_and_the_others_wait(self):
        finish = self.start_loading(self.value, lambda: b"\0\xff")
        waiters = self.start_waiters(5, self.never)
        self.assertEqual([finish(), *waiters()], [b"\0\xff"] * 6)
        self.assertEqual(self.r.get(self.key), b"\0\xff")
        self.assertEqual(sorted(self.keys()), [self.key, self.key + b":fresh"])

    def test_a_hit_is_not_written_to_the_log(self):
        self.assertEqual(self.value.get(lambda: ""), b"")
        before = self.node.status()["commit"]
        self.assertEqual([self.value.get(self.never) for _ in range(200)], [b""] * 200)
        self.assertLess(self.node.status()["commit"] - before, 200)

    def test_one_waiter_takes_over_from_a_loader_that_fails(self):
        finish, loads = self.start_loading(self.value, lambda: 1 / 0), []
        waiters = self.start_waiters(4, lambda: loads.append(1) or "second")
        self.assertRaises(ZeroDivisionError, finish)
        self.assertEqual((waiters(), loads), ([b"second"] * 4, [1]))

    def test_a_waiter_takes_over_from_a_loader_that_dies_and_its_late_value_is_refused(self):
        self.assertEqual(self.call("claim", "dead", 300), [b"load"])
        self.assertEqual(self.value.get(lambda: "new"), b"new")
        for arguments in ("store", "dead", "old", 1000), ("renew", "dead", 1000):
            with self.assertRaisesRegex(coterie.ReplyError, "^LOST"):
                self.call(*arguments)
        self.assertEqual(self.value.get(self.never), b"new")

    def test_the_lease_renews_itself(self):
        finish = self.start_loading(self.cache(lease=12), lambda: "slow")
        first = self.r.read("PEXPIRETIME", self.key + b":loader")
        harness.wait_until(lambda: self.r.read("PEXPIRETIME", self.key + b":loader") > first, "a renewal", step_s=0.2)
        self.assertEqual(finish(), b"slow")

    def test_a_load_cannot_overwrite_an_invalidation_or_a_newer_value(self):
        finish = self.start_loading(self.value, lambda: "old")
        self.assertFalse(self.value.invalidate())
        self.assertEqual(finish(), b"old")
        self.assertEqual(self.keys(), [])
        finish = self.start_loading(self.value, lambda: "old")
        waiters = self.start_waiters(1, self.never)
        self.value.set("new")
        self.assertEqual([*waiters(), finish(), self.value.get(self.never)], [b"new", b"old", b"new"])

    def test_an_invalidation_lets_a_waiter_load_at_once(self):
        self.call("claim", "slow", HOUR * 1000)
        waiters = self.start_waiters(2, lambda: "new")
        self.value.invalidate()
        self.assertEqual(waiters(), [b"new"] * 2)

    def test_a_stale_value_is_served_only_while_it_is_reloaded(self):
        self.cache(ttl=0.001, stale=HOUR).set("old")
        harness.wait_until(lambda: self.value.inspect().state == "stale", "the end of the time to live")
        finish = self.start_loading(self.value, lambda: "new")
        self.assertEqual([self.value.get(self.never), finish(), self.value.get(self.never)], [b"old", b"new", b"new"])
        self.cache(ttl=0.001, stale=0.05).set("brief")
        harness.wait_until(lambda: not self.keys(), "all keys to expire")

    def test_a_waiter_that_gives_up_passes_its_wake_up_on(self):
        for owner in "loader", "first", "second", "third":
            self.call("claim", owner, HOUR * 1000)
        self.r.zadd(self.key + b":waiters", {"first": 1e15, "second": 2e15, "third": 3e15})
        woken = []
        for owner in "loader", "first":
            self.call("release", owner)
            woken.append([key.rpartition(b":")[2] for key in self.keys() if b":wake:" in key])
        self.assertEqual(woken, [[b"first"], [b"second"]])

    def test_many_waiters_are_woken_in_steps(self):
        for owner in range(151):
            self.call("claim", owner, HOUR * 1000)
        self.call("store", 0, "value", HOUR * 1000)
        self.assertEqual(self.value.inspect().waiters, 50)
        self.assertEqual(self.call("claim", 1, 1000), [b"fresh", b"value"])
        self.assertEqual(self.value.inspect().waiters, 0)
        self.assertNotIn(-1, [self.r.pttl(key) for key in self.keys()])

    def test_a_wait_ends_at_its_timeout_or_when_it_is_stopped(self):
        self.call("claim", "slow", HOUR * 1000)
        for timeout in 0, 0.1:
            self.assertRaises(coterie.Timeout, self.value.get, self.never, timeout=timeout)
        harness.wait_until(lambda: self.value.inspect().waiters == 0, "the waiter to leave")
        stop = coterie.Event()
        future = self.pool.submit(self.value.get, self.never, stop=stop)
        harness.wait_until(lambda: self.value.inspect().waiters == 1, "the waiter")
        stop.set()
        self.assertRaises(coterie.Cancelled, future.result, harness.PATIENCE_S)
        self.assertEqual(self.value.inspect().loader, "slow")

    def test_at_the_memory_limit_the_value_is_returned_but_not_stored(self):
        node = self.cluster(1)[1]
        self.r = self.client([node])
        value = self.cache()
        value.inspect()  # loads the library
        self.r.set("ballast", bytes(2_000_000))
        node.client().config_set("maxmemory", "1mb")
        with self.assertLogs("coterie", "WARNING") as logs:
            self.assertEqual(value.get(lambda: "loaded"), b"loaded")
        self.assertIn("OOM", logs.output[0])
        self.assertEqual(self.keys(), [])

    def test_asyncio_with_a_cancelled_loader(self):
        async def use(value):
            began = asyncio.Event()

            async def hang():
                began.set()
                await asyncio.Event().wait()

            async def load():
                return "second"

            first = asyncio.create_task(value.get(hang))
            await began.wait()
            others = asyncio.gather(*(value.get(load) for _ in range(3)))
            while (await value.inspect()).waiters < 3:
                pass
            first.cancel()
            self.assertEqual(await others, [b"second"] * 3)
            await value.set("third")
            self.assertEqual([await value.get(hang), await value.invalidate()], [b"third", True])

        asyncio.run(asyncio.wait_for(use(coterie.asyncio.CachedValue(self.async_client(), self.cache_name, HOUR, lease=HOUR)), 2 * harness.PATIENCE_S))

    def test_wrong_arguments_change_nothing(self):
        for arguments in ("claim",), ("claim", "a", 0), ("claim", "a", 1, "MORE"), ("set", "v"), ("set", "v", 0), ("set", "v", 1, "STALE", -1), ("release", ""):
            with self.assertRaisesRegex(coterie.ReplyError, "^INVALID"):
                self.call(*arguments)
        self.assertRaises(TypeError, self.value.get, lambda: None)
        self.assertRaises(ValueError, self.cache, ttl=0)
        self.assertEqual(self.keys(), [])
