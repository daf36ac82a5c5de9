# Programs that measure one module; bench/run calls them.
add_executable(judges_bench EXCLUDE_FROM_ALL judges.cc)
target_link_libraries(judges_bench PRIVATE coterie_checker)

file(GLOB simulator_sources CONFIGURE_DEPENDS simulator*.cc)
add_executable(simulator_bench EXCLUDE_FROM_ALL ${simulator_sources})
target_link_libraries(simulator_bench PRIVATE coterie_raft_cluster)

add_executable(hardware_bench EXCLUDE_FROM_ALL hardware.cc)
target_link_libraries(hardware_bench PRIVATE coterie_host coterie_sim)

add_executable(frames_bench EXCLUDE_FROM_ALL frames.cc)
target_link_libraries(frames_bench PRIVATE coterie_net)

add_executable(locks_bench EXCLUDE_FROM_ALL locks.cc)
target_link_libraries(locks_bench PRIVATE coterie_recipes coterie_load)

add_executable(scaling_bench EXCLUDE_FROM_ALL scaling.cc)
target_link_libraries(scaling_bench PRIVATE coterie_trial coterie_client)
