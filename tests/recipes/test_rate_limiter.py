"""The rate limiter. Tests that count use rates so low that no time passes for them, or run the library with a clock of their own."""

import asyncio
import fractions
import math
import random

from base import RecipeTest, coterie, harness
from coterie.objects import Library, Object, library, object_key

DAY = 86400


class Limiter(RecipeTest):
    def test_a_burst_passes_and_then_the_wait_is_told(self):
        limiter = coterie.RateLimiter(self.client(), self.name(), 24, DAY, burst=5)
        self.assertIsNone(limiter.inspect())
        self.assertEqual([limiter.try_acquire(cost).available for cost in (1, 2)], [4, 2])
        refused = limiter.try_acquire(4)
        self.assertFalse(refused)
        self.assertAlmostEqual(refused.retry_after, 7200, delta=600)
        self.assertTrue(limiter.try_acquire(2), "a refusal uses nothing up")
        self.assertEqual(limiter.inspect()[:4], (24, DAY, 5, 0))

    def test_rivals_share_the_burst(self):
        limiter, passed = coterie.RateLimiter(self.client(), self.name(), 1, DAY, burst=25), []
        harness.in_threads(4, lambda _: passed.extend(bool(limiter.try_acquire()) for _ in range(10)))
        self.assertEqual(sum(passed), 25)

    def test_waiting_keeps_the_rate_and_an_idle_limiter_leaves_nothing(self):
        client, name = self.client(), self.name()
        limiter, began = coterie.RateLimiter(client, name, 20, burst=1), coterie.now()
        harness.in_threads(3, lambda _: [limiter.acquire() for _ in range(3)])
        self.assertGreater(coterie.now() - began, 0.35)
        harness.wait_until(lambda: not client.keys(object_key("limiter", name) + b"*"), "the key to expire")

    def test_a_wait_that_is_too_long_or_cancelled_keeps_no_turn(self):
        name = self.name()
        limiter = coterie.RateLimiter(self.client(), name, 1, DAY)
        limiter.acquire(timeout=0)
        with self.assertRaisesRegex(coterie.Timeout, "too late"):
            limiter.acquire(timeout=DAY / 2)

        async def cancel_a_waiter(waiter):
            task = asyncio.create_task(waiter.acquire())
            while (await waiter.inspect()).wait <= DAY:  # with one call at a time, the task then has its ticket
                pass
            task.cancel()
            await asyncio.wait([task])
            self.assertTrue(task.cancelled())
            self.assertFalse(await waiter.try_acquire())

        asyncio.run(cancel_a_waiter(coterie.asyncio.RateLimiter(self.async_client(max_calls=1), name, 1, DAY)))
        self.assertLessEqual(limiter.inspect().wait, DAY)

    def test_another_rate_keeps_the_debt(self):
        client, name = self.client(), self.name()
        coterie.RateLimiter(client, name, 10, 300 * DAY).acquire(7)
        self.assertEqual(coterie.RateLimiter(client, name, 7, 100 * DAY, burst=9).try_acquire().available, 1)

    def test_wrong_arguments(self):
        client = self.client()
        for rate, per, burst, cost, words in [(0, 1, 1, 1, "count"), (2.5, 1, 1, 1, "count"), (1, 400 * DAY, 1, 1, "period"), (1, 1, 0, 1, "burst"),
                                              (5, 1, 5, 6, "cannot exceed the burst"), (5, 1, 5, 0, "cost"), (10**12 - 11, 366 * DAY, None, 1, "rounder")]:
            with self.assertRaisesRegex(coterie.ReplyError, f"^INVALID.*{words}"):
                coterie.RateLimiter(client, self.name(), rate, per, burst=burst).try_acquire(cost)
        for per in 0, -1, 0.0015, math.nan, math.inf:
            with self.assertRaises(ValueError):
                coterie.RateLimiter(client, "a", 1, per)


class WithOwnClock(RecipeTest):
    """The library as it is, but its time comes from a key, and its state does not expire."""

    def setUp(self):
        source = library("limiter").source.replace(b"coterie_limiter", b"clocked_limiter").replace(b"'PX', digits(", b"'PX', digits(1e9 + ")
        source = source.replace(b"redis.call('TIME')", b"{0, redis.call('GET', 'clock') * 1000}")
        self.r = self.client()
        self.limiter = Object(self.r, Library("clocked_limiter_v1", source), object_key("limiter", self.name()))

    def call(self, now_ms, *arguments):
        self.r.set("clock", now_ms)
        return self.r.run(self.limiter.call(*arguments))

    def test_it_agrees_with_exact_fractions(self):
        choose = random.Random(1)
        for count, period, burst in (3, 1000, 1), (7, DAY * 1000, 4), (999_983, 1000, 10**6), (10**12, DAY * 1000, 10**12), (1, 366 * DAY * 1000, 2):
            self.r.delete(self.limiter.key)
            now, paid_at, interval = 1_800_000_000_000, 0, fractions.Fraction(period, count)
            for _ in range(80):
                now += choose.randrange(math.ceil(interval * burst))
                cost, patience = choose.randint(1, burst), choose.choice([0, period])
                then = max(paid_at, now) + cost * interval
                wait = max(0, math.ceil(then - burst * interval - now))
                paid_at = then if wait <= patience else paid_at
                reply = self.call(now, "take", count, period, "BURST", burst, "COST", cost, "WAIT", patience)
                self.assertEqual(reply[:3], [int(wait <= patience), wait, max(0, math.floor(burst - max(0, paid_at - now) / interval))])

    def test_only_the_last_turn_can_be_given_back_and_only_before_it_comes(self):
        tickets = [self.call(5000, "take", 3, 1000, "BURST", 1, "WAIT", 9999)[3] for _ in range(4)]
        self.assertEqual(self.call(5100, "cancel", tickets[2]), 0)
        self.assertEqual([self.call(5200, "cancel", tickets[i]) for i in (3, 3, 2)], [1, 0, 1])
        self.assertEqual(self.call(5334, "cancel", tickets[1]), 0)
        self.assertEqual(self.call(5334, "take", 3, 1000, "BURST", 1)[:2], [0, 333])
