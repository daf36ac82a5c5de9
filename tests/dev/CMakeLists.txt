# The build and the script of CI.
add_test(NAME dev.ci COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_ci.py)
add_test(NAME dev.two_commands COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_two_commands.py)
set_tests_properties(dev.two_commands PROPERTIES TIMEOUT 300)
# The budget is in bytes of this compiler's code.
if(COTERIE_QUICK AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION} ${CMAKE_SYSTEM_PROCESSOR}" MATCHES "^Clang 22\\..* x86_64$")
  add_test(NAME dev.build_budget COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_build_budget.py WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
endif()
