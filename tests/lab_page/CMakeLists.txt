# The pages of labs in a browser: those of a sample lab that has everything, and of one with long texts. check_pages.py looks at any others: the pages
# stay in the build folder.
coterie_tier(browser)
if(COTERIE_LABS)
  add_executable(draw_lab_page draw_page.cc sample_lab.cc awkward_lab.cc)
  target_link_libraries(draw_lab_page PRIVATE coterie_lab_page)
  add_test(NAME lab.page COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_page.py $<TARGET_FILE:draw_lab_page>
                                 ${CMAKE_CURRENT_BINARY_DIR}/pages)
  set_tests_properties(lab.page PROPERTIES LABELS lab TIMEOUT 600 SKIP_RETURN_CODE 77 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

  # The course as linked pages, and each of them in a browser.
  set(drawn ${CMAKE_CURRENT_BINARY_DIR}/course)
  add_test(NAME labs.draw COMMAND coterie lab all --html ${drawn})
  add_test(NAME labs.look COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_pages.py ${drawn})
  add_test(NAME labs.links COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/tests/lab/test_links.py ${CMAKE_BINARY_DIR}/coterie ${drawn})
  set_tests_properties(labs.draw PROPERTIES FIXTURES_SETUP lab_pages TIMEOUT 900)
  set_tests_properties(labs.links PROPERTIES FIXTURES_REQUIRED lab_pages)
  set_tests_properties(labs.look PROPERTIES FIXTURES_REQUIRED lab_pages LABELS slow TIMEOUT 900 SKIP_RETURN_CODE 77
                                            ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
if(COTERIE_LABS AND COTERIE_LABS_WASM AND NOT COTERIE_LAB)
  add_dependencies(draw_lab_page lab_own_run)
  add_test(NAME labs.own_values COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_own_values.py ${drawn} $<TARGET_FILE:lab_own_run>)
  set_tests_properties(labs.own_values PROPERTIES FIXTURES_REQUIRED lab_pages LABELS slow TIMEOUT 900 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
