# The tools that test the server.
coterie_module(sim DIR tools/sim UNITY PUBLIC_AS sim USES coterie_world)
coterie_module(raft_cluster DIR tools/raft_cluster UNITY PUBLIC_AS raft_cluster USES coterie_raft coterie_sim)
# The local names of these three are also names of other parts of the checker.
set_source_files_properties(checker/atomicity.cc checker/operation_table.cc checker/partition.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
coterie_module(checker DIR tools/checker UNITY WITH_SUBFOLDERS RARE_PATHS PUBLIC_AS checker USES coterie_base Boost::json PkgConfig::FMT)
coterie_module(encoding DIR tools/encoding UNITY RARE_PATHS PUBLIC_AS encoding USES coterie_base)
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

coterie_module(process DIR tools/process UNITY USES coterie_base)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET GLOBAL libcurl)
coterie_module(object_store DIR tools/object_store UNITY USES coterie_base coterie_hashing Boost::json OpenSSL::Crypto PkgConfig::CURL)
coterie_module(backup DIR tools/backup UNITY USES coterie_node coterie_net coterie_compression coterie_client coterie_object_store
               coterie_encryption TEST_USES coterie_sim coterie_shard)
coterie_module(import DIR tools/import UNITY USES coterie_client coterie_resp coterie_state)
pkg_check_modules(LIBPQ REQUIRED IMPORTED_TARGET GLOBAL libpq)
coterie_module(pipe DIR tools/pipe UNITY WITH_SUBFOLDERS USES coterie_changes coterie_process Boost::json PkgConfig::LIBPQ)
coterie_module(certs DIR tools/certs UNITY USES coterie_tls)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)  # etcd speaks gRPC, which is HTTP/2
coterie_module(load DIR tools/load UNITY USES coterie_resp coterie_client coterie_guard coterie_encoding PkgConfig::NGHTTP2)
add_subdirectory(picture/plot plot)
add_subdirectory(picture)
coterie_module(recorder DIR tools/picture/recorder USES coterie_picture coterie_sim)
coterie_module(workload DIR tools/workload UNITY RARE_PATHS USES coterie_resp coterie_checker)
coterie_module(trial DIR tools/trial UNITY WITH_SUBFOLDERS RARE_PATHS USES coterie_turn coterie_connection coterie_node coterie_sim coterie_checker coterie_recorder coterie_workload
               coterie_functions Boost::json)
add_subdirectory(mapreduce)
add_subdirectory(torture)
