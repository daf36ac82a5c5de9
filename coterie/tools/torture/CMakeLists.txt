# Real processes under torture.
find_package(Threads REQUIRED)
coterie_module(torture DIR tools/torture UNITY RARE_PATHS USES coterie_process coterie_client coterie_checker coterie_picture coterie_workload
             Boost::json Threads::Threads)

# Preloaded into nodes whose disk is to fail; it lies beside the program, which looks for it there.
add_library(disk_shim MODULE disk_shim.c)
target_link_libraries(disk_shim PRIVATE dl)
set_target_properties(disk_shim PROPERTIES PREFIX "" OUTPUT_NAME coterie-disk-shim
                                           LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
