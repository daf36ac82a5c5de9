"""Every feature with every other, on real nodes (docs/internals/testing/pairs.md)."""

import contextlib
import itertools
import os
import pathlib
import re
import sys
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(SOURCE / "tests/engines"))

import matrix  # noqa: E402
from cluster_features import Shards, Upgrade, Witness  # noqa: E402
from harness import Background, ClusterTest  # noqa: E402
from stage import Stage  # noqa: E402


class Scenario(ClusterTest):
    def play(self, kinds):
        stage = self.stage = Stage(self)
        self.features = {kind: kind(stage) for kind in kinds}
        stage.start_all()
        for kind in sorted(kinds, key=lambda kind: kind is not Upgrade):  # it begins with the old version
            stage.write()
            stage.features.append(self.features[kind])
            self.features[kind].set_up()
        for feature in self.features.values():
            with Background(stage.keep_writing) if feature.under_load else contextlib.nullcontext():
                feature.exercise()
            self.check()
        stage.nodes[0].client().save()  # so that one node starts from a snapshot, and the others from their logs
        stage.kill_all()
        stage.start_all()
        self.check()
        stage.cluster.wait_same_state(stage.nodes)

    def check(self):
        self.stage.write()
        for node in self.stage.nodes:
            self.stage.check_acknowledged(self.stage.app(node))
        faults = {fault.feature: fault.message for fault in matrix.among(matrix.KNOWN_FAULTS, self.features)}
        for kind, feature in self.features.items():
            if kind in faults:
                with self.assertRaisesRegex(AssertionError, faults[kind], msg="if this fault is fixed, remove it from matrix.py"):
                    feature.check()
            else:
                feature.check()

    @classmethod
    def add_tests(cls, features):
        for pair in itertools.combinations(features, 2):
            setattr(cls, f"test_{pair[0].name()}_with_{pair[1].name()}", lambda self, pair=pair: self.play(pair))
        for one in Shards, Witness:  # each changes how the others work
            setattr(cls, f"test_all_but_{one.name()}", lambda self, one=one: self.play([kind for kind in features if kind is not one]))
        cls.test_all = lambda self: self.play(features)


class Pairs(Scenario):
    """In the order of the matrix."""


class Reversed(Scenario):
    """In the opposite order."""


Pairs.add_tests(matrix.FEATURES)
Reversed.add_tests(matrix.FEATURES[::-1])


class Page(unittest.TestCase):
    def test_it_shows_the_matrix(self):
        page = SOURCE / "docs/internals/testing/pairs.md"
        before, _, after = re.split(r"(?<=<!-- matrix -->)|(?=<!-- end of matrix -->)", page.read_text())
        expected = f"{before}\n\n{matrix.as_markdown()}\n\n{after}"
        if os.environ.get("COTERIE_REWRITE"):
            page.write_text(expected)
        self.assertEqual(page.read_text(), expected, "the page is stale: run this test with COTERIE_REWRITE=1")


def load_tests(loader, tests, _):
    """COTERIE_PART=2/5 selects a part of Pairs. The first has all that need the old release, so that only one process builds it."""
    if "COTERIE_PART" not in os.environ:
        return tests
    part, parts = map(int, os.environ["COTERIE_PART"].split("/"))
    names = loader.getTestCaseNames(Pairs)
    first = [name for name in names if re.search("upgrade|test_all", name)]
    return unittest.TestSuite(map(Pairs, first if part == 1 else [name for name in names if name not in first][part - 2::parts - 1]))
