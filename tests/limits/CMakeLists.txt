coterie_test(limits_test HEADERS node SOURCES limits_test.cc USES coterie_serve coterie_cli)

# They ask the server's allocator, which a sanitizer would replace.
if(NOT COTERIE_SANITIZE)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  coterie_test(estimate_test HEADERS state SOURCES estimate_test.cc USES coterie_state PkgConfig::JEMALLOC)
  coterie_test(cold_sweep_test HEADERS state SOURCES cold_sweep_test.cc wide_requests.cc USES coterie_state PkgConfig::JEMALLOC LABELS slow)
endif()
