# Coterie is two programs (cli/), built from modules. A module is a folder with one library target and, beside its sources, its
# tests; which module may enter which is said in coterie/LAYERS and checked by a test.
cmake_minimum_required(VERSION 3.25)
project(coterie VERSION 0.1.0 LANGUAGES CXX C)

option(COTERIE_TESTS "build the tests" ${PROJECT_IS_TOP_LEVEL})
option(COTERIE_LABS "build the labs, and the algorithms that only they study" ON)
option(COTERIE_LABS_WASM "also build the labs as WebAssembly, for their pages (clang 22)" OFF)
option(COTERIE_PRECOMPILE "precompile common headers: a build from nothing takes a third less" OFF)
option(COTERIE_FUZZ "build the fuzzers (clang only)" OFF)
option(COTERIE_SIM_DIGEST "without the tests: build sim_digest all the same" OFF)
option(COTERIE_MUTANTS "build with the planted bugs, chosen at run time by name" OFF)

include(cmake/flags.cmake)
include(cmake/module.cmake)
include(cmake/install.cmake)
include(cmake/released_names.cmake)

if(NOT PROJECT_IS_TOP_LEVEL)  # a part of another project, which gets the libraries that it links
  add_subdirectory(coterie modules EXCLUDE_FROM_ALL)
  return()
endif()
if(COTERIE_TESTS)
  enable_testing()
endif()
add_subdirectory(coterie modules)  # in its build folder `coterie` is the program
if(COTERIE_LABS)
  add_subdirectory(examples)
endif()
add_subdirectory(cli)
coterie_install()
if(COTERIE_LABS OR COTERIE_TESTS)
  add_subdirectory(bench/micro)  # built when a benchmark asks for them
endif()
if(COTERIE_TESTS)
  add_subdirectory(tests)
elseif(COTERIE_FUZZ)
  add_subdirectory(tests/fuzz)
elseif(COTERIE_SIM_DIGEST)
  add_subdirectory(tests/sim)
endif()
