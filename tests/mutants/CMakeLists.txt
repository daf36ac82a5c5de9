# The modules that have planted bugs, compiled a second time with them: each bug must be noticed. Their objects stand before the
# ordinary libraries, which they replace. The preset `mutants` builds the whole program with them instead.
coterie_tier(bugs)

# library_with_bugs(name module...)   what a test links to get the bugs of these modules.
function(library_with_bugs name)
  add_library(${name} INTERFACE)
  target_compile_definitions(${name} INTERFACE COTERIE_MUTANTS=1)
  foreach(module ${ARGN})
    set(objects planted_${module})
    if(NOT TARGET ${objects})
      get_target_property(sources coterie_${module} SOURCES)
      list(TRANSFORM sources REPLACE "^.*/planted_bugs/" "${PROJECT_SOURCE_DIR}/")  # in the preset `mutants`
      coterie_plant_bugs(sources ${sources})
      add_library(${objects} OBJECT ${sources})
      target_compile_definitions(${objects} PRIVATE COTERIE_MUTANTS=1)
      target_link_libraries(${objects} PRIVATE coterie_${module})
      coterie_precompile(${objects})
      coterie_unite(${objects})
    endif()
    target_sources(${name} INTERFACE $<TARGET_OBJECTS:${objects}>)
    target_link_libraries(${name} INTERFACE coterie_${module})
  endforeach()
endfunction()

library_with_bugs(raft_with_bugs base raft)
target_link_libraries(raft_with_bugs INTERFACE coterie_raft_cluster)
coterie_test(raft_mutants_test SOURCES raft_mutants_test.cc USES raft_with_bugs)

# The same for whole clusters.
library_with_bugs(node_with_bugs world log log_time state group shard connection)
add_library(hunt STATIC hunt.cc)
target_link_libraries(hunt PUBLIC coterie_trial)
coterie_precompile(hunt)
target_link_libraries(node_with_bugs INTERFACE hunt)
set(all_bugs raft_with_bugs node_with_bugs)

add_executable(mutants_table mutants_table.cc)
target_link_libraries(mutants_table PRIVATE ${all_bugs})
coterie_test(sim_mutants_test SOURCES sim_mutants_test.cc USES ${all_bugs} coterie_encryption TIMEOUT 900)
coterie_test(restore_mutants_test SOURCES restore_mutants_test.cc members_mutants_test.cc USES ${all_bugs})
coterie_test(import_mutants_test SOURCES import_mutants_test.cc USES ${all_bugs})
coterie_test(encryption_mutants_test SOURCES encryption_mutants_test.cc USES ${all_bugs} coterie_encryption)
coterie_test(eventual_mutants_test SOURCES eventual_mutants_test.cc USES ${all_bugs} coterie_encryption)
coterie_test(everything_mutants_test SOURCES everything_mutants_test.cc USES ${all_bugs} coterie_encryption TIMEOUT 900)
coterie_test(feed_mutants_test SOURCES feed_mutants_test.cc shard_feed_mutants_test.cc USES ${all_bugs})
coterie_test(shard_mutants_test SOURCES shard_mutants_test.cc USES ${all_bugs} LABELS slow TIMEOUT 900)
coterie_test(copy_mutants_test SOURCES copy_mutants_test.cc USES ${all_bugs})
coterie_test(zones_mutants_test SOURCES zones_mutants_test.cc USES ${all_bugs})
coterie_test(divergence_mutants_test SOURCES divergence_mutants_test.cc USES ${all_bugs})
coterie_test(offer_mutants_test SOURCES offer_mutants_test.cc USES ${all_bugs})
coterie_test(time_mutants_test SOURCES time_mutants_test.cc USES ${all_bugs})
coterie_test(read_mutants_test SOURCES read_mutants_test.cc USES ${all_bugs})
coterie_test(disk_mutants_test SOURCES disk_mutants_test.cc USES ${all_bugs})

library_with_bugs(backup_with_bugs backup)
coterie_test(backup_mutants_test SOURCES backup_mutants_test.cc USES ${all_bugs} backup_with_bugs)

include(shard_bugs.cmake)
library_with_bugs(mapreduce_with_bugs map_reduce)
coterie_test(mapreduce_mutants_test SOURCES mapreduce_mutants_test.cc USES raft_with_bugs mapreduce_with_bugs)

library_with_bugs(pipe_with_bugs base pipe)
coterie_test(pipe_mutants_test SOURCES pipe_mutants_test.cc USES pipe_with_bugs)
