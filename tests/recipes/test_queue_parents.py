"""Jobs that wait for others."""

from test_queue import LONG, ODD, QueueTest, coterie, harness

NewJob = coterie.NewJob


class Parents(QueueTest):
    def states(self, *ids):
        return [self.queue.job(one).state for one in ids]

    def test_a_job_waits_for_all_its_parents_and_reads_their_results(self):
        self.queue.put("x", id="early")
        self.take().ack("0")
        odd, _, last = self.queue.put_many([NewJob("x", id=ODD), NewJob("x", id=2, backoff=0), NewJob("x", priority=9, after=["early", ODD, 2, "2"])])
        self.assertEqual([(one.id, one.waits_for) for one in self.queue.jobs("blocked")], [(last, 2)])
        self.take().ack("1")
        self.take().fail("not yet")
        job = self.take()
        self.assertRaises(coterie.QueueEmpty, self.take, 0)
        self.cluster_client.delete(self.key + b":wake")
        job.ack("2")
        self.assertIn(":wake", self.keys())
        with self.take(0) as job:
            self.assertEqual(job.parent_results(), {"early": b"0", odd: b"1", "2": b"2"})
        self.assertEqual(self.keys(), [":done", ":results"])

    def test_a_delay_counts_from_the_put_and_blocked_jobs_take_room(self):
        self.queue.configure(max_length=2)
        child = self.queue.put("x", after=self.queue.put("x", keep_result=False), delay=600)
        self.assertRaises(coterie.QueueFull, self.queue.put, "x", after=child)
        self.take().ack()
        info = self.queue.job(child)
        self.assertEqual((info.state, round(info.at - info.put_at, 3)), ("delayed", 600))

    def test_a_dead_parent_takes_its_descendants_along_and_all_can_be_retried(self):
        self.queue.put_many([NewJob("x", id="c"), NewJob("x", id="b", after="c"), NewJob("x", id="a", after="b")])
        waiter = self.pool.submit(self.queue.result, "a")
        self.await_blocked()
        self.take().reject("no")
        self.assertEqual(str(waiter.exception(harness.PATIENCE_S)), "it waited for the job b, which became a dead letter")
        self.queue.put("x", id="late", after="c")
        self.assertEqual((self.queue.retry_all(), self.states("c", "b", "a", "late")), (4, ["waiting"] + ["blocked"] * 3))
        order = []
        coterie.Worker(self.queue, lambda job: order.append(job.id), ttl=600).run(until_empty=True)
        self.assertEqual(order, ["c", "b", "a", "late"])

    def test_a_removed_parent_is_not_replaced_by_a_job_with_its_id(self):
        self.queue.put_many([NewJob("x", id="a"), NewJob("x", id="b", after="a")])
        self.queue.remove("a")
        self.queue.put("x", id="a", keep_result=False)
        self.take().ack()
        self.assertEqual((self.queue.retry_all(), self.queue.job("b").error), (0, "it waited for the job a, which was removed"))
        self.assertEqual((self.queue.purge_all(), self.keys()), (1, []))

    def test_a_parent_that_has_gone_without_a_word_is_noticed_later(self):
        self.queue.put_many([NewJob("x", id=name) for name in "ab"] + [NewJob("x", id="after " + name, after=name) for name in "ab"])
        awaited = self.key + b":awaited"
        due = dict.fromkeys(self.cluster_client.zrange(awaited, 0, -1), 0)
        self.cluster_client.delete(awaited)  # as if it was evicted, so that the end of a parent reaches no child
        self.take().ack()
        self.cluster_client.hdel(self.key + b":jobs", "b")
        self.assertEqual(self.states("after a", "after b"), ["blocked", "blocked"])
        self.cluster_client.zadd(awaited, due)
        self.assertEqual(self.take(0).id, "after a")
        self.assertEqual(self.queue.job("after b").error, "it waited for the job b, which was removed")

    def test_unknown_parents_cycles_and_too_many_are_refused(self):
        for jobs in ["x", NewJob("x", after="nobody")], [NewJob("x", id="a", after="a")], [NewJob("x", id="a", after="b"), NewJob("x", id="b", after="a")]:
            self.assertEqual(self.refusal(self.queue.put_many, jobs), "NOTFOUND")
        for jobs in [NewJob("x", after=["a"] * 1001)], [NewJob("x", after=["a"] * 1000)] * 11, [NewJob("x", after="")]:
            self.assertEqual(self.refusal(self.queue.put_many, [NewJob("x", id="a"), *jobs]), "INVALID")
        self.assertEqual(self.keys(), [])

    def test_the_most_parents_that_one_call_may_have(self):
        self.queue.put_many([NewJob("x", after=self.queue.put_many(["x"] * 1000))] * 10)
        self.fcall("take", "w", LONG, 0, *(word for job in self.fcall("take", "w", LONG, 1000)[0] for word in ("ACK", job[0], job[2], "")))
        self.take(0).ack()
        self.assertEqual(self.queue.inspect().waiting, 9)

    def test_an_end_reaches_many_children_over_several_calls(self):
        parent = self.queue.put("x")
        last = [self.queue.put_many([NewJob("x", after=parent)] * 1000) for _ in range(3)][-1][-1]
        self.take().reject("no")
        self.assertEqual(self.queue.inspect().blocked, 2000)
        self.assertRaises(coterie.JobFailed, self.queue.result, last, harness.PATIENCE_S)
        self.assertEqual(self.queue.retry_all(), 3001)
        self.take().ack()
        self.assertEqual(self.queue.inspect().blocked, 2000)
        coterie.Worker(self.queue, lambda job: None, concurrency=100, ttl=600).run(until_empty=True)
        self.assertEqual(self.queue.inspect().done, 3001)

    def test_a_death_runs_down_a_long_chain(self):
        self.queue.put_many([NewJob("x", id=i, after=[i - 1] if i else []) for i in range(1000)])
        self.take().reject("no")
        self.assertRaises(coterie.QueueEmpty, self.take, 0)
        self.assertEqual((self.queue.purge_all(), self.queue.inspect().blocked), (1000, 0))
        self.assertRaises(coterie.QueueEmpty, self.take, 0)
        self.assertEqual(set(self.keys()) - {":wake"}, set())
