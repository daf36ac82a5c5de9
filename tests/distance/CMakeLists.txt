# Distant nodes and contended keys. tests/mutants/distance_bugs.cmake runs the same tests with planted bugs.
coterie_test(distance_test HEADERS node USES node_cluster
             SOURCES backlogs_test.cc contended_keys_test.cc delegated_verdicts_test.cc distant_nodes_test.cc early_commit_test.cc write_waves_test.cc)
