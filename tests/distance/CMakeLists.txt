# Distant nodes and contended keys. tests/mutants/distance_bugs.cmake runs the same tests with planted bugs.
coterie_test(distance_test HEADERS node USES node_cluster
             SOURCES contended_keys_test.cc distant_nodes_test.cc early_commit_test.cc older_coordinators_test.cc)
