# The supervisor, with processes that stand for nodes.
add_executable(fake_node fake_node.cc)
target_link_libraries(fake_node PRIVATE coterie_os coterie_resp coterie_net)
coterie_test_helper(fake_node)
coterie_test(supervisor_test SOURCES supervisor_test.cc USES coterie_cli)
add_dependencies(supervisor_test fake_node)
coterie_test(check_test SOURCES check_test.cc USES coterie_cli_tools)
