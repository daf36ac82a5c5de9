# Metrics and the console. The files of the page are built into the program.
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET GLOBAL prometheus-cpp-core)
coterie_module(monitor DIR server/monitor UNITY HEADERS node USES coterie_connection coterie_host coterie_http PkgConfig::PROMETHEUS)

foreach(file console.html console.css console.svg charts.js console.js)
  string(REPLACE "." "_" variable ${file})
  file(READ ${CMAKE_CURRENT_SOURCE_DIR}/page/${file} ${variable})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page/${file})
endforeach()
configure_file(page_files.cc.in page_files.cc @ONLY)
target_sources(coterie_monitor PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
