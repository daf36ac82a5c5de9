# Metrics and the console. Every file of the folder `page` is built into the program.
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET GLOBAL prometheus-cpp-core)
coterie_module(monitor DIR server/monitor UNITY NO_CATCH HEADERS node USES coterie_connection coterie_host coterie_http PkgConfig::PROMETHEUS)

file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
add_custom_command(OUTPUT ${embedded} DEPENDS ${page_files} page_files.cmake page_files.cc.in
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} -P ${CMAKE_CURRENT_SOURCE_DIR}/page_files.cmake)
target_sources(coterie_monitor PRIVATE ${embedded})
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
coterie_optimize_if_hot(${embedded} cold)  # it has only data
