# The page in a browser: drawn from real simulated runs, and looked at in headless Chromium. The pages and their screenshots
# stay in the build folder.
coterie_tier(browser)
add_executable(draw_sample draw_sample.cc sample_run.cc)
target_link_libraries(draw_sample PRIVATE coterie_trial coterie_picture)
add_test(NAME picture.page COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_page.py $<TARGET_FILE:draw_sample>
                                   ${CMAKE_CURRENT_BINARY_DIR}/pages)
set_tests_properties(picture.page PROPERTIES LABELS picture TIMEOUT 300 SKIP_RETURN_CODE 77
                                             ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# Plots likewise.
add_executable(draw_plots draw_plots.cc)
target_link_libraries(draw_plots PRIVATE coterie_plot)
add_test(NAME picture.plots COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_plots.py $<TARGET_FILE:draw_plots>
                                    ${CMAKE_CURRENT_BINARY_DIR}/plots)
set_tests_properties(picture.plots PROPERTIES LABELS picture TIMEOUT 300 SKIP_RETURN_CODE 77
                                              ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

# A diagram that is part of somebody's page, and its player.
add_executable(draw_parts draw_parts.cc small_run.cc)
target_link_libraries(draw_parts PRIVATE coterie_picture)
add_test(NAME picture.parts COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_parts.py $<TARGET_FILE:draw_parts>
                                    ${CMAKE_CURRENT_BINARY_DIR}/parts)
set_tests_properties(picture.parts PROPERTIES LABELS picture TIMEOUT 300 SKIP_RETURN_CODE 77
                                              ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
