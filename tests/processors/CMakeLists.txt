# The state machine gives the same results on x86-64 and, under emulation, on ARM64 (docs/internals/testing/as-shipped.md).
if(COTERIE_SANITIZE OR NOT TARGET coterie)
  return()
endif()
coterie_tier(machines)
add_executable(transcript transcript.cc)
target_link_libraries(transcript PRIVATE coterie_state)
add_test(NAME processors.arm64 COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_arm64.py)
set_tests_properties(processors.arm64 PROPERTIES LABELS slow TIMEOUT 1800 SKIP_RETURN_CODE 77 ENVIRONMENT "COTERIE_TRANSCRIPT=$<TARGET_FILE:transcript>")
