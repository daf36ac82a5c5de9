# Three programs, with a file for each subcommand. All but main() are libraries, which the tests use too.
#   coterie            serve/, local/, operate/, recipes/   serves and looks after clusters, and starts the other two
#   coterie-transfer   transfer/                            backs up, restores, imports, exports and processes data
#   coterie-tools      tools/, course/                      simulates, checks, tortures and teaches
# stand_in/ also belongs to `coterie`, and starts a node from Redis' settings.
# This folder has the main() of `coterie` and the table of subcommands. common/ has what all three programs share.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(CLI11 REQUIRED)
pkg_check_modules(TOMLPLUSPLUS REQUIRED IMPORTED_TARGET tomlplusplus)

# cli_sources(variable pattern...)   the sources of one library. Their tests and fuzzers are added to `tests` and `fuzzers`.
function(cli_sources variable)
  file(GLOB files CONFIGURE_DEPENDS ${ARGN})
  foreach(file ${files})
    if(file MATCHES "_test\\.cc$")
      list(APPEND tests ${file})
    elseif(file MATCHES "_fuzz\\.cc$")
      list(APPEND fuzzers ${file})
    elseif(NOT file MATCHES "/main\\.cc$")
      list(APPEND ${variable} ${file})
    endif()
  endforeach()
  return(PROPAGATE ${variable} tests fuzzers)
endfunction()

cli_sources(sources *.cc common/*.cc local/*.cc operate/*.cc recipes/*.cc serve/*.cc stand_in/*.cc)
cli_sources(transfer_sources transfer/*.cc)
cli_sources(tools_sources tools/*.cc)

add_library(coterie_cli STATIC ${sources})
target_link_libraries(coterie_cli PUBLIC coterie_serve coterie_os coterie_client coterie_log coterie_host coterie_state coterie_load coterie_certs
                      coterie_recipes coterie_relay coterie_http_client Boost::json CLI11::CLI11 PkgConfig::TOMLPLUSPLUS)
coterie_precompile(coterie_cli SETS node)
coterie_unite(coterie_cli)
set_property(SOURCE version.cc PROPERTY COMPILE_DEFINITIONS COTERIE_VERSION="${PROJECT_VERSION}" COTERIE_BUILD="${COTERIE_BUILD_KIND}")

add_library(coterie_cli_tools STATIC ${tools_sources})
target_link_libraries(coterie_cli_tools PUBLIC coterie_cli coterie_torture coterie_trial coterie_rehearsal)
coterie_precompile(coterie_cli_tools)
# Each of these three would spend most of its time on the simulator's headers.
set_target_properties(coterie_cli_tools PROPERTIES UNITY_BUILD ${COTERIE_UNITY} UNITY_BUILD_MODE GROUP)
set_source_files_properties(tools/seed_processes.cc tools/sim.cc tools/sim_campaign.cc tools/sim_run.cc PROPERTIES UNITY_GROUP sim)
if(COTERIE_QUICK)
  target_compile_options(coterie_cli_tools PRIVATE ${COTERIE_UNOPTIMIZED})
endif()
if(COTERIE_LABS AND COTERIE_LINK_COURSE)
  cli_sources(course_sources course/*.cc)
  target_sources(coterie_cli_tools PRIVATE ${course_sources})
  target_link_libraries(coterie_cli_tools PUBLIC coterie_labs coterie_lab_page coterie_marking coterie_algorithm_runner)
  set_source_files_properties(tools/tools.cc PROPERTIES COMPILE_DEFINITIONS COTERIE_LABS=1)
endif()

add_library(coterie_cli_transfer STATIC ${transfer_sources})
target_link_libraries(coterie_cli_transfer PUBLIC coterie_cli coterie_backup coterie_standby coterie_undo coterie_import coterie_export coterie_object_store coterie_pipe coterie_map_reduce)
coterie_precompile(coterie_cli_transfer SETS node)
coterie_unite(coterie_cli_transfer)

add_executable(coterie main.cc)
target_link_libraries(coterie PRIVATE coterie_cli)
add_executable(coterie-transfer transfer/main.cc)
target_link_libraries(coterie-transfer PRIVATE coterie_cli_transfer)
add_dependencies(coterie-transfer coterie)
add_executable(coterie-tools tools/main.cc)
target_link_libraries(coterie-tools PRIVATE coterie_cli_tools)
add_dependencies(coterie-tools coterie coterie-transfer disk_shim)  # the shim is for `coterie torture`
# The systems that the packages are for have an older standard library than the compiler's.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT COTERIE_SANITIZE)
  set_property(TARGET coterie coterie-transfer coterie-tools APPEND PROPERTY LINK_OPTIONS -static-libstdc++)
endif()
# The allocator: see coterie/server/serve/memory/process_memory.h. Sanitizers bring their own.
if(NOT COTERIE_SANITIZE)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(coterie PRIVATE PkgConfig::JEMALLOC)
  target_link_libraries(coterie-transfer PRIVATE PkgConfig::JEMALLOC)
  target_link_libraries(coterie-tools PRIVATE PkgConfig::JEMALLOC)
endif()

foreach(fuzzer ${fuzzers})
  coterie_fuzzer(${fuzzer} coterie_cli)
endforeach()
if(COTERIE_TESTS)
  set_source_files_properties(fake_server_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # it defines run_server
  coterie_test(cli_test SOURCES ${tests} USES coterie_cli_tools)
endif()
