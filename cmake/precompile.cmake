# Precompiled headers. They hide includes that are missing, so the preset `lint` builds without them.

set(COTERIE_HEADERS_standard <algorithm> <charconv> <chrono> <condition_variable> <deque> <expected> <filesystem> <fstream> <functional> <map> <memory>
    <mutex> <optional> <ranges> <set> <span> <string> <thread> <variant> <vector> <boost/pfr/core.hpp> <boost/unordered/unordered_flat_map.hpp> <fmt/format.h>)
set(COTERIE_HEADERS_tests <gmock/gmock.h>)
set(COTERIE_HEADERS_helpers <cstdint>)  # nothing further: this set only stands for other options
# The project's own, which most units above that module include anyway. Only clang gains from them, since it also keeps their templates' instances.
set(COTERIE_HEADERS_state state/all_commands.h state/data/activity.h state/data/memory_limits.h state/data/state_data.h state/execution/command_table.h
    state/execution/execution.h state/executor.h state/sharding/shard_state.h state/state.h state/values/stored_values.h)
set(COTERIE_HEADERS_node ${COTERIE_HEADERS_state} node/group/group.h node/messages/gateway.h node/replica/replica.h)
foreach(layer state node)
  list(TRANSFORM COTERIE_HEADERS_${layer} PREPEND ${PROJECT_SOURCE_DIR}/coterie/server/)
endforeach()

# CMake would also name the header's source, with a path that keeps clones from sharing the compiler's cache.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()

# coterie_precompile(target [SETS set...] [OPTIONS option...])   the standard headers, and further sets of those above. All targets with the same
# sets share one precompiled header, so they must have the same options.
function(coterie_precompile target)
  cmake_parse_arguments(WITH "" "" "SETS;OPTIONS" ${ARGN})
  target_compile_options(${target} PRIVATE ${WITH_OPTIONS})
  if(NOT COTERIE_PRECOMPILE)
    return()
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    list(REMOVE_ITEM WITH_SETS state node)
    target_compile_options(${target} PRIVATE -fpch-preprocess)  # for ccache
  else()
    # Optimized and unoptimized units share the header. Ninja rebuilds it when it is outdated.
    target_compile_options(${target} PRIVATE "SHELL:-Xclang -fno-validate-pch")
  endif()
  string(JOIN _ shared coterie_precompiled ${WITH_SETS})
  if(NOT TARGET ${shared})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cc CONTENT "")
    add_library(${shared} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
    target_link_libraries(${shared} PRIVATE PkgConfig::FMT)
    target_compile_options(${shared} PRIVATE ${WITH_OPTIONS} "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")  # for ccache
    foreach(set standard ${WITH_SETS})
      target_precompile_headers(${shared} PRIVATE ${COTERIE_HEADERS_${set}})
    endforeach()
    # ccache hashes this file instead of clang's header, whose bytes differ between clones. It sees the headers' text anyway, because clang's
    # preprocessor reads their sources.
    file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${shared}.dir/cmake_pch.hxx.pch.sum CONTENT "${shared}\n")
  endif()
  target_precompile_headers(${target} REUSE_FROM ${shared})
endfunction()
