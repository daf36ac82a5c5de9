# Each planted bug must be noticed. The quick build has them all, and none is active until a test chooses it.
coterie_tier(bugs)

add_test(NAME patches_fit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/edit_bugs check WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})

coterie_test(raft_mutants_test WITH_BUGS SOURCES raft_mutants_test.cc USES coterie_raft_cluster)
coterie_test(mapreduce_mutants_test WITH_BUGS SOURCES mapreduce_mutants_test.cc USES coterie_raft_cluster coterie_map_reduce)
coterie_test(pipe_mutants_test WITH_BUGS SOURCES pipe_mutants_test.cc USES coterie_pipe)
coterie_test(recipe_run_mutants_test SOURCES recipe_run_mutants_test.cc USES recipe_runs)

# Those that show in whole clusters.
add_library(hunt STATIC hunt.cc)
target_link_libraries(hunt PUBLIC node_cluster coterie_trial coterie_raft_cluster coterie_encryption)
coterie_test_helper(hunt node)
add_executable(mutants_table mutants_table.cc)
target_link_libraries(mutants_table PRIVATE hunt)
coterie_test_helper(mutants_table node)

function(cluster_bugs_test name)
  coterie_test(${name} WITH_BUGS HEADERS node USES hunt ${ARGN})
endfunction()

cluster_bugs_test(sim_mutants_test SOURCES sim_mutants_test.cc TIMEOUT 900)
cluster_bugs_test(shard_mutants_test SOURCES shard_mutants_test.cc LABELS slow TIMEOUT 900)
# Those that a fixed schedule finds.
cluster_bugs_test(schedule_mutants_test USES coterie_backup
                  SOURCES backup_mutants_test.cc disk_mutants_test.cc divergence_mutants_test.cc feed_mutants_test.cc flow_mutants_test.cc import_mutants_test.cc
                          members_mutants_test.cc offer_mutants_test.cc read_mutants_test.cc restore_mutants_test.cc shard_feed_mutants_test.cc time_mutants_test.cc)
# Those that runs with a certain feature find.
cluster_bugs_test(feature_mutants_test USES coterie_transfer_trial TIMEOUT 900
                  SOURCES allowance_mutants_test.cc copy_mutants_test.cc encryption_mutants_test.cc eventual_mutants_test.cc everything_mutants_test.cc
                          search_mutants_test.cc survey_mutants_test.cc tiering_mutants_test.cc witness_mutants_test.cc zones_mutants_test.cc)

# Those that a unit test finds. The tests of these modules are linked into one program, which takes its bug from the environment.
add_executable(shard_tests_with_bugs bug_from_environment.cc)
coterie_test_helper(shard_tests_with_bugs)
foreach(module shard state backup standby node log journal distance blocks)
  target_sources(shard_tests_with_bugs PRIVATE $<TARGET_OBJECTS:${module}_test>)
  get_target_property(libraries ${module}_test LINK_LIBRARIES)
  target_link_libraries(shard_tests_with_bugs PRIVATE ${libraries})
endforeach()
if(COTERIE_MUTANTS)
  include(shard_bugs.cmake)
  include(tiering_bugs.cmake)
  include(journal_bugs.cmake)
  include(link_bugs.cmake)
  include(distance_bugs.cmake)
  include(standby_bugs.cmake)
  include(admin_bugs.cmake)
endif()

# That of the cluster port, which three model nodes find.
add_executable(announcers_test_with_bugs bug_from_environment.cc ${PROJECT_SOURCE_DIR}/coterie/server/connection/primaries/announcers_test.cc)
coterie_test_helper(announcers_test_with_bugs)
get_target_property(libraries connection_test LINK_LIBRARIES)
target_link_libraries(announcers_test_with_bugs PRIVATE ${libraries})
if(COTERIE_MUTANTS)
  add_test(NAME port_bug.events-ignore-claims COMMAND announcers_test_with_bugs --gtest_filter=*ExactlyOne*)
  set_tests_properties(port_bug.events-ignore-claims PROPERTIES ENVIRONMENT COTERIE_PLANTED_BUG=port-events-ignore-claims PASS_REGULAR_EXPRESSION " 1 FAILED TEST")
endif()

# Those that the model of a following Redis finds.
add_executable(follower_tests_with_bugs bug_from_environment.cc ${PROJECT_SOURCE_DIR}/coterie/server/connection/followers_test.cc)
coterie_test_helper(follower_tests_with_bugs)
get_target_property(libraries connection_test LINK_LIBRARIES)
target_link_libraries(follower_tests_with_bugs PRIVATE ${libraries})
if(COTERIE_MUTANTS)
  foreach(name replicaof-keeps-deadline replicaof-misses-claims replicaof-resumes-from-newest replicaof-trusts-unproved-offset
          replicaof-counts-unasked-proofs)
    set(finder *WhateverFails)
    if(name MATCHES "unasked")
      set(finder *ByWaiting)
    endif()
    add_test(NAME follower_bug.${name} COMMAND follower_tests_with_bugs --gtest_filter=${finder})
    set_tests_properties(follower_bug.${name} PROPERTIES ENVIRONMENT COTERIE_PLANTED_BUG=${name} PASS_REGULAR_EXPRESSION " 1 FAILED TEST" TIMEOUT 300)
  endforeach()
endif()
