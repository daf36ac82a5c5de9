# `coterie algorithm` with real processes, which the tests kill.
coterie_tier(course)
if(NOT COTERIE_LABS)
  return()
endif()

foreach(name processes bad_input)
  coterie_python_test(algorithm.${name} ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(algorithm.${name} PROPERTIES TIMEOUT 600)
endforeach()
