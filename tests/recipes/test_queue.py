"""The rules of the work queue, through FCALL and through the Python classes."""

import asyncio
import concurrent.futures

import redis

from base import RecipeTest, coterie, harness
from coterie.objects import library, object_key

coterie._queue_logic._GRACE = harness.PATIENCE_S  # no request is given up on a slow machine

LONG = 600_000
ODD = b"a b'\"{}%\\\r\n\x00\xff$(x)"


class QueueTest(RecipeTest):
    def setUp(self):
        self.cluster_client = self.client()
        self.queue_name = self.name()
        self.key = object_key("queue", self.queue_name)
        self.queue = coterie.Queue(self.cluster_client, self.queue_name)
        self.queue.inspect()  # loads the library
        self.pool = concurrent.futures.ThreadPoolExecutor(4)
        self.addCleanup(self.pool.shutdown, wait=False)

    def fcall(self, verb, *arguments):
        return self.cluster_client.write("FCALL", f"coterie_queue_v1_{verb}", 1, self.key, *arguments)

    def keys(self):
        return sorted(key[len(self.key):].decode() for key in self.cluster_client.keys(self.key + b"*"))

    def take(self, timeout=harness.PATIENCE_S):
        return self.queue.take(timeout, ttl=600)

    def abandon(self, count=1, *options):
        """Takes jobs as a worker that dies at once."""
        return harness.wait_until(lambda: self.fcall("take", "doomed", 1, count, *options)[0], "jobs to take")

    def refusal(self, call, *arguments):
        with self.assertRaises(coterie.ReplyError) as caught:
            call(*arguments)
        return caught.exception.code

    def await_blocked(self, count=1):
        harness.wait_until(lambda: self.node.client().info("clients")["blocked_clients"] == count, "callers to block")


class Order(QueueTest):
    def test_higher_priorities_first_and_first_in_first_out_within_one(self):
        jobs = [coterie.NewJob(str(i), id=f"{-i}", priority=i % 3 - 1) for i in range(1200)]
        self.queue.put_many(jobs[:1000])
        for first in range(1000, 1200, 10):
            self.queue.put_many(jobs[first:first + 10])
        taken = [int(job[1]) for _ in range(2) for job in self.fcall("take", "w", LONG, 1000)[0]]
        self.assertEqual(taken, sorted(range(1200), key=lambda i: -(i % 3)))

    def test_a_delayed_job_is_not_taken_early(self):
        self.queue.put("far", delay=600)
        jobs, wait, _, _ = self.fcall("take", "w", LONG, 1)
        self.assertEqual((jobs, wait), ([], 15000))
        near = self.queue.put("near", delay=0.2)
        due = self.queue.job(near).put_at + 0.2
        job = self.take()
        self.assertEqual(job.payload, b"near")
        self.assertGreaterEqual(self.queue.job(near).at - 600, due - 0.0005)
        self.assertEqual([one.data for one in self.queue.jobs("delayed")], [b"far"])

    def test_an_id_is_a_duplicate_while_its_job_or_its_result_exists(self):
        self.assertEqual([one.added for one in self.queue.put_many([coterie.NewJob("1", id="a"), coterie.NewJob("2", id="a")])], [True, False])
        job = self.take()
        self.assertFalse(self.queue.put("3", id="a").added)
        job.ack("result")
        self.assertFalse(self.queue.put("4", id="a").added)
        self.assertTrue(self.queue.remove("a"))
        self.assertTrue(self.queue.put("5", id="a", keep_result=False).added)
        self.take().ack()
        self.assertTrue(self.queue.put("6", id="a").added)

    def test_a_released_job_keeps_its_place_and_its_attempts(self):
        self.queue.put_many([coterie.NewJob("first", attempts=1), "second"])
        self.take().release()
        job = self.take()
        self.assertEqual((job.payload, job.attempt), (b"first", 1))

    def test_the_work_of_a_call_does_not_grow_with_the_queue(self):
        node = self.cluster(1)[1]
        queue = coterie.Queue(self.client([node]), "long")
        for _ in range(10):
            queue.put_many([coterie.NewJob("x", priority=i % 2, delay=600 * (i % 3 == 0)) for i in range(1000)])
        queue.configure(max_length=1_000_000)
        node.client().config_set("script-steps-max", 20_000)
        queue.put("y")
        queue.take(ttl=600).ack()
        self.assertEqual((queue.inspect().delayed, len(queue.jobs("waiting", 5000, 2))), (3340, 2))


class Leases(QueueTest):
    def test_a_stale_attempt_changes_nothing(self):
        job_id = self.queue.put("x")
        (_, _, stale, *_), = self.abandon()
        job = self.take()
        self.assertEqual((job.attempt, job.token > stale), (2, True))
        for verb in "ack", "fail", "reject", "release":
            self.assertEqual(self.refusal(self.fcall, verb, job_id, stale), "LOST")
        self.assertEqual(self.fcall("renew", LONG, job_id, stale, job_id, job.token), [0, 1])
        self.assertEqual(self.fcall("take", "w", LONG, 0, "ACK", job_id, stale, "old", "ACK", job_id, job.token, "new", "FAIL", job_id, job.token, "")[3],
                         [b"lost", b"done", b"lost"])
        self.assertEqual(self.queue.result(job_id), b"new")

    def test_a_lease_that_has_ended_is_lost_before_anybody_takes_over(self):
        job_id = self.queue.put("x")
        (_, _, token, *_), = self.abandon()
        harness.wait_until(lambda: self.fcall("configure")[25] > self.queue.job(job_id).at * 1000, "the lease to end")
        self.assertEqual(self.refusal(self.fcall, "ack", job_id, token), "LOST")

    def test_the_heartbeat_moves_the_lease(self):
        job_id = self.queue.put("x")
        with self.queue.take(ttl=15) as job:
            end, local_end = self.queue.job(job_id).at, job.valid_until
            harness.wait_until(lambda: self.queue.job(job_id).at > end and job.valid_until > local_end, "a renewal")
        self.assertFalse(job.valid() or job.lost.is_set())

    def test_the_heartbeat_cannot_outlast_the_timeout(self):
        job_id = self.queue.put("x", attempts=1, job_timeout=0.05)
        (_, _, token, *_), = self.fcall("take", "w", LONG, 1)[0]
        harness.wait_until(lambda: self.fcall("renew", LONG, job_id, token) == [0], "a refused renewal")

    def test_the_holder_learns_that_its_job_is_gone(self):
        job_id = self.queue.put("x")
        job = self.queue.take(ttl=1.5)
        self.queue.remove(job_id)
        self.assertTrue(job.lost.wait(harness.PATIENCE_S))
        self.assertFalse(job.valid())
        self.assertEqual(self.refusal(job.ack), "LOST")

    def test_writes_commit_with_the_acknowledgement_or_not_at_all(self):
        counter = self.name()
        first, second = self.queue.put_many(["1", "2"])
        job = self.take()
        self.assertEqual(self.refusal(job.ack, "", [("INCR", counter), ("LPUSH", counter, "x")]), "WRONGTYPE")
        self.assertEqual((self.cluster_client.get(counter), self.queue.job(first).state), (None, "running"))
        job.ack("", [("INCR", counter)])
        job = self.take()
        self.queue.remove(second)
        self.assertEqual(self.refusal(job.ack, "", [("INCR", counter)]), "LOST")
        self.assertEqual(self.cluster_client.get(counter), b"1")

    def test_a_block_ends_the_attempt(self):
        job_id = self.queue.put("x", backoff=0)
        for error in ValueError("no"), KeyboardInterrupt():
            with self.assertRaises(type(error)), self.take():
                raise error
        self.assertRegex(self.queue.job(job_id).error, "^ValueError: no\n")
        with self.take() as job:
            self.assertEqual(job.attempt, 2)
        self.assertEqual(self.queue.job(job_id).state, "done")


class Failures(QueueTest):
    def test_the_backoff_doubles_up_to_its_maximum(self):
        self.queue.configure(backoff=0.04, max_backoff=0.08)
        job_id = self.queue.put("x")
        for least in 40, 80, 80:
            job = self.take()
            _, due, now = self.cluster_client.transaction([("FCALL", "coterie_queue_v1_fail", 1, self.key, job_id, job.token),
                                                           ("ZSCORE", self.key + b":delayed", job_id), ("FCALL", "coterie_queue_v1_inspect", 1, self.key)])
            self.assertTrue(least <= int(due) - now[25] <= least * 1.25, (least, int(due) - now[25]))

    def test_dead_letters_are_listed_retried_and_purged(self):
        self.queue.put_many([coterie.NewJob(name, id=name, attempts=2, backoff=0) for name in "abc"])
        for attempt in range(4):
            self.take().fail(f"failure {attempt}")
        self.take().reject("hopeless")
        self.assertEqual([(one.id, one.attempt, one.error, one.data) for one in self.queue.jobs("dead")],
                         [("a", 2, "failure 1", b"a"), ("b", 2, "failure 3", b"b"), ("c", 1, "hopeless", b"c")])
        with self.assertRaisesRegex(coterie.JobFailed, "^hopeless$"):
            self.queue.result("c")
        self.assertEqual((self.queue.retry("b", "b", "nobody"), self.queue.purge("b"), self.queue.purge_all()), (1, 0, 2))
        job = self.take()
        self.assertEqual((job.id, job.attempt), ("b", 1))

    def test_more_dead_letters_than_fit_into_one_call(self):
        for _ in range(2):
            self.queue.put_many(["x"] * 600)
            self.fcall("take", "w", LONG, 0, *(word for job in self.fcall("take", "w", LONG, 600)[0] for word in ("REJECT", job[0], job[2], "no")))
        self.assertEqual(self.queue.retry_all(), 1200)
        self.assertEqual(self.queue.inspect()[:4], (1200, 0, 0, 0))

    def test_a_job_that_kills_its_workers_dies_alone(self):
        for attempts in 2, 3, 5:
            self.queue.configure(attempts=attempts, backoff=0)
            self.queue.put_many(["poison", "a", "b", "c"])

            def work():
                jobs = self.fcall("take", "w", LONG, 4)[0]
                is_fatal = any(job[1] == b"poison" for job in jobs)
                for job in jobs:
                    if is_fatal:  # its lease ends now
                        self.cluster_client.zadd(self.key + b":running", {job[0]: 0})
                    else:
                        self.fcall("ack", job[0], job[2])
                return sum(self.queue.inspect()[:3]) == 0

            harness.wait_until(work, "all jobs to end", step_s=0)
            dead, = self.queue.jobs("dead")
            self.assertEqual((dead.data, dead.attempt), (b"poison", attempts))
            self.assertIn("the worker w died", dead.error)
            self.queue.purge_all()

    def test_a_waiter_for_the_result_learns_that_the_last_worker_has_died(self):
        job_id = self.queue.put("x", attempts=1)
        self.abandon()
        with self.assertRaisesRegex(coterie.JobFailed, "the worker doomed died"):
            self.queue.result(job_id, harness.PATIENCE_S)

    def test_keys_that_were_evicted_hold_up_nothing(self):
        self.queue.put_many([coterie.NewJob("x", id=name) for name in "abc"])
        self.cluster_client.hdel(self.key + b":jobs", "a")
        self.cluster_client.hdel(self.key + b":payloads", "b")
        self.assertEqual(self.take(0).id, "c")
        self.assertEqual([(one.id, one.error) for one in self.queue.jobs("dead")], [("b", "the payload was evicted or deleted")])

    def test_a_flushed_library_and_the_memory_limit(self):
        node = self.cluster(1)[1]
        queue = coterie.Queue(self.client([node]), "q")
        queue.put_many([b"x" * 1_000_000] * 3)
        job = queue.take(ttl=600)
        node.client().execute_command("FUNCTION", "FLUSH")
        job.ack("kept")
        node.client().config_set("maxmemory", 1_500_000)
        self.assertEqual(self.refusal(queue.put, "more"), "OOM")
        queue.take(ttl=600).ack()
        queue.put("more")
        self.assertEqual(queue.result(job.id), b"kept")


class Waiting(QueueTest):
    def wakes(self, suffix):
        """What ends a wait must be a wake-up, and not the wait's own limit."""
        found = self.pool.submit(self.node.client(socket_timeout=None).blpop, self.key + suffix, harness.PATIENCE_S)
        self.await_blocked()
        return found

    def test_an_idle_worker_is_woken_for_a_job_and_for_a_lease_that_it_must_watch(self):
        found = self.wakes(b":wake")
        self.queue.put("x")
        self.assertTrue(found.result())
        found = self.wakes(b":wake")
        job = self.take()
        self.assertTrue(found.result())
        found = self.wakes(b":wake")
        job.fail("again")
        self.assertTrue(found.result())

    def test_a_full_queue_refuses_or_waits(self):
        self.queue.configure(max_length=2)
        self.queue.put("1", id="1")
        with self.assertRaises(coterie.QueueFull):
            self.queue.put_many(["2", "3"])
        self.assertEqual(self.refusal(self.queue.put_many, ["2", "3", "4"]), "INVALID")
        self.queue.put("2")
        self.assertFalse(self.queue.put("1", id="1").added)
        with self.assertRaisesRegex(coterie.QueueFull, "its length limit is 2"):
            self.queue.put("3", wait=True, timeout=0.05)
        job = self.take()
        self.cluster_client.delete(self.key + b":room")
        found = self.wakes(b":room")
        job.reject("a dead letter takes no room")
        self.assertTrue(found.result())
        self.queue.put("3")
        waiter = self.pool.submit(self.queue.put, "4", wait=True)
        self.await_blocked()
        self.take().ack()
        self.assertTrue(waiter.result(harness.PATIENCE_S).added)

    def test_all_who_wait_for_a_result_get_it(self):
        job_id = self.queue.put("x")
        with self.assertRaises(coterie.Timeout):
            self.queue.result(job_id, 0)
        waiters = [self.pool.submit(self.queue.result, job_id) for _ in range(3)]
        self.await_blocked(3)
        self.take().ack(ODD)
        self.assertIn(f":end:{job_id}", self.keys())
        self.assertEqual([waiter.result(harness.PATIENCE_S) for waiter in waiters], [ODD] * 3)
        self.assertEqual(self.refusal(self.queue.result, "nobody"), "NOTFOUND")

    def test_a_wait_that_has_ended_takes_nothing_later(self):
        with self.assertRaises(coterie.QueueEmpty):
            self.take(0.05)
        stop = coterie.Event()
        waiter = self.pool.submit(self.queue.take, stop=stop)
        self.await_blocked()
        stop.set()
        self.assertIsInstance(waiter.exception(harness.PATIENCE_S), coterie.Cancelled)
        self.queue.put("x")
        self.assertEqual(self.take(0).attempt, 1)

    def test_a_take_that_is_cancelled_on_its_way_gives_the_job_back(self):
        self.queue.put("x")

        async def cancel():
            queue = coterie.asyncio.Queue(self.async_client(), self.queue_name)
            await queue.inspect()
            self.node.pause()
            try:
                task = asyncio.create_task(queue.take(ttl=600))
                await asyncio.sleep(0)
                task.cancel()
                await asyncio.sleep(0)
            finally:
                self.node.resume()
            with self.assertRaises(asyncio.CancelledError):
                await task

        asyncio.run(cancel())
        self.assertEqual(self.take().attempt, 1)

    def test_a_due_schedule_is_reported_and_limits_the_wait(self):
        now = self.fcall("configure")[25]
        self.cluster_client.zadd(self.key + b":schedules:due", {"s": now + 14_000})
        self.assertLessEqual(self.fcall("take", "w", LONG, 1)[1], 14_000)
        self.cluster_client.zadd(self.key + b":schedules:due", {"s": now})
        self.assertEqual(self.fcall("take", "w", LONG, 1)[2], 1)


class Data(QueueTest):
    def test_names_ids_and_payloads_stay_data(self):
        queue = coterie.Queue(self.cluster_client, ODD)
        for payload in b"", ODD, b"PAYLOAD", bytes(range(256)) * 65536:
            job_id = queue.put(payload, id=ODD)
            job = queue.take(0, ttl=600)
            self.assertTrue((job.id, job.payload) == (job_id, payload))
            job.ack(payload)
            self.assertTrue(queue.result(ODD) == payload)
            self.assertTrue(queue.remove(job_id))
        self.assertEqual(self.refusal(self.fcall, "put", "PAYLOAD", payload + b"x"), "INVALID")

    def test_a_batch_is_cut_short_by_large_payloads(self):
        self.queue.put_many([b"x" * 400_000] * 5)
        jobs, wait, _, _ = self.fcall("take", "w", LONG, 5)
        self.assertEqual((len(jobs), wait), (2, 0))
        self.assertEqual([(one.size, one.data) for one in self.queue.jobs("waiting", 2)], [(400_000, None)])

    def test_results_are_kept_up_to_a_number_and_for_a_time(self):
        self.queue.configure(max_results=2)
        ids = self.queue.put_many(["x"] * 3)
        for _ in ids:
            self.take().ack("result")
        self.assertEqual((self.refusal(self.queue.result, ids[0]), self.queue.result(ids[1]), self.queue.inspect().done), ("NOTFOUND", b"result", 2))
        self.queue.configure(retention=0.05)
        harness.wait_until(lambda: self.keys() == [""], "the results to expire")
        self.fcall("configure", "retention", "default", "max_results", "default")
        self.assertEqual(self.keys(), [])

    def test_an_empty_queue_has_no_keys(self):
        self.queue.put_many([coterie.NewJob("x", keep_result=False)] * 2 + [coterie.NewJob("x", id="late", delay=600)])
        self.take().reject("no")
        self.take().ack()
        self.queue.remove("late")
        self.queue.purge_all()
        self.assertEqual(self.keys(), [])

    def test_the_library_runs_on_redis(self):
        server = self.start_redis()
        plain = self.enterContext(redis.Redis(port=server.port))
        plain.execute_command("FUNCTION", "LOAD", library("queue").source)

        def fcall(verb, *arguments):
            return plain.execute_command("FCALL", f"coterie_queue_v1_{verb}", 1, self.key, *arguments)

        fcall("put", "ID", "a", "PAYLOAD", ODD, "ID", "b", "PRIORITY", 1, "PAYLOAD", "")
        (_, _, token, *_), second = fcall("take", "w", LONG, 2)[0]
        self.assertEqual((second[1], fcall("renew", LONG, "a", token)), (ODD, [1]))
        self.assertEqual(fcall("take", "w", LONG, 0, "ACK", "a", token, "result", "FAIL", "b", token, "no")[3], [b"done", b"delayed"])
        self.assertEqual(fcall("result", "a"), [b"done", b"result", 0])

    def test_wrong_arguments_change_nothing(self):
        wrong = ("put", "put PAYLOAD", "put PAYLOAD x DELAY 1", "put PAYLOAD x PRIORITY 1.5 PAYLOAD y", "put ID  PAYLOAD x", "put ID @1-000 PAYLOAD x",
                 "put ATTEMPTS 0 PAYLOAD x", "put" + " PAYLOAD x" * 1001, "take", "take w 0 1", "take w 1 1001", "take w 1 1 ACK a 1", "take w 1 1 SOON",
                 "renew 1 a", "renew 1 a 1 b", "ack a token", "result", "retry", "purge ALL 1", "purge ID a ID", "remove ", "configure attempts 2 backoff -1",
                 "configure colour 1", "configure attempts", "list done 0 1", "inspect 1")
        for call in (words.split(" ") for words in wrong):
            self.assertEqual(self.refusal(self.fcall, *call), "INVALID", call[:8])
        self.assertEqual(self.keys(), [])
