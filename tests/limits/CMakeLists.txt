coterie_test(limits_test SOURCES limits_test.cc USES coterie_serve coterie_cli)
