# What operations cost, in counts: docs/internals/testing/costs.md. These programs replace malloc, as a sanitizer does.
if(COTERIE_SANITIZE)
  return()
endif()
add_library(cost_meters STATIC metered_cluster.cc metered_heap.cc)
target_link_libraries(cost_meters PUBLIC coterie_trial node_cluster)
coterie_test_helper(cost_meters node)

coterie_test(budgets_test SOURCES budgets_test.cc budget_table.cc local_watch_test.cc operations.cc USES cost_meters)
coterie_test(growth_test SOURCES growth_test.cc growth_rules.cc narrow_requests.cc USES cost_meters synopsis LABELS slow long TIMEOUT 900)
set_property(TARGET growth_test PROPERTY COTERIE_TIER long)
coterie_test(follower_bytes_test HEADERS state SOURCES follower_bytes_test.cc narrow_requests.cc USES synopsis coterie_resp LABELS slow long TIMEOUT 900)
set_property(TARGET follower_bytes_test PROPERTY COTERIE_TIER long)
