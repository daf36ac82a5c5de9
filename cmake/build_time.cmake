# What makes a build from nothing fast (docs/decisions/0070-build-time.md).

# What most sources include, compiled once for all: a build from nothing takes a third less. It hides includes that are missing: the
# preset `lint`, and packages, build without. Targets that name a SET share further HEADERS, and the compiler's OPTIONS.
function(coterie_precompile target)
  cmake_parse_arguments(WITH "" "SET" "HEADERS;OPTIONS" ${ARGN})
  target_compile_options(${target} PRIVATE ${WITH_OPTIONS})
  if(NOT COTERIE_PRECOMPILE)
    return()
  endif()
  string(JOIN _ shared coterie_precompiled ${WITH_SET})
  if(NOT TARGET ${shared})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cc CONTENT "")
    add_library(${shared} OBJECT ${PROJECT_BINARY_DIR}/precompiled.cc)
    target_link_libraries(${shared} PRIVATE PkgConfig::FMT)
    target_compile_options(${shared} PRIVATE ${WITH_OPTIONS})
    target_precompile_headers(${shared} PRIVATE <algorithm> <charconv> <chrono> <condition_variable> <deque> <filesystem> <fstream> <functional>
                              <map> <memory> <mutex> <optional> <ranges> <set> <span> <string> <thread> <variant> <vector>
                              <boost/pfr/core.hpp> <boost/unordered/unordered_flat_map.hpp> <fmt/format.h> <tl/expected.hpp> ${WITH_HEADERS})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${shared})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -fpch-preprocess)  # for ccache
  endif()
endfunction()

# coterie_unit_size(variable count most)   how many of `count` sources go into each unit, so that all units are about equal.
function(coterie_unit_size variable count most)
  math(EXPR units "(${count} + ${most} - 1) / ${most}")
  math(EXPR size "(${count} + ${units} - 1) / ${units}")
  set(${variable} ${size} PARENT_SCOPE)
endfunction()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/cold_sources.txt)
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/cold_sources.txt COTERIE_COLD_SOURCES REGEX "^[^#]")

# Passes of g++'s -O2 that take a fifth of its time. They pay in numeric loops, whereas the server mostly waits for memory and the kernel.
if(COTERIE_QUICK AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(COTERIE_FEWER_PASSES -fno-schedule-insns2 -fno-ipa-icf -fno-gcse -fno-tree-pre -fno-code-hoisting -fno-expensive-optimizations
      -fno-thread-jumps -fno-rerun-cse-after-loop -fno-tree-vrp -fno-optimize-strlen -fno-crossjumping -fno-ipa-sra -fno-tree-slp-vectorize)
endif()

# Only sources of one kind share a unit: `cold`, `commands` or `main`. All presets have the same units, so that local names which clash in
# one of them clash in the everyday build too.
function(coterie_kind_of_source variable source)
  file(RELATIVE_PATH name ${PROJECT_SOURCE_DIR} ${source})
  string(REGEX REPLACE "^.*/planted_bugs/" "" name ${name})
  set(${variable} main PARENT_SCOPE)
  if(name MATCHES "^coterie/server/state/.*commands")
    set(${variable} commands PARENT_SCOPE)
  endif()
  foreach(pattern ${COTERIE_COLD_SOURCES})
    if(name MATCHES "^${pattern}")
      set(${variable} cold PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# With COTERIE_UNITY, compiles the sources of a target up to 48 at a time. Each unit parses the module's headers and instantiates their
# templates once, which takes as long as compiling several sources. A name in an anonymous namespace must then be unique within its library.
# Commands change most often, so their units are smaller.
function(coterie_unite target)
  if(NOT COTERIE_UNITY)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "^/.*\\.cc$")
  foreach(source ${sources})
    coterie_kind_of_source(kind ${source})
    list(APPEND of_${kind} ${source})
  endforeach()
  set(kinds main commands cold)
  set(limits 48 16 48)
  foreach(kind limit IN ZIP_LISTS kinds limits)
    list(LENGTH of_${kind} count)
    set(position 0)
    foreach(source ${of_${kind}})
      coterie_unit_size(size ${count} ${limit})
      math(EXPR unit "${position} / ${size}")
      math(EXPR position "${position} + 1")
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${kind}_${unit})
      # Options go on the unit: a source with options of its own would be left out of it.
      set(united ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${kind}_${unit}_cxx.cxx)
      if(COTERIE_QUICK AND kind STREQUAL cold)
        set_source_files_properties(${united} PROPERTIES COMPILE_OPTIONS -Og)
      elseif(source MATCHES "/coterie/(server|client)/" AND NOT source MATCHES "/server/script/")  # there, g++ would warn about longjmp
        set_source_files_properties(${united} PROPERTIES COMPILE_OPTIONS "${COTERIE_FEWER_PASSES}")
      endif()
    endforeach()
  endforeach()
endfunction()

# The linker keeps the first copy of an inline function or a template's instance. This puts the optimized objects of these modules first, so
# that a request never runs a copy from a cold source.
function(coterie_link_optimized_first program)
  if(COTERIE_QUICK)
    foreach(module ${ARGN})
      target_sources(${program} PRIVATE "$<FILTER:$<TARGET_OBJECTS:coterie_${module}>,EXCLUDE,/unity_cold_|/serve.cc>")
    endforeach()
  endif()
endfunction()

# With COTERIE_UNITY, replaces the *_test.cc among the sources in `variable` with joined ones of up to 24 each (cmake/join_tests). A test
# source that defines something for others needs the property SKIP_UNITY_BUILD_INCLUSION.
function(coterie_join_tests target variable)
  set(tests)
  set(others)
  foreach(source ${${variable}})
    get_source_file_property(alone ${source} SKIP_UNITY_BUILD_INCLUSION)
    if(source MATCHES "_test\\.cc$" AND NOT alone)
      list(APPEND tests ${source})
    else()
      list(APPEND others ${source})
    endif()
  endforeach()
  list(LENGTH tests count)
  if(NOT COTERIE_UNITY OR count LESS 2)
    return()
  endif()
  coterie_unit_size(size ${count} 24)
  math(EXPR last "${count} - 1")
  foreach(first RANGE 0 ${last} ${size})
    list(SUBLIST tests ${first} ${size} members)
    set(names)
    foreach(member ${members})
      get_filename_component(member ${member} ABSOLUTE)
      file(RELATIVE_PATH member ${PROJECT_SOURCE_DIR} ${member})
      list(APPEND names ${member})
    endforeach()
    set(joined ${CMAKE_CURRENT_BINARY_DIR}/joined_${target}_${first}.cc)
    add_custom_command(OUTPUT ${joined} DEPENDS ${members} ${PROJECT_SOURCE_DIR}/cmake/join_tests VERBATIM
                       COMMAND cmake/join_tests ${joined} ${names} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    list(JOIN names "\"\n\"/" listed)
    file(CONFIGURE OUTPUT ${joined}.txt CONTENT "\"/${listed}\"\n")  # tests/tidy checks that every source is built
    list(APPEND others ${joined})
  endforeach()
  set(${variable} ${others} PARENT_SCOPE)
endfunction()
