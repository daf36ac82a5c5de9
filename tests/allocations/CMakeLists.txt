coterie_test(allocations_test HEADERS node SOURCES allocations_test.cc USES coterie_connection coterie_host coterie_sim)
# The linker leads our own calls of malloc and operator new through the test, which counts them.
target_link_options(allocations_test PRIVATE LINKER:--wrap=malloc LINKER:--wrap=_Znwm)
