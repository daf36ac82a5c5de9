# Every feature with every other, on real nodes: docs/internals/testing/pairs.md. The tests mostly wait, so they run in parts, side by side.
if(NOT TARGET coterie)
  return()
endif()
coterie_tier(pairs)
set(parts 5)
foreach(part RANGE 1 ${parts})
  coterie_python_test(pairs.part_${part} ${CMAKE_CURRENT_SOURCE_DIR}/test_pairs.py)
  set_tests_properties(pairs.part_${part} PROPERTIES LABELS "e2e;slow" TIMEOUT 900 COST 100 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
    ENVIRONMENT "COTERIE_PART=${part}/${parts};COTERIE_ENGINES=${COTERIE_ENGINES};COTERIE_NO_BUILD=1")
endforeach()
# Its first run builds the earlier release from the git history, which takes minutes.
set_tests_properties(pairs.part_1 PROPERTIES TIMEOUT 3600)

coterie_python_test(pairs.limits_on_shards ${CMAKE_CURRENT_SOURCE_DIR}/test_limits_on_shards.py)
set_tests_properties(pairs.limits_on_shards PROPERTIES LABELS "e2e;slow" TIMEOUT 600
  ENVIRONMENT "COTERIE_NO_BUILD=1")

coterie_python_test(pairs.page ${CMAKE_CURRENT_SOURCE_DIR}/test_pairs.py Page)
