"""RQ: two workers at different nodes, results, dependencies, retries, the scheduler."""

import datetime
import sys

from rq import Queue, Retry, Worker

import jobs
from framework import FrameworkTest
from harness import wait_until


class RQ(FrameworkTest):
    def test_jobs_run_once_and_keep_their_results(self):
        queue = Queue(connection=self.node.client(decode_responses=False))
        squares = [queue.enqueue(jobs.square, number) for number in range(jobs.COUNT)]
        dependent = queue.enqueue(jobs.total, [1, 2], depends_on=squares[-1])
        retried = queue.enqueue(jobs.fail_twice, retry=Retry(max=2))
        scheduled = queue.enqueue_in(datetime.timedelta(seconds=1), jobs.total, [3, 4])
        failing = queue.enqueue(jobs.total, None)
        for node in (self.node, self.other):
            self.start(sys.executable, "-m", "rq.cli", "worker", "--with-scheduler", "--url", f"redis://127.0.0.1:{node.resp_port}")

        everything = [*squares, dependent, retried, scheduled]
        wait_until(lambda: queue.finished_job_registry.count == len(everything), "all jobs to finish", patience_s=90)
        self.assert_each_ran_once(jobs.COUNT)
        self.assertEqual([job.return_value() for job in everything], [n * n for n in range(jobs.COUNT)] + [3, 3, 7])
        wait_until(lambda: queue.failed_job_registry.get_job_ids() == [failing.id], "the failure to be registered")
        self.assertIn("TypeError", failing.latest_result().exc_string)
        self.assertEqual(sum(worker.successful_job_count for worker in Worker.all(queue=queue)), len(everything))
