# The fault suite of the recipes: docs/internals/testing/recipes.md. It starts hundreds of processes, so it runs alone.
add_executable(fault_actor actor.cc)
target_link_libraries(fault_actor PRIVATE coterie_recipes)
add_executable(fault_child child.cc)
target_include_directories(fault_child PRIVATE ${PROJECT_SOURCE_DIR})

coterie_python_test(recipes.faults ${CMAKE_CURRENT_SOURCE_DIR}/test_faults.py)
set_tests_properties(recipes.faults PROPERTIES LABELS slow TIMEOUT 1200 RUN_SERIAL ON
  ENVIRONMENT "${environment};COTERIE_FAULT_ACTOR=$<TARGET_FILE:fault_actor>;COTERIE_FAULT_CHILD=$<TARGET_FILE:fault_child>")
