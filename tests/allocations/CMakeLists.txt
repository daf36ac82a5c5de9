coterie_test(allocations_test HEADERS node SOURCES allocations_test.cc USES coterie_connection node_cluster)
# The linker leads our own calls of malloc and operator new through the test, which counts them.
target_link_options(allocations_test PRIVATE LINKER:--wrap=malloc LINKER:--wrap=_Znwm)
