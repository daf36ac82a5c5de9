"""A sharded cluster of the release fc6ad2ed is upgraded node by node under load, and its groups then share a journal.

COTERIE_RELEASED_LEVEL_17 names that release's program. Without it, the program is built as in test_upgrade.py.
"""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from harness import BINARY, Background, ClusterTest, Node, wait_until  # noqa: E402
from sharded.numbered_writes import NumberedWrites  # noqa: E402
from test_upgrade import released_program  # noqa: E402

RELEASE_LEVEL = 17


def journal_of(node: Node) -> pathlib.Path:
    return node.data / "shared.journal"


class JournalUpgrade(ClusterTest):
    def test_no_write_is_lost_in_the_upgrade_or_in_a_crash_after_it(self) -> None:
        old = released_program("fc6ad2ed", "COTERIE_RELEASED_LEVEL_17")
        cluster = self.cluster(start=False, shards=6)
        cluster.binary = old
        nodes = cluster.start().nodes
        writes = NumberedWrites(nodes)
        with Background(writes.run):
            writes.let_pass()
            for number, program in (1, BINARY), (1, old), (1, BINARY), (2, BINARY), (3, BINARY):
                self.assertEqual({(node.status()["feature_level"], journal_of(node).exists()) for node in nodes}, {(RELEASE_LEVEL, False)})
                self.assertEqual(cluster[number].terminate(), 0)
                writes.let_pass()
                cluster.binary = program
                cluster.wait_ready([cluster[number].start()]).wait_settled()
                writes.let_pass()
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


if __name__ == "__main__":
    unittest.main()
