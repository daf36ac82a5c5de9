# The tools that test the server.
coterie_module(sim DIR tools/sim UNITY PUBLIC_AS sim USES coterie_world)
coterie_module(raft_cluster DIR tools/raft_cluster UNITY PUBLIC_AS raft_cluster USES coterie_raft coterie_sim)
add_subdirectory(checker)
coterie_module(encoding DIR tools/encoding UNITY RARE_PATHS PUBLIC_AS encoding USES coterie_base)
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)  # etcd speaks gRPC, which is HTTP/2
coterie_module(load DIR tools/load UNITY NO_CATCH USES coterie_os coterie_net coterie_resp coterie_client coterie_guard coterie_encoding PkgConfig::NGHTTP2)
find_package(Threads REQUIRED)
coterie_module(relay DIR tools/relay UNITY NO_CATCH RARE_PATHS USES coterie_os Threads::Threads)
add_subdirectory(picture/plot plot)
add_subdirectory(picture)
coterie_module(recorder DIR tools/picture/recorder USES coterie_picture coterie_sim)
coterie_module(workload DIR tools/workload UNITY NO_CATCH RARE_PATHS USES coterie_resp coterie_checker)
add_subdirectory(trial)
add_subdirectory(torture)
