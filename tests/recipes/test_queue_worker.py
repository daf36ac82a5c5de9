"""The Python workers, with threads and with asyncio."""

import asyncio
import logging
import os
import signal
import threading
import unittest
import unittest.mock

from base import RecipeTest, coterie, harness

PATIENCE = harness.PATIENCE_S
coterie._queue_logic._GRACE = PATIENCE  # no request is given up on a slow machine
logging.getLogger("coterie").addHandler(logging.NullHandler())


class WorkerTest(RecipeTest):
    def setUp(self):
        self.queue_name = self.name()
        self.cluster_client = self.client()
        self.queue = coterie.Queue(self.cluster_client, self.queue_name)
        self.queue.configure(attempts=2, backoff=0)

    def errors(self):
        return {job.data: job.error.partition("\n")[0] for job in self.queue.jobs("dead")}


class Threads(WorkerTest):
    def start(self, handler, **options):
        worker = coterie.Worker(self.queue, handler, ttl=600, **options)
        thread = threading.Thread(target=worker.run, daemon=True)
        thread.start()
        self.addCleanup(thread.join, PATIENCE)
        self.addCleanup(worker.stop)
        return worker, thread

    def test_every_outcome_of_a_handler(self):
        counter = self.name()

        def handle(job):
            job.write("INCR", counter)
            if job.payload == b"bad write":
                job.write("LPUSH", counter, "x")
            elif job.payload == b"raises" or job.payload == b"once" and job.attempt == 1:
                raise ValueError(f"attempt {job.attempt}")
            elif job.payload == b"rejects":
                raise coterie.Reject(f"attempt {job.attempt}")
            elif job.payload == b"exits":
                raise SystemExit(3)
            elif job.payload == b"by hand":
                return job.ack("manual")
            return {7} if job.payload == b"set" else job.payload.upper()

        ids = self.queue.put_many(["fine", "once", "by hand", "bad write", "raises", "rejects", "exits", "set"])
        coterie.Worker(self.queue, handle, concurrency=3, ttl=600).run(until_empty=True)
        self.assertEqual([self.queue.result(one) for one in ids[:3]], [b"FINE", b"ONCE", b"manual"])
        self.assertEqual(self.cluster_client.get(counter), b"3")
        errors = self.errors()
        self.assertRegex(errors.pop(b"bad write"), "^its writes were not committed: WRONGTYPE")
        self.assertEqual(errors, {b"raises": "ValueError: attempt 2", b"rejects": "attempt 1", b"exits": "SystemExit: 3",
                                  b"set": "the result of a job must be bytes, text or a value that JSON can hold: Object of type set is not JSON serializable"})

    def test_it_notices_the_empty_queue_after_a_job_that_has_acknowledged_itself(self):
        exchange = self.queue._logic.exchange

        def without_polling(*words):
            jobs, wait, states = yield from exchange(*words)
            return jobs, wait and 3600, states

        self.queue._logic.exchange = without_polling
        self.queue.put("x")
        worker = coterie.Worker(self.queue, lambda job: job.ack(), concurrency=2, ttl=600)
        self.addCleanup(worker.stop)
        thread = threading.Thread(target=worker.run, kwargs={"until_empty": True}, daemon=True)
        thread.start()
        thread.join(10)
        self.assertFalse(thread.is_alive())

    def test_it_runs_as_many_jobs_as_its_concurrency_and_finishes_them_when_stopped(self):
        together, may_end = threading.Barrier(4), threading.Event()
        worker, thread = self.start(lambda job: str(together.wait(PATIENCE) + may_end.wait(PATIENCE)), concurrency=3)
        self.queue.put_many(["x"] * 5)
        together.wait(PATIENCE)
        worker.stop()
        self.assertEqual(self.queue.inspect()[:5], (2, 0, 3, 0, 0))
        may_end.set()
        thread.join(PATIENCE)
        self.assertEqual((thread.is_alive(), self.queue.inspect()[:5]), (False, (2, 0, 0, 0, 3)))

    def test_a_handler_that_hangs_holds_up_nothing(self):
        never, hung = threading.Event(), []
        self.addCleanup(never.set)

        def handle(job):
            if job.payload == b"hangs":
                hung.append(job)
                never.wait()

        self.queue.put("hangs", job_timeout=0.05)
        other = self.queue.put("fine")
        coterie.Worker(self.queue, handle, ttl=600).run(until_empty=True)
        self.assertEqual((self.errors(), self.queue.result(other)), ({b"hangs": "the attempt took longer than its timeout of 50 ms"}, b""))
        harness.wait_until(lambda: [job.lost.is_set() for job in hung] == [True, True], "both attempts to be lost")

    def test_prefetched_jobs_run_singly_and_in_order_and_are_given_back_at_a_stop(self):
        self.enterContext(unittest.mock.patch("coterie.worker._PREFETCH_TIME", 600))
        ids, seen = self.queue.put_many(["x"] * 10), []

        def handle(job):
            seen.append((job.id, self.queue.inspect().running))
            if len(seen) == 6:
                worker.stop()

        worker = coterie.Worker(self.queue, handle, ttl=600, prefetch=3)
        worker.run()
        self.assertEqual(seen, list(zip(ids, [1, 4, 4, 4, 4, 4])))
        self.assertEqual([job.attempt for job in self.queue.jobs("waiting")], [0] * 4)

    def test_a_slow_job_holds_back_neither_prefetched_jobs_nor_results(self):
        may_end = threading.Event()
        self.queue.put_many(["x", "x", "slow", "x", "x"])
        self.start(lambda job: job.payload == b"slow" and may_end.wait(), prefetch=9)
        self.addCleanup(may_end.set)
        harness.wait_until(lambda: self.queue.inspect()[:5] == (2, 0, 1, 0, 2), "the worker to hold only the slow job")

    def test_it_runs_one_suspect_at_a_time(self):
        ids = self.queue.put_many(["x", "x"])
        self.cluster_client.write("FCALL", "coterie_queue_v1_take", 1, f"coterie:queue:{{{self.queue_name}}}", "doomed", 1, 2)
        may_end = threading.Event()
        self.start(lambda job: str(job.payload != b"x" or may_end.wait(PATIENCE)), concurrency=3)
        harness.wait_until(lambda: self.queue.job(ids[0]).attempt == 2, "the first suspect to run")
        self.queue.result(self.queue.put("innocent"), PATIENCE)
        self.assertEqual(self.queue.job(ids[1]).state, "waiting")
        may_end.set()
        self.assertEqual(self.queue.result(ids[1], PATIENCE), b"True")

    def test_ctrl_c_waits_for_the_handler(self):
        def handle(job):
            harness.wait_until(lambda: self.node.client().info("clients")["blocked_clients"] == 1, "the worker to wait for more")
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            harness.wait_until(lambda: self.node.client().info("clients")["blocked_clients"] == 0, "the worker to stop waiting")
            return "finished"

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        job_id = self.queue.put("x")
        with self.assertRaises(KeyboardInterrupt):
            coterie.Worker(self.queue, handle, concurrency=2, ttl=600).run()
        self.assertEqual(self.queue.result(job_id, 0), b"finished")

    def test_mistakes_show_before_a_job_is_taken(self):
        async def coroutine(job):
            pass

        for handler in None, lambda: None, coroutine:
            self.assertRaises(TypeError, coterie.Worker, self.queue, handler)
        self.assertRaises(ValueError, coterie.Worker, self.queue, repr, concurrency=0)
        nowhere = coterie.Client(f"redis://127.0.0.1:{harness.free_ports(1)[0]}", timeout=0.05)
        self.assertRaises(coterie.Timeout, coterie.Worker(coterie.Queue(nowhere, "q"), repr).run)

    def test_each_effect_happens_once_although_the_leader_is_killed(self):
        cluster = self.cluster()
        client = self.client(cluster.nodes)
        queue, leader = coterie.Queue(client, "q"), cluster.leader()
        queue.put_many(map(str, range(60)))

        def handle(job):
            job.write("RPUSH", "effects", job.payload)
            if job.payload == b"30":
                os.kill(leader.process.pid, signal.SIGKILL)

        coterie.Worker(queue, handle, concurrency=8, ttl=600).run(until_empty=True)
        self.assertEqual(sorted(map(int, client.lrange("effects", 0, -1))), list(range(60)))


class Tasks(WorkerTest):
    def worker(self, handler, **options):
        return coterie.asyncio.Worker(coterie.asyncio.Queue(self.async_client(), self.queue_name), handler, ttl=600, **options)

    def test_results_writes_failures_and_timeouts(self):
        counter = self.name()

        async def handle(job):
            job.write("INCR", counter)
            if job.payload == b"raises":
                raise KeyError("no")
            if job.payload == b"hangs":
                await asyncio.Event().wait()
            return job.payload

        ids = self.queue.put_many(["a", "b", "raises", coterie.NewJob("hangs", job_timeout=0.05)])
        asyncio.run(self.worker(handle, concurrency=2).run(until_empty=True))
        self.assertEqual(([self.queue.result(one) for one in ids[:2]], self.cluster_client.get(counter)), ([b"a", b"b"], b"2"))
        self.assertEqual(self.errors(), {b"raises": "KeyError: 'no'", b"hangs": "the attempt took longer than its timeout of 50 ms"})

    def test_cancelling_it_cancels_the_handlers_and_releases_their_jobs(self):
        async def scenario():
            started, cancelled = asyncio.Event(), asyncio.Event()

            async def handle(job):
                started.set()
                try:
                    await asyncio.Event().wait()
                finally:
                    cancelled.set()

            task = asyncio.create_task(self.worker(handle, concurrency=2).run())
            await started.wait()
            task.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await task
            await asyncio.wait_for(cancelled.wait(), PATIENCE)

        job_id = self.queue.put("x")
        asyncio.run(scenario())
        self.assertEqual(self.queue.job(job_id)[1:4], ("waiting", 0, 0))

    def test_it_stops_after_so_many_jobs(self):
        async def handle(job):
            pass

        self.queue.put_many(["x"] * 10)
        asyncio.run(self.worker(handle, concurrency=4).run(max_jobs=6))
        self.assertEqual(self.queue.inspect()[:5], (4, 0, 0, 0, 6))
