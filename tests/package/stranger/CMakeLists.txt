# Somebody else's project, which uses Coterie's libraries: those that are installed, or with COTERIE_REPOSITORY fetched from there.
# EXAMPLES are its programs; what each prints stands in the .txt beside it.
cmake_minimum_required(VERSION 4.4)
project(stranger LANGUAGES CXX)
enable_testing()
add_compile_options(-Wall -Wextra -Wpedantic -Werror)

if(COTERIE_REPOSITORY)
  include(FetchContent)
  FetchContent_Declare(coterie GIT_REPOSITORY ${COTERIE_REPOSITORY} GIT_TAG main)
  FetchContent_MakeAvailable(coterie)
else()
  find_package(coterie 0.4 REQUIRED)  # the lowest version that the manual of 0.5 asks for
endif()

foreach(program ${EXAMPLES})
  get_filename_component(name ${program} NAME_WE)
  get_filename_component(folder ${program} DIRECTORY)
  add_executable(${name} ${program})
  file(STRINGS ${program} includes REGEX "^#include \"coterie/")  # the library of .../detect/group/... is detect_group
  foreach(include ${includes})
    string(REGEX REPLACE "^.*coterie/(course/algorithms|[a-z]+)/(.*)/.*$" "\\2" library ${include})
    string(REPLACE "/" "_" library ${library})
    target_link_libraries(${name} PRIVATE coterie::${library})
  endforeach()
  add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:${name}> -DEXPECTED=${folder}/${name}.txt
                                -P ${folder}/compare.cmake)
endforeach()

file(GLOB sources *.cc)
add_executable(others ${sources})
target_link_libraries(others PRIVATE coterie::raft coterie::checker coterie::client)
add_test(NAME others COMMAND others)

add_executable(orders ../examples/client/orders.cc)
target_link_libraries(orders PRIVATE coterie::recipes)
