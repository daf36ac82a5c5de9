"""redis-py 7, which Debian does not have. COTERIE_PYTHON_REDIS_7 names a Python that has it."""

import os
import unittest

from harness import ROOT, ClusterTest, run_program

PYTHON = os.environ.get("COTERIE_PYTHON_REDIS_7")

CACHING = """
import sys
import redis
from redis.cache import CacheConfig

reader = redis.Redis("127.0.0.1", int(sys.argv[1]), protocol=3, cache_config=CacheConfig())
writer = redis.Redis("127.0.0.1", int(sys.argv[2]))
writer.set("price", 1)
assert [reader.get("price") for _ in range(5)] == [b"1"] * 5
assert reader.info("commandstats")["cmdstat_get"]["calls"] == 1, "the other four come from the cache"
writer.set("price", 2)
while reader.get("price") != b"2":
    writer.ping()
"""


@unittest.skipUnless(PYTHON, "set COTERIE_PYTHON_REDIS_7 to a Python that has redis-py 7")
class RedisPy7(ClusterTest):
    def test_its_cache_is_used_and_invalidated(self):
        cluster = self.cluster()
        run_program(PYTHON, "-c", CACHING, cluster[1].resp_port, cluster[2].resp_port, code=0)

    def test_the_python_client_passes_its_tests(self):
        tests = ROOT / "tests/recipes/test_client.py"
        run_program(PYTHON, ROOT / "tests/run", tests, timeout=400, code=0)
