# What makes a build from nothing fast: large units, of which only the hot ones are optimized (docs/decisions/0070-build-time.md).

# coterie_unit_size(variable count most)   how many of `count` sources go into each unit, so that all units are about equal.
function(coterie_unit_size variable count most)
  math(EXPR units "(${count} + ${most} - 1) / ${most}")
  math(EXPR size "(${count} + ${units} - 1) / ${units}")
  set(${variable} ${size} PARENT_SCOPE)
endfunction()

set(COTERIE_HOT_LIST ${CMAKE_CURRENT_LIST_DIR}/hot_sources.txt CACHE FILEPATH "the sources of the server that COTERIE_QUICK optimizes")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${COTERIE_HOT_LIST})
file(STRINGS ${COTERIE_HOT_LIST} COTERIE_HOT_SOURCES REGEX "^[^#]")
# The profile covers only these folders. The others move bulk data, generate load or run experiments, and are always optimized.
set(COTERIE_PROFILED_FOLDERS "^(cli|coterie/(os|server|client/(balance|functions|http|recipes)|operate/(certs|object_store)|tools/(picture|torture|trial|workload)))/")
# Outside those folders, these are not on the path of bulk data.
set(COTERIE_UNHURRIED_SOURCES "^coterie/client/(address_race|call_plan|client|dialer|dispatcher.*|login|node_view|once_writer|redis_url.*|router|warning)\\.cc$")
string(APPEND COTERIE_UNHURRIED_SOURCES "|^coterie/operate/backup/(chains|find|key_change|later_users|moment|node_finder|points|retention)\\.cc$")
string(APPEND COTERIE_UNHURRIED_SOURCES "|^coterie/operate/import/(aof_manifest|lineage|settings|source_files|users)\\.cc$")

# What compiles fastest. At -O0, g++ takes longer, because it emits every small function of a template.
set(COTERIE_UNOPTIMIZED $<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0>)
# Clang's optimizer takes a third less time than at -O2. Small functions are still inlined, which is most of what the server gains from optimization.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(COTERIE_LIGHTLY_OPTIMIZED -O1 -mllvm -inline-threshold=45 -mllvm -inlinehint-threshold=100)
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 15)
    list(APPEND COTERIE_LIGHTLY_OPTIMIZED -mllvm -instcombine-max-iterations=1)
  endif()
endif()

# Only sources of one kind share a unit: `hot` or `cold`. All presets have the same units, so that local names which clash in one of them clash in
# the everyday build too.
function(coterie_kind_of_source variable source)
  file(RELATIVE_PATH name ${PROJECT_SOURCE_DIR} ${source})
  string(REGEX REPLACE "^.*/planted_bugs/" "" name ${name})
  if(name MATCHES "${COTERIE_PROFILED_FOLDERS}|${COTERIE_UNHURRIED_SOURCES}" AND NOT name IN_LIST COTERIE_HOT_SOURCES)
    set(${variable} cold PARENT_SCOPE)
  else()
    set(${variable} hot PARENT_SCOPE)
  endif()
endfunction()

function(coterie_optimize_if_hot source kind)
  if(COTERIE_QUICK AND kind STREQUAL cold)
    set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS ${COTERIE_UNOPTIMIZED})
  elseif(COTERIE_QUICK)
    set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS "${COTERIE_LIGHTLY_OPTIMIZED}")
  endif()
endfunction()

# The linker keeps the first copy of an inline function or of a template's instance. So each program begins with the optimized objects of its
# libraries, and they never call a copy from a cold source or from a test.
function(coterie_link_hot_first target)
  set(is_program "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>")
  target_sources(${target} INTERFACE "$<BUILD_INTERFACE:$<${is_program}:$<FILTER:$<TARGET_OBJECTS:${target}>,INCLUDE,/unity_hot_>>>")
endfunction()

# With COTERIE_UNITY, compiles the sources of a library up to 48 at a time. Each unit parses the module's headers and instantiates their
# templates once, which takes as long as compiling several sources. A name in an anonymous namespace must then be unique within its library.
function(coterie_unite target)
  if(NOT COTERIE_UNITY)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "^/.*\\.cc$")
  foreach(source ${sources})
    coterie_kind_of_source(kind ${source})
    get_source_file_property(alone ${source} SKIP_UNITY_BUILD_INCLUSION)
    if(alone)
      coterie_optimize_if_hot(${source} ${kind})
    else()
      list(APPEND of_${kind} ${source})
    endif()
  endforeach()
  foreach(kind hot cold)
    list(LENGTH of_${kind} count)
    set(position 0)
    foreach(source ${of_${kind}})
      coterie_unit_size(size ${count} 48)
      math(EXPR unit "${position} / ${size}")
      math(EXPR position "${position} + 1")
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${kind}_${unit})
      # Options go on the unit: a source with options of its own would be left out of it.
      coterie_optimize_if_hot(${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${kind}_${unit}_cxx.cxx ${kind})
    endforeach()
  endforeach()
  if(COTERIE_QUICK AND of_hot)
    coterie_link_hot_first(${target})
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
