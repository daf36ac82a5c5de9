# The checks that neither the compiler nor clang-tidy can make, and their own tests.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
coterie_test(tidy_test SOURCES ${sources} USES coterie_base)
set(rules ${sources})
list(FILTER rules EXCLUDE REGEX "_test\\.cc$")
set_source_files_properties(${rules} PROPERTIES COMPILE_OPTIONS -O1)  # they read every line of the project
add_test(NAME tidy.clang_tidy COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_clang_tidy.py)
