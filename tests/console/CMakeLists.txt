# The console of real nodes in headless Chromium. The screenshots stay in the build folder.
coterie_tier(browser)
function(console_test name file)
  coterie_python_test(console.${name} ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  set_tests_properties(console.${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "COTERIE_SCREENSHOTS_TO=${CMAKE_CURRENT_BINARY_DIR}")
endfunction()
console_test(page test_console.py)
console_test(keys test_keys.py)
console_test(work test_work.py)
