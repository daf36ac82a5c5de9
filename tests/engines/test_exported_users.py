"""Exported users in Redis 8.8 and Valkey 9.1."""

import os
import unittest

from importing import ImportTest
from storage.test_export_users import AnyServer


@unittest.skipUnless("COTERIE_REDIS_8" in os.environ, "needs Redis 8")
class Redis8(AnyServer, ImportTest):
    program, server, loses_pfmerge = os.environ.get("COTERIE_REDIS_8"), "redis-8.8", False


@unittest.skipUnless("COTERIE_VALKEY" in os.environ, "needs Valkey")
class Valkey9(AnyServer, ImportTest):
    program, server = os.environ.get("COTERIE_VALKEY"), "valkey-9.1"
