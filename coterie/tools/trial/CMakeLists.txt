# Its tests run campaigns with every kind of fault.
coterie_tier(soak)
coterie_module(trial DIR tools/trial UNITY NO_CATCH HEADERS node WITH_SUBFOLDERS RARE_PATHS USES coterie_turn coterie_connection coterie_host coterie_sim coterie_checker coterie_recorder coterie_workload
               coterie_functions coterie_raft_cluster Boost::json TEST_USES node_cluster)
