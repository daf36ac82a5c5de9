# `coterie exercise` with real programs: the solutions in coterie/course/exercises/, and those in nodes/.
coterie_tier(course)
if(NOT COTERIE_LABS)
  return()
endif()
find_package(Boost 1.81 REQUIRED COMPONENTS json)
add_executable(exercise_cpp_node nodes/whole_library.cc)
target_link_libraries(exercise_cpp_node PRIVATE Boost::json)

foreach(name solutions mistakes languages programs maelstrom marking)
  add_test(NAME exercise.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(exercise.${name} PROPERTIES TIMEOUT 900 ENVIRONMENT COTERIE_BUILD=${CMAKE_BINARY_DIR})
endforeach()
set_tests_properties(exercise.solutions exercise.mistakes PROPERTIES LABELS slow)
