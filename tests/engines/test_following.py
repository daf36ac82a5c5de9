"""Redis 8.8 and Valkey 9.1 follow a cluster, and Redis 6.2 tries to."""

import os
import unittest

from followers.test_follower_promises import Promises
from followers.test_replicaof import AnyServer, FollowerTest
from importing import run


@unittest.skipUnless("COTERIE_REDIS_6" in os.environ, "needs Redis 6")
class Redis6(FollowerTest):
    program = os.environ.get("COTERIE_REDIS_6")

    def test_it_cannot_load_the_copy_and_must_wait_for_the_next(self):
        node = self.cluster(1)[1]
        self.follower(node)
        node.wait_logged("must wait for each further copy")
        self.wait_logged("Redis can follow from 7.0 on")
        self.assertLessEqual((self.folder / "redis.log").read_text().count("Full resync from"), 4)


@unittest.skipUnless("COTERIE_VALKEY" in os.environ, "needs Valkey")
class Valkey9(AnyServer, Promises, FollowerTest):
    program, has_field_deadlines = os.environ.get("COTERIE_VALKEY"), True


@unittest.skipUnless("COTERIE_REDIS_8" in os.environ, "needs Redis 8")
class Redis8(AnyServer, Promises, FollowerTest):
    program, has_field_deadlines, has_vector_sets = os.environ.get("COTERIE_REDIS_8"), True, True

    def test_vector_sets_and_with_its_release_named_also_new_streams(self):
        node = self.cluster(1)[1]
        ours, kinds = self.target(node), ("NOQUANT", "Q8", "BIN")
        follower = self.follower(node, "--replica-announce-ip", "redis-8.8")
        self.catch_up(node)
        run(ours, *(f"VADD {key} VALUES 2 {i} -9 e{i} {key}" for key in kinds for i in range(300)), "XGROUP CREATE jobs g 0 MKSTREAM",
            "XADD jobs 1 n " + "x" * 900, "XREADGROUP GROUP g ann STREAMS jobs >")
        self.catch_up(node)
        for key in kinds:
            run(ours, f"VREM {key} e1", f"VADD {key} VALUES 2 -3 4 e2 {key}", f'VSETATTR {key} e3 {{"n":1}}')
        run(ours, "XADD jobs IDMP p m * n 2", "XNACK jobs g FAIL IDS 1 1")
        self.catch_up(node)
        self.assertIn(b"unexpected_error_replies:0", *run(follower.client, "INFO stats"))
        run(follower.client, "REPLICAOF NO ONE")
        for key in kinds:
            questions = [f"VCARD {key}", f"VGETATTR {key} e3", "XADD jobs IDMP p m * n 2", "XPENDING jobs g - + 9"]
            self.assertEqual(run(follower.client, *questions), run(ours, *questions))
            for got, sent in zip(*run(follower.client, f"VEMB {key} e2"), *run(ours, f"VEMB {key} e2"), strict=True):
                self.assertAlmostEqual(float(got), float(sent), places=4)
