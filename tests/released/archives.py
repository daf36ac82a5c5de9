"""The archives in the folders beside this file. Each folder has what one commit has written."""

import contextlib
import pathlib
import sys
import tarfile

from harness import ClusterTest


def make_if_asked(name, add_files):
    """`tests/run FILE --make FOLDER` runs no test, but writes FOLDER/NAME.tar.xz with the program that COTERIE_BINARY names."""
    if sys.argv[1:2] != ["--make"]:
        return
    folder = pathlib.Path(sys.argv[2])
    folder.mkdir(exist_ok=True)
    with tarfile.open(folder / f"{name}.tar.xz", "w:xz") as archive:
        add_files(archive)
    sys.exit()


class ArchiveTest(ClusterTest):
    def archives(self, name):
        paths = sorted(pathlib.Path(__file__).resolve().parent.glob(f"*/{name}.tar.xz"))
        self.assertTrue(paths)
        return paths

    @contextlib.contextmanager
    def unpacked(self, path, count=1, flags=(), data=None, **labels):
        """A subtest with a cluster that has not started, and has the archive in its directory. The archive's folder `data` is that of node 1."""
        cluster = self.cluster(count, flags, start=False)
        with tarfile.open(path) as archive:
            archive.extractall(cluster.directory)
        if data:
            (cluster.directory / data).rename(cluster[1].data)
        with self.subTest(path.parent.name, flags=flags, data=data, **labels):
            yield cluster
