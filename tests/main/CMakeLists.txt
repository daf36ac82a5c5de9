# What coterie_test() links into every test program, so that tests which run at the same time share no file and no port.
add_library(coterie_test_main STATIC main.cc ports.cc)
set_target_properties(coterie_test_main PROPERTIES UNITY_BUILD "${COTERIE_UNITY}")
target_link_libraries(coterie_test_main PRIVATE coterie_base GTest::gtest)
