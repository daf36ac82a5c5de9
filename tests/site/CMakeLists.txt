# The manual as a site. The screenshots stay in the build folder.
coterie_tier(browser)
foreach(name generator manual)
  add_test(NAME site.${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  set_tests_properties(site.${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77 ENVIRONMENT COTERIE_SCREENSHOTS_TO=${CMAKE_CURRENT_BINARY_DIR})
endforeach()
