// The basic functions, `coroutine` and `table` (Lua 5.1 Reference Manual, sections 5.1, 5.2 and
// 5.5): Lua's own, as far as they are listed as harmless, and replacements for some.
#include <algorithm>
#include <cstring>

#include <fmt/format.h>

#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

// Not among them: what reads or writes files, changes environments, or makes objects with
// finalizers, which would run within the collector.
constexpr std::string_view kept_globals[] = {
    "_G",       "_VERSION", "assert", "collectgarbage", "coroutine",    "error",
    "gcinfo",   "ipairs",   "next",   "getmetatable",   "setmetatable", "pairs",
    "rawequal", "rawget",   "rawset", "select",         "tonumber",     "type"};

// Calls the function at `first` with the values above it, and puts whether it succeeded before its
// results or its error. That place is made before the call: the results may fill the stack.
bool call_protected(lua_State* lua, int first) {
  spend(10 + static_cast<uint64_t>(lua_gettop(lua)));
  lua_pushboolean(lua, 1);
  lua_insert(lua, first);
  if (lua_pcall(lua, lua_gettop(lua) - first - 1, LUA_MULTRET, 0) == 0) {
    spend(static_cast<uint64_t>(lua_gettop(lua)));
    return true;
  }
  spend_on_caught_error();
  lua_pushboolean(lua, 0);
  lua_replace(lua, first);
  return false;
}

// As in Redis, the error of a command is given as its text.
int pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (!call_protected(lua, 1) && lua_istable(lua, 2) && push_field(lua, 2, "err", LUA_TSTRING))
    lua_replace(lua, 2);
  return lua_gettop(lua);
}

// The handler runs after the stack was unwound, once: without `debug` it could not see more.
int xpcall(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_insert(lua, 1);
  if (call_protected(lua, 2)) return lua_gettop(lua) - 1;
  lua_pushvalue(lua, 1);
  lua_insert(lua, 3);
  if (lua_pcall(lua, 1, 1, 0) != 0) spend_on_caught_error();
  return 2;
}

int tostring(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (luaL_callmeta(lua, 1, "__tostring") == 0) push_as_string(lua, 1);
  return 1;
}

// Lua's own counts the results in an int, which overflows (CVE-2025-46817).
int unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  const int64_t count = std::max<int64_t>(last - first + 1, 0);
  if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0)
    raise(lua, "too many results to unpack");
  for (int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(count);
}

int nil_and_message(lua_State* lua) {
  spend_on_caught_error();
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int loadstring(lua_State* lua) {
  const std::string_view source = string_argument(lua, 1);
  const char* name = luaL_optstring(lua, 2, source.data());
  return compile(lua, source, name) == 0 ? 1 : nil_and_message(lua);
}

// All pieces are read first: no code of a script runs within the compiler.
int load(lua_State* lua) {
  const char* name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  Buffer source(lua);
  for (;; lua_pop(lua, 1)) {
    spend(20);
    lua_pushvalue(lua, 1);
    if (lua_pcall(lua, 0, 1, 0) != 0) return nil_and_message(lua);
    if (!lua_isnil(lua, -1) && lua_isstring(lua, -1) == 0) {
      push(lua, "reader function must return a string");
      return nil_and_message(lua);
    }
    if (string_at(lua, -1).empty()) break;
    source.add(string_at(lua, -1));
  }
  source.push_result();
  return compile(lua, string_at(lua, -1), name) == 0 ? 1 : nil_and_message(lua);
}

}  // namespace

int compile(lua_State* lua, std::string_view source, const char* name) {
  spend(100 + source.size());
  current->source_bytes = std::max({current->source_bytes, source.size(), std::strlen(name)});
  // The compiler does not keep its string of the name from the collector (CVE-2025-49844). Equal
  // strings are one object, so this one does.
  lua_pushstring(lua, name);
  const int status = luaL_loadbuffer(lua, source.data(), source.size(), name);
  lua_remove(lua, -2);
  return status;
}

void push_as_string(lua_State* lua, int index) {
  if (lua_isstring(lua, index) != 0) {
    lua_pushvalue(lua, index);
    string_at(lua, -1);
  } else if (lua_isboolean(lua, index)) {
    push(lua, lua_toboolean(lua, index) != 0 ? "true" : "false");
  } else if (lua_isnil(lua, index)) {
    push(lua, "nil");
  } else if (lua_islightuserdata(lua, index)) {
    push(lua, "userdata: (nil)");  // cjson.null
  } else {
    spend(30);
    char text[32];
    char* const end = fmt::format_to(text, "{}: 0x{:08x}", luaL_typename(lua, index),
                                     Heap::offset_of(lua_topointer(lua, index)));
    push(lua, {text, end});
  }
}

void open_base(lua_State* lua) {
  luaopen_base(lua);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pop(lua, 1);
    const std::string_view name = string_at(lua, -1);
    if (std::ranges::find(kept_globals, name) != std::end(kept_globals)) continue;
    lua_pushnil(lua);
    lua_setglobal(lua, name.data());
  }
  set_functions(lua, {{"load", load},
                      {"loadstring", loadstring},
                      {"pcall", pcall},
                      {"tostring", tostring},
                      {"unpack", unpack},
                      {"xpcall", xpcall}});
  luaopen_table(lua);  // its loops go through lookups, which count
}

}  // namespace coterie::script
