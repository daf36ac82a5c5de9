# The pages of labs in a browser: those of a sample lab that has everything, and of one with long texts. check_pages.py looks at any others: the pages
# stay in the build folder.
if(COTERIE_LABS)
  add_executable(draw_lab_page draw_page.cc sample_lab.cc awkward_lab.cc)
  target_link_libraries(draw_lab_page PRIVATE coterie_lab_page)
  add_test(NAME lab.page COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_page.py $<TARGET_FILE:draw_lab_page>
                                 ${CMAKE_CURRENT_BINARY_DIR}/pages)
  set_tests_properties(lab.page PROPERTIES LABELS lab TIMEOUT 600 SKIP_RETURN_CODE 77 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endif()
