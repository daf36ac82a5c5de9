# The sources that have planted bugs, compiled a second time with them: each bug must be noticed. Their objects stand before the
# libraries of their modules, which give the rest. The preset `mutants` builds the whole program with them instead.
function(library_with_bugs name)
  set(with_bugs)
  foreach(folder ${ARGN})
    file(GLOB_RECURSE sources RELATIVE ${CMAKE_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/coterie/${folder}/*.cc)
    list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
    foreach(source ${sources})
      file(STRINGS ${CMAKE_SOURCE_DIR}/${source} bugs REGEX COTERIE_MUTANT LIMIT_COUNT 1)
      if(bugs OR EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/patches/${source}.patch)
        list(APPEND with_bugs ${CMAKE_SOURCE_DIR}/${source})
      endif()
    endforeach()
  endforeach()
  coterie_plant_bugs(with_bugs ${with_bugs})
  add_library(${name} OBJECT ${with_bugs})
  target_compile_definitions(${name} PUBLIC COTERIE_MUTANTS=1)
  coterie_precompile(${name})
endfunction()

library_with_bugs(raft_with_bugs base server/raft)
target_link_libraries(raft_with_bugs PUBLIC coterie_raft_cluster)
coterie_test(raft_mutants_test SOURCES raft_mutants_test.cc USES raft_with_bugs)

# The same for whole clusters.
library_with_bugs(node_with_bugs server/world server/log server/state server/node server/connection)
target_sources(node_with_bugs PRIVATE hunt.cc)
target_link_libraries(node_with_bugs PUBLIC coterie_trial)
set(all_bugs raft_with_bugs node_with_bugs)

add_executable(mutants_table mutants_table.cc)
target_link_libraries(mutants_table PRIVATE ${all_bugs})
coterie_test(sim_mutants_test SOURCES sim_mutants_test.cc USES ${all_bugs} TIMEOUT 900)
coterie_test(restore_mutants_test SOURCES restore_mutants_test.cc USES ${all_bugs})
coterie_test(divergence_mutants_test SOURCES divergence_mutants_test.cc USES ${all_bugs})

# The labs run the production code: a bug planted there makes them fail.
if(COTERIE_LABS)
  coterie_test(labs_mutants_test SOURCES labs_mutants_test.cc USES ${all_bugs} coterie_labs)
endif()
