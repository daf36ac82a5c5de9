# Redis' own test suite, which is not a part of this project (docs/internals/testing/redis-suite.md).
coterie_tier(redis-suite)
coterie_python_test(redis_suite ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_suite.py)
set_tests_properties(redis_suite PROPERTIES TIMEOUT 3600 SKIP_REGULAR_EXPRESSION "OK .skipped=1")
