# Each .cc is a program of its own that shows some algorithms at work; what it prints stands in the .txt beside it, and a test
# compares. The Python ones need a running cluster: tests/e2e/manual/test_examples.py.
coterie_tier(course)
file(GLOB programs CONFIGURE_DEPENDS *.cc)
foreach(program ${programs})
  get_filename_component(name ${program} NAME_WE)
  add_executable(example_${name} ${program})
  coterie_precompile(example_${name})
  target_link_libraries(example_${name} PRIVATE coterie_sim coterie_clock coterie_quorum coterie_detect coterie_elect coterie_replicate
                        coterie_crdt coterie_guard coterie_link)
  if(COTERIE_TESTS)
    add_test(NAME example.${name} COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:example_${name}>
             -DEXPECTED=${CMAKE_CURRENT_SOURCE_DIR}/${name}.txt -P ${CMAKE_CURRENT_SOURCE_DIR}/compare.cmake)
  endif()
endforeach()

# It needs a cluster. tests/package builds it against the installed libraries, and runs it.
add_executable(example_orders client/orders.cc)
target_link_libraries(example_orders PRIVATE coterie_recipes)
