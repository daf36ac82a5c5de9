# Moving and processing data: pipes and MapReduce.
coterie_module(gzip DIR data/gzip USES coterie_base PkgConfig::ISAL)
pkg_check_modules(LIBPQ REQUIRED IMPORTED_TARGET GLOBAL libpq)
coterie_module(pipe DIR data/pipe UNITY WITH_SUBFOLDERS USES coterie_changes coterie_os coterie_gzip Boost::json PkgConfig::LIBPQ)
add_subdirectory(mapreduce)
