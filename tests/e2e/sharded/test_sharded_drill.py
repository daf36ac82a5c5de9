"""The operations drill (test_drill.py) on a cluster that has two data groups from the beginning."""

import time
import unittest

import test_drill


class ShardedDrill(test_drill.Drill):
    SHARDS = 2

    def grow_to_five(self):
        super().grow_to_five()
        self.coterie("shard", "rebalance", "--url", self.entry.url())

    def replace_a_node(self):
        super().replace_a_node()
        self.old.wait_settled()


if __name__ == "__main__":
    unittest.main()
