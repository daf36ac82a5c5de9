// `cjson`: JSON (RFC 8259) with the settings and messages of Lua CJSON 2.1.0
// (https://kyne.au/~mark/software/lua-cjson-manual.html). That library itself takes memory and time
// that no budget sees: a table that holds another one twice, 40 deep, is a terabyte of text.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>
#include <new>

#include "coterie/base/features.h"
#include "coterie/base/text/utf8.h"
#include "coterie/server/script/c_library.h"
#include "coterie/server/script/characters.h"
#include "coterie/server/script/library.h"
#include "coterie/server/script/replies.h"

namespace coterie::script {

namespace {

enum Choice : int { off, on, as_null };

// The upvalue of all functions of one table `cjson`.
struct Settings {
  int sparse_as_object = off;
  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_depth = Limits::nesting_max;
  int decode_depth = Limits::nesting_max;
  int digits = 14;
  int16_t keep_buffer = on;  // without effect
  int16_t mark_arrays = off;
  int encode_invalid_numbers = off;
  int decode_invalid_numbers = on;

  bool operator==(const Settings&) const = default;
};
static_assert(sizeof(Settings) == 36, "scripts can see how much memory is in use");

// A table whose metatable has this field is always encoded as an array.
constexpr const char* array_mark = "__is_cjson_array";

Settings& settings_of(lua_State* lua) {
  return *static_cast<Settings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// Characters that have a short escape, and the letters of those.
constexpr std::string_view escaped_characters = "\"\\/\b\f\n\r\t", escape_letters = "\"\\/bfnrt";

bool may_nest(lua_State* lua, int depth, int setting) {
  return depth <= std::min(setting, Limits::nesting_max) && lua_checkstack(lua, 4) != 0;
}

class Encoder {
 public:
  Encoder(lua_State* lua, Buffer& out) : lua_(lua), settings_(settings_of(lua)), out_(out) {}

  // Takes the value at the top off the stack.
  void value(int depth) {
    spend(6);
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        string(string_at(lua_, -1));
        break;
      case LUA_TNUMBER:
        number(-1);
        break;
      case LUA_TBOOLEAN:
        out_.add(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
        break;
      case LUA_TTABLE:
        table(depth + 1);
        break;
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA:
        out_.add("null");
        break;
      default:
        refuse(-1, "type not supported");
    }
    lua_pop(lua_, 1);
  }

 private:
  [[noreturn]] void refuse(int index, const char* reason) const {
    raise(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index), reason);
  }

  void string(std::string_view text) {
    spend(text.size() / 2);
    out_.add('"');
    for (const char c : text) {
      const auto byte = static_cast<uint8_t>(c);
      if (byte >= 32 && byte != 127 && c != '"' && c != '\\' && c != '/') {
        out_.add(c);
        continue;
      }
      spend(2);
      out_.add('\\');
      if (const size_t known = escaped_characters.find(c); known != text.npos) {
        out_.add(escape_letters[known]);
      } else {
        out_.add("u00");
        for (const int digit : {byte / 16, byte % 16}) out_.add("0123456789abcdef"[digit]);
      }
    }
    out_.add('"');
  }

  void number(int index) {
    const double given = lua_tonumber(lua_, index);
    if (!std::isfinite(given)) {
      if (settings_.encode_invalid_numbers == off) refuse(index, "must not be NaN or Inf");
      if (settings_.encode_invalid_numbers == as_null) return out_.add("null");
    }
    char text[number_bytes_max];
    out_.add({text, print_number(given, settings_.digits, text)});
  }

  // Of the table at the top; 0: it is an object.
  int64_t array_length() const {
    int64_t highest = 0, count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1), ++count) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || key > INT32_MAX || key != std::floor(key)) {
        lua_pop(lua_, 2);
        return 0;
      }
      highest = std::max(highest, to_integer(key));
    }
    const bool sparse = settings_.sparse_ratio > 0 && highest > settings_.sparse_safe &&
                        highest > count * settings_.sparse_ratio;
    if (sparse && settings_.sparse_as_object == off) refuse(-1, "excessively sparse array");
    return sparse ? 0 : highest;
  }

  bool is_marked_as_array() const {
    if (predates(current->feature_level, Old::cjson_array_metatable) ||
        lua_getmetatable(lua_, -1) == 0)
      return false;
    lua_getfield(lua_, -1, array_mark);
    const bool marked = lua_toboolean(lua_, -1) != 0;
    lua_pop(lua_, 2);
    return marked;
  }

  void table(int depth) {
    if (!may_nest(lua_, depth, settings_.encode_depth))
      raise(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    const bool marked = is_marked_as_array();
    const int64_t length = marked ? static_cast<int64_t>(lua_objlen(lua_, -1)) : array_length();
    if (length == 0) return marked ? out_.add("[]") : object(depth);
    for (int64_t i = 1; i <= length; ++i) {
      out_.add(i == 1 ? '[' : ',');
      lua_rawgeti(lua_, -1, static_cast<int>(i));
      value(depth);
    }
    out_.add(']');
  }

  void object(int depth) {
    out_.add('{');
    lua_pushnil(lua_);
    for (bool first = true; lua_next(lua_, -2) != 0; first = false) {
      if (!first) out_.add(',');
      if (lua_type(lua_, -2) == LUA_TSTRING) {
        string(string_at(lua_, -2));
      } else if (lua_type(lua_, -2) == LUA_TNUMBER) {
        out_.add('"');
        number(-2);
        out_.add('"');
      } else {
        refuse(-2, "table key must be a number or string");
      }
      out_.add(':');
      value(depth);
    }
    out_.add('}');
  }

  lua_State* lua_;
  const Settings& settings_;
  Buffer& out_;
};

// By recursive descent. The text ends at its first zero.
class Decoder {
 public:
  Decoder(lua_State* lua, const char* text)
      : lua_(lua), settings_(settings_of(lua)), text_(text), at_(text), string_(lua) {}

  void push_all() {
    value(next(), 0);
    expect(next(), '\0', "the end");
  }

 private:
  // Of a string, number, boolean or null the value has been pushed.
  struct Token {
    char kind;         // the punctuation mark, `"`, '\0' at the end, or one of the two below
    const char* name;  // for messages; of a bad one what is wrong
    const char* start;
  };
  static constexpr char scalar = 's', bad = '?';

  void expect(const Token& token, char kind, const char* expected) const {
    if (token.kind == kind) return;
    raise(lua_, "Expected %s but found %s at character %d", expected, token.name,
          static_cast<int>(token.start - text_) + 1);
  }

  void value(const Token& token, int depth) {
    if (token.kind == '"') return;
    if (token.kind != '{' && token.kind != '[') return expect(token, scalar, "value");
    if (!may_nest(lua_, ++depth, settings_.decode_depth)) {
      raise(lua_, "Found too many nested data structures (%d) at character %d", depth,
            static_cast<int>(at_ - text_));
    }
    lua_newtable(lua_);
    const bool is_object = token.kind == '{';
    if (!is_object && settings_.mark_arrays == on) {
      lua_pushboolean(lua_, 1);
      wrap_in_table(lua_, array_mark);
      lua_setmetatable(lua_, -2);
    }
    const char closing = is_object ? '}' : ']';
    Token first = next();
    if (first.kind == closing) return;
    for (int index = 1;; ++index, first = next()) {
      if (is_object) {
        expect(first, '"', "object key string");
        expect(next(), ':', "colon");
        value(next(), depth);
        lua_rawset(lua_, -3);
      } else {
        value(first, depth);
        lua_rawseti(lua_, -2, index);
      }
      const Token after = next();
      if (after.kind == closing) return;
      expect(after, ',', is_object ? "comma or object end" : "comma or array end");
    }
  }

  Token next() {
    static constexpr std::pair<char, const char*> marks[] = {
        {',', "T_COMMA"},     {':', "T_COLON"},   {'{', "T_OBJ_BEGIN"}, {'}', "T_OBJ_END"},
        {'[', "T_ARR_BEGIN"}, {']', "T_ARR_END"}, {'\0', "T_END"}};
    spend(4);
    while (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r') ++at_;
    const char* const start = at_;
    if (*at_ == '"') return string();
    for (const auto& [mark, name] : marks) {
      if (*at_ == mark) return {mark, name, at_++};
    }
    if (take("true") || take("false")) {
      lua_pushboolean(lua_, *start == 't' ? 1 : 0);
      return {scalar, "T_BOOLEAN", start};
    }
    if (!take("null")) return number();
    lua_pushlightuserdata(lua_, nullptr);
    return {scalar, "T_NULL", start};
  }

  bool take(std::string_view word) {
    if (std::strncmp(at_, word.data(), word.size()) != 0) return false;
    at_ += word.size();
    return true;
  }

  Token number() {
    const char* const start = at_;
    const char* const digits = *at_ == '-' ? at_ + 1 : at_;
    const std::string_view three(digits, strnlen(digits, 3));
    const bool beyond_json =
        *at_ == '+' || is_word(three, "inf") || is_word(three, "nan") ||
        (*digits == '0' && (is_digit(digits[1]) || to_lower(digits[1]) == 'x'));
    const bool refused = beyond_json && settings_.decode_invalid_numbers == off;
    if (*at_ != '-' && !is_digit(*at_) && (!beyond_json || refused))
      return {bad, "invalid token", start};
    spend(20);
    char* end = nullptr;
    lua_pushnumber(lua_, scan_double(start, &end));
    if (refused || end == start) return {bad, "invalid number", start};
    at_ = end;
    return {scalar, "T_NUMBER", start};
  }

  Token string() {
    const char* const start = at_++;
    for (string_.clear();; spend(4)) {
      const size_t plain = std::strcspn(at_, "\"\\");
      string_.add({at_, plain});
      at_ += plain;
      if (take("\"")) break;
      const char* const escape = at_;
      if (*escape == '\0') return {bad, "unexpected end of string", escape};
      if (const size_t known = escape_letters.find(escape[1]); known != escape_letters.npos) {
        string_.add(escaped_characters[known]);
        at_ += 2;
      } else if (!take_unicode_escape()) {
        const bool unicode = escape[1] == 'u';
        return {bad, unicode ? "invalid unicode escape code" : "invalid escape code", escape};
      }
    }
    string_.push_result();
    return {'"', "T_STRING", start};
  }

  bool take_code_unit(uint32_t& unit) {
    if (!take("\\u")) return false;
    const char* const digits = at_;
    at_ = std::from_chars(digits, digits + strnlen(digits, 4), unit, 16).ptr;
    return at_ - digits == 4;
  }

  bool take_unicode_escape() {
    constexpr uint32_t high = 0xd800, low = 0xdc00, half = 0x400;  // surrogates of UTF-16
    uint32_t code = 0, second = 0;
    if (!take_code_unit(code) || code - low < half) return false;
    if (code - high < half) {
      if (!take_code_unit(second) || second - low >= half) return false;
      code = 0x10000 + (code - high) * half + (second - low);
    }
    char bytes[4];
    string_.add({bytes, write_utf8(code, bytes)});
    return true;
  }

  // Apart, so that its string is gone before Lua is called.
  static size_t write_utf8(uint32_t code, char* out) {
    std::string text;
    append_utf8(text, code);
    return text.copy(out, text.size());
  }

  lua_State* lua_;
  const Settings& settings_;
  const char* text_;
  const char* at_;
  Buffer string_;
};

void note_cjson_use(lua_State* lua) {
  if (current->unused_cjson == &settings_of(lua)) current->unused_cjson = nullptr;
}

int encode(lua_State* lua) {
  note_cjson_use(lua);
  if (lua_gettop(lua) != 1) luaL_argerror(lua, 1, "expected 1 argument");
  Buffer out(lua);
  lua_pushvalue(lua, 1);
  Encoder(lua, out).value(0);
  return out.push_result();
}

int decode(lua_State* lua) {
  note_cjson_use(lua);
  if (lua_gettop(lua) != 1) luaL_argerror(lua, 1, "expected 1 argument");
  const std::string_view text = string_argument(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0'))
    raise(lua, "JSON parser does not support UTF-16 or UTF-32");
  spend(text.size() / 4);
  Decoder(lua, text.data()).push_all();
  return 1;
}

// --- Functions for settings change those that they are given, and return all.

Settings& begin_setting(lua_State* lua, int arguments) {
  if (lua_gettop(lua) > arguments) luaL_argerror(lua, arguments + 1, "found too many arguments");
  Settings& settings = settings_of(lua);
  if (lua_gettop(lua) > 0 && current->heap->is_permanent(&settings))
    current->unused_cjson = &settings;
  lua_settop(lua, arguments);
  return settings;
}

void set_number(lua_State* lua, int index, int& setting, int least, int most) {
  const int given = luaL_optint(lua, index, setting);
  if (given < least || given > most)
    luaL_argerror(lua, 1, lua_pushfstring(lua, "expected integer between %d and %d", least, most));
  setting = given;
  lua_pushnumber(lua, setting);
}

template <class Setting>
void set_choice(lua_State* lua, Setting& setting, Choice last) {
  const char* const names[] = {"off", "on", last == as_null ? "null" : nullptr, nullptr};
  setting =
      static_cast<Setting>(lua_isboolean(lua, 1) ? lua_toboolean(lua, 1)
                                                 : luaL_checkoption(lua, 1, names[setting], names));
  setting == as_null ? push(lua, "null") : lua_pushboolean(lua, setting);
}

template <int Settings::*setting, int most = INT32_MAX>
int number_setting(lua_State* lua) {
  set_number(lua, 1, begin_setting(lua, 1).*setting, 1, most);
  return 1;
}

template <auto setting, Choice last = on>
int choice_setting(lua_State* lua) {
  set_choice(lua, begin_setting(lua, 1).*setting, last);
  return 1;
}

int sparse_settings(lua_State* lua) {
  Settings& settings = begin_setting(lua, 3);
  set_choice(lua, settings.sparse_as_object, on);
  set_number(lua, 2, settings.sparse_ratio, 0, INT32_MAX);
  set_number(lua, 3, settings.sparse_safe, 0, INT32_MAX);
  return 3;
}

// Into the table at the top.
void add_functions_of_level_5(lua_State* lua) {
  lua_getfield(lua, -1, "decode");
  lua_getupvalue(lua, -1, 1);
  lua_pushcclosure(lua, choice_setting<&Settings::mark_arrays>, 1);
  lua_setfield(lua, -3, "decode_array_with_array_mt");
  lua_pop(lua, 1);
}

int new_cjson(lua_State* lua) {
  static constexpr luaL_Reg functions[] = {
      {"decode", decode},
      {"decode_invalid_numbers", choice_setting<&Settings::decode_invalid_numbers>},
      {"decode_max_depth", number_setting<&Settings::decode_depth>},
      {"encode", encode},
      {"encode_invalid_numbers", choice_setting<&Settings::encode_invalid_numbers, as_null>},
      {"encode_keep_buffer", choice_setting<&Settings::keep_buffer>},
      {"encode_max_depth", number_setting<&Settings::encode_depth>},
      {"encode_number_precision", number_setting<&Settings::digits, 14>},
      {"encode_sparse_array", sparse_settings},
      {"new", new_cjson},
      {nullptr, nullptr}};
  lua_createtable(lua, 0, 16);
  new (lua_newuserdata(lua, sizeof(Settings))) Settings;
  luaL_openlib(lua, nullptr, functions, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  push(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  push(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
  if (!predates(current->feature_level, Old::cjson_array_metatable)) add_functions_of_level_5(lua);
  return 1;
}

bool names_a_conversion(std::string_view source) {
  for (const std::string_view name : {"encode", "decode"}) {
    for (size_t at = 0; (at = source.find(name, at)) != source.npos; at += name.size()) {
      if (!source.substr(at + name.size()).starts_with('_')) return true;
    }
  }
  return false;
}

}  // namespace

// Many scripts begin with their settings, and sometimes return before they need them.
bool leaves_cjson_settings(const Run& run) {
  if (run.unused_cjson == nullptr) return false;
  Settings left = *static_cast<const Settings*>(run.unused_cjson);
  left.keep_buffer = on;
  return left != Settings() &&
         (run.invocation->function || !names_a_conversion(run.invocation->source));
}

void open_cjson(lua_State* lua) {
  new_cjson(lua);
  lua_setglobal(lua, "cjson");
}

void raise_cjson_to_level_5(lua_State* lua) {
  lua_getglobal(lua, "cjson");
  add_functions_of_level_5(lua);
  lua_pop(lua, 1);
}

}  // namespace coterie::script
