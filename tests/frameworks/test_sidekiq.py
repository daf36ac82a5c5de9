"""Sidekiq: five threads, a scheduled job, a retry, a dead job, its statistics."""

from framework import FrameworkTest

JOBS = "./ruby/sidekiq_jobs.rb"


class Sidekiq(FrameworkTest):
    def test_jobs_run_once(self):
        self.check("/usr/bin/ruby", JOBS, "enqueue")
        worker = self.start("/usr/bin/ruby", "/usr/bin/sidekiq", "--require", JOBS, "--concurrency", "5")
        self.assert_each_ran_once(202)
        worker.terminate()
        self.assertEqual(worker.wait(timeout=60), 0)
        self.check("/usr/bin/ruby", JOBS, "statistics")
