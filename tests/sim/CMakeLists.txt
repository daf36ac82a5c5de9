# Whole clusters on trial, each under its own mix of everything that can break. A failing seed is printed with the command that
# replays it.
add_executable(sim_digest sim_digest.cc)
target_link_libraries(sim_digest PRIVATE coterie_trial)
coterie_test_helper(sim_digest node)
coterie_move_to_tier(course TARGETS sim_digest)
if(COTERIE_LABS)
  add_executable(lab_digest lab_digest.cc)
  target_link_libraries(lab_digest PRIVATE coterie_labs)
  coterie_move_to_tier(course TARGETS lab_digest)
  add_dependencies(lab_digest sim_digest)  # the tests of the two run together
endif()
if(NOT COTERIE_TESTS OR COTERIE_SANITIZE STREQUAL thread)  # a simulation has one thread
  return()
endif()

# Each seed twice; and against the builds that COTERIE_DIGEST_VARIANTS names, such as "clang++-14:-O0;clang++-14:-O3;g++:-O0;g++:-O3",
# each of which takes some minutes to build.
set(COTERIE_DIGEST_VARIANTS "" CACHE STRING "builds whose runs must be the same, COMPILER:FLAGS")
if(COTERIE_LABS AND NOT COTERIE_SANITIZE)
  add_test(NAME sim.determinism COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/determinism_test.sh ${CMAKE_SOURCE_DIR}
           ${CMAKE_BINARY_DIR}/determinism ${CMAKE_BINARY_DIR} ${COTERIE_DIGEST_VARIANTS})
  set_tests_properties(sim.determinism PROPERTIES LABELS slow TIMEOUT 3000 PROCESSORS 2)
  coterie_move_to_tier(course TESTS sim.determinism)
endif()

if(COTERIE_LABS)
  add_test(NAME sim.links COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/links_test.sh $<TARGET_FILE:sim_digest> $<TARGET_FILE:lab_digest>)
  coterie_move_to_tier(course TESTS sim.links)
endif()

# A few hundred seeds, chosen by what they come to; seeds.txt says how to choose them anew.
add_executable(chosen_seeds chosen_seeds.cc)
target_link_libraries(chosen_seeds PRIVATE coterie_trial)
coterie_test_helper(chosen_seeds node)
add_test(NAME sim.chosen_seeds COMMAND chosen_seeds)
set_tests_properties(sim.chosen_seeds PROPERTIES LABELS slow TIMEOUT 1800 PROCESSORS 2)
add_test(NAME sim.five_nodes COMMAND coterie sim --seeds 1..100 --duration 5 --nodes 5)
add_test(NAME sim.shards COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/shards_test.sh $<TARGET_FILE:coterie>
         ${CMAKE_SOURCE_DIR}/docs/internals/testing.md)
add_test(NAME sim.first_seeds COMMAND coterie sim --seeds 1..3 --duration 5)
add_test(NAME sim.quick COMMAND coterie sim --seeds 2001..2040 --duration 5)
add_test(NAME sim.encryption COMMAND coterie sim --seeds 1..60 --duration 5 --encryption)
add_test(NAME sim.members COMMAND coterie sim --seeds 1..40 --duration 5 --members)
set_tests_properties(sim.five_nodes sim.encryption sim.members PROPERTIES LABELS slow TIMEOUT 900)
add_test(NAME sim.sharded COMMAND coterie sim --seeds 1..20 --shards 3)
add_test(NAME sim.standbys COMMAND coterie sim --seeds 1..4 --shards 3 --nodes 6 --shard-first --clients 3)
add_test(NAME sim.shards_and_features COMMAND coterie sim --seeds 1..10 --shards 3 --shard-first --clients 6
         --members --encryption --recipes 2)
add_test(NAME sim.pipelines_at_first_map COMMAND coterie sim --seeds 1..8 --shards 3 --workload order --duration 1
         --pause 3000 --faults none)
set_tests_properties(sim.sharded sim.standbys sim.shards_and_features sim.pipelines_at_first_map PROPERTIES LABELS slow TIMEOUT 900)
set(short_and_sharded --shards 2 --nodes 3 --clients 8 --duration 1 --shard-first --quiet)
add_test(NAME sim.removed_node_coordinates COMMAND coterie sim --seed 7125 ${short_and_sharded} --limits production --everything)
add_test(NAME sim.staged_recipes COMMAND coterie sim --seed 8855 ${short_and_sharded} --everything)
add_test(NAME sim.stop_before_lost_majority COMMAND coterie sim --seed 9467 ${short_and_sharded} --workload catalog)
add_test(NAME sim.sharded_backlog_after_partition COMMAND coterie sim --seed 14752 ${short_and_sharded} --eventual 2)
add_test(NAME sim.scan_after_restart COMMAND coterie sim --seed 15305 ${short_and_sharded} --limits production --workload pipelines)
add_test(NAME sim.two_replicas_leave COMMAND coterie sim --seed 16843 --shards 2 --nodes 4 --clients 8 --duration 1 --shard-first --everything --quiet)
add_test(NAME sim.message_after_revocation COMMAND coterie sim --seed 15991 --shards 2 --nodes 4 --clients 8 --duration 1 --shard-first
         --limits production --restricted 2 --quiet)
add_test(NAME sim.eventual COMMAND coterie sim --seeds 3001..3020 --duration 5 --clients 4 --eventual 4)
add_test(NAME sim.sites COMMAND coterie sim --seeds 1..20 --duration 5 --clients 8 --sites)
add_test(NAME sim.members_and_features COMMAND coterie sim --seeds 1..12 --duration 5 --clients 3
         --members --eventual 3 --sites --encryption --restricted 4)
set_tests_properties(sim.sites sim.members_and_features PROPERTIES TIMEOUT 300)
add_test(NAME sim.leases COMMAND coterie sim --seeds 1..30 --duration 5 --leases)
add_test(NAME sim.leases_and_members COMMAND coterie sim --seeds 1..12 --duration 5 --leases --members)
add_test(NAME sim.leases_and_shards COMMAND coterie sim --seeds 1..10 --leases --shards 3)
set_tests_properties(sim.leases sim.leases_and_members sim.leases_and_shards PROPERTIES TIMEOUT 300)
add_test(NAME sim.governor COMMAND coterie sim --seeds 1..20 --everything --governor)
add_test(NAME sim.governor_and_shards COMMAND coterie sim --seeds 1..20 --governor --shards 3)
add_test(NAME sim.tiering COMMAND coterie sim --seeds 1..12 --everything --tiering)
add_test(NAME sim.damaged_leader_and_lagging_follower COMMAND coterie sim --seeds 2145..2145 --feeds 2 --duration 2 --tiering)
add_test(NAME sim.tiering_and_shards COMMAND coterie sim --seeds 1..10 --tiering --shards 2 --nodes 3 --clients 8 --duration 1 --shard-first)
set_tests_properties(sim.governor sim.governor_and_shards sim.tiering sim.tiering_and_shards PROPERTIES TIMEOUT 300)
add_test(NAME sim.search COMMAND coterie sim --seeds 1..10 --duration 3 --search --tiering)
add_test(NAME sim.search_and_shards COMMAND coterie sim --seeds 1..10 --search --everything --shards 2 --nodes 3 --clients 8 --duration 1 --shard-first)
set_tests_properties(sim.search sim.search_and_shards PROPERTIES TIMEOUT 300)
set(tiered_search --everything --search --shards 3 --tiering --quiet)
add_test(NAME sim.search_while_keys_expire COMMAND coterie sim --seed 880055 ${tiered_search})
add_test(NAME sim.slots_arrive_at_maxmemory COMMAND coterie sim --seed 880135 ${tiered_search})
add_test(NAME sim.index_dropped_during_transaction COMMAND coterie sim --seed 880156 ${tiered_search})
add_test(NAME sim.search_before_index_arrives COMMAND coterie sim --seed 880280 ${tiered_search})
add_test(NAME sim.two_nodes_of_a_group_removed COMMAND coterie sim --seed 880292 ${tiered_search})
coterie_move_to_tier(soak TESTS sim.search_while_keys_expire sim.slots_arrive_at_maxmemory sim.index_dropped_during_transaction
                     sim.search_before_index_arrives sim.two_nodes_of_a_group_removed)
add_test(NAME sim.witness COMMAND coterie sim --seeds 1..20 --duration 5 --clients 8 --witness)
add_test(NAME sim.witness_and_features COMMAND coterie sim --seeds 1..12 --everything --witness)
set_tests_properties(sim.witness sim.witness_and_features PROPERTIES TIMEOUT 300)
add_test(NAME sim.restricted COMMAND coterie sim --seeds 2001..2020 --duration 5 --restricted 8)
add_test(NAME sim.documents COMMAND coterie sim --seeds 1..20 --duration 5 --documents)
add_test(NAME sim.feeds COMMAND coterie sim --seeds 1..20 --duration 5 --feeds 3)
add_test(NAME sim.feeds_of_documents COMMAND coterie sim --seeds 1..10 --duration 5 --feeds 3 --documents)
set_tests_properties(sim.shards sim.quick sim.feeds sim.feeds_of_documents sim.documents sim.eventual sim.restricted PROPERTIES TIMEOUT 300)
add_test(NAME sim.everything COMMAND coterie sim --everything --seeds 1..15)
set_tests_properties(sim.everything PROPERTIES LABELS slow TIMEOUT 900)
# The tier `server` keeps sim.first_seeds, and the single runs that once failed.
coterie_move_to_tier(sweeps TESTS sim.quick sim.shards sim.witness sim.search_and_shards sim.damaged_leader_and_lagging_follower)
coterie_move_to_tier(long TESTS sim.leases_and_shards sim.tiering sim.members_and_features sim.search sim.feeds_of_documents)
coterie_move_to_tier(soak TARGETS chosen_seeds TESTS sim.chosen_seeds sim.five_nodes sim.encryption sim.members sim.sharded sim.eventual sim.sites
                     sim.leases sim.leases_and_members sim.restricted sim.documents sim.feeds sim.everything sim.governor sim.governor_and_shards
                     sim.shards_and_features sim.pipelines_at_first_map sim.standbys sim.tiering_and_shards sim.witness_and_features)

# Runs that once failed, as they were written down: docs/formats/scenario.md.
file(GLOB stories CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/golden/sim/*.txt)
foreach(story ${stories})
  get_filename_component(name ${story} NAME_WE)
  add_test(NAME sim.story.${name} COMMAND coterie sim --scenario ${story} --quiet)
  set_tests_properties(sim.story.${name} PROPERTIES TIMEOUT 300)
endforeach()
coterie_move_to_tier(sweeps TESTS sim.story.eventual-at-removal)
coterie_allow_for_sanitizers()
