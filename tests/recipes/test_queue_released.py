"""The Python package of a release shares a queue with today's, whichever of them has loaded the library."""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from base import ROOT, RecipeTest, coterie, harness

RELEASE = "1be5b37b"
WORK = "coterie.Worker(queue, lambda job: job.payload, ttl=600).run(until_empty=True)"


class Released(RecipeTest):
    def setUp(self):
        command = ["git", "-C", ROOT, "archive", RELEASE, "python", "coterie/client/functions/lua"]
        if not shutil.which("git") or (archive := subprocess.run(command, capture_output=True)).returncode != 0:
            self.skipTest(f"the git history with the release {RELEASE} is not here")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xm", "-C", self.folder], input=archive.stdout, check=True)
        self.node.client().flushall()
        self.node.client().execute_command("FUNCTION", "FLUSH")
        self.queue = coterie.Queue(self.client(), "shared", json=True)

    def released(self, code):
        program = (f"import coterie; assert not hasattr(coterie.Job, 'report_progress')\n"
                   f"queue = coterie.Queue(coterie.Client({self.node.url()!r}, timeout={harness.PATIENCE_S}), 'shared')\n{code}")
        return subprocess.check_output([sys.executable, "-B", "-c", program], cwd=self.folder / "python", text=True, timeout=harness.PATIENCE_S).strip()

    def test_todays_worker_serves_a_released_producer(self):
        self.released("queue.put('[1]', id='a'); queue.put('[2]', id='b')")
        self.assertEqual((self.queue.inspect().blocked, self.queue.job("a").after, self.queue.jobs("waiting")[0].progress), (0, (), None))
        coterie.Worker(self.queue, lambda job: job.payload * 2, ttl=600).run(max_jobs=1)
        with self.queue.take(ttl=600) as job:
            job.report_progress(50)  # loads today's library in the middle of an attempt
            self.assertEqual(self.released("print(queue.result('a'), queue.job('b').state)"), "b'[1,1]' running")

    def test_a_released_worker_finishes_a_job_for_which_another_waits(self):
        self.released("queue.put('1', id='parent')")
        self.queue.put({"n": 2}, id="child", after="parent", priority=9)
        shown = self.released(f"job = queue.take(ttl=600); print(job.id, queue.job('child').state, queue.inspect().waiting); job.ack(); {WORK}")
        self.assertEqual((shown, self.queue.result("child")), ("parent blocked 0", {"n": 2}))

    def test_a_parent_that_ends_under_the_released_library_is_noticed_later(self):
        child = self.queue.put(2, after=self.queue.put(1))
        plain, awaited = self.node.client(), "coterie:queue:{shared}:awaited"
        plain.execute_command("FUNCTION", "FLUSH")
        self.released(WORK)
        self.assertEqual([one.id for one in self.queue.jobs("blocked")], [child])
        plain.zadd(awaited, dict.fromkeys(plain.zrange(awaited, 0, -1), 0))  # its check is due now
        self.assertEqual(self.queue.take(ttl=600).id, child)


if __name__ == "__main__":
    unittest.main()
