// See library.h.
#include "coterie/server/script/library.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>

namespace coterie::script {

void set_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

void new_library(lua_State* lua, const char* name, std::initializer_list<luaL_Reg> functions,
                 int constants) {
  lua_createtable(lua, 0, static_cast<int>(functions.size()) + constants);
  set_functions(lua, functions);
  lua_pushvalue(lua, -1);
  lua_setglobal(lua, name);
}

bool push_field(lua_State* lua, int table, std::string_view name, int type) {
  push(lua, name);
  lua_rawget(lua, table);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

size_t print_number(double number, int digits, char* out) {
  char* const end = out + number_bytes_max;
  const int64_t whole = to_integer(number);
  const bool plain = digits >= 14 && std::fabs(number) < 1e14 && whole != 0 &&
                     static_cast<double>(whole) == number;
  spend(plain ? 4 : 40);
  const auto printed =
      plain ? std::to_chars(out, end, whole)
            : std::to_chars(out, end, with_plain_nan(number), std::chars_format::general, digits);
  return static_cast<size_t>(printed.ptr - out);
}

uint64_t read_unsigned(std::string_view bytes, ByteOrder order) {
  uint64_t number = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const char byte = bytes[order == ByteOrder::big ? i : bytes.size() - 1 - i];
    number = number << 8 | static_cast<uint8_t>(byte);
  }
  return number;
}

void Buffer::add_unsigned(uint64_t number, size_t bytes, ByteOrder order) {
  char* const out = extend(bytes);
  for (size_t i = 0; i < bytes; ++i, number >>= 8)
    out[order == ByteOrder::little ? i : bytes - 1 - i] = static_cast<char>(number);
}

void Buffer::grow(size_t more_bytes) {
  if (more_bytes > current->heap_bytes_max) stop(Ending::out_of_memory);
  luaL_checkstack(lua_, 1, "no room for a string");
  capacity_ = std::max(size_ + more_bytes, 2 * capacity_);
  bytes_ = static_cast<char*>(std::memcpy(lua_newuserdata(lua_, capacity_), bytes_, size_));
  lua_replace(lua_, place_);
}

}  // namespace coterie::script
