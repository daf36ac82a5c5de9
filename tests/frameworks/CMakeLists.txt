# Programs written for Redis, unmodified, on three nodes whose leader is killed: docs/develop/frameworks.md. They come from Debian, and those
# for Node.js from npm, into the build folder.
coterie_tier(frameworks)
if(NOT TARGET coterie)
  return()
endif()
configure_file(node/package.json package.json COPYONLY)
configure_file(node/package-lock.json package-lock.json COPYONLY)
add_test(NAME frameworks.npm COMMAND npm ci --ignore-scripts --prefer-offline --no-audit --no-fund)
set_tests_properties(frameworks.npm PROPERTIES LABELS slow TIMEOUT 600 FIXTURES_SETUP node_modules)

file(GLOB tests CONFIGURE_DEPENDS test_*.py)
foreach(path ${tests})
  get_filename_component(name ${path} NAME_WE)
  coterie_python_test(frameworks.${name} ${path})
  set_tests_properties(frameworks.${name} PROPERTIES LABELS slow TIMEOUT 600
    ENVIRONMENT "COTERIE_ENGINES=${COTERIE_ENGINES};NODE_PATH=${CMAKE_CURRENT_BINARY_DIR}/node_modules")
endforeach()
set_tests_properties(frameworks.test_cluster_port frameworks.test_node frameworks.test_secured frameworks.test_sharded frameworks.test_search_libraries
  frameworks.test_cluster_clients frameworks.test_fixtures frameworks.test_there_and_back frameworks.test_year PROPERTIES FIXTURES_REQUIRED node_modules)
set_tests_properties(frameworks.test_celery PROPERTIES TIMEOUT 900)  # it works off a large backlog
