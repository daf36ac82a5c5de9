# The module, and the parts of its pages: style and script are files of their own kinds (browser/), turned into one source here.
pkg_check_modules(MD4C REQUIRED IMPORTED_TARGET md4c-html)

set(page ${CMAKE_CURRENT_SOURCE_DIR}/browser)
# In the order in which they use each other.
set(scripts address tween stops scenes wasm own_values guess sketch cursor copy start)
set(page_script "")
foreach(part ${scripts})
  file(READ ${page}/${part}.js text)
  string(APPEND page_script "${text}")
  list(APPEND page_files ${page}/${part}.js)
endforeach()
file(READ ${page}/begin.js page_begin)
file(READ ${page}/style.css page_style)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page_files} ${page}/begin.js ${page}/style.css)
configure_file(${page}/parts.cc.in ${CMAKE_CURRENT_BINARY_DIR}/lab_page_parts.cc @ONLY)

coterie_module(lab_page DIR course/lab_runner/page RARE_PATHS USES coterie_lab PkgConfig::MD4C TEST_USES rapidcheck)
target_sources(coterie_lab_page PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/lab_page_parts.cc)
