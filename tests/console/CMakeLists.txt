# The console of real nodes in headless Chromium. The screenshots stay in the build folder.
coterie_tier(browser)
add_test(NAME console.page COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_console.py)
set_tests_properties(console.page PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77
  ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_SCREENSHOTS_TO=${CMAKE_CURRENT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
add_test(NAME console.keys COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_keys.py)
set_tests_properties(console.keys PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77
  ENVIRONMENT "COTERIE_BINARY=$<TARGET_FILE:coterie>;COTERIE_SCREENSHOTS_TO=${CMAKE_CURRENT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
