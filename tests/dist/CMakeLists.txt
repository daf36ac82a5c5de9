# What is installed beside the program. The configuration is checked by cli_test.
find_program(SYSTEMD_ANALYZE systemd-analyze)
if(SYSTEMD_ANALYZE)
  add_test(NAME dist.service COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/verify_service.sh ${SYSTEMD_ANALYZE})
endif()
if(NOT COTERIE_SANITIZE)
  add_test(NAME dist.runtime_packages COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/runtime_packages_test.sh ${CMAKE_SOURCE_DIR}/docs/operate/install.md
           $<TARGET_FILE:coterie> $<TARGET_FILE:coterie-transfer> $<TARGET_FILE:coterie-tools>)
  set_tests_properties(dist.runtime_packages PROPERTIES SKIP_RETURN_CODE 77)
  coterie_move_to_tier(packages TESTS dist.runtime_packages)  # it needs the programs as they are shipped, with the course
endif()
