"""The operators' habits and the way from Sentinel, with Redis 8.8 and Valkey 9.1."""

import os
import unittest

from stand_in import test_from_sentinel, test_habits


def with_program(variable, base):
    case = type(f"{base.__name__}_{variable}", (base,), {"program": os.environ.get(variable)})
    return unittest.skipUnless(variable in os.environ, f"needs {variable}")(case)


def load_tests(loader, tests, pattern):
    bases = (test_habits.OfTheStandIn, test_habits.InRedis, test_from_sentinel.Guide, test_from_sentinel.Replaced)
    cases = [with_program(variable, base) for variable in ("COTERIE_REDIS_8", "COTERIE_VALKEY") for base in bases]
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))
