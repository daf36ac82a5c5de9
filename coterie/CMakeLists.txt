# One target for each module, with the dependencies that LAYERS allows. A project that fetches Coterie gets only the modules that
# have a public name.
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(OpenSSL 3 REQUIRED GLOBAL)
pkg_check_modules(FMT REQUIRED IMPORTED_TARGET fmt)

coterie_module(base DIR base UNITY RARE_PATHS PUBLIC_AS base USES PkgConfig::ISAL PkgConfig::XXHASH PkgConfig::FMT TEST_USES rapidcheck)
coterie_module(os DIR os UNITY INTERNAL USES coterie_base)
add_subdirectory(server)
add_subdirectory(client)
if(PROJECT_IS_TOP_LEVEL)
  add_subdirectory(operate)
  add_subdirectory(data)
endif()
add_subdirectory(tools)
add_subdirectory(course)
coterie_keep_released_names()
