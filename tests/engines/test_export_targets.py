"""The round trip of every type through Redis 6.2, Redis 8.8 and Valkey 9.1."""

import os
import random
import unittest

from importing import run
from storage.test_export import ExportTest, RoundTrip


@unittest.skipUnless("COTERIE_REDIS_6" in os.environ, "needs Redis 6")
class ToRedis6(RoundTrip, ExportTest):
    program, server = os.environ.get("COTERIE_REDIS_6"), "redis-6.2"
    left_out = RoundTrip.left_out | {"shop"}


@unittest.skipUnless("COTERIE_VALKEY" in os.environ, "needs Valkey")
class ToValkey9(RoundTrip, ExportTest):
    program, server = os.environ.get("COTERIE_VALKEY"), "valkey-9.1"
    left_out, changed = {"seen", "tastes"}, {"document", "produced", "released"}


@unittest.skipUnless("COTERIE_REDIS_8" in os.environ, "needs Redis 8")
class ToRedis8(RoundTrip, ExportTest):
    program, server = os.environ.get("COTERIE_REDIS_8"), "redis-8.8"
    left_out, changed = {"seen", "valkeys"}, {"document"}

    def expect_neighbors(self, client, key, elements):
        """A search along the graph finds nearly all that an exact one finds."""
        found = 0
        for element in elements:
            linked, exact = run(client, *(f"VSIM {key} ELE {element} COUNT 10 WITHSCORES {how}" for how in ("", "TRUTH")))
            found += sum(float(score) >= float(exact[-1]) for score in linked[1::2])
        self.assertGreater(found, 9.5 * len(elements), key)

    def test_redis_searches_and_changes_the_vector_sets_that_redis_cli_has_fetched(self):
        node, dice, kinds = self.cluster(1, shards=2)[1], random.Random(1), ("NOQUANT", "Q8", "BIN")
        centers = [[dice.gauss(0, 2) for _ in range(70)] for _ in range(10)]
        pipeline = node.client().pipeline(transaction=False)
        for i in range(2_000):
            vector = [dice.gauss(mean, 1) for mean in dice.choice(centers)]
            run(pipeline, *(("VADD", key, "VALUES", 70, *vector, i, key, *(["SETATTR", f'{{"n":{i}}}'] if i % 2 else [])) for key in kinds))
        pipeline.execute()
        self.assertEqual(self.export(node).returncode, 0)
        ours, theirs = self.target(node), self.open_export()
        back = self.brought_back(self.saved(theirs))
        for key in kinds:
            questions = [f"VCARD {key}", f"VGETATTR {key} 7", f"VGETATTR {key} 8"]
            for other in theirs.client, back:
                self.assertEqual(run(other, *questions), run(ours, *questions))
                for got, sent in zip(*run(other, f"VEMB {key} 7"), *run(ours, f"VEMB {key} 7"), strict=True):
                    self.assertAlmostEqual(float(got), float(sent), delta=abs(float(sent)) * 3e-7)
            self.expect_neighbors(theirs.client, key, range(100))
            run(theirs.client, *(("VREM", key, i) for i in range(500)),
                *(("VADD", key, "VALUES", 70, *(dice.gauss(mean, 1) for mean in dice.choice(centers)), i, key) for i in range(450, 500)))
            self.expect_neighbors(theirs.client, key, range(450, 550))
