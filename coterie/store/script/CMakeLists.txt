# The interpreter of scripts. Of Debian's static Lua it takes the core and three libraries, as one object in which the calls of the
# functions below go to lua_core.cc. The libraries for files, processes, modules and debugging are not linked.
find_library(COTERIE_LUA_ARCHIVE liblua5.1.a REQUIRED)
find_program(COTERIE_GNU_LINKER ld.bfd REQUIRED)  # with clang too: lld does not start from an archive alone
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)

set(wrapped luaC_step luaD_poscall luaD_precall luaF_findupval luaH_get luaH_getn luaH_getnum luaH_getstr luaH_next luaH_set luaH_setnum
    luaH_setstr luaK_concat luaK_infix luaO_str2d luaS_newlstr luaX_next luaZ_lookahead lua_checkstack lua_gc lua_getstack lua_resume
    lua_setmetatable lua_tointeger pow strcoll strtoul __sprintf_chk)
list(TRANSFORM wrapped PREPEND --wrap=)
set(lua_object ${CMAKE_CURRENT_BINARY_DIR}/lua.o)
add_custom_command(OUTPUT ${lua_object} DEPENDS ${COTERIE_LUA_ARCHIVE} VERBATIM
                   COMMAND ${COTERIE_GNU_LINKER} --relocatable -u luaopen_base -u luaopen_string -u luaopen_table ${wrapped}
                           ${COTERIE_LUA_ARCHIVE} -o ${lua_object})

coterie_module(script DIR store/script USES coterie_base PkgConfig::NETTLE)
target_sources(coterie_script PRIVATE ${lua_object})
