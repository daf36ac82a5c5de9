# Documents, feeds, views, pipes and MapReduce with real nodes and real engines: PostgreSQL, Spark, Dask, Slurm and SeaweedFS, all on loopback.
# Each test_*.py is one ctest entry. A test whose engine is not installed says so and is skipped.
if(NOT TARGET coterie)
  return()
endif()
coterie_tier(data)
set(environment COTERIE_ENGINES=${COTERIE_ENGINES} PYTHONPATH=${PROJECT_SOURCE_DIR}/python)

file(GLOB python_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path ${python_tests})
  get_filename_component(name ${path} NAME_WE)
  coterie_python_test(data.${name} ${path})
  set_tests_properties(data.${name} PROPERTIES LABELS slow TIMEOUT 900 SKIP_RETURN_CODE 77 ENVIRONMENT "${environment}")
endforeach()
