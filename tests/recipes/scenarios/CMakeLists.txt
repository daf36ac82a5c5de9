# One table of scenarios for the C++ and the Python client.
add_executable(scenario_client client.cc)
target_link_libraries(scenario_client PRIVATE coterie_client)

coterie_python_test(recipes.scenarios ${CMAKE_CURRENT_SOURCE_DIR}/test_scenarios.py)
set_tests_properties(recipes.scenarios PROPERTIES LABELS slow TIMEOUT 600
  ENVIRONMENT "${environment};COTERIE_SCENARIO_CLIENT=$<TARGET_FILE:scenario_client>")
