# The labs run the production code: a bug planted there makes them fail. The scripts here are run from coterie/course/labs/CMakeLists.txt.
coterie_tier(course)
if(COTERIE_LABS)
  coterie_test(labs_mutants_test WITH_BUGS SOURCES labs_mutants_test.cc USES hunt coterie_labs)
endif()
