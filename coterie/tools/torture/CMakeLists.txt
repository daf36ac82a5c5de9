# Real processes under torture.
find_package(Threads REQUIRED)
coterie_module(torture DIR tools/torture UNITY RARE_PATHS USES coterie_os coterie_relay coterie_client coterie_http_client coterie_checker coterie_picture coterie_workload
             Boost::json Threads::Threads)

# Preloaded into nodes whose disk is to fail; it lies beside the program, which looks for it there.
coterie_shim(disk_shim)
set_target_properties(disk_shim PROPERTIES OUTPUT_NAME coterie-disk-shim LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
