"""One quick round of an endurance run, and that its checks can fail."""

import json
import pathlib
import tempfile
import unittest

import endure
import flatness
from faults import FAULTS
from harness import ClusterTest
from workloads import Bank, Feed, Registers

MIB = flatness.MIB
STEADY = {"allocated_bytes": 50 * MIB, "resident_bytes": 100 * MIB, "address_space_bytes": 200 * MIB, "data_bytes": 24 * MIB,
          "descriptors": 32, "threads": 4, "files": 10, "file_bytes": 80 * MIB}


def growing(usage=lambda i: {}, latency=lambda i: [200, 100]):
    """What is said to grow in a run of 360 samples, which the arguments give by their number."""
    samples = [{"survivor": STEADY | usage(i), "others": [STEADY], "latency": dict.fromkeys(flatness.ALLOWED_LATENCY, latency(i))} for i in range(360)]
    return [trend.name for trend in flatness.trends(samples) if not trend.flat]


class Flatness(unittest.TestCase):
    def test_a_small_leak_in_each_round_is_found(self):
        for name, leak in ("allocated_bytes", MIB // 5), ("resident_bytes", MIB), ("descriptors", 1), ("threads", 1), ("files", 1), ("file_bytes", 2 * MIB):
            self.assertEqual(growing(lambda i: {name: STEADY[name] + i // len(FAULTS) * leak}), [name])

    def test_warming_up_and_compaction_are_no_growth(self):
        self.assertEqual(growing(lambda i: {"allocated_bytes": min(i, 80) * MIB, "file_bytes": i % 17 * 4 * MIB}), [])

    def test_a_slower_node_is_found_but_a_slower_machine_is_not(self):
        self.assertIn("write_p50 / reference", growing(latency=lambda i: [200 + i, 100]))
        self.assertEqual(growing(latency=lambda i: [200 + 20 * i, 100 + 10 * i]), [])


class RealNodes(ClusterTest):
    def test_one_round_loses_nothing_but_is_too_short_to_be_judged(self):
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "samples.jsonl"
        endure.run(path, seconds=0, period_s=1)
        self.assertEqual([json.loads(line)["after"] for line in path.read_text().splitlines()], [fault.__name__ for fault in FAULTS])
        self.assertEqual(endure.judge(path), 2)

    def test_the_workloads_notice_wrong_data(self):
        cluster = self.cluster(1)
        feed, registers, client = Feed(cluster), Registers(cluster), cluster[1].client()
        registers.step(1)
        registers.steps = 1
        registers.check_at_end()
        client.mset({"count": 0, registers.key(1): "older"})
        client.incr(Bank.ACCOUNTS[0])
        self.assertRaisesRegex(AssertionError, "lacks writes", registers.check_at_end)
        self.assertRaisesRegex(AssertionError, "2 writes were acknowledged, but 1", registers.step, 2)
        self.assertRaisesRegex(AssertionError, "in place of write 2", feed.step, 1)
        self.assertRaisesRegex(AssertionError, "half of a transfer", Bank(cluster).step, 1)
