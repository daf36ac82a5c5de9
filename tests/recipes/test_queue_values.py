"""JSON as payloads and results, progress, and the types that the queue's classes take."""

import asyncio
import datetime
import logging

from test_queue import QueueTest, coterie

logging.getLogger("coterie").addHandler(logging.NullHandler())


class Values(QueueTest):
    def test_a_handler_that_has_returned_is_not_run_again(self):
        circle = []
        circle.append(circle)
        good, bad = [{"sent": True}, True, 0], [{1}, float("nan"), circle, "\ud800", bytes((16 << 20) + 1)]
        for finish in (lambda job, value: value), (lambda job, value: job.ack(value)):
            runs = []
            ids = self.queue.put_many([coterie.NewJob(str(i), backoff=0) for i in range(len(good + bad))])
            coterie.Worker(self.queue, lambda job: runs.append(job.id) or finish(job, (good + bad)[int(job.payload)]), ttl=600).run(until_empty=True)
            self.assertEqual(runs, ids)
            self.assertEqual([self.queue.result(one) for one in ids[:3]], [b'{"sent":true}', b"true", b"0"])
            self.assertEqual(self.queue.purge_all(), len(bad))

    def test_a_number_is_an_id_everywhere(self):
        self.queue.put("x", id=42)
        self.assertRaises(coterie.Timeout, self.queue.result, 42, 0.5)
        self.take().reject("no")
        self.assertEqual((self.queue.job(42).id, self.queue.retry(42), self.queue.remove(42)), ("42", 1, True))

    def test_values_come_back_as_they_were(self):
        values = [{"to": ["ü\0", None]}, "123", "", 10**30, 0.1, None, False]

        async def echo(job):
            await job.report_progress({"left": 0})
            self.assertEqual((self.queue.job(job.id).progress, await job.parent_results()), ({"left": 0}, {}))
            return job.payload

        async def scenario():
            queue = coterie.asyncio.Queue(self.async_client(), self.queue_name, json=True)
            ids = await queue.put_many(values)
            await coterie.asyncio.Worker(queue, echo, ttl=600).run(until_empty=True)
            return [await queue.result(one) for one in ids]

        self.assertEqual(repr(asyncio.run(scenario())), repr(values))

    def test_data_that_are_not_json(self):
        queue = coterie.Queue(self.cluster_client, self.queue_name, json=True)
        self.assertRaises(TypeError, queue.put, b"x")
        self.assertRaises(TypeError, queue.put_many, {"one": "job"})
        self.queue.put_many(["{", [1], "NaN", "[" * 100_000])
        with queue.take(0, ttl=600) as job:
            self.assertEqual(job.payload, [1])
        coterie.Worker(queue, repr, ttl=600).run(until_empty=True)
        self.assertEqual([(one.attempt, one.error.partition(":")[0]) for one in queue.jobs("dead")], [(1, "the payload is not JSON")] * 3)
        job_id = queue.put(1)
        self.take().ack("text")
        self.assertRaises(coterie.BadValue, queue.result, job_id)

    def test_progress_belongs_to_one_attempt(self):
        job_id = self.queue.put("x", backoff=0)
        first = self.take()
        first.report_progress(40)
        self.assertEqual(self.refusal(first.report_progress, "x" * 4096), "INVALID")
        first.fail("no")
        self.assertEqual(self.queue.jobs("waiting")[0].progress, 40)
        with self.take():
            self.assertEqual((self.refusal(first.report_progress, 50), self.queue.job(job_id).progress), ("LOST", None))

    def test_timedeltas_and_the_wrong_kind_of_client(self):
        hour = datetime.timedelta(hours=1)
        self.assertEqual(self.queue.configure(retention=2 * hour).retention, 7200)
        self.queue.put_many([coterie.NewJob("later", delay=hour), coterie.NewJob("now", job_timeout=hour)])
        self.assertEqual(self.queue.take(hour, ttl=hour).payload, b"now")
        other = self.async_client()
        for call, *arguments in ((coterie.Queue, other, "q"), (coterie.asyncio.Queue, self.cluster_client, "q"), (coterie.Queue.inspect_all, other),
                                 (coterie.Worker, coterie.asyncio.Queue(other, "q"), repr), (coterie.asyncio.Worker, self.queue, repr)):
            self.assertRaisesRegex(TypeError, "needs a coterie", call, *arguments)
