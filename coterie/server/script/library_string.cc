// `string` (Lua 5.1 Reference Manual, section 5.4) without its patterns. Replaced are the functions
// that loop without counting, ask the locale, or leave a cast to the processor.
#include <algorithm>
#include <cstring>

#include "coterie/server/script/c_library.h"
#include "coterie/server/script/characters.h"
#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

template <char (*change)(char)>
int change_case(lua_State* lua) {
  const std::string_view text = string_argument(lua, 1);
  spend(text.size() / 4);
  Buffer out(lua);
  std::transform(text.begin(), text.end(), out.extend(text.size()), change);
  return out.push_result();
}

int reverse(lua_State* lua) {
  const std::string_view text = string_argument(lua, 1);
  spend(text.size() / 4);
  Buffer out(lua);
  std::reverse_copy(text.begin(), text.end(), out.extend(text.size()));
  return out.push_result();
}

int rep(lua_State* lua) {
  const std::string_view text = string_argument(lua, 1);
  const auto times = std::clamp<int64_t>(luaL_checkinteger(lua, 2), 0, INT32_MAX);
  const size_t bytes = text.size() * static_cast<size_t>(times);
  Buffer out(lua);
  char* const start = out.extend(bytes);
  for (size_t filled = text.copy(start, bytes); filled < bytes; filled *= 2)
    std::memcpy(start + filled, start, std::min(filled, bytes - filled));
  return out.push_result();
}

void add_quoted(Buffer& out, std::string_view text) {
  spend(text.size());
  out.add('"');
  for (const char c : text) {
    if (c == '\r' || c == '\0') {
      out.add(c == '\r' ? "\\r" : "\\000");
      continue;
    }
    if (c == '"' || c == '\\' || c == '\n') out.add('\\');
    out.add(c);
  }
  out.add('"');
}

// What stands between % and the letter of a conversion: flags, width and precision.
std::string_view modifiers_at(lua_State* lua, const char* start) {
  const char* at = start + std::strspn(start, "-+ #0");
  if (at - start > 5) raise(lua, "invalid format (repeated flags)");
  const auto skip_number = [&] {
    for (int digits = 0; is_digit(*at); ++at) {
      if (++digits > 2) raise(lua, "invalid format (width or precision too long)");
    }
  };
  skip_number();
  if (*at == '.') {
    ++at;
    skip_number();
  }
  return {start, at};
}

void add_conversion(lua_State* lua, Buffer& out, int index, std::string_view modifiers,
                    char letter) {
  const auto is_one_of = [&](std::string_view all) { return all.find(letter) != all.npos; };
  const Conversion conversion(modifiers, letter);
  char printed[conversion_bytes_max];
  size_t size = 0;
  if (is_one_of("di")) {
    size = conversion.print_integer(static_cast<uint64_t>(to_integer(luaL_checknumber(lua, index))),
                                    printed);
  } else if (is_one_of("ouxX")) {
    size = conversion.print_integer(to_unsigned(luaL_checknumber(lua, index)), printed);
  } else if (is_one_of("eEfgG")) {
    size = conversion.print_real(with_plain_nan(luaL_checknumber(lua, index)), printed);
  } else if (letter == 'c') {
    const auto character = static_cast<char>(luaL_checkint(lua, index));
    size = conversion.print_text({&character, 1}, printed);
  } else if (letter == 'q') {
    return add_quoted(out, string_argument(lua, index));
  } else if (letter == 's') {
    const std::string_view text = string_argument(lua, index);
    if (text.size() >= 100 && modifiers.find('.') == modifiers.npos) return out.add(text);
    size = conversion.print_text(text, printed);
  } else {
    raise(lua, "invalid option '%%%c' to 'format'", letter);
  }
  spend(is_one_of("eEfgG") ? 100 + 4 * size : 20 + size / 4);
  out.add({printed, strnlen(printed, size)});  // as in Lua, a zero from %c ends it
}

int format(lua_State* lua) {
  const std::string_view form = string_argument(lua, 1);
  const int arguments = lua_gettop(lua);
  spend(form.size());
  Buffer out(lua);
  int index = 1;
  for (const char* at = form.data(); at < form.data() + form.size(); ++at) {
    if (*at != '%' || *++at == '%') {
      out.add(*at);
      continue;
    }
    if (++index > arguments) luaL_argerror(lua, index, "no value");
    const std::string_view modifiers = modifiers_at(lua, at);
    at += modifiers.size();
    add_conversion(lua, out, index, modifiers, *at);
  }
  return out.push_result();
}

}  // namespace

void open_string(lua_State* lua) {
  luaopen_string(lua);
  set_functions(lua, {{"format", format},
                      {"lower", change_case<to_lower>},
                      {"rep", rep},
                      {"reverse", reverse},
                      {"upper", change_case<to_upper>}});
}

}  // namespace coterie::script
