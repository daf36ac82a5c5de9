# The clients and the recipes against real nodes. Each test_*.py is one ctest entry, and all *_test.cc are one program.
if(NOT TARGET coterie)
  return()
endif()
coterie_tier(recipes)
set(environment PYTHONPATH=${PROJECT_SOURCE_DIR}/python)

file(GLOB python_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path ${python_tests})
  get_filename_component(name ${path} NAME_WE)
  coterie_python_test(recipes.${name} ${path})
  set_tests_properties(recipes.${name} PROPERTIES LABELS slow TIMEOUT 600 ENVIRONMENT "${environment}")
endforeach()

file(GLOB cpp_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
if(cpp_tests)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  set_source_files_properties(cluster_for_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # it defines ClusterForTest
  coterie_test(recipes_e2e_test SOURCES ${sources} USES coterie_recipes coterie_changes coterie_os LABELS recipes slow)
  target_compile_definitions(recipes_e2e_test PRIVATE COTERIE_BINARY="$<TARGET_FILE:coterie>")
  add_dependencies(recipes_e2e_test coterie)
endif()

add_subdirectory(faults)
add_subdirectory(scenarios)
add_subdirectory(simulated)
coterie_allow_for_sanitizers()
