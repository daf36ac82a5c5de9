# What other projects and machines get. `cmake --install` writes into a prefix:
#   component server        bin/coterie, what it starts in libexec/coterie, the unit of systemd, man pages, completion for bash
#   component development   headers and libraries, for find_package(coterie)
# A project that has Coterie as a part of itself (FetchContent) gets the same libraries, and nothing is installed.
include(CMakePackageConfigHelpers)

# The headers in coterie/DIR that are not for tests.
function(coterie_install_headers dir)
  if(PROJECT_IS_TOP_LEVEL)
    file(GLOB headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/coterie/${dir}/*.h)
    list(FILTER headers EXCLUDE REGEX "/test_[a-z_]*\\.h$|_for_test\\.h$")
    install(FILES ${headers} DESTINATION include/coterie/${dir} COMPONENT development)
  endif()
endfunction()

# The library `target` as coterie::NAME, with those headers.
function(coterie_public_library target name dir)
  add_library(coterie::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<INSTALL_INTERFACE:include>)
  target_compile_features(${target} INTERFACE cxx_std_23)
  if(NOT PROJECT_IS_TOP_LEVEL)
    return()
  endif()
  install(TARGETS ${target} EXPORT coterie ARCHIVE DESTINATION lib COMPONENT development)
  coterie_install_headers(${dir})
endfunction()

# To be called once, when all libraries are known.
function(coterie_install)
  set(package ${PROJECT_BINARY_DIR}/package)
  write_basic_package_version_file(${package}/coterieConfigVersion.cmake COMPATIBILITY SameMajorVersion)  # programs that ask for an earlier version accept it
  install(EXPORT coterie NAMESPACE coterie:: FILE coterieTargets.cmake DESTINATION lib/cmake/coterie COMPONENT development)
  install(FILES ${PROJECT_SOURCE_DIR}/cmake/coterieConfig.cmake ${package}/coterieConfigVersion.cmake DESTINATION lib/cmake/coterie
          COMPONENT development)

  install(TARGETS coterie RUNTIME DESTINATION bin COMPONENT server)
  install(TARGETS coterie-tools coterie-transfer RUNTIME DESTINATION libexec/coterie COMPONENT server)
  install(TARGETS disk_shim LIBRARY DESTINATION libexec/coterie COMPONENT server)
  # The pages, and the programs and tables that they speak of.
  install(FILES dist/coterie.toml README.md DESTINATION share/doc/coterie COMPONENT server)
  install(DIRECTORY docs examples DESTINATION share/doc/coterie COMPONENT server
          PATTERN CMakeLists.txt EXCLUDE PATTERN "*.cmake" EXCLUDE PATTERN __pycache__ EXCLUDE REGEX "/examples/coterie$" EXCLUDE)
  # The examples import the Python package from their own folder. In a checkout, that is a symbolic link.
  install(DIRECTORY python/coterie DESTINATION share/doc/coterie/examples COMPONENT server PATTERN __pycache__ EXCLUDE PATTERN lua EXCLUDE)
  install(DIRECTORY coterie/client/functions/lua DESTINATION share/doc/coterie/examples/coterie COMPONENT server)
  # The course lies where the pages' links expect it.
  set(course share/doc/coterie/coterie/course)
  install(DIRECTORY coterie/course/labs DESTINATION ${course} COMPONENT server FILES_MATCHING PATTERN "*.md" PATTERN grade.py PATTERN "*.tsv")
  install(DIRECTORY coterie/course/exercises DESTINATION ${course} COMPONENT server FILES_MATCHING PATTERN "*.md" PATTERN "coterie_node.*"
          PATTERN __pycache__ EXCLUDE)
  install(DIRECTORY dist/prometheus dist/grafana dist/helm DESTINATION share/doc/coterie/dist COMPONENT server)
  install(FILES dist/compose.yaml DESTINATION share/doc/coterie/dist COMPONENT server)
  install(FILES LICENSE DESTINATION share/doc/coterie RENAME copyright COMPONENT server)
  install(FILES dist/completion.bash DESTINATION share/bash-completion/completions RENAME coterie COMPONENT server)
  # The prefix is known when somebody installs.
  install(CODE "set(source \"${PROJECT_SOURCE_DIR}/dist\")
set(program \"$<TARGET_FILE:coterie>\")
set(work \"${package}\")
include(\"${PROJECT_SOURCE_DIR}/cmake/install_written.cmake\")" COMPONENT server)
endfunction()
