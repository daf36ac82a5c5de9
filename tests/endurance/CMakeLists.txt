# Keeps endure.py working. The run of two hours is started by hand: docs/internals/testing/endurance.md.
if(NOT TARGET coterie)
  return()
endif()
coterie_tier(pairs)
coterie_python_test(endurance.one_round ${CMAKE_CURRENT_SOURCE_DIR}/test_endurance.py)
set_tests_properties(endurance.one_round PROPERTIES LABELS "e2e;slow" TIMEOUT 600
  ENVIRONMENT "COTERIE_NO_BUILD=1")
