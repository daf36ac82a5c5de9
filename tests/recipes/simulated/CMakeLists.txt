# The recipes' functions in the simulator.
coterie_tier(recipes)
coterie_test(recipe_mutants_test SOURCES recipe_mutants_test.cc USES coterie_trial)
add_test(NAME sim.recipes COMMAND coterie sim --seeds 1..10 --duration 4 --clients 2 --recipes 10)
set_tests_properties(sim.recipes PROPERTIES LABELS slow TIMEOUT 600)

# The recipes that have runs of their own. tests/mutants uses this library too.
add_custom_command(OUTPUT merging_scripts.cc DEPENDS merging_scripts.py ${PROJECT_SOURCE_DIR}/python/coterie/merging.py VERBATIM
                   COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/python
                           /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/merging_scripts.py merging_scripts.cc)
add_library(recipe_runs STATIC faulty_cluster.cc breaker_run.cc merging_run.cc ${CMAKE_CURRENT_BINARY_DIR}/merging_scripts.cc)
target_link_libraries(recipe_runs PUBLIC coterie_trial node_cluster)
coterie_test_helper(recipe_runs node)
coterie_test(recipe_runs_test SOURCES recipe_runs_test.cc USES recipe_runs)
