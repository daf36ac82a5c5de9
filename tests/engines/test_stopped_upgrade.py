"""A sharded cluster of version 0.4 cannot be upgraded node by node. It is stopped, and a majority brings its data to this version.

COTERIE_RELEASED_0_4 names that version's program. Without it, the program is built as in test_upgrade.py.
"""

import pathlib

from harness import BINARY, Background, ClusterTest, Node, wait_until
from sharded.numbered_writes import NumberedWrites
from test_upgrade import RELEASE_LEVEL, released_program


def journal_of(node: Node) -> pathlib.Path:
    return node.data / "shared.journal"


class StoppedUpgrade(ClusterTest):
    def test_no_write_is_lost_in_the_upgrade_or_in_a_crash_after_it(self) -> None:
        old = released_program("fc6ad2ed", "COTERIE_RELEASED_0_4")
        cluster = self.cluster(start=False, shards=6)
        cluster.binary = old
        nodes = cluster.start().nodes
        writes = NumberedWrites(nodes)
        with Background(writes.run):
            writes.let_pass()
            self.assertEqual(cluster[1].terminate(), 0)
            cluster.binary = BINARY
            cluster[1].start()
            cluster[1].wait_logged("stop all nodes")
            self.assertEqual(cluster[1].terminate(), 0)
            cluster.binary = old
            cluster.wait_ready([cluster[1].start()]).wait_settled()
            writes.let_pass()
            for node in nodes:
                node.kill()
            cluster.binary = BINARY
            cluster.wait_ready([cluster[1].start(), cluster[2].start()])
            writes.let_pass()
            self.assertEqual(cluster[1].status()["feature_level"], RELEASE_LEVEL)
            cluster.wait_ready([cluster[3].start()])
            wait_until(lambda: all(node.status()["feature_level"] > RELEASE_LEVEL for node in nodes), "the level to rise")
            wait_until(lambda: all(b"numbers" in journal_of(node).read_bytes() for node in nodes), "writes in each journal", step_s=0.2)
            writes.let_pass()
            for node in nodes:
                node.pause()  # or the last would have time to write its journal back
            for node in nodes:
                node.kill()
                self.assertTrue(journal_of(node).exists())
            cluster.start()
            writes.let_pass()
        cluster.wait_same_state()
        for node in nodes:
            writes.check(self, node)
            self.assertNotRegex(node.log_text(), "malformed|damaged|replica is given up")
