coterie_test(limits_test HEADERS node SOURCES limits_test.cc request_limits.cc data_limits.cc cluster_limits.cc
             USES coterie_serve coterie_cli)

add_library(synopsis STATIC synopsis.cc)
target_link_libraries(synopsis PUBLIC coterie_state)
coterie_test_helper(synopsis)

# They ask the server's allocator, which a sanitizer would replace.
if(NOT COTERIE_SANITIZE)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  coterie_test(allocator_test HEADERS node SOURCES allocator_test.cc USES coterie_serve PkgConfig::JEMALLOC TIMEOUT 60)
  coterie_test(estimate_test HEADERS state SOURCES estimate_test.cc USES coterie_state PkgConfig::JEMALLOC)
  coterie_test(cold_sweep_test HEADERS state SOURCES cold_sweep_test.cc wide_requests.cc USES synopsis PkgConfig::JEMALLOC LABELS slow)
  add_executable(print_wide_requests print_wide_requests.cc wide_requests.cc)
  target_link_libraries(print_wide_requests PRIVATE synopsis)
  foreach(setting with_room on_a_full_disk)
    coterie_python_test(hard_limit.${setting} ${CMAKE_CURRENT_SOURCE_DIR}/test_hard_limit.py HardLimit.test_${setting})
    set_tests_properties(hard_limit.${setting} PROPERTIES LABELS slow TIMEOUT 900
      ENVIRONMENT "COTERIE_WIDE_REQUESTS=$<TARGET_FILE:print_wide_requests>")
    coterie_move_to_tier(soak TARGETS print_wide_requests TESTS hard_limit.${setting})
  endforeach()
endif()
