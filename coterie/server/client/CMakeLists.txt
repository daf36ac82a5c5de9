find_package(Boost 1.81 REQUIRED COMPONENTS json)
coterie_module(client DIR server/client RARE_PATHS USES coterie_node coterie_state coterie_resp Boost::json)
