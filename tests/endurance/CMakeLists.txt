# Keeps endure.py working. The run of two hours is started by hand: docs/internals/testing/endurance.md.
if(NOT TARGET coterie)
  return()
endif()
coterie_tier(pairs)
add_test(NAME endurance.one_round COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_endurance.py)
set_tests_properties(endurance.one_round PROPERTIES LABELS "e2e;slow" TIMEOUT 600
  ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_NO_BUILD=1;PYTHONDONTWRITEBYTECODE=1")
