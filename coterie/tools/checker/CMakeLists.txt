# Its tests compare the verdicts on thousands of random histories with those of a plain search.
coterie_tier(soak)
# The local names of these three are also names of other parts of the checker.
set_source_files_properties(atomicity.cc operation_table.cc partition.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
coterie_module(checker DIR tools/checker UNITY WITH_SUBFOLDERS RARE_PATHS PUBLIC_AS checker USES coterie_base Boost::json PkgConfig::FMT)
