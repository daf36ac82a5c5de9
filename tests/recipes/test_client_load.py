"""The Python client with more calls than connections, with crowds of waiters, and without descriptors. bench/waiters.py measures the same."""

import asyncio
import concurrent.futures
import contextlib
import importlib
import inspect
import os
import resource
import subprocess
import sys
import tempfile
import threading
from unittest import mock

from base import RecipeTest, coterie
from coterie.lease import Lease
from harness import PATIENCE_S, ROOT, in_threads, wait_until

LONG = 3600  # a waiter with this lease gets its turn by a wake-up or not at all
CROWD = 100
FEW = 16  # connections, with max_calls=4


async def until(condition, what):
    return await asyncio.to_thread(wait_until, condition, what)


async def awaited(result):
    return await result if inspect.isawaitable(result) else result


def started(calls):
    return asyncio.gather(*calls)


async def finished(waiters):
    return await asyncio.wait_for(waiters, 4 * PATIENCE_S)


class Renewals(RecipeTest):
    def tapped(self, connect):
        """A client with room for one call, and the link that can keep that call waiting."""
        tap = self.new_tap()
        return connect([tap], discover=False, max_calls=1, silence=LONG, timeout=LONG), tap

    def test_all_recipes_renew_and_release_while_no_other_call_gets_through(self):
        async def hold(module, connect):
            (client, tap), name, ttl = self.tapped(connect), self.name(), 12
            await awaited(module.Queue(client, name).put("job"))
            held = await awaited(module.Lock(client, name, ttl=ttl).acquire())
            leases = [held, await awaited(module.Election(client, name, ttl=ttl).campaign()), await awaited(module.Queue(client, name).take(ttl=ttl)),
                      (await awaited(module.Barrier(client, name, 1, ttl=ttl).enter()))._lease,
                      (await awaited(module.View(client, name, ttl=ttl).open()))._lease,
                      (await awaited(module.Service(client, name).register("a:1", ttl=ttl, timeout=PATIENCE_S)))._keeper]
            tap.keep(b"stuck", "silent")
            for _ in range(10):
                client.spawn(client.calls.write(("SET", name, "stuck")), coterie.Event())
            await until(tap.sprung.is_set, "a call to be stuck")
            ends = [lease.valid_until for lease in leases]
            await until(lambda: all(lease.valid_until > end for lease, end in zip(leases, ends)), "all leases to be renewed")
            self.assertTrue(await awaited(held.release()))
            self.assertIsNone(self.node.client().get(name))

        async def both():
            await asyncio.gather(hold(coterie, self.client), hold(coterie.asyncio, self.async_client))

        asyncio.run(both())

    def test_more_renewals_than_connections_overtake_a_burst(self):
        client, key, places = self.async_client(max_calls=1, timeout=LONG), self.name(), []

        def renew(deadline):
            places.append((yield from client.calls.write(("INCR", key), deadline)))

        async def burst():
            calls = started(client.incr(key) for _ in range(300))
            for _ in range(20):
                Lease(client, renew, LONG, coterie.now() - LONG / 2)
            await finished(calls)
            await until(lambda: len(places) == 20, "the renewals")

        asyncio.run(burst())
        self.assertLessEqual(max(places), 21)

    def test_endless_follow_ups_do_not_shut_other_calls_out(self):
        client, key = self.async_client(max_calls=1), self.name()

        def work():
            while True:
                yield from client.calls.write(("INCR", key))

        async def call_meanwhile():
            for _ in range(8):
                client.spawn(coterie.steps.ahead(work(), coterie.steps.FOLLOW_UP), coterie.Event())
            await asyncio.sleep(0)
            self.assertGreater(await client.incr(key), 1)

        asyncio.run(call_meanwhile())

    def test_a_lease_does_not_count_the_wait_for_a_connection(self):
        client, tap = self.tapped(self.async_client)

        async def acquire_late():
            tap.keep(b"stuck", "silent")
            stuck = asyncio.ensure_future(client.set(self.name(), "stuck"))
            acquiring = asyncio.ensure_future(coterie.asyncio.Lock(client, self.name(), ttl=LONG).acquire())
            await until(tap.sprung.is_set, "a call to be stuck")
            freed_at = coterie.now()
            stuck.cancel()
            self.assertGreaterEqual((await acquiring).valid_until, coterie.lease.lease_end(freed_at, LONG))

        asyncio.run(acquire_late())

    def test_a_late_copy_of_an_acquire_among_other_calls_takes_nothing(self):
        tap = self.new_tap()
        client = self.client([tap], discover=False, silence=LONG, timeout=LONG)
        lock = coterie.Lock(client, self.name(), ttl=LONG)
        lock.inspect()
        tap.keep(b"stuck", "silent")
        client.spawn(client.calls.write(("SET", self.name(), "stuck")), coterie.Event())
        self.assertTrue(tap.sprung.wait(PATIENCE_S))
        tap.keep(b"_acquire", "closed")
        self.assertTrue(lock.acquire().release())
        self.assertIn(b"-LOST", tap.deliver())
        with lock:
            tap.keep(b"_acquire", "closed")
            self.assertIsNone(lock.try_acquire())
        self.assertIn(b"-LOST", tap.deliver())

    def test_a_new_lease_is_lost_with_its_event_loop(self):
        held = asyncio.run(coterie.asyncio.Lock(self.async_client(), self.name(), ttl=LONG).acquire())
        self.assertTrue(held.lost.wait(PATIENCE_S))

    def test_a_lack_of_descriptors_is_not_held_against_a_node_and_costs_no_lease(self):
        client, unconnected, key = self.client(silence=LONG, hedge_after=None), self.client(), self.name()
        client.ping()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        with contextlib.ExitStack() as stack:
            stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
            resource.setrlimit(resource.RLIMIT_NOFILE, (3, limits[1]))
            self.assertRaises(OSError, os.pipe)
            self.assertRaisesRegex(coterie.Timeout, "ulimit -n", unconnected.write, "INCR", key, timeout=1)
            self.assertRaisesRegex(coterie.Timeout, "ulimit -n", client.blpop, key, 1)
            lease = Lease(client, lambda deadline: client.calls.write(("INCR", key), deadline), LONG, coterie.now() - LONG / 2)
            in_threads(8, lambda _: [client.incr(key) for _ in range(5)])
            wait_until(lambda: lease.valid_until > coterie.now() + LONG / 2, "the renewal")
        self.assertEqual([one.calls._state.cluster.ranked[0].strikes for one in (client, unconnected)], [0, 0])
        self.assertEqual(unconnected.get(key), b"41")


class Crowds(RecipeTest):
    def crowded(self, connect, nodes=None, rules="~* +@all", **options):
        """A client with a user of its own, by which its connections are counted."""
        self.nodes, self.user = nodes or [self.node], self.name()
        self.nodes[0].client().execute_command("ACL", "SETUSER", self.user, "on", ">secret", *rules.split())
        self.other = self.client(nodes, **options)
        return connect(nodes, username=self.user, password="secret", max_calls=4, timeout=LONG, **options)

    def await_few_connections(self):
        def count():
            return sum(one["user"] == self.user for one in next(node for node in self.nodes if node.alive()).client().client_list())  # of all nodes

        wait_until(lambda: count() <= FEW, "the waiters to share a few connections")

    def take_turns(self, client, count=CROWD, meanwhile=lambda: None):
        """At four locks, in the order of the cluster's lines."""
        names, served = [self.name() for _ in range(4)], []
        locks = [coterie.Lock(self.other, name, ttl=LONG) for name in names]
        holders = [lock.acquire() for lock in locks]

        async def take_turn(name):
            held = await coterie.asyncio.Lock(client, name, ttl=LONG).acquire()
            served.append((name, held.owner))
            await held.release()

        async def crowd():
            waiters = started(take_turn(names[i % 4]) for i in range(count))
            await until(lambda: sum(lock.inspect().waiter_count for lock in locks) == count, "all to wait")
            lines = [[waiter.owner for waiter in lock.inspect().waiters] for lock in locks]
            await asyncio.to_thread(meanwhile)
            await asyncio.to_thread(self.await_few_connections)
            for held in holders:
                held.release()
            await finished(waiters)
            self.assertEqual([[owner for at, owner in served if at == name] for name in names], lines)

        asyncio.run(crowd())

    def listening_node(self):
        return wait_until(lambda: next((node for node in self.nodes if node.alive() and node.client().info("clients")["tracking_clients"]), None), "a listener")

    def test_tasks_take_turns_twice_in_another_database(self):
        client = self.crowded(self.async_client, db=3)
        self.take_turns(client)
        wait_until(lambda: not self.node.client().info("clients")["tracking_clients"], "the shared connection to be closed")
        self.take_turns(client)

    def test_tasks_keep_their_order_when_their_node_of_a_sharded_cluster_dies(self):
        self.take_turns(self.crowded(self.async_client, self.cluster(4, ["--fsync", "never"], shards=3).nodes), meanwhile=lambda: self.listening_node().kill())

    def test_tasks_leave_a_silent_node(self):
        def pause():
            silent = self.listening_node()
            silent.pause()
            self.nodes = [node for node in self.nodes if node is not silent]

        self.take_turns(self.crowded(self.async_client, self.cluster(3, ["--fsync", "never"]).nodes), 40, pause)

    def test_a_user_who_may_not_track_keys_or_read_backwards_is_served_too(self):
        with self.assertLogs("coterie") as logged:
            self.take_turns(self.crowded(self.async_client, rules="~* +@all -client"), 40)
        self.assertIn("+client|tracking", "".join(logged.output))
        self.take_turns(self.crowded(self.async_client, rules="~* +@all -xrevrange"), 8)

    def test_threads_share_connections_until_they_time_out_or_are_stopped_or_closed(self):
        client, name, stop = self.crowded(self.client), self.name(), coterie.Event()
        lock = coterie.Lock(client, name, ttl=LONG)
        lock.acquire()
        with concurrent.futures.ThreadPoolExecutor(40) as pool, client:
            waiters = [pool.submit(lock.acquire, stop=stop if i < 20 else None) for i in range(40)]
            wait_until(lambda: lock.inspect().waiter_count == 40, "all to wait")
            self.await_few_connections()
            self.assertRaises((coterie.Timeout, coterie.OutcomeUnknown), lock.acquire, 0.1)
            stop.set()
            self.assertEqual({type(waiter.exception(PATIENCE_S)) for waiter in waiters[:20]}, {coterie.Cancelled})
        self.assertEqual({type(waiter.exception()) for waiter in waiters}, {coterie.Cancelled})
        wait_until(lambda: "coterie-waiting" not in [thread.name for thread in threading.enumerate()], "the client's threads to end")

    def test_all_kinds_of_waiters_share_the_same_few_connections(self):
        client, name, recipes, count = self.crowded(self.async_client), self.name(), coterie.asyncio, 30

        async def crowd():
            election, barrier = recipes.Election(client, name, ttl=LONG), recipes.Barrier(client, name, count + 1, ttl=LONG)
            semaphore, cache = recipes.Semaphore(client, name, 2, ttl=LONG), recipes.CachedValue(client, name, LONG, lease=LONG)
            busy, empty, service, feed = (recipes.Queue(client, name), recipes.Queue(client, name + "-empty"), recipes.Service(client, name),
                                          recipes.Feed(client, "crowd"))
            holders = [await election.campaign(), await semaphore.acquire(), await semaphore.acquire()]
            jobs, position, loaded = await busy.put_many(["job"] * count), await feed.create(name), asyncio.Future()
            watchers = [service.watch() for _ in range(count)]
            await started(watcher.next() for watcher in watchers)

            async def briefly(acquiring):
                async with await acquiring:
                    return True

            waiters = started(wait for job, watcher in zip(jobs, watchers) for wait in (
                briefly(election.campaign()), election.observe(holders[0].token), briefly(semaphore.acquire()), barrier.wait(), cache.get(lambda: loaded),
                busy.result(job), briefly(empty.take(ttl=LONG)), watcher.next(), feed.read(position, wait=None)))
            await until(lambda: coterie.CachedValue(self.other, name, LONG).inspect().waiters == count - 1, "the second calls of the waiters")
            await asyncio.to_thread(self.await_few_connections)
            loaded.set_result("value")
            await started([*(held.release() for held in holders), barrier.wait(), empty.put_many(["job"] * count), service.register("a:1", ttl=LONG),
                           client.set(name, 1), *(briefly(busy.take(ttl=LONG)) for _ in jobs)])
            results = await finished(waiters)
            self.assertEqual(({passage.rank for passage in results[3::9]}, set(results[4::9])), (set(range(1, count + 1)), {b"value"}))
            self.assertEqual({(len(instances), len(batch.changes)) for instances, batch in zip(results[7::9], results[8::9])}, {(1, 1)})

        asyncio.run(crowd())

    def test_idle_waiters_keep_their_places_with_few_requests(self):
        client, name = self.crowded(self.async_client), self.name()
        lock, leases = coterie.Lock(self.other, name, ttl=LONG), coterie.objects.object_key("lock", name) + b":leases"
        held = lock.acquire()

        def renews_all_cheaply():
            """On a busy machine a batch may be late, and then each waiter asks for itself."""
            ends = dict(self.other.zrange(leases, 0, -2, withscores=True))
            with mock.patch.object(client.calls, "_exchange", wraps=client.calls._exchange) as single:
                wait_until(lambda: self.other.zrange(leases, 0, 0, withscores=True)[0][1] > max(ends.values()), "all to be renewed")
            return len(ends) == 300 and set(self.other.zrange(leases, 0, -2)) == set(ends) and single.call_count < 30

        async def crowd():
            waiters = [asyncio.ensure_future(coterie.asyncio.Lock(client, name, ttl=6).acquire()) for _ in range(300)]
            await until(lambda: lock.inspect().waiter_count == 300, "all to wait")
            await until(renews_all_cheaply, "a round of renewals in batches")
            self.assertFalse(any(waiter.done() for waiter in waiters))
            self.other.zadd(leases, {held.owner: 0})  # as if the holder had died: nobody is told
            done, _ = await asyncio.wait(waiters, timeout=PATIENCE_S, return_when=asyncio.FIRST_COMPLETED)
            self.assertGreater(done.pop().result().token, held.token)

        asyncio.run(crowd())


class WithTheRelease(RecipeTest):
    def released_package(self):
        if subprocess.run(["git", "cat-file", "-e", "1101848f"], cwd=ROOT, capture_output=True).returncode:
            self.skipTest("this checkout has no history")
        folder = self.enterContext(tempfile.TemporaryDirectory())
        archive = subprocess.check_output(["git", "archive", "1101848f", "python", "*/functions/lua/*"], cwd=ROOT)
        subprocess.run(["tar", "-xm", "-C", folder], input=archive, check=True)
        os.rename(f"{folder}/python/coterie", f"{folder}/python/released_coterie")
        with mock.patch.object(sys, "path", [f"{folder}/python", *sys.path]):
            return importlib.import_module("released_coterie")

    def test_both_packages_hand_a_lock_to_each_other(self):
        released = self.released_package()
        for packages in (released, coterie), (coterie, released):
            self.node.client().execute_command("FUNCTION", "FLUSH")  # the first holder loads its own library
            name, served = self.name(), []

            def take_turn(lock, number):
                with lock as held:
                    held.fenced("SET", name, int(held.fenced("GET", name) or 0) + 1)
                    served.append((held.token, number))

            with concurrent.futures.ThreadPoolExecutor(20) as pool, contextlib.ExitStack() as stack:
                locks = [package.Lock(stack.enter_context(package.Client(self.node.url(), timeout=PATIENCE_S)), name, ttl=LONG) for package in packages]
                turns = []
                with locks[0]:
                    self.assertIsNone(locks[1].try_acquire())
                    for number in range(1, 21):
                        turns.append(pool.submit(take_turn, locks[number % 2], number))
                        wait_until(lambda: locks[0].inspect().waiter_count == number, "the next waiter")
                for turn in turns:
                    turn.result(PATIENCE_S)
            self.assertEqual(([number for _, number in sorted(served)], self.node.client().get(name)), (list(range(1, 21)), "20"))
