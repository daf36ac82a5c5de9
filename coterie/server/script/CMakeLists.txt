# The interpreter of scripts. Of Debian's static Lua it takes the core and three libraries, as one object in which some calls go to
# lua_core.cc and lua_c_library.cc (link_lua.cmake). The libraries for files, processes, modules and debugging are not linked.
find_library(COTERIE_LUA_ARCHIVE liblua5.1.a)
if(NOT COTERIE_LUA_ARCHIVE)
  message(FATAL_ERROR "The static library of Lua 5.1.5 is missing. Install Debian's liblua5.1-0-dev, or name its liblua5.1.a: -DCOTERIE_LUA_ARCHIVE=PATH")
endif()
find_program(COTERIE_GNU_LINKER ld.bfd REQUIRED)  # with clang too: lld does not start from an archive alone
find_program(COTERIE_GNU_NM nm REQUIRED)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)

set(lua_object ${CMAKE_CURRENT_BINARY_DIR}/lua.o)
set(link_lua ${CMAKE_CURRENT_SOURCE_DIR}/link_lua.cmake)
add_custom_command(OUTPUT ${lua_object} DEPENDS ${COTERIE_LUA_ARCHIVE} ${link_lua} unfuse_arm64.cmake VERBATIM
                   COMMAND ${CMAKE_COMMAND} -DLINKER=${COTERIE_GNU_LINKER} -DNM=${COTERIE_GNU_NM} -DARCHIVE=${COTERIE_LUA_ARCHIVE}
                           -DOBJECT=${lua_object} -P ${link_lua})

coterie_module(script DIR server/script UNITY NO_CATCH USES coterie_base PkgConfig::NETTLE)
target_sources(coterie_script PRIVATE ${lua_object})
