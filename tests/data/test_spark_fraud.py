"""The fraud example raises the alerts of a plain computation, although it is killed on the way."""

import collections
import os
import subprocess
import sys

from frames_support import ROOT, SPARK_ENVIRONMENT, FramesTest, need, shared_node, temporary_folder
from harness import kill_group, wait_until

need("pyspark")
sys.path.append(str(ROOT / "examples/spark"))

from fraud import made_up_payments  # noqa: E402

WINDOW, SLIDE, DELAY, BATCH = 60, 30, 30, 150
PATIENCE_S = 400


def expected_alerts(payments, delay=DELAY):
    """A payment counts in each of its windows that the watermark has not passed when it arrives."""
    windows, latest = collections.defaultdict(list), 0
    for payment in payments:
        last = payment["at"] // SLIDE * SLIDE
        for start in range(last, last - WINDOW, -SLIDE):
            if start + WINDOW > latest - delay:
                windows[payment["card"], start].append(payment["cents"])
        latest = max(latest, payment["at"])
    return {f"alert:{card}:{start}": (len(cents), sum(cents)) for (card, start), cents in windows.items()
            if start + WINDOW <= latest - DELAY and (len(cents) > 5 or sum(cents) > 100_000)}


class Fraud(FramesTest):
    def start(self, *words):
        command = [sys.executable, ROOT / "examples/spark/fraud.py", "--url", shared_node().url(), "--checkpoint", "checkpoint", "--batch-size", str(BATCH)]
        environment = {**os.environ, **SPARK_ENVIRONMENT, "SPARK_LOCAL_DIRS": str(self.folder), "JAVA_TOOL_OPTIONS": f"-Djava.io.tmpdir={self.folder}"}
        with open(self.folder / "output", "ab") as output:
            process = subprocess.Popen([*command, *words], cwd=self.folder, env=environment, stdout=output, stderr=output, start_new_session=True)
        self.addCleanup(kill_group, process)
        return process

    def alerts(self):
        return {record.key: (int(record.value["payments"]), int(record.value["cents"])) for record in self.view("alert:", self.connect(decode_responses=True))}

    def test_the_same_alerts_after_a_kill(self):
        self.folder = temporary_folder()
        payments = list(made_up_payments(500))
        expected = expected_alerts(payments)
        # Both kinds of late payment make a difference, and so do both rules.
        self.assertNotIn(expected, [expected_alerts(payments, delay=0), expected_alerts(payments, delay=10_000)])
        self.assertEqual({(count > 5, cents > 100_000) for count, cents in expected.values()} & {(True, False), (False, True)}, {(True, False), (False, True)})

        first = self.start("--generate", str(2 * BATCH))
        wait_until(lambda: self.client.keys("alert:*") or first.poll() is not None, "the first alerts", PATIENCE_S)
        self.assertIsNone(first.poll(), (self.folder / "output").read_text())
        kill_group(first)
        self.assertLess(self.alerts().items(), expected.items())

        self.client.pipeline([("XADD", "payments", "*", *(word for field in payment.items() for word in field)) for payment in payments[2 * BATCH:]])
        # The first batch is committed, so from here on only the checkpoint knows its payments.
        self.client.xtrim("payments", len(payments) - BATCH, approximate=False)
        self.assertEqual(self.start("--until-idle").wait(PATIENCE_S), 0, (self.folder / "output").read_text())
        self.assertEqual(self.alerts(), expected)
