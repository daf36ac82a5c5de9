# Links the needed parts of Lua's ARCHIVE into one OBJECT, in which calls of the functions below go to our own.
#
# The linker's --wrap silently does nothing if this build of Lua has inlined a function or calls it by another name, and replicas would
# then disagree. So the build fails unless each wrap has taken effect, and all else that Lua calls is known to be harmless.
cmake_minimum_required(VERSION 4.4)

# Each of these must be called. Of names with | between them, one must be.
set(wrapped luaC_step luaD_poscall luaD_precall luaF_findupval luaH_get luaH_getn luaH_getnum luaH_getstr luaH_next luaH_set luaH_setnum
    luaH_setstr luaK_concat luaK_infix luaO_str2d luaS_newlstr luaX_next luaZ_lookahead lua_checkstack lua_gc lua_getstack lua_resume
    lua_setmetatable lua_tointeger
    __ctype_b_loc __ctype_tolower_loc __ctype_toupper_loc localeconv pow strcoll strtod strtoul|__isoc23_strtoul sprintf|__sprintf_chk)
# These have only one right result.
set(exact floor memchr memcmp memcpy memmove memset stpcpy strcat strchr strcmp strcpy strcspn strlen strncat strncpy strpbrk strstr
    longjmp setjmp stack_chk_fail stack_chk_guard GLOBAL_OFFSET_TABLE_)
# Only functions that scripts cannot reach use these.
set(unreached errno_location exit fclose feof ferror fopen fopen64 fprintf fputc fputs fread free freopen freopen64 fwrite getc realloc
    stderr stdin stdout strerror ungetc)

string(REPLACE "|" ";" options "${wrapped}")
list(TRANSFORM options PREPEND --wrap=)
execute_process(COMMAND ${LINKER} --relocatable -u luaopen_base -u luaopen_string -u luaopen_table ${options} ${ARCHIVE} -o ${OBJECT}.new
                COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND ${NM} --undefined-only --format=just-symbols ${OBJECT}.new OUTPUT_VARIABLE called OUTPUT_STRIP_TRAILING_WHITESPACE
                COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" called "${called}")

foreach(names IN LISTS wrapped)
  set(calls ${called})
  list(FILTER calls INCLUDE REGEX "^__wrap_(${names})$")
  if(NOT calls)
    message(FATAL_ERROR "${ARCHIVE} has no call of ${names} that could be replaced, so scripts would not behave as on other nodes. "
                        "Build with the archive from Debian's liblua5.1-0-dev: -DCOTERIE_LUA_ARCHIVE=PATH")
  endif()
endforeach()

string(JOIN "|" harmless ${exact} ${unreached})
list(FILTER called EXCLUDE REGEX "^(__wrap_.*|_*(${harmless})(_chk)?)$")
if(called)
  message(FATAL_ERROR "${ARCHIVE} calls ${called}, whose results may differ from node to node. Build with the archive from Debian's "
                      "liblua5.1-0-dev (-DCOTERIE_LUA_ARCHIVE=PATH), or add these names to one of the lists in ${CMAKE_CURRENT_LIST_FILE}")
endif()

include(${CMAKE_CURRENT_LIST_DIR}/unfuse_arm64.cmake)
unfuse_arm64(${OBJECT}.new)
file(RENAME ${OBJECT}.new ${OBJECT})
