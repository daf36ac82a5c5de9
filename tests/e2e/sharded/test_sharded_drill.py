"""The operations drill (test_drill.py) on a cluster that has two data groups from the beginning."""

import json
import time

from operations import test_drill

LOG_TIME_ERROR_NS = 50_000_000  # each group has its own log time


class ShardedDrill(test_drill.Drill):
    SHARDS = 2

    def grow_to_five(self):
        super().grow_to_five()
        self.changes_began_ns = time.monotonic_ns()
        self.coterie("shard", "rebalance", "--url", self.entry.url())

    def replace_a_node(self):
        super().replace_a_node()
        self.old.wait_settled()

    def restore(self, at):
        """Each new node restores only its own groups. They go back to the backup's last point before `at`."""
        place = self.folder / "backup"
        self.coterie("backup", "verify", "--from", place)
        new = self.cluster(3, start=False)
        reports = [self.coterie("restore", "--from", place, "--at", at, "--nodes", "1,2,3", "--node", node.number, "--data", node.data, "--json")
                   for node in new.nodes]
        (point_ms,) = {json.loads(report)["until_ms"] for report in reports}
        point_ns = point_ms * 1_000_000 - time.time_ns() + time.monotonic_ns()
        self.assertLessEqual(point_ns, self.moment[1])
        self.assertGreater(point_ns, self.changes_began_ns, "the backup has taken no point since the members began to change")
        self.moment = (point_ns - LOG_TIME_ERROR_NS, point_ns + LOG_TIME_ERROR_NS)
        self.assertEqual(len(new.start().wait_settled()["groups"]), self.SHARDS)
        return new
