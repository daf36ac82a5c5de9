"""Celery, BullMQ and Sidekiq, unchanged, on four groups and six nodes, while slots move and a group's leader is killed."""

import gc
import signal
import threading

import redis

import test_celery
import test_sidekiq
from framework import FrameworkTest


class OnShards(FrameworkTest):
    def setUp(self):
        self.nodes = self.cluster(6, shards=4)
        self.leader = self.nodes[self.nodes[1].shard_list()["groups"][0]["leader"]]
        self.begin_work()
        self.moves = 0
        self.stopping = threading.Event()
        self.mover = threading.Thread(target=self.keep_moving)
        self.mover.start()
        self.addCleanup(self.stop_moving)

    def keep_moving(self):
        """Each quarter of the slots goes round all groups, so every key of the work is moved again and again."""
        admin = self.node.client()
        while not self.stopping.wait(0.05):
            if self.node.shard_list()["moves"]:
                continue
            first = self.moves % 4 * 4096
            try:
                admin.execute_command("COTERIE", "SHARD", "MOVE", f"{first}-{first + 4095}", 2 + (self.moves + self.moves // 4 + 1) % 4)
                self.moves += 1
            except redis.RedisError:  # the control group is electing a leader
                continue

    def stop_moving(self):
        self.stopping.set()
        self.mover.join()

    def tearDown(self):
        gc.collect()  # Celery's results unsubscribe when they are freed, which needs the nodes
        self.stop_moving()
        self.end_programs()
        if not self._failed():
            self.assertEqual(self.leader.wait_exit(), -signal.SIGKILL)
            self.assertGreater(self.moves, 1)


class Celery(OnShards):
    worker = test_celery.CeleryTest.worker
    test_chord_countdown_and_retries = test_celery.CeleryTest.test_chord_countdown_and_retries


class Sidekiq(OnShards):
    test_jobs_run_once = test_sidekiq.Sidekiq.test_jobs_run_once


class BullMQ(OnShards):
    def test_flows_delays_and_retries(self):
        self.check("node", "node/queues.js", "bullmq")
