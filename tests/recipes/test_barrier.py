"""The barrier: its rules through FCALL, on Coterie and on Redis, and its Python classes. test_shell.py has `coterie barrier`."""

import asyncio
import concurrent.futures

import base
import coterie
import redis
from coterie.objects import library
from harness import PATIENCE_S, in_threads, wait_until

LONG_MS = 600_000
LONG = LONG_MS / 1000


class Rules(base.RecipeTest):
    def connect(self):
        return self.node.client()

    def setUp(self):
        self.redis = self.connect()
        self.redis.execute_command("FUNCTION", "LOAD", "REPLACE", library("barrier").source)
        self.key = f"coterie:barrier:{{{self.name()}}}"

    def call(self, verb, *arguments):
        return self.redis.execute_command("FCALL", f"coterie_barrier_v1_{verb}", 1, self.key, *arguments)

    def arrive(self, owner, count, *more, ttl=LONG_MS):
        return self.call("arrive", owner, count, ttl, *more)

    def keys(self):
        return self.redis.keys(self.key + "*")

    def test_a_repeated_arrival_counts_once_even_after_the_barrier_was_passed(self):
        first = self.arrive("a", 2)
        self.assertEqual(self.arrive("a", 2)[:3], ["gathering", first[1], 1])
        self.assertEqual(self.arrive("b", 2)[:3], ["passed", first[1], 2])
        self.assertEqual(self.arrive("b", 2)[:3], ["passed", first[1], 2])
        self.assertEqual(self.arrive("c", 2)[::2][:2], ["gathering", 1])

    def test_a_fast_member_that_returns_and_gives_up_does_not_confuse_a_slow_one(self):
        _, token, _, _, _, stream, after = self.arrive("slow", 2)
        self.arrive("fast", 2)
        self.call("depart", "fast")
        self.assertGreater(self.arrive("fast", 2)[1], token)
        self.assertEqual(self.call("depart", "fast")[0], "broken")
        self.assertTrue(self.redis.xread({stream: after}))
        self.assertEqual(self.call("renew", "slow")[:2], ["passed", token])

    def test_only_an_arrival_whose_lease_ends_first_wakes_those_who_wait(self):
        stream, after = self.arrive("a", 5)[5:7]
        self.arrive("b", 5)
        self.assertFalse(self.redis.xread({stream: after}))
        later = self.arrive("brief", 5, ttl=LONG_MS // 4)[6]
        self.assertTrue(self.redis.xread({stream: after}))
        self.assertFalse(self.redis.xread({stream: later}))
        self.assertLessEqual(self.call("renew", "a")[4], LONG_MS // 4)

    def test_a_thousand_reuses_leave_nothing_behind(self):
        pipe = self.redis.pipeline(transaction=False)
        for _ in range(1000):
            for verb, *arguments in ("arrive", "a", 2, LONG_MS), ("arrive", "b", 2, LONG_MS), ("depart", "a"), ("depart", "b"):
                pipe.execute_command("FCALL", f"coterie_barrier_v1_{verb}", 1, self.key, *arguments)
        replies = pipe.execute()
        self.assertEqual([reply[0] for reply in replies], ["gathering", "passed", "passed", "passed"] * 1000)
        self.assertEqual(len({reply[1] for reply in replies}), 1000)
        self.assertLessEqual(set(self.keys()), self.lasting_keys())

    def lasting_keys(self):
        return set()

    def test_a_dead_member_breaks_its_generation_and_is_not_counted(self):
        token = self.arrive("alive", 3)[1]
        self.assertLessEqual(self.arrive("dead", 3, ttl=100)[4], 100)
        wait_until(lambda: self.call("inspect")[0][1] == "broken", "the lease to end")
        self.assertEqual(self.arrive("late", 3)[::2][:2], ["gathering", 1])
        self.assertEqual(self.call("renew", "alive")[:4], ["broken", token, 1, "the lease of dead has ended"])
        wait_until(lambda: not self.redis.exists(self.key + ":member:dead"), "the member to expire")
        self.assertRaisesRegex(redis.ResponseError, "^LOST", self.call, "renew", "dead")

    def test_members_that_all_die_leave_nothing_behind(self):
        self.arrive("a", 2, "DOUBLE", ttl=100)
        self.arrive("b", 2, "DOUBLE", ttl=100)
        self.arrive("c", 2, "DOUBLE", ttl=100)
        wait_until(lambda: set(self.keys()) <= self.lasting_keys(), "the keys to expire")

    def test_a_double_barrier_is_left_when_each_member_has_finished(self):
        self.arrive("a", 2, "DOUBLE")
        self.assertRaisesRegex(redis.ResponseError, "^INVALID", self.call, "finish", "a")
        self.assertEqual(self.arrive("b", 2, "double")[0], "inside")
        for _ in range(2):
            state, *_, stream, after = self.call("finish", "a")
            self.assertEqual((state, self.redis.xread({stream: after})), ("inside", []))
        (_, *summary, members), = self.call("inspect")
        self.assertEqual((summary, [member[:3] for member in members]), (["inside", 2, 1, 2, 1, ""], [["a", 1, 1], ["b", 2, 0]]))
        self.assertEqual(self.call("finish", "b")[0], "passed")
        self.assertTrue(self.redis.xread({stream: after}))

    def test_those_who_are_inside_go_on_at_the_memory_limit(self):
        self.arrive("a", 1, "DOUBLE")
        self.addCleanup(self.redis.config_set, "maxmemory", 0)
        self.redis.config_set("maxmemory", 1)
        self.assertRaisesRegex(redis.ResponseError, "maxmemory", self.arrive, "b", 1)
        self.assertEqual([self.call(verb, "a")[0] for verb in ("renew", "finish", "depart")], ["inside", "passed", "passed"])

    def test_disagreement_is_refused_and_breaks_nothing(self):
        self.arrive("a", 2)
        self.assertRaisesRegex(redis.ResponseError, "^MISMATCH .* for 2, not .* for 3", self.arrive, "b", 3)
        self.assertRaisesRegex(redis.ResponseError, "^MISMATCH .*double", self.arrive, "b", 2, "DOUBLE")
        self.assertEqual(self.arrive("b", 2)[0], "passed")

    def test_wrong_arguments_write_nothing(self):
        for arguments in (), ("", 1, 100), ("a" * 513, 1, 100), ("a", 0, 100), ("a", 10_001, 100), ("a", "1.5", 100), ("a", 1, 99), ("a", 1, 100, "X"):
            self.assertRaisesRegex(redis.ResponseError, "^INVALID", self.call, "arrive", *arguments)
        self.assertEqual(self.keys(), [])

    def test_the_loss_of_any_one_key_lets_nobody_pass_early(self):
        for suffix in "", ":gathering", ":member:a", ":{}", ":{}:leases":
            self.key = f"coterie:barrier:{{{self.name()}}}"
            token = self.arrive("a", 2)[1]
            self.assertEqual(self.redis.delete(self.key + suffix.format(token)), 1)
            self.assertNotEqual(self.arrive("a", 2)[0], "passed", suffix)


class RulesOnRedis(Rules):
    def connect(self):
        return self.enterContext(redis.Redis("127.0.0.1", self.start_redis().port, decode_responses=True))

    def lasting_keys(self):
        return {self.key + ":token"}


class Classes(base.RecipeTest):
    def setUp(self):
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.stop = coterie.Event()
        self.addCleanup(self.stop.set)

    def barrier(self, count, name=None, ttl=LONG):
        return coterie.Barrier(self.client(), name or self.name(), count, ttl=ttl)

    def waiting(self, barrier, arrived=1):
        future = self.pool.submit(barrier.wait, stop=self.stop)
        wait_until(lambda: any(one.state == "gathering" and one.arrived == arrived for one in barrier.inspect()), "the member to arrive")
        return future

    def test_threads_stay_in_step_and_leave_nothing_behind(self):
        name = b"a {b} \0\xff" + self.name().encode()
        barrier, passages = self.barrier(3, name), [[], [], []]
        in_threads(3, lambda i: passages[i].extend(barrier.wait(PATIENCE_S) for _ in range(20)))
        for together in zip(*passages):
            self.assertEqual(sorted(together), [(together[0].token, rank) for rank in (1, 2, 3)])
        self.assertEqual(barrier.inspect(), [])

    def test_a_timeout_breaks_the_barrier_which_can_then_be_used_again(self):
        barrier = self.barrier(3)
        patient = self.waiting(barrier)
        self.assertRaises(coterie.Timeout, barrier.wait, 0)
        self.assertRaisesRegex(coterie.BarrierBroken, "has given up", patient.result, PATIENCE_S)
        in_threads(3, lambda _: barrier.wait(PATIENCE_S))

    def test_a_waiter_notices_a_death_that_nobody_announces(self):
        name = self.name()
        barrier = self.barrier(3, name)
        waiter = self.waiting(barrier)
        self.node.client().execute_command("FCALL", "coterie_barrier_v1_arrive", 1, f"coterie:barrier:{{{name}}}", "dead", 3, 100)
        self.assertRaises(coterie.BarrierBroken, waiter.result, PATIENCE_S)

    def test_an_exception_inside_breaks_the_barrier_for_those_who_leave(self):
        barrier = self.barrier(2)
        other = self.pool.submit(lambda: barrier.enter(PATIENCE_S).leave(PATIENCE_S))
        with self.assertRaises(KeyError), barrier.enter(PATIENCE_S) as inside:
            wait_until(lambda: barrier.inspect()[0].finished == 1, "the other to finish")
            self.assertTrue(inside.valid())
            raise KeyError
        self.assertRaises(coterie.BarrierBroken, other.result, PATIENCE_S)

    def test_a_member_inside_is_told_when_the_barrier_is_flushed(self):
        name = self.name()
        with self.assertRaises(coterie.BarrierBroken), self.barrier(1, name, ttl=5).enter() as inside:
            self.node.client().flushall()
            self.assertTrue(inside.lost.wait(PATIENCE_S))

    def test_tasks_pass_a_double_barrier_and_a_cancelled_task_breaks_one(self):
        barrier, log = coterie.asyncio.Barrier(self.async_client(), self.name(), 3, ttl=LONG), []

        async def member():
            async with await barrier.enter(PATIENCE_S):
                log.append("inside")
            log.append("left")

        async def main():
            await asyncio.gather(member(), member(), member())
            first, second = (asyncio.create_task(barrier.wait(PATIENCE_S)) for _ in range(2))
            while not first.done() and [one.arrived for one in await barrier.inspect()] != [2]:
                pass
            first.cancel()
            with self.assertRaises(coterie.BarrierBroken):
                await second

        asyncio.run(main())
        self.assertEqual(log, ["inside"] * 3 + ["left"] * 3)
