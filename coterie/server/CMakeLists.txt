# The server, from its lowest modules to its highest.
coterie_module(world DIR server/world UNITY PUBLIC_AS world USES coterie_base)
coterie_module(raft DIR server/raft UNITY NO_CATCH RARE_PATHS PUBLIC_AS raft USES coterie_base TEST_USES coterie_raft_cluster)
coterie_module(log_time DIR server/log_time PUBLIC_AS log_time USES coterie_base)
coterie_module(resp DIR server/resp UNITY PUBLIC_AS resp USES coterie_base TEST_USES rapidcheck)
coterie_module(tls DIR server/tls UNITY PUBLIC_AS tls USES coterie_base OpenSSL::SSL OpenSSL::Crypto)
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET GLOBAL libzstd)
coterie_module(compression DIR server/compression UNITY NO_CATCH USES coterie_base PkgConfig::ZSTD)
pkg_check_modules(SPDLOG REQUIRED IMPORTED_TARGET GLOBAL spdlog)
set_source_files_properties(net/sockets/name_lookup_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # it defines NamedForTest
coterie_module(net DIR server/net UNITY WITH_SUBFOLDERS USES coterie_os coterie_world coterie_tls coterie_compression PkgConfig::SPDLOG)
pkg_check_modules(URING REQUIRED IMPORTED_TARGET GLOBAL liburing>=2.2)
target_link_libraries(coterie_net PRIVATE PkgConfig::URING)
set_source_files_properties(net/sockets/socket_batch.cc net/files/read_batch.cc PROPERTIES UNITY_GROUP uring)  # liburing.h has macros with common names
coterie_module(log DIR server/log UNITY NO_CATCH RARE_PATHS USES coterie_world TEST_USES coterie_sim)
coterie_module(journal DIR server/journal UNITY NO_CATCH USES coterie_log TEST_USES coterie_sim)
coterie_module(encryption DIR server/encryption UNITY NO_CATCH USES coterie_os coterie_log OpenSSL::Crypto TEST_USES coterie_sim)
coterie_module(hashing DIR server/hashing USES coterie_base OpenSSL::Crypto)
add_subdirectory(script)
pkg_check_modules(RE2 REQUIRED re2)
# For vectorization. Where a fuzzer's instrumentation prevents it, clang need not complain.
set_source_files_properties(state/search/dot_product.cc PROPERTIES COMPILE_OPTIONS "-O3;$<$<CXX_COMPILER_ID:Clang>:-Wno-pass-failed>" SKIP_PRECOMPILE_HEADERS ON)
set_source_files_properties(state/rdb/vector_graph.cc PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)  # rare, but it can run for minutes
coterie_module(state DIR server/state UNITY HEADERS state WITH_SUBFOLDERS RARE_PATHS USES coterie_base coterie_script coterie_hashing)
target_link_libraries(coterie_state PRIVATE ${RE2_LINK_LIBRARIES})  # without its -pthread, which the precompiled header lacks
coterie_module(node DIR server/node UNITY NO_CATCH HEADERS node WITH_SUBFOLDERS RARE_PATHS USES coterie_raft coterie_log_time coterie_log coterie_state TEST_USES coterie_host coterie_sim)
coterie_module(shard DIR server/shard UNITY NO_CATCH HEADERS node WITH_SUBFOLDERS USES coterie_node coterie_state TEST_USES coterie_host coterie_sim)
coterie_module(host DIR server/host UNITY NO_CATCH HEADERS node USES coterie_node coterie_shard coterie_journal)
coterie_module(connection DIR server/connection UNITY NO_CATCH HEADERS node WITH_SUBFOLDERS RARE_PATHS USES coterie_node coterie_state coterie_resp Boost::json)
coterie_module(turn DIR server/turn UNITY NO_CATCH HEADERS node USES coterie_connection coterie_host TEST_USES coterie_sim)
coterie_module(http DIR server/http UNITY NO_CATCH RARE_PATHS USES coterie_net)
add_subdirectory(monitor)
pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET GLOBAL cjose jansson)
coterie_module(token DIR server/token UNITY NO_CATCH USES coterie_base coterie_tls PkgConfig::CJOSE OpenSSL::Crypto)
coterie_module(audit DIR server/audit UNITY NO_CATCH USES coterie_net OpenSSL::Crypto)
set_source_files_properties(serve/serve.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # cli_test replaces this object
coterie_module(serve DIR server/serve UNITY NO_CATCH HEADERS node RARE_PATHS USES coterie_turn coterie_connection coterie_host coterie_net coterie_http coterie_monitor coterie_token coterie_audit coterie_encryption coterie_compression TEST_USES coterie_sim)
