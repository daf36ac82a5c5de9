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
add_test(NAME engines.copy COMMAND /usr/bin/python3 ${e2e}/test_examples.py -k from_redis_8 -k from_valkey)
add_test(NAME engines.import COMMAND /usr/bin/python3 ${e2e}/test_import.py -k Engine)
add_test(NAME engines.vector_sets COMMAND /usr/bin/python3 ${e2e}/test_search.py VectorSetsOfRedis)
add_test(NAME engines.redis_py_7 COMMAND /usr/bin/python3 ${e2e}/test_redis_py_7.py)
add_test(NAME engines.hot_keys COMMAND /usr/bin/python3 -m sharded.test_hot_keys -k alike WORKING_DIRECTORY ${e2e})
set_tests_properties(engines.hot_keys PROPERTIES LABELS engines)  # a test that runs elsewhere does not get the label of this folder
set_tests_properties(engines.hot_keys engines.data_commands engines.connection_commands engines.copy engines.import engines.vector_sets engines.redis_py_7 PROPERTIES
  TIMEOUT 600 SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\];OK \\(skipped="
  ENVIRONMENT "${programs};COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_SOURCE=${CMAKE_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")

if(EXISTS ${COTERIE_ENGINES}/redis-py/bin/python)
  add_test(NAME engines.client_on_redis_py_7 COMMAND ${COTERIE_ENGINES}/redis-py/bin/python ${CMAKE_SOURCE_DIR}/tests/recipes/test_client_as_redis.py)
  set_tests_properties(engines.client_on_redis_py_7 PROPERTIES TIMEOUT 600 ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;PYTHONDONTWRITEBYTECODE=1")
endif()

add_test(NAME engines.export COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_export_targets.py)
add_test(NAME engines.following COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_following.py)
set_tests_properties(engines.following engines.export PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "${programs};COTERIE_BINARY=$<TARGET_FILE:coterie>;PYTHONPATH=${e2e};PYTHONDONTWRITEBYTECODE=1")

add_test(NAME engines.s3 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_s3.py)
set_tests_properties(engines.s3 PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "${programs};COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_STORE_TEST=$<TARGET_FILE:object_store_test>;PYTHONPATH=${e2e};PYTHONDONTWRITEBYTECODE=1")

# Their first runs build the earlier releases from the git history, which takes minutes.
add_test(NAME engines.upgrade COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_upgrade.py)
add_test(NAME engines.sharded_upgrade COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_sharded_upgrade.py)
add_test(NAME engines.stopped_upgrade COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_stopped_upgrade.py)
add_test(NAME engines.secured_upgrade COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_secured_upgrade.py)
set_tests_properties(engines.upgrade engines.secured_upgrade engines.stopped_upgrade engines.sharded_upgrade PROPERTIES TIMEOUT 3600 SKIP_REGULAR_EXPRESSION "OK \\(skipped="
  ENVIRONMENT "COTERIE_ENGINES=${COTERIE_ENGINES};COTERIE_BINARY=$<TARGET_FILE:coterie>;PYTHONDONTWRITEBYTECODE=1")
