# The labs as one WebAssembly program, for the pages. A project of its own, since it has another compiler; ../CMakeLists.txt builds it
# as the target labs_wasm. The reasons are in docs/decisions/0012-labs.md.
cmake_minimum_required(VERSION 4.4)
set(CMAKE_SYSTEM_NAME Generic)
find_program(CMAKE_CXX_COMPILER NAMES clang++-22 clang++-20 REQUIRED)  # what ./dev installs on Debian, and on Ubuntu
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
project(coterie_labs_wasm LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
get_filename_component(root ${PROJECT_SOURCE_DIR}/../../../.. ABSOLUTE)
set(NATIVE "" CACHE PATH "the build folder of the programs: it has the generated sources, and gets labs-wasm.js")
include(${root}/cmake/ccache.cmake)
coterie_use_ccache(${root})

# Of the machine's own headers it needs those that are the same everywhere: Boost, fmt, xxHash.
set(flags --target=wasm32-wasi -Wno-deprecated -std=c++23 -Oz -fno-exceptions -ffp-contract=off -idirafter/usr/include -DXXH_INLINE_ALL
          -DBOOST_DISABLE_THREADS)
if(EXISTS ${NATIVE}/newer_fmt)
  list(APPEND flags -I${NATIVE}/newer_fmt)
endif()
list(JOIN flags " " CMAKE_CXX_FLAGS)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${root}/coterie/*.cc)
set(modules base "client/(balance|guard)" "server/(connection|host|journal|log|log_time|node|raft|resp|shard|state|turn|world)"
            "course/(algorithms|lab_runner|labs/[0-9][^/]*)" "tools/(checker|encoding|picture|raft_cluster|sim|trial|workload)")
list(JOIN modules | modules)
# What needs files, processes, sockets, iconv, strptime, JSON, Lua or RE2. A call into it ends the run, with the name of the function.
set(left_out "_(test|fuzz)\\.cc$" "/real[^/]*(/|\\.cc$)" "base/(crc32c|text/date_time|text/text_decoder)" "checker/(json_|read_history)" course/lab_runner/export
             status_json tools/trial/campaign tools/trial/lone tools/trial/operations tools/trial/recipe tools/trial/shards tools/trial/side pattern_re2)
list(JOIN left_out | left_out)
add_library(modules STATIC ${NATIVE}/modules/course/labs/all.cc ${NATIVE}/modules/tools/picture/page_parts.cc)
foreach(source ${sources})
  file(RELATIVE_PATH name ${root} ${source})
  if(name MATCHES "^coterie/(${modules})/" AND NOT name MATCHES "${left_out}")
    target_sources(modules PRIVATE ${source})
  endif()
endforeach()
target_include_directories(modules PUBLIC ${root})
target_compile_options(modules PUBLIC -fmacro-prefix-map=${root}/=)

# Precompiled by hand: CMake's own way writes the build folder into the file, and then no two clones share the compiler's cache.
set(headers algorithm charconv cmath deque expected functional map memory optional set span string variant vector boost/pfr/core.hpp
            boost/unordered/unordered_flat_map.hpp fmt/format.h)
list(TRANSFORM headers PREPEND --include=)
add_custom_command(OUTPUT common.pch WORKING_DIRECTORY / VERBATIM DEPENDS ${CMAKE_CXX_COMPILER}
                   COMMAND ${CMAKE_CXX_COMPILER} ${flags} -fpch-instantiate-templates -Xclang -fno-pch-timestamp ${headers}
                           -x c++-header /usr/include/fmt/core.h -o ${PROJECT_BINARY_DIR}/common.pch)
add_custom_target(precompiled DEPENDS common.pch)
add_dependencies(modules precompiled)
target_compile_options(modules PRIVATE -include-pch common.pch)

add_executable(labs.wasm main.cc libraries.cc)
target_link_libraries(labs.wasm PRIVATE modules)
target_link_options(labs.wasm PRIVATE --no-wasm-opt LINKER:--strip-all,--compress-relocations,--import-undefined
                    LINKER:--stack-first,-z,stack-size=8388608,--max-memory=1073741824)
add_custom_command(OUTPUT ${NATIVE}/labs-wasm.js DEPENDS labs.wasm pack VERBATIM
                   COMMAND ${PROJECT_SOURCE_DIR}/pack $<TARGET_FILE:labs.wasm> ${NATIVE}/labs-wasm.js)
add_custom_target(packed ALL DEPENDS ${NATIVE}/labs-wasm.js)
