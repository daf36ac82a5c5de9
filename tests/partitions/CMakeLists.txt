# Partitions of real packets. The test is skipped, with its reason, where it may not use network namespaces and nftables.
if(NOT TARGET coterie)
  return()
endif()
coterie_tier(machines)
add_test(NAME partitions COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_partitions.py)
set_tests_properties(partitions PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>")
