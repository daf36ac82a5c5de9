"""The rules of locks, semaphores and elections, through FCALL alone, on Coterie and on Redis."""

import unittest

import redis

from base import coterie, shared_node
from harness import RedisServer, wait_until

LONG, SHORT = 3_600_000, 100  # a lease that never ends in a test, and one whose end a test waits for


class Line:
    def __init__(self, client, recipe="lock"):
        self.client, self.recipe, self.key = client, recipe, f"coterie:{recipe}:{{name}}"

    def call(self, verb, *arguments, at=None):
        return (at or self.client).execute_command("FCALL", f"coterie_{self.recipe}_v1_{verb}", 1, self.key, *arguments)

    def acquire(self, owner, *options, ttl=LONG):
        return self.call("acquire", owner, ttl, *options)[0]

    def acquire_all(self, owners, *options, ttl=LONG):
        """At one instant, so that no lease ends in between."""
        pipeline = self.client.pipeline()
        for owner in owners:
            self.call("acquire", owner, ttl, *options, at=pipeline)
        return pipeline.execute()

    def news(self, owner):
        """The token and the permit in its wake-up stream."""
        entries = self.client.xrange(f"{self.key}:wake:{owner}")
        return (int(entries[-1][1]["token"]), int(entries[-1][1]["permit"])) if entries else None

    def owners(self):
        return tuple([row[0] for row in rows] for rows in self.call("inspect", "COUNT", 1000)[3:5])

    def wait_for_turn(self, owner):
        """As the protocol says, so it fails if wait_ms or a wake-up is wrong."""
        def has_turn():
            token, _, wait_ms = self.call("renew", owner, 0)
            if not token and wait_ms:
                self.client.xread({f"{self.key}:wake:{owner}": 0}, block=wait_ms)
            return token

        wait_until(has_turn, f"the turn of {owner}")

    def sleep(self, ms):
        """Until the server's time has advanced that far."""
        self.client.set("timer", "", px=ms)
        wait_until(lambda: not self.client.exists("timer"), "time to pass")


class Rules:
    def setUp(self):
        self.client.flushall()
        for recipe in ("lock", "election"):
            self.client.execute_command("FUNCTION", "LOAD", "REPLACE", coterie.objects.library(recipe).source)
        self.lock, self.election = Line(self.client), Line(self.client, "election")

    def refused(self, code):
        return self.assertRaisesRegex(redis.ResponseError, f"^{code} ")

    def keys(self):
        return [key for key in self.client.keys() if not key.endswith(":token")]  # Redis keeps its counter

    def test_a_release_hands_the_token_to_the_next_waiter_only(self):
        token = self.lock.acquire("z")
        self.assertEqual([self.lock.acquire(owner) for owner in "yxw"], [0, 0, 0])
        for holder, waiters in (("z", "yxw"), ("y", "xw"), ("x", "w")):
            self.assertEqual(self.lock.owners(), ([holder], list(waiters)))
            self.assertEqual(self.lock.call("release", holder, token), 1)
            self.assertEqual([owner for owner in "zyxw" if self.lock.news(owner)], [waiters[0]])
            self.assertGreater(self.lock.news(waiters[0])[0], token)
            token = self.lock.news(waiters[0])[0]
        self.assertEqual(self.lock.call("release", "w", token), 1)
        self.assertEqual(self.keys(), [])
        self.assertGreater(self.lock.acquire("z"), token)

    def test_a_repeated_acquire_keeps_its_place_and_its_token(self):
        token = self.lock.acquire("a")
        self.assertEqual([self.lock.acquire(owner) for owner in "bcab"], [0, 0, token, 0])
        self.assertEqual(self.lock.owners(), (["a"], ["b", "c"]))

    def test_a_repeated_release_leaves_a_newer_acquisition_alone(self):
        old = self.lock.acquire("a")
        self.lock.call("release", "a", old)
        self.lock.acquire("a")
        self.lock.acquire("b")
        self.assertEqual([self.lock.call("release", *who) for who in (("a", old), ("b", old), ("b", 0))], [0, 0, 0])
        with self.refused("LOST"):
            self.lock.call("renew", "a", old)
        self.assertEqual(self.lock.owners(), (["a"], ["b"]))

    def test_an_acquire_that_arrives_after_its_cancel_is_refused(self):
        self.assertEqual(self.lock.call("cancel", "a"), 0)
        with self.refused("LOST"):
            self.lock.acquire("a")
        self.assertEqual([self.client.pttl(key) > 0 for key in self.keys()], [True])

    def test_a_cancel_passes_on_a_lock_that_was_just_granted(self):
        token = self.lock.acquire("a")
        self.lock.acquire_all("bc")
        self.lock.call("release", "a", token)
        self.assertEqual(self.lock.call("cancel", "b"), 1)
        self.assertEqual(self.lock.owners(), (["c"], []))

    def test_readers_share_a_token_and_do_not_overtake_a_writer(self):
        first = self.lock.acquire("r1", "SHARED")
        self.assertEqual(self.lock.acquire("r2", "shared"), first)
        self.assertEqual([self.lock.acquire("w"), self.lock.acquire("r3", "SHARED"), self.lock.acquire("r4", "SHARED")], [0, 0, 0])
        self.assertEqual(self.lock.acquire("impatient", "SHARED", "TRY"), 0)
        self.lock.call("release", "r1", first)
        self.assertEqual(self.lock.owners(), (["r2"], ["w", "r3", "r4"]))
        self.lock.call("release", "r2", first)
        self.assertEqual(self.lock.owners(), (["w"], ["r3", "r4"]))
        writer = self.lock.news("w")[0]
        self.lock.call("release", "w", writer)
        self.assertEqual(self.lock.news("r3"), self.lock.news("r4"))
        self.assertTrue(first < writer < self.lock.news("r3")[0])

    def test_readers_go_ahead_when_the_writer_before_them_gives_up(self):
        token = self.lock.acquire("r1", "SHARED")
        self.lock.acquire("w")
        self.lock.acquire("r2", "SHARED")
        self.lock.call("cancel", "w")
        self.assertEqual(self.lock.news("r2"), (token, 0))

    def test_a_permit_passes_to_its_next_holder_with_a_higher_token(self):
        tokens, permits, _ = zip(*self.lock.acquire_all("abcde", "PERMITS", 3))
        self.assertEqual(permits, (1, 2, 3, 0, 0))
        self.assertTrue(tokens[0] < tokens[1] < tokens[2])
        self.lock.call("release", "b", tokens[1])
        self.assertEqual((self.lock.news("d")[1], self.lock.news("e")), (2, None))
        self.assertGreater(self.lock.news("d")[0], tokens[2])
        for owner in "ead":
            self.lock.call("cancel", owner)
        self.assertEqual(sorted(reply[1] for reply in self.lock.acquire_all("fgh", "PERMITS", 3)), [0, 1, 2])

    def test_another_number_of_permits_is_refused_until_the_semaphore_is_idle(self):
        token = self.lock.acquire("a", "PERMITS", 3)
        for options in (("PERMITS", 2), (), ("SHARED",)):
            with self.assertRaisesRegex(redis.ResponseError, "^MISMATCH .* use 3 permit"):
                self.lock.acquire("b", *options)
        self.lock.call("release", "a", token)
        self.assertTrue(self.lock.acquire("b", "PERMITS", 2))

    def test_the_permits_of_dead_holders_come_back(self):
        self.lock.acquire("alive", "PERMITS", 3)
        self.lock.acquire_all(["dead 1", "dead 2"], "PERMITS", 3, ttl=SHORT)
        self.lock.acquire_all("ab", "PERMITS", 3)
        self.lock.wait_for_turn("b")
        self.assertEqual(sorted(row[4] for row in self.lock.call("inspect")[3]), [1, 2, 3])

    def test_a_thousand_dead_waiters_cost_one_lease(self):
        self.lock.acquire_all(range(1000), ttl=SHORT)  # one after the other, their leases would outlast the test's patience
        self.lock.acquire("alive")
        self.lock.wait_for_turn("alive")
        self.assertEqual(self.lock.owners(), (["alive"], []))

    def test_the_dead_get_nothing_although_one_call_cannot_remove_them_all(self):
        token = self.lock.acquire("holder")
        self.lock.acquire_all(range(450), ttl=500)
        self.lock.sleep(501)
        self.lock.call("release", "holder", token)
        self.assertEqual(self.client.keys("*:wake:*"), [])
        with self.refused("LOST"):
            self.lock.call("renew", 99, 0)

    def test_each_batch_of_readers_wakes_the_next(self):
        token = self.lock.acquire("writer")
        self.lock.acquire_all(range(250), "SHARED")
        self.lock.call("release", "writer", token)
        for first_waiter in (100, 200):
            self.assertEqual((self.lock.call("inspect")[1], self.lock.news(first_waiter)), (first_waiter, (0, 0)))
            self.assertTrue(self.lock.call("renew", first_waiter, 0)[0])
        self.assertEqual(self.lock.call("inspect", "COUNT", 0), [1, 250, 0, [], []])

    def test_a_lease_that_has_ended_cannot_be_renewed_and_leaves_no_keys(self):
        token = self.lock.acquire_all("ab", ttl=SHORT)[0][0]
        wait_until(lambda: not self.keys(), "the keys to expire")
        with self.refused("LOST"):
            self.lock.call("renew", "a", token)
        self.assertEqual((self.lock.call("inspect"), self.keys()), ([0, 0, 0, [], []], []))

    def test_all_have_lost_when_any_key_is_gone(self):
        for suffix in ("", ":order", ":leases"):
            token = self.lock.acquire("a")
            self.lock.acquire("b")
            self.client.delete(self.lock.key + suffix)
            self.assertEqual(self.lock.owners(), ([], []))
            for who in (("a", token), ("b", 0)):
                with self.refused("LOST"):
                    self.lock.call("renew", *who)
            self.assertEqual(self.keys(), [])

    def test_bad_arguments_change_nothing(self):
        for verb, *arguments in (
                ("acquire",), ("acquire", "", LONG), ("acquire", "o" * 257, LONG), ("acquire", "a"), ("acquire", "a", 99), ("acquire", "a", 86_400_001),
                ("acquire", "a", "1e3"), ("acquire", "a", LONG, "PERMITS"), ("acquire", "a", LONG, "PERMITS", 0), ("acquire", "a", LONG, "PERMITS", 10_001),
                ("acquire", "a", LONG, "SHARED", "PERMITS", 2), ("acquire", "a", LONG, "VALUE", "v" * 4097), ("acquire", "a", LONG, "SOON"),
                ("renew", "a"), ("renew", "a", -1), ("release", "a", "x"), ("release", "a", 1, 2), ("cancel",), ("inspect", "COUNT", 1001)):
            with self.subTest(verb=verb, arguments=arguments), self.refused("INVALID"):
                self.lock.call(verb, *arguments)
        with self.refused("INVALID"):
            self.election.acquire("a", "PERMITS", 2)
        self.assertEqual(self.client.keys(), [])

    def test_an_observer_is_woken_by_each_change_of_leader_only(self):
        def changes(step):
            before = self.election.call("observe")[4]
            step()
            return bool(self.client.xread({f"{self.election.key}:changes": before}))

        self.assertEqual(self.election.call("observe")[:3], [0, "", ""])
        self.assertTrue(changes(lambda: self.election.acquire("a", "VALUE", "first")))
        token, owner, value = self.election.call("observe")[:3]
        self.assertEqual((owner, value), ("a", "first"))
        self.assertFalse(changes(lambda: (self.election.acquire("b", "VALUE", "second"), self.election.call("renew", "a", token))))
        self.assertTrue(changes(lambda: self.election.call("release", "a", token)))
        self.assertEqual(self.election.call("observe")[:3], [self.election.news("b")[0], "b", "second"])
        self.assertTrue(changes(lambda: self.election.call("cancel", "b")))
        self.assertNotIn(-1, [self.client.pttl(key) for key in self.keys()])


class OnCoterie(Rules, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = shared_node().client(socket_timeout=60)

    def test_the_longest_line_needs_few_steps_for_each_call(self):
        token = self.lock.acquire("holder")
        for first in range(0, 19_999, 2857):
            self.lock.acquire_all(range(first, first + 2857))
        self.addCleanup(self.client.config_set, "script-steps-max", self.client.config_get("script-steps-max")["script-steps-max"])
        self.client.config_set("script-steps-max", 20_000)
        with self.refused("FULL"):
            self.lock.acquire("one too many")
        self.assertEqual(self.lock.call("cancel", 10_000), 1)
        self.assertEqual(self.lock.acquire("last"), 0)
        self.assertEqual(self.lock.call("release", "holder", token), 1)
        self.assertTrue(self.lock.call("renew", 0, 0)[0])

    def test_the_lock_changes_hands_at_the_memory_limit(self):
        token = self.lock.acquire("a")
        self.lock.acquire_all("bc")
        self.addCleanup(self.client.config_set, "maxmemory", 0)
        self.client.config_set("maxmemory", 1)
        with self.assertRaisesRegex(redis.ResponseError, "maxmemory"):
            self.lock.acquire("d")
        self.assertEqual((self.lock.call("renew", "a", token)[0], self.lock.call("cancel", "b"), self.lock.call("release", "a", token)), (token, 1, 1))
        self.assertEqual(self.lock.owners(), (["c"], []))


class OnRedis(Rules, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = RedisServer()
        cls.addClassCleanup(server.close)
        server.wait_ready()
        cls.client = redis.Redis("127.0.0.1", server.port, decode_responses=True, socket_timeout=60)
