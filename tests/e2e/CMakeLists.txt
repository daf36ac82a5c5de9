# End to end: real processes, real clients (Debian's python3-redis). One ctest entry a file. They spend most of their time
# waiting, so `./dev test` runs several for each core.
if(NOT TARGET coterie)
  return()
endif()
coterie_shim(clock_shim)
file(GLOB_RECURSE e2e_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path ${e2e_tests})
  get_filename_component(name ${path} NAME_WE)
  add_test(NAME e2e.${name} COMMAND /usr/bin/python3 ${path})
  set_tests_properties(e2e.${name} PROPERTIES
    LABELS "e2e;slow" TIMEOUT 600
    ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_DISK_SHIM=$<TARGET_FILE:disk_shim>;COTERIE_CLOCK_SHIM=$<TARGET_FILE:clock_shim>;COTERIE_SOURCE=${CMAKE_SOURCE_DIR};COTERIE_NO_BUILD=1;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
coterie_move_to_tier(soak TESTS e2e.test_torture e2e.test_long_work e2e.test_extreme_arguments e2e.test_stop)
coterie_move_to_tier(pairs TESTS e2e.test_sharded_long_work)
coterie_move_to_tier(soak TESTS e2e.test_bounded_loads)
coterie_move_to_tier(course TESTS e2e.test_labs_for_real)
# These keep a core busy.
set_tests_properties(e2e.test_torture e2e.test_long_work e2e.test_extreme_arguments e2e.test_stop e2e.test_sharded_long_work PROPERTIES PROCESSORS 2)
# The longest begin first.
set_tests_properties(e2e.test_change_guards e2e.test_slow_disks e2e.test_members e2e.test_backup e2e.test_torture PROPERTIES COST 50)
coterie_allow_for_sanitizers()
