# `coterie algorithm` with real processes, which the tests kill.
coterie_tier(course)
if(NOT COTERIE_LABS)
  return()
endif()

foreach(name processes bad_input)
  add_test(NAME algorithm.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(algorithm.${name} PROPERTIES TIMEOUT 600
                       ENVIRONMENT "COTERIE_BINARY=${CMAKE_BINARY_DIR}/coterie;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/e2e")
endforeach()
