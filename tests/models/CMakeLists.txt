# Early commits and the protocols of a sharded cluster, checked with Spin: docs/internals/transactions.md.
coterie_tier(course)
add_test(NAME models.spin COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_models.py)
set_tests_properties(models.spin PROPERTIES TIMEOUT 600 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
