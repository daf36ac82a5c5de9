"""redis-py 7, which Debian does not have. COTERIE_PYTHON_REDIS_7 names a Python that has it."""

import os
import subprocess
import unittest

from harness import PATIENCE_S, ClusterTest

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
        ran = subprocess.run([PYTHON, "-c", CACHING, str(cluster[1].resp_port), str(cluster[2].resp_port)],
                             capture_output=True, text=True, timeout=PATIENCE_S)
        self.assertEqual(ran.returncode, 0, ran.stderr)

    def test_the_python_client_passes_its_tests(self):
        tests = os.path.join(os.path.dirname(__file__), "..", "recipes", "test_client.py")
        ran = subprocess.run([PYTHON, tests], capture_output=True, text=True, timeout=400)
        self.assertEqual(ran.returncode, 0, ran.stderr)


if __name__ == "__main__":
    unittest.main()
