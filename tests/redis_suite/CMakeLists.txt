# Redis' own test suite, which is not a part of this project (docs/internals/testing/redis-suite.md).
coterie_tier(redis-suite)
add_test(NAME redis_suite COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_suite.py)
set_tests_properties(redis_suite PROPERTIES TIMEOUT 3600 SKIP_REGULAR_EXPRESSION "OK .skipped=1"
  ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/e2e")
