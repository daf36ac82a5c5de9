# End to end: real processes, real clients (Debian's python3-redis). They spend much of their time waiting, so `./dev test` runs several for each
# core. A file is one ctest entry, and its tests with the mark @long_test are a second one. See docs/internals/testing/real-time.md.
if(NOT TARGET coterie)
  return()
endif()
coterie_shim(clock_shim)

# These files run without COTERIE_TOLERATED_SILENCE.
set(usual_elections test_torture test_extreme_arguments test_stop test_bounded_loads test_labs_for_real)

# The remaining arguments are for tests/run.
function(coterie_e2e_test name)
  coterie_python_test(e2e.${name} ${ARGN})
  set_tests_properties(e2e.${name} PROPERTIES
    LABELS "e2e;slow" TIMEOUT 900
    ENVIRONMENT "COTERIE_DISK_SHIM=$<TARGET_FILE:disk_shim>;COTERIE_CLOCK_SHIM=$<TARGET_FILE:clock_shim>;COTERIE_NO_BUILD=1")
  if(NOT name IN_LIST usual_elections)
    set_property(TEST e2e.${name} APPEND PROPERTY ENVIRONMENT COTERIE_TOLERATED_SILENCE=3s)
  endif()
endfunction()

file(GLOB_RECURSE e2e_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${e2e_tests})
foreach(path ${e2e_tests})
  get_filename_component(name ${path} NAME_WE)
  file(STRINGS ${path} marks REGEX "^ *@long_test")
  if(marks)
    coterie_e2e_test(${name} --part quick ${path})
    coterie_e2e_test(${name}.long --part long ${path})
    coterie_move_to_tier(long TESTS e2e.${name}.long)
  else()
    coterie_e2e_test(${name} ${path})
  endif()
endforeach()

coterie_move_to_tier(long TESTS e2e.test_back_pressure e2e.test_defragmentation e2e.test_no_second_copy e2e.test_sharded_drill e2e.test_clone e2e.test_haproxy
                     e2e.test_bench_production e2e.test_crowded_node e2e.test_from_sentinel)
coterie_move_to_tier(soak TESTS e2e.test_torture e2e.test_long_work e2e.test_extreme_arguments e2e.test_stop)
coterie_move_to_tier(pairs TESTS e2e.test_sharded_long_work)
coterie_move_to_tier(soak TESTS e2e.test_bounded_loads)
coterie_move_to_tier(course TESTS e2e.test_labs_for_real)
# These keep a core busy.
set_tests_properties(e2e.test_torture e2e.test_long_work e2e.test_extreme_arguments e2e.test_stop e2e.test_sharded_long_work e2e.test_crowded_node
                     e2e.test_search PROPERTIES PROCESSORS 2)
# The longest of each tier begin first.
set_tests_properties(e2e.test_back_pressure e2e.test_defragmentation e2e.test_no_second_copy e2e.test_tiering.long e2e.test_pipelines.long PROPERTIES COST 100)
set_tests_properties(e2e.test_members e2e.test_backup e2e.test_import e2e.test_script_kill e2e.test_drill e2e.test_tiering e2e.test_tutorial e2e.test_users
                     e2e.test_witness e2e.test_torture PROPERTIES COST 50)
coterie_allow_for_sanitizers()
