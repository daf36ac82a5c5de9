# The tarball, the container image, the Compose file and the Helm chart. A test is skipped, with its reason, if it may not create
# namespaces or lacks Helm (docs/operate/kubernetes.md).
if(COTERIE_SANITIZE OR NOT TARGET coterie)
  return()
endif()
foreach(pair bundles:packages subcommands:packages runc:packages stand_in:packages deployments:engines api_server:engines)
  string(REPLACE ":" ";" pair ${pair})
  list(POP_FRONT pair name tier)
  add_test(NAME containers.${name} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(containers.${name} PROPERTIES LABELS "${tier};slow" TIMEOUT 900 SKIP_RETURN_CODE 77
    ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_KUBERNETES=${COTERIE_ENGINES}/kubernetes/bin;COTERIE_MINIO=${COTERIE_ENGINES}/minio/bin/minio;PYTHONDONTWRITEBYTECODE=1")
endforeach()
