# The tests with programs that Debian does not have, such as Redis 8, Valkey and MinIO. `./dev test --tier engines` installs these
# from conda-forge if micromamba is there, into COTERIE_ENGINES. A test whose program is missing says so and is skipped.
coterie_tier(engines)
set(COTERIE_ENGINES "" CACHE PATH "the folder with a conda environment for each of these programs")
set(programs "")
foreach(program COTERIE_REDIS_6=redis-6/bin/redis-server COTERIE_REDIS_8=redis/bin/redis-server COTERIE_VALKEY=valkey/bin/valkey-server
        COTERIE_PYTHON_REDIS_7=redis-py/bin/python COTERIE_MINIO=minio/bin/minio COTERIE_SEAWEEDFS=seaweedfs/bin/weed)
  string(REPLACE "=" ";" program ${program})
  list(POP_FRONT program variable path)
  if(EXISTS ${COTERIE_ENGINES}/${path})
    list(APPEND programs ${variable}=${COTERIE_ENGINES}/${path})
  endif()
endforeach()

add_test(NAME engines.data_commands COMMAND state_test --gtest_filter=*Redis8*:*Valkey*)
add_test(NAME engines.connection_commands COMMAND connection_test --gtest_filter=*Redis8*:*Valkey*)
set(e2e ${CMAKE_SOURCE_DIR}/tests/e2e)
coterie_python_test(engines.copy ${e2e}/manual/test_examples.py -k from_redis_8 -k from_valkey)
coterie_python_test(engines.import ${e2e}/import/test_import.py -k Engine)
coterie_python_test(engines.vector_sets ${e2e}/commands/test_search.py VectorSetsOfRedis)
coterie_python_test(engines.redis_py_7 ${e2e}/clients/test_redis_py_7.py)
coterie_python_test(engines.hot_keys ${e2e}/sharded/test_hot_keys.py -k alike)
set_tests_properties(engines.hot_keys engines.data_commands engines.connection_commands engines.copy engines.import engines.vector_sets engines.redis_py_7 PROPERTIES
  TIMEOUT 600 SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\];OK \\(skipped="
  ENVIRONMENT "${programs}")

if(EXISTS ${COTERIE_ENGINES}/redis-py/bin/python)
  add_test(NAME engines.client_on_redis_py_7 COMMAND ${COTERIE_ENGINES}/redis-py/bin/python ${CMAKE_SOURCE_DIR}/tests/run
           ${CMAKE_SOURCE_DIR}/tests/recipes/test_client_as_redis.py)
  set_tests_properties(engines.client_on_redis_py_7 PROPERTIES TIMEOUT 600 ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>")
endif()

coterie_python_test(engines.export ${CMAKE_CURRENT_SOURCE_DIR}/test_export_targets.py)
coterie_python_test(engines.following ${CMAKE_CURRENT_SOURCE_DIR}/test_following.py)
coterie_python_test(engines.exported_users ${CMAKE_CURRENT_SOURCE_DIR}/test_exported_users.py)
set_tests_properties(engines.following engines.export engines.exported_users PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "${programs}")
if(NOT COTERIE_SANITIZE)
  add_test(NAME engines.follower_bytes COMMAND follower_bytes_test --gtest_filter=*Redis8*:*Valkey*)
  set_tests_properties(engines.follower_bytes PROPERTIES TIMEOUT 900 SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]" ENVIRONMENT "${programs}")
endif()

coterie_python_test(engines.operating ${CMAKE_CURRENT_SOURCE_DIR}/test_operating.py)
set_tests_properties(engines.operating PROPERTIES TIMEOUT 900 SKIP_REGULAR_EXPRESSION "OK \\(skipped=" ENVIRONMENT "${programs}")
coterie_python_test(engines.stock_files ${CMAKE_CURRENT_SOURCE_DIR}/test_stock_files.py)
coterie_python_test(engines.redis_unit ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_unit.py)
set_tests_properties(engines.stock_files engines.redis_unit PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "${programs}")

coterie_python_test(engines.redis_cluster ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_cluster.py)
coterie_python_test(engines.redis_cluster_move ${CMAKE_CURRENT_SOURCE_DIR}/test_redis_cluster_move.py)
set_tests_properties(engines.redis_cluster engines.redis_cluster_move PROPERTIES TIMEOUT 600 ENVIRONMENT "${programs}")

coterie_python_test(engines.s3 ${CMAKE_CURRENT_SOURCE_DIR}/test_s3.py)
set_tests_properties(engines.s3 PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "${programs};COTERIE_STORE_TEST=$<TARGET_FILE:object_store_test>")

# Their first runs build the earlier releases from the git history, which takes minutes.
coterie_python_test(engines.upgrade ${CMAKE_CURRENT_SOURCE_DIR}/test_upgrade.py)
coterie_python_test(engines.sharded_upgrade ${CMAKE_CURRENT_SOURCE_DIR}/test_sharded_upgrade.py)
coterie_python_test(engines.stopped_upgrade ${CMAKE_CURRENT_SOURCE_DIR}/test_stopped_upgrade.py)
coterie_python_test(engines.secured_upgrade ${CMAKE_CURRENT_SOURCE_DIR}/test_secured_upgrade.py)
coterie_python_test(engines.upgraded_copies ${CMAKE_CURRENT_SOURCE_DIR}/test_upgraded_copies.py)
set_tests_properties(engines.upgrade engines.secured_upgrade engines.stopped_upgrade engines.sharded_upgrade engines.upgraded_copies
                     PROPERTIES TIMEOUT 3600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "COTERIE_ENGINES=${COTERIE_ENGINES}")
