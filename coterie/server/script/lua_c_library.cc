// What Lua calls instead of the C library, wherever the result could depend on the version of that
// library, on the locale or on the processor. The linker sends the calls here (CMakeLists.txt).
// Builds of Lua know some functions under different names, so all of those names are served.
#include <array>
#include <clocale>
#include <cstdarg>
#include <cstring>

#include <ctype.h>  // NOLINT(modernize-deprecated-headers): for glibc's bits of character classes

#include "coterie/base/assert.h"
#include "coterie/base/portable_math.h"
#include "coterie/server/script/c_library.h"
#include "coterie/server/script/characters.h"
#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

// The macros of <ctype.h> look up characters, signed or unsigned, in tables of this form.
template <class Entry, class Make>
constexpr std::array<Entry, 384> character_table(Make make) {
  std::array<Entry, 384> table = {};
  for (size_t i = 0; i < table.size(); ++i)
    table[i] = static_cast<Entry>(make(static_cast<int>(i) - 128));
  return table;
}

constexpr int classes_of(int code) {
  if (code < 0 || code > 127) return 0;
  const auto c = static_cast<char>(code);
  const auto when = [](bool is, int bits) { return is ? bits : 0; };
  const bool alphanumeric = is_letter(c) || is_digit(c), visible = c > ' ' && c < 127;
  return when(is_upper(c), _ISupper) | when(is_lower(c), _ISlower) | when(is_letter(c), _ISalpha) |
         when(is_digit(c), _ISdigit) | when(alphanumeric, _ISalnum) | when(is_space(c), _ISspace) |
         when(is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'f'), _ISxdigit) |
         when(visible, _ISgraph) | when(visible || c == ' ', _ISprint) |
         when(c == ' ' || c == '\t', _ISblank) | when(c < ' ' || c == 127, _IScntrl) |
         when(visible && !alphanumeric, _ISpunct);
}

template <char (*change)(char)>
constexpr int with_case(int code) {
  return code < 0 || code > 127 ? code : change(static_cast<char>(code));
}

constexpr auto classes = character_table<unsigned short>(classes_of);
constexpr auto lower_cases = character_table<int32_t>(with_case<to_lower>);
constexpr auto upper_cases = character_table<int32_t>(with_case<to_upper>);

// Of Lua's calls of sprintf, scripts reach only that which turns a number into a string.
int print_lua_number(char* out, const char* format, double number) {
  COTERIE_ASSERT(std::strcmp(format, LUA_NUMBER_FMT) == 0);
  const size_t size = print_number(number, 14, out);
  out[size] = '\0';
  return static_cast<int>(size);
}

}  // namespace

// The names are those of the C library and of the linker.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" {

const unsigned short* const* __wrap___ctype_b_loc() {
  static constexpr const unsigned short* table = &classes[128];
  return &table;
}

const int32_t* const* __wrap___ctype_tolower_loc() {
  static constexpr const int32_t* table = &lower_cases[128];
  return &table;
}

const int32_t* const* __wrap___ctype_toupper_loc() {
  static constexpr const int32_t* table = &upper_cases[128];
  return &table;
}

// Without one, Lua takes '.' for the decimal point.
std::lconv* __wrap_localeconv() { return nullptr; }

int __wrap_strcoll(const char* left, const char* right) {
  spend(4 + std::strlen(left) / 32);
  return std::strcmp(left, right);
}

double __wrap_strtod(const char* text, char** end) { return scan_double(text, end); }

unsigned long __wrap_strtoul(const char* text, char** end, int base) {
  spend(std::strlen(text));
  return scan_unsigned(text, end, base);
}

unsigned long __wrap___isoc23_strtoul(const char* text, char** end, int base) {
  return __wrap_strtoul(text, end, base);
}

int __wrap_sprintf(char* out, const char* format, ...) {
  va_list arguments;
  va_start(arguments, format);
  const double number = va_arg(arguments, double);
  va_end(arguments);
  return print_lua_number(out, format, number);
}

int __wrap___sprintf_chk(char* out, int, size_t, const char* format, ...) {
  va_list arguments;
  va_start(arguments, format);
  const double number = va_arg(arguments, double);
  va_end(arguments);
  return print_lua_number(out, format, number);
}

double __wrap_pow(double base, double exponent) {
  spend(transcendental_steps);
  return portable::pow(base, exponent);
}
}
// NOLINTEND(readability-identifier-naming)

}  // namespace coterie::script
