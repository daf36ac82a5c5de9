"""Schedules and their queue. test_cron_times.py has the computation of times."""

import asyncio
import datetime

from base import RecipeTest, coterie, harness
from coterie.objects import Object, library, object_key

HOUR = 3600
BEGIN_EARLIER = """local job = {cmsgpack.unpack(redis.call('HGET', KEYS[1], ARGV[1]))}
job[14] = tonumber(ARGV[2])
return redis.call('HSET', KEYS[1], ARGV[1], cmsgpack.pack(unpack(job)))"""


class ScheduleTest(RecipeTest):
    def setUp(self):
        self.connect(self.client())

    def connect(self, client):
        self.r, self.queue_name = client, self.name()
        self.key = object_key("queue", self.queue_name)
        self.schedules = coterie.Schedules(client, self.queue_name)

    def call(self, recipe, verb, *arguments, client=None):
        client = client or self.r
        return client.run(Object(client, library(recipe), self.key).call(verb, *arguments))

    def advance(self):
        return self.call("schedule", "advance")[0]

    def take_all(self):
        """The ids of the waiting jobs, which it acknowledges."""
        jobs = self.call("queue", "take", "worker", 60_000, 1000)[0]
        self.call("queue", "take", "worker", 60_000, 0, *(word for job in jobs for word in ("ACK", job[0], job[2], "")))
        return [job[0] for job in jobs]

    def take_times(self):
        return [int(coterie.scheduled_run(job).planned.timestamp()) for job in self.take_all()]

    def add_hourly(self, hours_behind, name="report", minutes_ago=20, **options):
        """A schedule that no worker has advanced for so many runs, which it returns. Its next run is further away than a test lasts."""
        latest = (int(self.r.read("EVAL_RO", "return redis.call('TIME')", 0)[0]) // 60 - minutes_ago) * 60
        self.expression = f"{latest // 60 % 60} * * * *"
        self.schedules.add(name, self.expression, **options)
        runs = [latest - i * HOUR for i in reversed(range(hours_behind))]
        self.rewind(name, runs[0])
        return runs

    def rewind(self, name, time):
        self.r.hset(self.key + b":schedule:" + name.encode(), mapping={"next": time, "since": time - 1})
        self.r.zadd(self.key + b":schedules:due", {name: time * 1000})


class MissedRuns(ScheduleTest):
    def test_all_are_enqueued_in_order_and_in_bounded_steps(self):
        runs = self.add_hourly(250, missed="all")
        self.assertEqual([self.advance() for _ in range(4)], [100, 100, 50, 0])
        self.assertEqual(self.take_times(), runs)

    def test_once_enqueues_the_latest(self):
        runs = self.add_hourly(100_000)
        self.assertGreater(self.schedules.list()[0].overdue, 99_999 * HOUR)
        self.assertEqual([self.advance(), self.advance()], [1, 0])
        self.assertEqual(self.take_times(), runs[-1:])
        schedule, = self.schedules.list()
        self.assertEqual((schedule.last.timestamp(), schedule.next.timestamp(), schedule.overdue), (runs[-1], runs[-1] + HOUR, 0))

    def test_skip_enqueues_only_what_is_within_the_grace_time(self):
        self.add_hourly(50, "strict", missed="skip")
        runs = self.add_hourly(50, "lenient", missed="skip", grace=2 * HOUR)
        self.assertEqual(self.advance(), 2)
        self.assertEqual([coterie.scheduled_run(job).schedule for job in self.take_all()], ["lenient"] * 2)
        self.assertEqual(self.schedules.list()[0].last.timestamp(), runs[-1])
        self.assertEqual([one.overdue for one in self.schedules.list()], [0, 0])

    def test_a_full_queue_loses_no_run(self):
        self.call("queue", "configure", "max_length", 2)
        runs = self.add_hourly(5, missed="skip", grace=5 * HOUR)
        enqueued, wait_ms = self.call("schedule", "advance")
        self.assertEqual(enqueued, 2)
        self.assertGreater(wait_ms, 0, "workers must not spin")
        self.schedules.add("report", self.expression, missed="skip", grace=1)  # by now the other runs would count as missed
        taken = []
        harness.wait_until(lambda: (self.advance(), taken.extend(self.take_times()), len(taken) >= 5)[2], "the runs that had to wait", step_s=0.2)
        self.assertEqual(taken, runs)

    def test_runs_are_not_missed_while_a_worker_holds_a_job(self):
        """Only the runs before the job are subject to the policy."""
        for verb, missed in ("renew", "once"), ("ack", "skip"), ("take", "once"):
            with self.subTest(verb):
                self.connect(self.r)
                self.call("queue", "put", "ID", "slow", "TIMEOUT", 0, "PAYLOAD", "")
                token = self.call("queue", "take", "worker", 60_000, 1)[0][0][2]
                runs = self.add_hourly(6, missed=missed)
                self.r.write("EVAL", BEGIN_EARLIER, 1, self.key + b":jobs", "slow", (runs[3] - HOUR // 2) * 1000)
                arguments = {"renew": (60_000, "slow", token), "ack": ("slow", token), "take": ("worker", 60_000, 0, "ACK", "slow", token, "")}
                self.call("queue", verb, *arguments[verb])
                self.advance()
                self.assertEqual(self.take_times(), runs[2 if missed == "once" else 3:])
                self.assertEqual(self.r.keys(self.key + b"*busy"), [])

    def test_many_schedules_are_advanced_and_listed_in_pages(self):
        names = [f"{i:03}" for i in range(120)]
        for name in names:
            self.add_hourly(1, name)
        self.assertEqual([one.name for one in self.schedules.list()], names)
        self.assertEqual(self.call("schedule", "advance"), [100, 0])
        self.assertEqual(self.advance(), 20)


class Definitions(ScheduleTest):
    def test_adding_again_neither_loses_nor_repeats_a_run(self):
        runs = self.add_hourly(3, missed="all")
        self.assertEqual(self.schedules.add("report", self.expression.replace(" ", "  ") + "\r\n", missed="all").outcome, "unchanged")
        self.advance()
        again = self.schedules.add("report", self.expression, "other", missed="all")
        self.assertEqual((again.outcome, again.next.timestamp()), ("changed", runs[-1] + HOUR))
        self.advance()
        self.assertEqual(self.take_times(), runs)

    def test_a_new_expression_does_not_reach_into_the_past(self):
        runs = self.add_hourly(3, missed="all")
        self.schedules.add("report", f"{(runs[0] // 60 + 59) % 60} * * * *", missed="all")
        self.advance()
        self.assertEqual(self.take_times(), runs[:1])

    def test_adding_again_updates_the_rules_of_the_zone(self):
        self.call("schedule", "add", "noon", "0 12 * * *", "ZONE", "Some/Where", "RULES", "AAA-1")
        outcome, next_ms = self.call("schedule", "add", "noon", "0 12 * * *", "ZONE", "Some/Where", "RULES", "AAA-3")
        self.assertEqual(outcome, b"unchanged")
        self.assertEqual(self.schedules.next("noon", 2)[1].isoformat()[10:], "T12:00:00+03:00")
        if not self.schedules.list()[0].overdue:
            self.assertEqual(next_ms // 1000 % 86400, 9 * HOUR)

    def test_jobs_get_the_payload_and_the_options(self):
        name, payload = "a b'\"{x}@2031-01-01T00:00:00Z\n\0é", b"\0\xff{}\r\n"
        runs = self.add_hourly(1, name, payload=payload, priority=-7, attempts=2, job_timeout=1.5)
        schedule, = self.schedules.list()
        self.assertEqual((schedule.name, schedule.payload, schedule.priority, schedule.attempts, schedule.job_timeout), (name, payload, -7, 2, 1.5))
        self.advance()
        self.assertEqual(self.call("queue", "list", "waiting", 0, 1)[0][2], -7)
        job, = self.call("queue", "take", "worker", 60_000, 1)[0]
        self.assertEqual((job[1], job[4]), (payload, 1500))
        self.assertEqual(coterie.scheduled_run(job[0]), (name, datetime.datetime.fromtimestamp(runs[0], datetime.timezone.utc)))
        for other in "@17-000", "x@2031-02-30T00:00:00Z", "x@2031-01-01T00:00:00Z\n":
            self.assertIsNone(coterie.scheduled_run(other))

    def test_zones_of_this_machine(self):
        self.schedules.add("tea", "0 17 * * *", time_zone="Asia/Kathmandu")
        self.assertEqual([run.isoformat()[10:] for run in self.schedules.next("tea", 2)], ["T17:00:00+05:45"] * 2)
        for zone in "Europe/Berln", "../x", "Europe/../UTC", "/etc/localtime", "Europe", "", "leapseconds", "UTC\n", "a\0b", "x" * 5000:
            with self.assertRaisesRegex(ValueError, "time zone .* is unknown"):
                self.schedules.add("tea", "@daily", time_zone=zone)

    def test_wrong_arguments_change_nothing(self):
        for arguments in [(), ("",), ("a",), ("a", "0 0 30 2 *"), ("x" * 1025, "@daily"), *(("a", "@daily", *more) for more in [
                ("MISSED", "never"), ("GRACE", 0), ("PAYLOAD",), ("PAYLOAD", bytes(65537)), ("PRIORITY", "high"), ("DELAY", 5), ("ZONE", "Europe/Berlin"),
                ("RULES", "UTC0"), ("ZONE", "a b", "RULES", "UTC0"), ("MISSED", "all", "MISSED", "all")])]:
            with self.assertRaisesRegex(coterie.ReplyError, "^INVALID"):
                self.call("schedule", "add", *arguments)
        self.assertEqual(self.r.keys(self.key + b"*"), [])

    def test_the_number_of_schedules_is_limited(self):
        self.schedules.add("first", "@yearly")
        self.r.zadd(self.key + b":schedules", dict.fromkeys(range(9999), 0))
        with self.assertRaisesRegex(coterie.ReplyError, "^FULL"):
            self.schedules.add("more", "@yearly")
        self.assertEqual(self.schedules.add("first", "@yearly").outcome, "unchanged")
        self.assertEqual([one.name for one in self.schedules.list()], ["first"])

    def test_nothing_is_left_after_removal_or_eviction(self):
        self.add_hourly(1, "removed")
        self.add_hourly(1, "evicted")
        self.r.delete(self.key + b":schedule:evicted")
        self.assertEqual([self.schedules.remove("removed"), self.schedules.remove("removed")], [True, False])
        self.assertEqual(self.call("schedule", "advance"), [0, -1])
        self.assertEqual([key for key in self.r.keys(self.key + b"*") if self.r.pttl(key) == -1], [])
        with self.assertRaisesRegex(coterie.ReplyError, "^NOTFOUND"):
            self.schedules.next("removed")

    def test_asyncio(self):
        async def use(schedules):
            self.assertEqual((await schedules.add("a", "@yearly", time_zone="Europe/Dublin")).outcome, "added")
            self.assertEqual(len(await schedules.next("a", 3)), 3)
            self.assertEqual((await schedules.preview("5 4 * * *", 1))[0].time(), datetime.time(4, 5))
            self.assertEqual([one.time_zone for one in await schedules.list()], ["Europe/Dublin"])
            self.assertTrue(await schedules.remove("a"))

        asyncio.run(use(coterie.asyncio.Schedules(self.async_client(), self.queue_name)))


class WithWorkers(ScheduleTest):
    def test_adding_wakes_a_waiting_worker(self):
        self.schedules.add("a", "@yearly")
        self.assertIsNotNone(self.r.block("BLPOP", self.key + b":wake", 20, blocks_for=20))

    def test_runs_are_enqueued_at_the_memory_limit(self):
        node = self.cluster(1)[1]
        self.connect(self.client([node]))
        runs = self.add_hourly(2, missed="all")
        self.take_all()  # loads the queue's library
        self.r.set("ballast", bytes(2_000_000))
        node.client().config_set("maxmemory", "1mb")
        self.assertRaisesRegex(coterie.ReplyError, "^OOM", self.schedules.add, "more", "@daily")
        self.advance()
        self.assertEqual(self.take_times(), runs)
        self.assertTrue(self.schedules.remove("report"))

    def test_rivals_enqueue_each_run_once_while_the_leader_dies(self):
        cluster = self.cluster()
        self.connect(self.client(cluster.nodes))
        self.call("queue", "configure", "retention", 0)  # the queue must not hide a second copy
        runs, taken, leader = self.add_hourly(1000, missed="all"), [], cluster.leader()

        def work(number):
            client = self.client([cluster.nodes[number], *cluster.nodes])
            for turn in range(5):
                if (number, turn) == (0, 1):
                    leader.kill()
                self.call("schedule", "advance", client=client)
                taken.extend(self.take_times())

        harness.in_threads(3, work)
        self.assertEqual(sorted(taken), runs)
