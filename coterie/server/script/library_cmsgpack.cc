// `cmsgpack`: MessagePack (https://github.com/msgpack/msgpack/blob/master/spec.md) as far as Redis
// has it, which is without the types bin and ext.
#include <algorithm>
#include <bit>
#include <cmath>

#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

// First bytes. Those of wider forms follow that of the narrowest, each of twice the width.
enum Tag : uint8_t {
  fixmap = 0x80,
  fixarray = 0x90,
  fixstr = 0xa0,
  nil = 0xc0,
  boolean_false = 0xc2,
  boolean_true = 0xc3,
  float32 = 0xca,
  float64 = 0xcb,
  uint8 = 0xcc,
  int8 = 0xd0,
  str8 = 0xd9,
  array16 = 0xdc,
  map16 = 0xde,
  negative_fixint = 0xe0,
};

constexpr int packed_depth_max = 16;  // tables below become nil, as in Redis

void add_tagged(Buffer& out, uint64_t tag, uint64_t number = 0, size_t bytes = 0) {
  out.add(static_cast<char>(tag));
  out.add_unsigned(number, bytes, ByteOrder::big);
}

// In the first form from `tag`, of `bytes`, on that has so many bits.
void add_narrowest(Buffer& out, uint64_t tag, size_t bytes, uint64_t number, uint64_t bits) {
  for (; bytes * 8 < bits; bytes *= 2) ++tag;
  add_tagged(out, tag, number, bytes);
}

void pack_number(Buffer& out, double number) {
  const int64_t whole = to_integer(number);
  const auto bits = static_cast<uint64_t>(whole);
  if (static_cast<double>(whole) == number) {
    if (whole >= -32 && whole < 128) return add_tagged(out, bits);
    if (whole > 0) return add_narrowest(out, uint8, 1, bits, std::bit_width(bits));
    return add_narrowest(out, int8, 1, bits, std::bit_width(~bits) + 1);
  }
  const auto narrow = static_cast<float>(number);
  if (narrow == number) return add_tagged(out, float32, std::bit_cast<uint32_t>(narrow), 4);
  add_tagged(out, float64, std::bit_cast<uint64_t>(with_plain_nan(number)), 8);
}

void pack_top(lua_State* lua, Buffer& out, int depth);

// An array if its keys are 1 to n.
void pack_table(lua_State* lua, Buffer& out, int depth) {
  luaL_checkstack(lua, 4, "no room to pack a table");
  uint64_t count = 0;
  double highest = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++count) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    highest = std::max(highest, key >= 1 && key == std::floor(key) ? key : HUGE_VAL);
  }
  const bool is_array = highest == static_cast<double>(count);
  count < 16 ? add_tagged(out, (is_array ? fixarray : fixmap) + count)
             : add_narrowest(out, is_array ? array16 : map16, 2, count, std::bit_width(count));
  if (is_array) {
    for (uint64_t i = 1; i <= count; ++i) {
      lua_rawgeti(lua, -1, static_cast<int>(i));
      pack_top(lua, out, depth);
    }
    return;
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    pack_top(lua, out, depth);
    pack_top(lua, out, depth);
  }
}

// Takes the value off the stack.
void pack_top(lua_State* lua, Buffer& out, int depth) {
  spend(6);
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    const std::string_view text = string_at(lua, -1);
    text.size() < 32 ? add_tagged(out, fixstr + text.size())
                     : add_narrowest(out, str8, 1, text.size(), std::bit_width(text.size()));
    out.add(text);
  } else if (type == LUA_TNUMBER) {
    pack_number(out, lua_tonumber(lua, -1));
  } else if (type == LUA_TBOOLEAN) {
    add_tagged(out, lua_toboolean(lua, -1) != 0 ? boolean_true : boolean_false);
  } else if (type == LUA_TTABLE && depth < packed_depth_max) {
    pack_table(lua, out, depth + 1);
  } else {
    add_tagged(out, nil);
  }
  lua_pop(lua, 1);
}

int cmsgpack_pack(lua_State* lua) {
  const int arguments = lua_gettop(lua);
  if (arguments == 0) luaL_argerror(lua, 0, "MessagePack pack needs input.");
  Buffer out(lua);
  for (int i = 1; i <= arguments; ++i) {
    lua_pushvalue(lua, i);
    pack_top(lua, out, 0);
  }
  return out.push_result();
}

// Nothing is allocated for a count alone.
class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}

  size_t bytes_left() const { return rest_.size(); }

  void push_value(int depth) {
    spend(6);
    if (depth > Limits::nesting_max) raise(lua_, "Input is nested too deeply.");
    luaL_checkstack(lua_, 2,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    const uint64_t tag = number(1);
    const auto among = [&](Tag first, uint64_t count) { return tag - first < count; };
    if (tag < fixmap || tag >= negative_fixint) return push_signed(tag, 1);
    if (among(fixmap, 16)) return push_map(tag - fixmap, depth);
    if (among(fixarray, 16)) return push_array(tag - fixarray, depth);
    if (among(fixstr, 32)) return push(lua_, take(tag - fixstr));
    if (among(map16, 2)) return push_map(number(2u << (tag - map16)), depth);
    if (among(array16, 2)) return push_array(number(2u << (tag - array16)), depth);
    if (among(str8, 3)) return push(lua_, take(number(1u << (tag - str8))));
    if (among(int8, 4)) return push_signed(number(1u << (tag - int8)), 1u << (tag - int8));
    // From 2^63 on these are negative, as in Redis.
    if (among(uint8, 4)) return push_signed(number(1u << (tag - uint8)), 8);
    if (among(boolean_false, 2)) return lua_pushboolean(lua_, tag == boolean_true ? 1 : 0);
    if (tag == nil) return lua_pushnil(lua_);
    if (tag == float64) return lua_pushnumber(lua_, std::bit_cast<double>(number(8)));
    if (tag != float32) raise(lua_, "Bad data format in input.");
    lua_pushnumber(lua_, std::bit_cast<float>(static_cast<uint32_t>(number(4))));
  }

 private:
  std::string_view take(uint64_t bytes) {
    if (bytes > rest_.size()) raise(lua_, "Missing bytes in input.");
    rest_.remove_prefix(bytes);
    return {rest_.data() - bytes, bytes};
  }
  uint64_t number(unsigned bytes) { return read_unsigned(take(bytes), ByteOrder::big); }

  void push_signed(uint64_t bits, unsigned bytes) {
    lua_pushnumber(lua_, static_cast<double>(with_sign(bits, bytes)));
  }
  void push_array(uint64_t count, int depth) {
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= count; ++i) {
      push_value(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }
  void push_map(uint64_t count, int depth) {
    lua_newtable(lua_);
    for (; count > 0; --count) {
      push_value(depth + 1);
      push_value(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view rest_;
};

// Up to `limit` values, and before them where the next begins, -1 at the end. If both numbers are
// 0: all values, and nothing before them.
int unpack_from(lua_State* lua, int limit, int offset) {
  const std::string_view bytes = string_argument(lua, 1);
  const auto size = static_cast<int>(bytes.size());
  if (offset < 0 || limit < 0)
    raise(lua, "Invalid request to unpack with offset of %d and limit of %d.", offset, limit);
  if (offset > size) raise(lua, "Start offset %d greater than input length %d.", offset, size);
  const bool all = limit == 0 && offset == 0;
  Unpacker unpacker(lua, bytes.substr(static_cast<size_t>(offset)));
  int count = 0;
  for (; unpacker.bytes_left() > 0 && (all || count < limit); ++count) unpacker.push_value(0);
  if (all) return count;
  const auto left = static_cast<int>(unpacker.bytes_left());
  lua_pushnumber(lua, left == 0 ? -1 : size - left);
  lua_insert(lua, -count - 1);
  return count + 1;
}

int cmsgpack_unpack(lua_State* lua) { return unpack_from(lua, 0, 0); }
int unpack_one(lua_State* lua) { return unpack_from(lua, 1, luaL_optint(lua, 2, 0)); }
int unpack_limit(lua_State* lua) {
  const int limit = luaL_checkint(lua, 2);
  return unpack_from(lua, limit, luaL_optint(lua, 3, 0));
}

}  // namespace

void open_cmsgpack(lua_State* lua) {
  new_library(lua, "cmsgpack",
              {{"pack", cmsgpack_pack},
               {"unpack", cmsgpack_unpack},
               {"unpack_limit", unpack_limit},
               {"unpack_one", unpack_one}});
}

}  // namespace coterie::script
