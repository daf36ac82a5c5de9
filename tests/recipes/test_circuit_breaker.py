"""The circuit breaker in Python and in the shell. Tests use times that never pass, or pass at once, or run the library with a clock of their own."""

import asyncio
import contextlib
import json
import signal
import unittest

from base import RecipeTest, coterie, harness
from coterie.objects import Library, Object, library, object_key
from guides import Guide
from test_cron_limit_cache_commands import CommandTest

DAY = 86400


def fail_once(breaker, error=OSError):
    with contextlib.suppress(error), breaker.guard():
        raise error


def await_probe(breaker):
    harness.wait_until(lambda: breaker.inspect().retry_after == 0, "the time for a probe")


class Python(RecipeTest):
    def test_failures_in_a_row_open_it_for_all(self):
        name = self.name()
        one, other = (coterie.CircuitBreaker(self.client(), name, failures=3, open_for=DAY, errors=OSError) for _ in range(2))
        for error, failures in (OSError, 1), (ConnectionError, 2), (KeyError, 0), (OSError, 1), (KeyboardInterrupt, 1), (OSError, 2):
            with self.assertRaises(error), one.guard():
                raise error
            self.assertEqual(other.inspect(), ("closed", failures, 0))
        fail_once(other)
        with self.assertRaisesRegex(coterie.BreakerOpen, "is open; try again") as refused, one.guard():
            self.fail("the call was made")
        self.assertAlmostEqual(refused.exception.retry_after, DAY, delta=600)
        other.reset()
        self.assertEqual(one.guard()(lambda: 7)(), 7)

    def test_the_refusal_of_an_inner_breaker_does_not_count(self):
        outer, inner = (coterie.CircuitBreaker(self.client(), self.name(), failures=n, open_for=DAY) for n in (2, 1))
        fail_once(outer)
        fail_once(inner)
        with self.assertRaises(coterie.BreakerOpen), outer.guard(), inner.guard():
            pass
        self.assertEqual(outer.inspect(), ("closed", 1, 0))

    def test_one_of_many_probes_in_a_sharded_cluster_that_loses_a_node(self):
        cluster = self.cluster(shards=3)
        breakers = [coterie.CircuitBreaker(self.client(cluster.nodes), "{a}b", failures=1, open_for=0.001, probe_timeout=DAY) for _ in range(6)]
        fail_once(breakers[0])
        await_probe(breakers[0])
        cluster[1].kill()
        probes = []

        def call(i):
            with contextlib.suppress(coterie.BreakerOpen):
                guard = breakers[i].guard()
                guard.__enter__()
                probes.append(guard)

        harness.in_threads(6, call)
        self.assertEqual((len(probes), breakers[1].inspect().state), (1, "half-open"))
        probes[0].__exit__(None, None, None)
        harness.wait_until(lambda: breakers[2].inspect() == ("closed", 0, 0), "the breaker to close")

    def test_asyncio_and_a_cancelled_probe(self):
        async def use(breaker):
            async def hang():
                async with breaker.guard():
                    began.set()
                    await asyncio.Event().wait()

            with self.assertRaises(OSError):
                async with breaker.guard():
                    raise OSError
            while (await breaker.inspect()).retry_after:
                pass
            began, probe = asyncio.Event(), asyncio.create_task(hang())
            await began.wait()
            with self.assertRaisesRegex(coterie.BreakerOpen, "half-open"):
                await asyncio.wait_for(hang(), harness.PATIENCE_S)
            probe.cancel()
            await asyncio.wait([probe])
            self.assertEqual(await breaker.inspect(), ("open", 1, 0))
            async with breaker.guard():
                pass
            self.assertEqual(await breaker.inspect(), ("closed", 0, 0))

        asyncio.run(use(coterie.asyncio.CircuitBreaker(self.async_client(), self.name(), failures=1, open_for=0.001, probe_timeout=DAY)))

    def test_a_failure_whose_reply_is_lost_counts_once(self):
        tap = self.new_tap()
        breaker = coterie.CircuitBreaker(self.client([tap], discover=False), self.name())
        fail_once(breaker)
        tap.lose_reply(b"breaker_v1_fail")
        fail_once(breaker)
        self.assertEqual((tap.sprung.is_set(), breaker.inspect().failures), (True, 2))

    def test_a_full_or_dead_cluster_hides_no_result(self):
        node = self.cluster(1)[1]
        breaker = coterie.CircuitBreaker(self.client([node]), "a", failures=1, open_for=0.001)
        fail_once(breaker)
        await_probe(breaker)
        node.client().set("ballast", bytes(2 << 20))
        node.client().config_set("maxmemory", "1mb")
        with breaker.guard():
            pass
        with self.assertLogs("coterie") as logs, self.assertRaises(KeyError), breaker.guard():
            raise KeyError
        self.assertIn("OOM", logs.output[0])
        self.assertEqual(breaker.inspect().state, "closed")
        with self.assertLogs("coterie"), breaker.guard():
            node.kill()

    def test_wrong_arguments(self):
        wrong = {"failures": (0, 1.5, "3"), "open_for": (0, 2 * DAY, float("nan"), None), "probe_timeout": (-1,), "errors": ((), [OSError], 3)}
        for name, values in wrong.items():
            for value in values:
                with self.assertRaisesRegex((ValueError, TypeError), f"^{name} is"):
                    coterie.CircuitBreaker(self.client(), "a", **{name: value})


class WithOwnClock(RecipeTest):
    """The library as it is, but its time comes from a key."""

    def setUp(self):
        source = library("breaker").source.replace(b"coterie_breaker", b"clocked_breaker")
        source = source.replace(b"redis.call('TIME')", b"{0, redis.call('GET', 'clock') * 1000}")
        self.r = self.client()
        self.breaker = Object(self.r, Library("clocked_breaker_v1", source), object_key("breaker", self.name()))

    def call(self, now_ms, *arguments):
        self.r.set("clock", now_ms)
        return self.r.run(self.breaker.call(*arguments))

    def admit(self, now_ms):
        return self.call(now_ms, "admit", "FAILURES", 1, "OPEN", 100, "PROBE", 50)

    def test_times_and_late_reports(self):
        def assert_ignored(now_ms, *tickets):
            before = self.r.get(self.breaker.key)
            self.assertEqual({self.call(now_ms, verb, ticket) for verb in ("succeed", "fail", "cancel") for ticket in tickets}, {0})
            self.assertEqual(self.r.get(self.breaker.key), before)

        slow = self.admit(1000)[0]
        self.call(1000, "fail", self.admit(1000)[0])
        assert_ignored(1001, slow)
        self.assertEqual(self.admit(1099), [b"", b"open", 1])
        dead = self.admit(1100)[0]
        self.assertEqual(self.admit(1149), [b"", b"half-open", 1])
        failing = self.admit(1150)[0]
        assert_ignored(1150, slow, dead)
        self.call(1150, "fail", failing)
        self.assertEqual(self.call(1150, "inspect"), [b"open", 2, 100])
        self.assertEqual(self.call(2000, "succeed", self.admit(1250)[0]), 1, "a late probe counts while there is no other")
        assert_ignored(2000, slow, dead, failing)
        before_reset = self.admit(2000)[0]
        self.call(2000, "reset")
        assert_ignored(2000, before_reset)
        self.assertAlmostEqual(self.r.ttl(self.breaker.key), DAY, delta=600)
        self.r.delete(self.breaker.key)
        assert_ignored(2000 + DAY * 1000, slow, dead, failing, before_reset)

    def test_successes_store_nothing_and_mistakes_are_refused(self):
        self.assertEqual((self.call(5, "succeed", self.admit(5)[0]), self.r.exists(self.breaker.key)), (1, 0))
        for words in ("fail",), ("fail", ""), ("fail", "0 5 1 99999999999999999999"), ("admit", "OPEN", 0), ("admit", "SOON", 1):
            self.assertRaisesRegex(coterie.ReplyError, "^INVALID", self.call, 5, *words)
        self.r.set(self.breaker.key, "something else")
        self.assertRaisesRegex(coterie.ReplyError, "another name", self.admit, 5)


class Shell(CommandTest):
    def test_it_shares_the_breaker_with_python(self):
        name = self.name()
        run, python = ("breaker", name, "--failures", "2", "--open-for", "1d", "--"), coterie.CircuitBreaker(self.client(), name)
        fail_once(python)
        self.coterie(*run, "no-such-program", code=127)
        self.assertEqual(python.inspect(), ("closed", 1, 0))
        self.assertEqual(self.coterie(*run, "sh", "-c", "echo $COTERIE_NAME; exit 3", code=3), name + "\n")
        self.assertRegex(self.coterie(*run, "echo", "ran", code=75), "^coterie breaker: not run: the breaker is open; the next probe is in")
        self.assertRaises(coterie.BreakerOpen, fail_once, python)
        shown = json.loads(self.coterie("breaker", name, "--show", "--json"))
        self.assertAlmostEqual(shown.pop("retry_after_ms") / 1000, DAY, delta=600)
        self.assertEqual(shown, {"name": name, "state": "open", "failures": 2})

    def test_a_probe_that_is_interrupted_makes_room_for_the_next(self):
        name = self.name()
        run, python = ("breaker", name, "--failures", "1", "--open-for", "1ms", "--probe-timeout", "1d", "--"), coterie.CircuitBreaker(self.client(), name)
        self.coterie(*run, "sh", "-c", "kill -KILL $$", code=137)
        await_probe(python)
        probe = self.start(*run, "sh", "-c", "echo began; exec tail -f /dev/null")
        self.assertEqual(probe.stdout.readline(), b"began\n")
        self.assertIn("half-open", self.coterie(*run, "true", code=75))
        probe.terminate()
        self.finish(probe, 128 + signal.SIGTERM)
        self.assertEqual(self.coterie("breaker", name, "--show"), "open; the next call is a probe; failures in a row: 1\n")
        self.coterie(*run, "true")
        self.assertEqual(python.inspect(), ("closed", 0, 0))

    def test_mistakes_are_explained(self):
        for arguments, words in [((), "after --"), (("--show", "--", "true"), "either"), (("--open-for", "2d", "--", "true"), "--open-for must be from"),
                                 (("--probe-timeout", "soon", "--", "true"), "--probe-timeout"), (("--failures", "0", "--", "true"), "failures must be")]:
            self.assertIn(words, self.coterie("breaker", "a", *arguments, code=64))


class Page(unittest.TestCase):
    def test_the_examples(self):
        guide = Guide(self, "circuit-breaker.md", "--nodes", "1")
        for line in guide.block("sh").splitlines():
            self.assertRegex(guide.run("sh", "-c", line), rf"^{line.partition('  # ')[2]}\b")
        self.assertEqual(guide.run_python(), ["failed", "failed", "refused", "open"])
