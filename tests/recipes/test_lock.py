"""Locks, semaphores and elections in Python, with threads and with asyncio."""

import asyncio
import concurrent.futures
import re

from base import RecipeTest, coterie
from harness import PATIENCE_S, in_threads, wait_until

LONG = 3600  # a waiter with this lease would ask again only after 20 minutes, so it gets its turn by a wake-up or not at all


class LineTest(RecipeTest):
    def setUp(self):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))

    def waiting(self, lock, call):
        """Starts the call, and returns its future once it is in the line."""
        before = lock.inspect().waiter_count
        future = self.pool.submit(call)
        wait_until(lambda: lock.inspect().waiter_count > before, "a waiter")
        return future

    def dead_holder(self, client, recipe, name, ttl_ms):
        client.write("FUNCTION", "LOAD", "REPLACE", coterie.objects.library(recipe).source)
        return client.write("FCALL", f"coterie_{recipe}_v1_acquire", 1, coterie.objects.object_key(recipe, name), "dead", ttl_ms)[0]


class Locks(LineTest):
    def test_threads_take_turns_with_rising_tokens(self):
        client, name, tokens = self.client(silence=PATIENCE_S), self.name(), []
        lock = coterie.Lock(client, name, ttl=LONG)

        def count(_):
            for _ in range(20):
                with lock as held:
                    held.fenced("SET", name, int(held.fenced("GET", name) or 0) + 1)
                    tokens.append(held.token)

        in_threads(4, count)
        self.assertEqual((client.get(name), tokens), (b"80", sorted(set(tokens))))
        self.assertEqual(client.keys(f"coterie:*{name}*"), [])

    def test_a_waiter_needs_no_call_after_its_wake_up(self):
        name, counter = self.name(), self.node.client()
        lock = coterie.Lock(self.client(silence=PATIENCE_S), name, ttl=LONG)
        first = lock.acquire()
        second = self.waiting(lock, lock.acquire)
        with counter.monitor() as monitor:
            first.release()
            self.assertGreater(second.result(PATIENCE_S).token, first.token)
            counter.echo("the end")
            commands = list(iter(lambda: monitor.next_command()["command"], "ECHO the end"))
        self.assertEqual({verb for command in commands if name in command for verb in re.findall(r"coterie_lock_v1_(\w+)", command)} - {"inspect"}, {"release"})

    def test_a_wait_that_has_ended_leaves_the_line(self):
        lock, stop = coterie.Lock(self.client(), self.name(), ttl=LONG), coterie.Event()
        with lock:
            self.assertIsNone(lock.try_acquire())
            self.assertRaisesRegex(coterie.Timeout, "^TAKEN", lock.acquire, 0)
            self.assertRaises((coterie.Timeout, coterie.OutcomeUnknown), lock.acquire, 0.1)
            cancelled = self.waiting(lock, lambda: lock.acquire(stop=stop))
            stop.set()
            self.assertRaises(coterie.Cancelled, cancelled.result, PATIENCE_S)
            wait_until(lambda: lock.inspect().waiter_count == 0, "an empty line")
        self.assertTrue(lock.try_acquire().release())

    def test_a_dead_holder_is_replaced_and_fenced_out(self):
        client, name = self.client(), self.name()
        stale = self.dead_holder(client, "lock", name, 300)
        with coterie.Lock(client, name, ttl=LONG).acquire(PATIENCE_S) as held:
            held.fenced("GET", name)
            self.assertRaisesRegex(coterie.ReplyError, "^STALETOKEN", client.write, "FENCE", held.resource, stale, "SET", name, "late")

    def test_the_lease_renews_itself(self):
        lock = coterie.Lock(self.client(), self.name(), ttl=0.3)

        def outlives_its_first_lease():
            held = lock.acquire()
            held.lost.wait(0.5)  # a busy machine may lose a lease this short
            return held.release()

        wait_until(outlives_its_first_lease, "a renewed lease")

    def test_the_holder_is_told_when_the_data_is_gone_and_a_waiter_starts_anew(self):
        client, name = self.client(), self.name()
        lock = coterie.Lock(client, name, ttl=1)
        with self.assertRaisesRegex(coterie.ReplyError, "^LOST"), lock as held:
            waiter = self.pool.submit(lock.acquire)
            wait_until(lambda: waiter.done() or lock.inspect().waiter_count, "a waiter")
            client.delete(held.resource)
            self.assertTrue(held.lost.wait(PATIENCE_S))
            self.assertFalse(held.valid())
        self.assertGreater(waiter.result(PATIENCE_S).token, held.token)

    def test_an_acquire_never_returns_a_lease_that_has_ended(self):
        """The reply that grants the lock comes after the lease has ended at the client."""
        node = self.cluster(1)[1]
        client = self.client([node])
        lock = coterie.Lock(client, "late", ttl=0.5)
        lock.inspect()
        node.pause()
        acquired = self.pool.submit(lock.acquire)
        self.assertEqual(concurrent.futures.wait([acquired], 0.7).done, set())
        resumed = coterie.now()
        node.resume()
        self.assertGreater(acquired.result(PATIENCE_S).valid_until, resumed)

    def test_a_holder_that_is_cut_off_is_told_and_a_failed_release_stops_renewing(self):
        node = self.cluster(1)[1]
        client = self.client([node])
        cut_off, released = coterie.Lock(client, "cut off", ttl=0.5).acquire(), coterie.Lock(client, "released", ttl=LONG).acquire()
        node.pause()
        self.assertRaises((coterie.Timeout, coterie.OutcomeUnknown), released.release, 0.05)
        self.assertTrue(cut_off.lost.wait(PATIENCE_S))
        self.assertEqual((cut_off.valid(), released.valid(), released.lost.is_set()), (False, False, False))
        node.resume()

    def test_a_waiter_gets_its_turn_although_its_node_was_killed(self):
        cluster = self.cluster()
        lock = coterie.Lock(self.client(cluster.nodes), "failover", ttl=LONG)
        first = lock.acquire()
        second = self.waiting(lock, lock.acquire)
        cluster.leader().kill()
        self.assertTrue(first.release())
        self.assertGreater(second.result(PATIENCE_S).token, first.token)

    def test_the_lock_changes_hands_at_the_memory_limit(self):
        node = self.cluster(1)[1]
        lock = coterie.Lock(self.client([node]), "full", ttl=LONG)
        first = lock.acquire()
        second = self.waiting(lock, lock.acquire)
        node.client().config_set("maxmemory", 1)
        self.assertRaisesRegex(coterie.ReplyError, "^OOM", lock.acquire)
        self.assertTrue(first.release())
        self.assertTrue(second.result(PATIENCE_S).release())

    def test_readers_and_permits_do_not_fence_each_other_out(self):
        client = self.client()
        both, semaphore = coterie.ReadWriteLock(client, self.name(), ttl=LONG), coterie.Semaphore(client, self.name(), 2, ttl=LONG)
        for lock, permits in (both.read, [0, 0]), (semaphore, [1, 2]):
            with lock as one, lock as two:
                self.assertEqual([one.permit, two.permit], permits)
                self.assertEqual([held.fenced("EXISTS", "nothing") for held in (one, two, one)], [0, 0, 0])
        with both.write as writer, semaphore as successor:
            writer.fenced("EXISTS", "nothing")
            successor.fenced("EXISTS", "nothing")
            self.assertRaisesRegex(coterie.ReplyError, "^STALETOKEN", one.fenced, "EXISTS", "nothing")
            self.assertIsNone(both.read.try_acquire())

    def test_any_bytes_are_a_name_and_wrong_settings_are_refused(self):
        client, name = self.client(decode_responses=True), b"a {b} '%7B' \xff\0\n"
        with coterie.Semaphore(client, name, 3, ttl=LONG, value=b"\xfe") as held, coterie.Lock(client, name.replace(b"%7B", b"{"), ttl=LONG):
            state = coterie.Lock(client, name).inspect()
            self.assertEqual((state.permits, state.holders[0][:5]), (3, (held.owner, b"\xfe", False, held.token, 1)))
            self.assertRaisesRegex(coterie.ReplyError, "^MISMATCH", coterie.Lock(client, name).acquire)
        for wrong in (lambda: coterie.Lock(client, ""), lambda: coterie.Lock(client, "a", ttl=float("nan")), lambda: coterie.Semaphore(client, "a", 0),
                      lambda: coterie.Lock(client, "a").acquire(-1)):
            self.assertRaises(ValueError, wrong)

    def test_tasks_are_served_in_order_and_a_cancelled_one_is_skipped(self):
        lock, served = coterie.asyncio.Lock(self.async_client(), self.name(), ttl=LONG), []

        async def take_turn(number):
            async with lock:
                served.append(number)

        async def main():
            tasks = []
            async with await lock.acquire():
                for number in range(4):
                    tasks.append(asyncio.create_task(take_turn(number)))
                    while (await lock.inspect()).waiter_count <= number:
                        pass
                tasks[1].cancel()
            await asyncio.wait(tasks)

        asyncio.run(asyncio.wait_for(main(), PATIENCE_S))
        self.assertEqual(served, [0, 2, 3])


class Elections(LineTest):
    def test_an_observer_follows_each_resignation(self):
        election = coterie.Election(self.client(), self.name(), ttl=LONG)
        changes = election.changes()
        self.assertIsNone(next(changes))
        seen = self.pool.submit(next, changes)
        first = election.campaign("one")
        self.assertEqual(seen.result(PATIENCE_S), (first.token, first.owner, b"one"))
        self.assertIsNone(election.try_campaign("impatient"))
        self.assertRaises((coterie.Timeout, coterie.OutcomeUnknown), election.observe, first.token, 0.05)
        candidate = self.waiting(election, lambda: election.campaign("two"))
        seen = self.pool.submit(next, changes)
        self.assertTrue(first.resign())
        with candidate.result(PATIENCE_S) as second:
            self.assertGreater(second.token, first.token)
            self.assertEqual([seen.result(PATIENCE_S), election.leader()], [(second.token, second.owner, b"two")] * 2)
        self.assertIsNone(next(changes))

    def test_an_observer_notices_a_dead_leader_by_itself(self):
        name = self.name()
        token = self.dead_holder(self.client(), "election", name, 300)
        election = coterie.asyncio.Election(self.async_client(), name, ttl=LONG)

        async def main():
            self.assertIsNone(await election.observe(token))
            async with await election.campaign("next") as term:
                self.assertEqual((await election.changes().__anext__()).token, term.token)
            self.assertIsNone(await election.leader())

        asyncio.run(asyncio.wait_for(main(), PATIENCE_S))
