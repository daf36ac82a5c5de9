# The labs run the production code: a bug planted there makes them fail. The scripts here are run from coterie/course/labs/CMakeLists.txt.
coterie_tier(course)
if(COTERIE_LABS)
  coterie_test(labs_mutants_test SOURCES labs_mutants_test.cc USES raft_with_bugs node_with_bugs coterie_labs)
endif()
