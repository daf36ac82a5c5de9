"""Celery with Coterie as broker and as result backend. With the argument `worker` this file is the worker."""

import gc
import os
import secrets
import sys
import time

from celery import Celery, chord

import jobs
from framework import FrameworkTest, kill_leader
from harness import kill_group, wait_until


def make_app(visibility_timeout_s=3600):
    app = Celery(broker=f"redis://127.0.0.1:{os.environ['PORT']}/1", backend=f"redis://127.0.0.1:{os.environ['OTHER_PORT']}/2")
    app.conf.task_acks_late = True
    app.conf.broker_transport_options = {"visibility_timeout": visibility_timeout_s, "unacked_mutex_expire": 1}
    for job in (jobs.square, jobs.heavy, jobs.total, jobs.fail_twice, jobs.hang_the_first_time):
        app.task(job, name=job.__name__, shared=False, autoretry_for=(ValueError,), default_retry_delay=0)
    return app


class CeleryTest(FrameworkTest):
    def tearDown(self):
        gc.collect()  # results unsubscribe when they are freed, which needs the nodes
        super().tearDown()

    def worker(self, visibility_timeout_s=3600):
        return self.start(sys.executable, __file__, "worker", str(visibility_timeout_s))

    def test_chord_countdown_and_retries(self):
        app = make_app()
        self.worker()
        wait_until(lambda: app.control.ping(timeout=0.5, limit=1), "the worker to answer a broadcast", patience_s=90)
        sent = time.monotonic()
        delayed = app.tasks["total"].apply_async([[1, 2]], countdown=2)
        total = chord(app.tasks["square"].s(number) for number in range(jobs.COUNT))(app.tasks["total"].s())
        self.assertEqual(total.get(timeout=60), sum(n * n for n in range(jobs.COUNT)))
        self.assertEqual(delayed.get(timeout=60), 3)
        self.assertGreater(time.monotonic() - sent, 1.9)
        self.assertEqual(app.tasks["fail_twice"].delay().get(timeout=60), 3)
        self.assert_each_ran_once(jobs.COUNT)

    def test_the_task_of_a_killed_worker_goes_to_the_next(self):
        first = self.worker()
        result = make_app().tasks["hang_the_first_time"].delay()
        wait_until(lambda: self.redis.get("attempts"), "the task to start", patience_s=90)
        started = time.monotonic()
        kill_group(first)
        kill_leader()
        # A worker looks for such tasks when it starts, and then only every 100 s.
        broker = self.node.client(db=1)
        wait_until(lambda: time.monotonic() > started + 1 and not broker.exists("unacked_mutex"), "the visibility timeout to pass")
        self.worker(visibility_timeout_s=1)
        self.assertEqual(result.get(timeout=150), 2)


class BacklogTest(FrameworkTest):
    """Each node has a fifth of the memory that the waiting tasks take."""

    flags = ("--tiering", "yes")
    memory_bytes = 160 << 20

    def prepare(self, cluster):
        for node in cluster.nodes:
            node.started_by = ["prlimit", f"--data={self.memory_bytes}"]

    def test_it_is_worked_off_through_a_kill_of_the_leader(self):
        wait_until(lambda: self.redis.info("tiering")["tiering_in_force"], "tiering to be in force")
        task, count = make_app().tasks["heavy"], 8_000
        for number in range(count):
            task.apply_async([number, secrets.token_hex(40_000)], ignore_result=True)
        self.assertGreater(self.nodes[1].client(db=1).memory_usage("celery"), 5 * self.memory_bytes)
        self.start(sys.executable, __file__, "worker", "3600")
        wait_until(lambda: self.redis.bitcount("done") == count, "all tasks to have run", 400, 1)


if __name__ == "__main__":
    if sys.argv[1:2] == ["worker"]:
        sys.exit(make_app(int(sys.argv[2])).worker_main(["worker", "--concurrency", "2", "--without-mingle"]))
