// `struct`: values to and from the bytes of C structures (Ierusalimschy,
// https://www.inf.puc-rio.br/~roberto/struct/). Sizes and byte order that it calls native are those
// of x86-64 on every machine.
#include <algorithm>
#include <bit>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

struct Field {
  char letter = 0;
  size_t bytes = 0;    // 0 for `s` and `c0`, whose values tell
  size_t padding = 0;  // before it
  ByteOrder order = ByteOrder::little;
};

// Reads the first argument.
class Format {
 public:
  explicit Format(lua_State* lua) : lua_(lua), at_(luaL_checkstring(lua, 1)) {}

  // The next field, if `offset` bytes are before it. None: the end.
  std::optional<Field> next(size_t offset) {
    while (*at_ != '\0') {
      spend(6);
      const char letter = *at_++;
      if (letter == '<' || letter == '>') {
        order_ = letter == '<' ? ByteOrder::little : ByteOrder::big;
      } else if (letter == '!') {
        alignment_ = take_number(8);
        if (!std::has_single_bit(alignment_))
          raise(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
      } else if (letter != ' ') {
        const size_t bytes = take_size(letter);
        const size_t unit = letter == 'c' ? 1 : std::clamp<size_t>(bytes, 1, alignment_);
        return Field{letter, bytes, (unit - (offset & (unit - 1))) & (unit - 1), order_};
      }
    }
    return std::nullopt;
  }

 private:
  size_t take_number(size_t otherwise) {
    if (!is_digit(*at_)) return otherwise;
    size_t number = 0;
    for (; is_digit(*at_); ++at_) {
      spend(1);
      number = number * 10 + static_cast<size_t>(*at_ - '0');
      if (number > INT32_MAX) raise(lua_, "integral size overflow");  // CVE-2015-8080
    }
    return number;
  }

  size_t take_size(char letter) {
    constexpr std::string_view fixed = "sxbBhHflLTd", sizes = "01112248888";
    if (const size_t i = fixed.find(letter); i != fixed.npos)
      return static_cast<size_t>(sizes[i] - '0');
    if (letter == 'c') return take_number(1);
    if (to_lower(letter) != 'i')
      luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", letter));
    const size_t bytes = take_number(4);
    if (bytes > 32)
      raise(lua_, "integral size %d is larger than limit of 32", static_cast<int>(bytes));
    return bytes;
  }

  lua_State* lua_;
  const char* at_;
  ByteOrder order_ = ByteOrder::little;
  size_t alignment_ = 1;
};

bool is_text(const Field& field) { return field.letter == 'c' || field.letter == 's'; }

uint64_t bits_of(const Field& field, double number) {
  if (field.letter == 'f') return std::bit_cast<uint32_t>(static_cast<float>(number));
  return field.letter == 'd' ? std::bit_cast<uint64_t>(number) : to_unsigned(number);
}

double number_of(const Field& field, uint64_t bits) {
  if (field.letter == 'f') return std::bit_cast<float>(static_cast<uint32_t>(bits));
  if (field.letter == 'd') return std::bit_cast<double>(bits);
  if (is_upper(field.letter)) return static_cast<double>(bits);
  return static_cast<double>(with_sign(bits, field.bytes));
}

int struct_pack(lua_State* lua) {
  Format format(lua);
  lua_pushnil(lua);  // what a missing argument is, rather than the buffer
  Buffer out(lua);
  int index = 1;
  while (const auto field = format.next(out.size())) {
    out.add_unsigned(0, field->padding, field->order);
    if (is_text(*field)) {
      const std::string_view text = string_argument(lua, ++index);
      if (text.size() < field->bytes) luaL_argerror(lua, index + 1, "string too short");
      out.add(field->bytes == 0 ? text : text.substr(0, field->bytes));
      if (field->letter == 's') out.add('\0');
    } else {
      const double number = field->letter == 'x' ? 0 : luaL_checknumber(lua, ++index);
      out.add_unsigned(bits_of(*field, with_plain_nan(number)), field->bytes, field->order);
    }
  }
  return out.push_result();
}

int struct_unpack(lua_State* lua) {
  Format format(lua);
  const std::string_view data = string_argument(lua, 2);
  auto at = static_cast<size_t>(luaL_optinteger(lua, 3, 1));
  if (at-- == 0) luaL_argerror(lua, 3, "offset must be 1 or greater");
  const auto take = [&](size_t bytes) {
    if (at > data.size() || bytes > data.size() - at)  // no sum that wraps (CVE-2018-11219)
      luaL_argerror(lua, 2, "data string too short");
    at += bytes;
    return data.substr(at - bytes, bytes);
  };
  if (lua_objlen(lua, 1) > 0) take(0);  // the offset is checked even if no field follows
  const int arguments = lua_gettop(lua);
  while (const auto field = format.next(at)) {
    take(field->padding);
    const std::string_view bytes = take(field->bytes);
    luaL_checkstack(lua, 2, "too many results");
    if (field->letter == 's') {
      const size_t end = std::min(data.find('\0', at), data.size());
      push(lua, take(end - at));
      if (at++ == data.size()) raise(lua, "unfinished string in data");
    } else if (field->letter == 'c' && field->bytes == 0) {
      if (lua_gettop(lua) == arguments || lua_isnumber(lua, -1) == 0)
        raise(lua, "format 'c0' needs a previous size");
      push(lua, take(to_unsigned(lua_tonumber(lua, -1))));
      lua_replace(lua, -2);
    } else if (field->letter == 'c') {
      push(lua, bytes);
    } else if (field->letter != 'x') {
      lua_pushnumber(lua, number_of(*field, read_unsigned(bytes, field->order)));
    }
  }
  lua_pushnumber(lua, static_cast<double>(static_cast<int64_t>(at + 1)));
  return lua_gettop(lua) - arguments;
}

int size(lua_State* lua) {
  Format format(lua);
  size_t bytes = 0;
  while (const auto field = format.next(bytes)) {
    if (is_text(*field) && field->bytes == 0) {
      const char* option = field->letter == 's' ? "s" : "c0";
      luaL_argerror(lua, 1, lua_pushfstring(lua, "option '%s' has no fixed size", option));
    }
    bytes += field->padding + field->bytes;
  }
  lua_pushnumber(lua, static_cast<double>(bytes));
  return 1;
}

}  // namespace

void open_struct(lua_State* lua) {
  new_library(lua, "struct", {{"pack", struct_pack}, {"size", size}, {"unpack", struct_unpack}});
}

}  // namespace coterie::script
