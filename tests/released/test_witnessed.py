"""Every version opens the reused segments and the witness that earlier ones have written, in the files witnessed.tar.xz in the folders beside this one.
`tests/run tests/released/test_witnessed.py --make FOLDER` writes such a file with the program that COTERIE_BINARY names."""

import contextlib
import pathlib
import sys
import tarfile

import harness

HERE = pathlib.Path(__file__).resolve().parent
LARGE = "x" * 1_000_000


def writes_to_reused_segment(node):
    def version(path):
        with path.open("rb") as file:
            return file.read(12)[8]

    return [version(path) for path in sorted(node.data.glob("*.log"))[-2:]] == [3, 3]


def make(folder):
    folder.mkdir(exist_ok=True)
    with contextlib.closing(harness.Cluster(3)) as cluster, tarfile.open(folder / "witnessed.tar.xz", "w:xz") as archive:
        cluster[3].flags = ["--witness"]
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


class Witnessed(harness.ClusterTest):
    def test_the_data_are_all_there(self):
        archives = sorted(HERE.glob("*/witnessed.tar.xz"))
        self.assertTrue(archives)
        for path in archives:
            with self.subTest(path.parent.name), tarfile.open(path) as archive:
                cluster = self.cluster(3, start=False)
                archive.extractall(cluster.directory)
                self.assertTrue(writes_to_reused_segment(cluster[2]) and writes_to_reused_segment(cluster[3]))
                cluster[3].flags = ["--witness"]
                cluster.wait_ready([cluster[2].start(), cluster[3].start()])
                self.assertEqual(cluster[2].client().mget("large", "early", "late"), [LARGE, "on all nodes", "only on the witness"])


if __name__ == "__main__":
    if sys.argv[1:2] == ["--make"]:
        sys.exit(make(pathlib.Path(sys.argv[2])))
