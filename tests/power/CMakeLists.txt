# Power cuts of an emulated machine (docs/internals/testing/power-cuts.md). guest.py compiles agent.c and no_sync.c for that machine.
if(COTERIE_SANITIZE OR NOT TARGET coterie)
  return()
endif()
coterie_tier(machines)
foreach(name disks cuts systemd)
  add_test(NAME power.${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(power.${name} PROPERTIES TIMEOUT 1200 SKIP_RETURN_CODE 77
    ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;PYTHONDONTWRITEBYTECODE=1")
endforeach()
set_tests_properties(power.cuts PROPERTIES LABELS slow)
set_tests_properties(power.systemd PROPERTIES LABELS slow TIMEOUT 2000)
