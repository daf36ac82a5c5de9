"""Libraries that need search, with and without shards."""

import os
import pathlib
import shutil
import unittest

from framework import HERE, FrameworkTest

REDISVL = pathlib.Path(os.environ.get("COTERIE_ENGINES", "")) / "redisvl/bin/python"


class Libraries(FrameworkTest):
    def test_redis_om(self):
        self.check("node", "node/search.js", "redisOm")

    def test_langchain(self):
        self.check("node", "node/search.js", "langChain")

    def test_the_store_of_langgraph(self):
        self.check("node", "node/search.js", "langGraphStore")

    def test_the_validation_suite_of_langgraph(self):
        folder = self.nodes.directory  # an import does not look in NODE_PATH
        (folder / "node_modules").symlink_to(os.environ["NODE_PATH"])
        shutil.copy(HERE / "node/checkpointer.test.mjs", folder)
        self.check("node", folder / "node_modules/vitest/vitest.mjs", "run", "--root", folder, "--globals", "--no-color", "--testTimeout=30000")
        self.assertRegex(self.output.read_text(), r"Tests +\d{3,} passed")

    @unittest.skipUnless(REDISVL.exists(), "needs RedisVL from conda-forge")
    def test_redisvl(self):
        self.check(REDISVL, "redisvl_program.py")


class WithShards(Libraries):
    def prepare(self, cluster):
        cluster.shards = 3
