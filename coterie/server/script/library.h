// The libraries that scripts see, and what their functions share. Every loop spends steps, and all
// memory is Lua's. Mind the rule about destructors in run.h.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <string_view>

#include "coterie/server/script/run.h"

namespace coterie::script {

// Each sets its global variables, and may leave values on the stack.
void open_base(lua_State* lua);  // with `coroutine` and `table`
void open_string(lua_State* lua);
void open_patterns(lua_State* lua);  // after open_string
void open_math(lua_State* lua);
void open_bit(lua_State* lua);
void open_cjson(lua_State* lua);
void open_cmsgpack(lua_State* lua);
void open_struct(lua_State* lua);
void open_redis(lua_State* lua);
// The functions above open the libraries of feature level 4. These add what level 5 brings.
void raise_cjson_to_level_5(lua_State* lua);
void raise_redis_to_level_5(lua_State* lua);
// After a run: whether it has left settings of the global `cjson` that can only be meant for later calls.
bool leaves_cjson_settings(const Run& run);
// The table `redis` that the body of a library sees. It puts the callbacks that are registered into
// the registry, from 1 on.
void push_redis_for_loading(lua_State* lua);

// As luaL_loadbuffer. `name` ends with a zero.
int compile(lua_State* lua, std::string_view source, const char* name);
// Pushes what tostring gives for a value without metamethods.
void push_as_string(lua_State* lua, int index);

// Into the table at the top.
void set_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions);
// Makes a global table with room for `constants` more, and leaves it at the top.
void new_library(lua_State* lua, const char* name, std::initializer_list<luaL_Reg> functions,
                 int constants = 0);

// Raises an error that names the line of the script. Knows %s, %d, %c and %f.
template <class... Arguments>
[[noreturn]] void raise(lua_State* lua, const char* format, Arguments... arguments) {
  luaL_error(lua, format, arguments...);
  std::abort();
}

// Strings are followed by a zero, and valid while they are on the stack. A number is turned into
// one in its place.
inline std::string_view string_at(lua_State* lua, int index) {  // empty for other types
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}
inline std::string_view string_argument(lua_State* lua, int index) {
  size_t size = 0;
  const char* bytes = luaL_checklstring(lua, index, &size);
  return {bytes, size};
}
inline void push(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
}
// Pushes a field of a table, without metamethods, if it is of that type. REQUIRES: table > 0
bool push_field(lua_State* lua, int table, std::string_view name, int type);

// Casts that C leaves to the processor where the number is out of range: here as x86-64 does them.
inline int64_t to_integer(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
}
inline uint64_t to_unsigned(double number) {
  if (number >= 0x1p63) return number < 0x1p64 ? static_cast<uint64_t>(number) : 0;
  return static_cast<uint64_t>(to_integer(number));
}
// The bits of a NaN depend on the processor that made it: all that shows them takes this one.
inline double with_plain_nan(double number) {
  return number == number ? number : __builtin_nan("");
}

inline constexpr uint64_t transcendental_steps = 200;
inline constexpr size_t number_bytes_max = 31;
// As "%.*g" does. REQUIRES: digits <= 17
size_t print_number(double number, int digits, char* out);

// An unsigned integer from its bytes; of more than 8 the lowest count.
enum class ByteOrder : uint8_t { little, big };
uint64_t read_unsigned(std::string_view bytes, ByteOrder order);
// The lowest bytes as a number in two's complement.
inline int64_t with_sign(uint64_t bits, size_t bytes) {
  const size_t unused = bytes == 0 || bytes >= 8 ? 0 : 64 - 8 * bytes;
  return static_cast<int64_t>(bits << unused) >> unused;
}

// Bytes that become a string. It takes a place on the stack, which must stay while it is used;
// unlike with luaL_Buffer, the stack above is free.
class Buffer {
 public:
  explicit Buffer(lua_State* lua) : lua_(lua), place_(lua_gettop(lua) + 1) { lua_pushnil(lua); }
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;

  char* extend(size_t bytes) {
    if (bytes > capacity_ - size_) grow(bytes);
    size_ += bytes;
    return bytes_ + size_ - bytes;
  }
  void add(char byte) { *extend(1) = byte; }
  void add(std::string_view bytes) { bytes.copy(extend(bytes.size()), bytes.size()); }
  void add_unsigned(uint64_t number, size_t bytes, ByteOrder order);
  void clear() { size_ = 0; }
  size_t size() const { return size_; }
  // Pushes the string. Returns 1, the number of results.
  int push_result() {
    lua_pushlstring(lua_, bytes_, size_);
    return 1;
  }

 private:
  void grow(size_t more_bytes);

  lua_State* lua_;
  int place_;
  char first_[512];
  char* bytes_ = first_;
  size_t size_ = 0;
  size_t capacity_ = sizeof first_;
};

}  // namespace coterie::script
