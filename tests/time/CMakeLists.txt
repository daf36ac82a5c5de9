# Simulated clusters whose clocks were ahead, and whose log time is set back.
coterie_test(time_reset_test HEADERS node SOURCES time_reset_test.cc USES node_cluster)
