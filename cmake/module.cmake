# coterie_module(raft DIR server/raft USES base)
#   library coterie_raft from DIR/*.cc, test program raft_test from DIR/*_test.cc. A test file cannot be forgotten:
#   what ends in _test.cc is built and run. Each DIR/*_fuzz.cc is a fuzzer of its own, in the preset `fuzz`. With RARE_PATHS
#   its tests, taken together, must reach every path that is marked in the module. With PUBLIC_AS name it is also a library for
#   other projects, coterie::name; see install.cmake. With WITH_SUBFOLDERS the modules below DIR are part of the same library.
#   With UNITY it is compiled as a unity build (coterie_unite). An INTERNAL library is installed without its headers, because a public
#   one links it. HEADERS names a set of precompiled headers (precompile.cmake). With NO_CATCH, the quick build leaves out the code that
#   would clean up after an exception: none that the program survives passes through the module.
# coterie_test(name SOURCES ... USES ... [HEADERS set] [LABELS slow] [TIMEOUT seconds] [WITH_BUGS])  a test program that spans modules. The label
#   `slow` keeps it out of ./dev test --quick. With WITH_BUGS it runs only in a build that has the planted bugs.
include(${CMAKE_CURRENT_LIST_DIR}/build_time.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/precompile.cmake)
find_package(PkgConfig REQUIRED)
if(COTERIE_TESTS)
  find_package(GTest REQUIRED)
  include(GoogleTest)
endif()

function(coterie_test name)
  cmake_parse_arguments(TEST "WITH_BUGS" "TIMEOUT;HEADERS" "SOURCES;USES;LABELS" ${ARGN})
  coterie_join_tests(${name} TEST_SOURCES)
  add_executable(${name} ${TEST_SOURCES})
  target_link_libraries(${name} PRIVATE ${TEST_USES} coterie_test_main GTest::gmock)
  # Optimising the tests' own code fully costs more time than it saves, and so does UBSan's check of each pointer in it.
  coterie_precompile(${name} SETS tests ${TEST_HEADERS} OPTIONS -DGTEST_HAS_PTHREAD=1 $<$<CONFIG:Release>:${COTERIE_UNOPTIMIZED}>
                     "$<$<CONFIG:Asan>:-fno-sanitize=null,alignment,pointer-overflow>")
  if(rapidcheck IN_LIST TEST_USES)
    target_compile_options(${name} PRIVATE -Wno-deprecated-declarations)  # its templates use std::aligned_storage
  endif()
  if(TEST_WITH_BUGS AND NOT COTERIE_MUTANTS)
    return()
  endif()
  if(NOT TEST_TIMEOUT)
    set(TEST_TIMEOUT 300)
  endif()
  if(COTERIE_SANITIZE)
    math(EXPR TEST_TIMEOUT "${TEST_TIMEOUT} * 5")
  endif()
  # Property tests draw the same cases in every run; RC_PARAMS in the environment of the program itself chooses others.
  gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT ${TEST_TIMEOUT} NO_PRETTY_VALUES TEST_FILTER -RarePaths.*
                       PROPERTIES TIMEOUT ${TEST_TIMEOUT} ENVIRONMENT "RC_PARAMS=seed=1985")
  coterie_label_tests(${name} ${TEST_LABELS})
endfunction()

# coterie_test_helper(target [set])   a program or library for tests whose own code need not be fast.
function(coterie_test_helper target)
  set(unoptimized $<$<CONFIG:Release>:${COTERIE_UNOPTIMIZED}>)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")  # g++ refuses a header that was precompiled at another level of optimization
    coterie_precompile(${target} SETS helpers OPTIONS ${unoptimized})
  else()
    coterie_precompile(${target} SETS ${ARGN})
    target_compile_options(${target} PRIVATE ${unoptimized})
  endif()
endfunction()

# coterie_fuzzer(source library...)   a fuzzer in the preset `fuzz`. Elsewhere it is a test of the inputs that once made it fail, if there are any.
function(coterie_fuzzer source)
  get_filename_component(name ${source} NAME_WE)
  file(GLOB found ${PROJECT_SOURCE_DIR}/tests/fuzz/found/${name}/*)
  if(COTERIE_FUZZ)
    add_executable(${name} ${source})
    target_link_libraries(${name} PRIVATE ${ARGN} -fsanitize=fuzzer)
    coterie_precompile(${name})
  elseif(COTERIE_TESTS AND found)
    add_executable(${name} ${source})
    target_link_libraries(${name} PRIVATE ${ARGN} fuzz_replay)
    coterie_test_helper(${name})
    add_test(NAME ${name}.found COMMAND ${name} ${found})
    set_tests_properties(${name}.found PROPERTIES TIMEOUT 60)
  endif()
endfunction()

file(GLOB_RECURSE patches CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/mutants/patches/*.patch)  # so that a new one is noticed

# coterie_plant_bugs(variable source...)   the sources with their planted bugs. Most bugs are patches in tests/mutants/patches.
function(coterie_plant_bugs variable)
  set(result)
  foreach(source ${ARGN})
    file(RELATIVE_PATH name ${PROJECT_SOURCE_DIR} ${source})
    set(patch ${PROJECT_SOURCE_DIR}/tests/mutants/patches/${name}.patch)
    if(EXISTS ${patch})
      set(patched ${CMAKE_CURRENT_BINARY_DIR}/planted_bugs/${name})
      get_filename_component(folder ${patched} DIRECTORY)
      file(MAKE_DIRECTORY ${folder})
      add_custom_command(OUTPUT ${patched} DEPENDS ${source} ${patch} VERBATIM
                         COMMAND cmake/plant_bugs ${name} ${patched} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
      set(source ${patched})
    endif()
    list(APPEND result ${source})
  endforeach()
  set(${variable} ${result} PARENT_SCOPE)
endfunction()

# coterie_check_rare_paths(name)   for coterie_module, whose arguments it reads. The check is compiled once, with a table of all modules.
function(coterie_check_rare_paths name)
  if(NOT TARGET every_rare_path)
    add_library(every_rare_path OBJECT ${PROJECT_SOURCE_DIR}/tests/rare_paths/every_rare_path.cc)
    target_link_libraries(every_rare_path PRIVATE coterie_base GTest::gtest)
    target_compile_options(every_rare_path PRIVATE $<$<CONFIG:Release>:${COTERIE_UNOPTIMIZED}>)
    target_compile_definitions(every_rare_path PRIVATE "COTERIE_MODULES=$<JOIN:$<TARGET_PROPERTY:MODULES>,$<COMMA>>")
  endif()
  set(with_subfolders false)
  if(MODULE_WITH_SUBFOLDERS)
    set(with_subfolders true)
  endif()
  set_property(TARGET every_rare_path APPEND PROPERTY MODULES "{\"${name}_test\",\"coterie/${MODULE_DIR}\",${with_subfolders}}")
  target_link_libraries(${name}_test PRIVATE every_rare_path)
  add_test(NAME ${name}.every_rare_path COMMAND ${name}_test --gtest_filter=RarePaths.* --gtest_also_run_disabled_tests)
  set_tests_properties(${name}.every_rare_path PROPERTIES FIXTURES_REQUIRED ${name}_test)
endfunction()

# coterie_module_library(name source...)   for coterie_module, whose arguments it reads.
function(coterie_module_library name)
  set(sources ${ARGN})
  if(COTERIE_MUTANTS AND NOT COTERIE_COVERAGE)  # the lines of a patched copy would not be counted
    coterie_plant_bugs(sources ${sources})
  endif()
  if(sources)
    add_library(coterie_${name} STATIC ${sources})
    target_link_libraries(coterie_${name} PUBLIC)
    foreach(use ${MODULE_USES})
      target_link_libraries(coterie_${name} PUBLIC ${use})
    endforeach()
    coterie_precompile(coterie_${name} SETS ${MODULE_HEADERS})
    if(MODULE_NO_CATCH AND COTERIE_QUICK)
      target_compile_options(coterie_${name} PRIVATE $<$<CXX_COMPILER_ID:Clang>:-fignore-exceptions>)
    endif()
    if(MODULE_UNITY)
      coterie_unite(coterie_${name})
    endif()
  else()
    add_library(coterie_${name} INTERFACE)
    target_link_libraries(coterie_${name} INTERFACE ${MODULE_USES})
  endif()
endfunction()

function(coterie_module name)
  cmake_parse_arguments(MODULE "RARE_PATHS;WITH_SUBFOLDERS;UNITY;INTERNAL;NO_CATCH" "DIR;HEADERS;PUBLIC_AS" "USES;TEST_USES" ${ARGN})
  set(dir ${PROJECT_SOURCE_DIR}/coterie/${MODULE_DIR})
  set(glob GLOB)
  if(MODULE_WITH_SUBFOLDERS)
    set(glob GLOB_RECURSE)
  endif()
  file(${glob} sources CONFIGURE_DEPENDS ${dir}/*.cc)
  file(${glob} tests CONFIGURE_DEPENDS ${dir}/*_test.cc)
  file(${glob} fuzzers CONFIGURE_DEPENDS ${dir}/*_fuzz.cc)
  if(tests OR fuzzers)
    list(REMOVE_ITEM sources ${tests} ${fuzzers})
  endif()
  coterie_module_library(${name} ${sources})
  if(MODULE_DIR MATCHES "^course/algorithms/")
    set_property(GLOBAL APPEND PROPERTY COTERIE_ALGORITHMS coterie_${name})  # the labs link them all
  endif()
  if(MODULE_PUBLIC_AS)
    coterie_public_library(coterie_${name} ${MODULE_PUBLIC_AS} ${MODULE_DIR})
  elseif(MODULE_INTERNAL AND PROJECT_IS_TOP_LEVEL)
    set_target_properties(coterie_${name} PROPERTIES EXPORT_NAME internal_${name})
    install(TARGETS coterie_${name} EXPORT coterie ARCHIVE DESTINATION lib COMPONENT development)
  endif()
  if(COTERIE_TESTS AND tests)
    coterie_test(${name}_test SOURCES ${tests} USES coterie_${name} ${MODULE_TEST_USES} HEADERS ${MODULE_HEADERS})
    if(MODULE_RARE_PATHS)
      coterie_check_rare_paths(${name})
    endif()
  endif()
  foreach(fuzzer ${fuzzers})
    coterie_fuzzer(${fuzzer} coterie_${name})
  endforeach()
endfunction()

# coterie_shim(name)   a library for LD_PRELOAD, from name.c. Other programs load it too, so it has no sanitizer.
function(coterie_shim name)
  add_library(${name} MODULE ${name}.c)
  target_link_libraries(${name} PRIVATE dl)
  target_compile_options(${name} PRIVATE -fno-sanitize=all)
  target_link_options(${name} PRIVATE -fno-sanitize=all)
  set_target_properties(${name} PROPERTIES PREFIX "")
endfunction()

# coterie_python_test(NAME ARGUMENT...): a test that uses the harness of real processes. The arguments are for tests/run.
function(coterie_python_test name)
  add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/run ${ARGN})
  set_tests_properties(${name} PROPERTIES ENVIRONMENT_MODIFICATION COTERIE_BINARY=set:${CMAKE_BINARY_DIR}/coterie)
endfunction()
