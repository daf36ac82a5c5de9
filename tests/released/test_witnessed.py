"""Every version opens the reused segments and the witness that earlier ones have written, in the files witnessed.tar.xz in the folders beside this one."""

import contextlib

import harness
from archives import ArchiveTest, make_if_asked

LARGE = "x" * 1_000_000


def writes_to_reused_segment(node):
    def version(path):
        with path.open("rb") as file:
            return file.read(12)[8]

    return [version(path) for path in sorted(node.data.glob("*.log"))[-2:]] == [3, 3]


def make(archive):
    with contextlib.closing(harness.Cluster(3, witness=3)) as cluster:
        client = cluster.start()[1].client()
        while not all(map(writes_to_reused_segment, cluster.nodes)):
            client.set("large", LARGE)
            for node in cluster.nodes:
                node.client().save()
        client.set("early", "on all nodes")
        cluster.wait_same_state([cluster[1], cluster[2]])
        cluster[2].kill()
        client.set("late", "only on the witness")
        cluster[3].kill()
        for node in cluster[2], cluster[3]:
            archive.add(node.data, node.data.name)


class Witnessed(ArchiveTest):
    def test_the_data_are_all_there(self):
        for path in self.archives("witnessed"):
            with self.unpacked(path, 3) as cluster:
                self.assertTrue(writes_to_reused_segment(cluster[2]) and writes_to_reused_segment(cluster[3]))
                cluster[3].flags = ["--witness"]
                cluster.wait_ready([cluster[2].start(), cluster[3].start()])
                self.assertEqual(cluster[2].client().mget("large", "early", "late"), [LARGE, "on all nodes", "only on the witness"])


make_if_asked("witnessed", make)
