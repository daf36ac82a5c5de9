// See c_library.h. Decimal digits come from to_chars and from_chars, which round correctly and know
// no locale.
#include "coterie/server/script/c_library.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>

#include "coterie/server/script/characters.h"

namespace coterie::script {

namespace {

constexpr double infinity = std::numeric_limits<double>::infinity();

// 36: it is a digit in no base.
int digit_value(char c) {
  return is_digit(c) ? c - '0' : is_letter(c) ? to_lower(c) - 'a' + 10 : 36;
}

// The functions that take something move `at` behind it.
bool take_word(const char*& at, std::string_view lower) {
  for (size_t i = 0; i < lower.size(); ++i) {
    if (to_lower(at[i]) != lower[i]) return false;
  }
  at += lower.size();
  return true;
}

bool take_minus(const char*& at) { return (*at == '+' || *at == '-') && *at++ == '-'; }

bool begins_with_digits(const char* at, int base) {
  return digit_value(at[*at == '.' ? 1 : 0]) < base;
}

// 0 if there is none. It is capped far beyond what the digits of any string could make up for.
int64_t take_exponent(const char*& at, char letter) {
  if (to_lower(*at) != letter) return 0;
  const char* digits = at + 1;
  const bool minus = take_minus(digits);
  if (!is_digit(*digits)) return 0;
  int64_t exponent = 0;
  for (at = digits; is_digit(*at); ++at)
    exponent = std::min(exponent * 10 + (*at - '0'), int64_t{1} << 40);
  return minus ? -exponent : exponent;
}

double take_decimal(const char*& at) {
  const char* const start = at;
  while (*at == '0') ++at;
  int64_t magnitude = 0;  // the place of the first digit that is not zero
  for (; is_digit(*at); ++at) ++magnitude;
  if (*at == '.') {
    for (++at; magnitude <= 0 && *at == '0'; ++at) --magnitude;
    while (is_digit(*at)) ++at;
  }
  magnitude += take_exponent(at, 'e');
  double number = 0;
  if (std::from_chars(start, at, number).ec == std::errc{}) return number;
  return magnitude > 0 ? infinity : 0;
}

// The double nearest to mantissa * 2^exponent; of two that are equally near, the even one.
double nearest_double(uint64_t mantissa, int64_t exponent) {
  if (mantissa == 0) return 0;
  const int64_t dropped =
      std::max<int64_t>(static_cast<int64_t>(std::bit_width(mantissa)) - 53, -1074 - exponent);
  if (dropped > 63) return 0;
  if (dropped > 0) {
    const uint64_t half = uint64_t{1} << (dropped - 1), rest = mantissa & (2 * half - 1);
    mantissa >>= dropped;
    exponent += dropped;
    if (rest > half || (rest == half && mantissa % 2 == 1)) ++mantissa;
  }
  return exponent > 1023 ? infinity
                         : std::ldexp(static_cast<double>(mantissa), static_cast<int>(exponent));
}

double take_hexadecimal(const char*& at) {
  uint64_t mantissa = 0;
  int64_t exponent = 0;
  for (bool fraction = false; digit_value(*at) < 16 || (*at == '.' && !fraction); ++at) {
    if (*at == '.') {
      fraction = true;
    } else if (mantissa >> 58 == 0) {
      mantissa = mantissa * 16 + static_cast<uint64_t>(digit_value(*at));
      exponent -= fraction ? 4 : 0;
    } else {  // further digits only break a tie
      mantissa |= *at == '0' ? 0 : 1;
      exponent += fraction ? 0 : 4;
    }
  }
  return nearest_double(mantissa, exponent + take_exponent(at, 'p'));
}

// The payload that may follow "nan" is passed over: no script can see the bits of a NaN.
void take_payload(const char*& at) {
  if (*at != '(') return;
  const char* end = at + 1;
  while (digit_value(*end) < 36 || *end == '_') ++end;
  if (*end == ')') at = end + 1;
}

void set_end(char** end, const char* at) {
  if (end != nullptr) *end = const_cast<char*>(at);
}

char* print_digits(double magnitude, std::chars_format format, int precision, char* out) {
  return std::to_chars(out, out + conversion_bytes_max - 1, magnitude, format, precision).ptr;
}

// Of a number that was printed in scientific form.
int exponent_in(const char* begin, const char* end) {
  const char* const sign = std::find(begin, end, 'e') + 1;
  int exponent = 0;
  std::from_chars(sign + 1, end, exponent);
  return *sign == '-' ? -exponent : exponent;
}

}  // namespace

uint64_t scan_unsigned(const char* text, char** end, int base) {
  const char* at = text;
  while (is_space(*at)) ++at;
  const bool minus = take_minus(at);
  if (const char* digits = at; base == 16 && take_word(digits, "0x") && digit_value(*digits) < 16)
    at = digits;
  const char* const first = at;
  uint64_t number = 0;
  bool overflow = false;
  for (; digit_value(*at) < base; ++at) {
    overflow = overflow || __builtin_mul_overflow(number, base, &number) ||
               __builtin_add_overflow(number, digit_value(*at), &number);
  }
  set_end(end, at == first ? text : at);
  if (overflow) return UINT64_MAX;
  return minus ? 0 - number : number;
}

double scan_double(const char* text, char** end) {
  const char* at = text;
  while (is_space(*at)) ++at;
  const bool minus = take_minus(at);
  double magnitude = 0;
  if (const char* digits = at; take_word(digits, "0x") && begins_with_digits(digits, 16)) {
    at = digits;
    magnitude = take_hexadecimal(at);
  } else if (begins_with_digits(at, 10)) {
    magnitude = take_decimal(at);
  } else if (take_word(at, "infinity") || take_word(at, "inf")) {
    magnitude = infinity;
  } else if (take_word(at, "nan")) {
    take_payload(at);
    magnitude = std::numeric_limits<double>::quiet_NaN();
  } else {
    set_end(end, text);
    return 0;
  }
  set_end(end, at);
  return minus ? -magnitude : magnitude;
}

Conversion::Conversion(std::string_view modifiers, char letter)
    : flags_(modifiers.substr(0, modifiers.find_first_not_of("-+ #0"))), letter_(letter) {
  for (const char c : modifiers.substr(flags_.size())) {
    if (c == '.') {
      precision_ = 0;
    } else if (precision_ < 0) {
      width_ = width_ * 10 + static_cast<size_t>(c - '0');
    } else {
      precision_ = precision_ * 10 + (c - '0');
    }
  }
}

std::string_view Conversion::sign(bool negative) const {
  if (negative) return "-";
  if (has_flag('+')) return "+";
  return has_flag(' ') ? " " : "";
}

size_t Conversion::pad(std::string_view prefix, std::string_view body, bool with_zeros,
                       char* out) const {
  const size_t size = std::max(width_, prefix.size() + body.size());
  const size_t missing = size - prefix.size() - body.size();
  const bool left = has_flag('-'), zeros = with_zeros && !left && has_flag('0');
  std::fill_n(out, size, zeros ? '0' : ' ');
  prefix.copy(out + (left || zeros ? 0 : missing), prefix.size());
  body.copy(out + prefix.size() + (left ? 0 : missing), body.size());
  return size;
}

size_t Conversion::print_integer(uint64_t bits, char* out) const {
  const bool has_sign = letter_ == 'd' || letter_ == 'i';
  const bool negative = has_sign && static_cast<int64_t>(bits) < 0;
  const int base = letter_ == 'o' ? 8 : to_lower(letter_) == 'x' ? 16 : 10;
  char text[128];
  char* const digits = text + 100;  // behind the room for leading zeros
  char* end = digits;
  if (bits != 0 || precision_ != 0)
    end = std::to_chars(digits, std::end(text), negative ? 0 - bits : bits, base).ptr;
  char* begin = digits;
  while (end - begin < precision_) *--begin = '0';
  if (base == 8 && has_flag('#') && (begin == end || *begin != '0')) *--begin = '0';
  if (letter_ == 'X') std::transform(begin, end, begin, to_upper);
  std::string_view prefix = has_sign ? sign(negative) : "";
  if (base == 16 && has_flag('#') && bits != 0) prefix = letter_ == 'X' ? "0X" : "0x";
  return pad(prefix, {begin, end}, precision_ < 0, out);
}

char* Conversion::print_general(double magnitude, char* out) const {
  using enum std::chars_format;
  const int digits = precision_ < 0 ? 6 : std::max(precision_, 1);
  if (!has_flag('#')) return print_digits(magnitude, general, digits, out);
  char* const end = print_digits(magnitude, scientific, digits - 1, out);
  const int exponent = exponent_in(out, end);
  if (exponent >= -4 && exponent < digits)
    return print_digits(magnitude, fixed, digits - 1 - exponent, out);
  if (exponent != digits) return end;
  // Where only rounding has led to the scientific form, glibc leaves out the zeros: "1.e+06".
  const bool rounded_up = exponent_in(out, print_digits(magnitude, scientific, 400, out)) < digits;
  return print_digits(magnitude, scientific, rounded_up ? 0 : digits - 1, out);
}

size_t Conversion::print_real(double number, char* out) const {
  char text[conversion_bytes_max];
  char* end = text;
  const double magnitude = std::fabs(number);
  const bool finite = std::isfinite(number);
  if (!finite) {
    end = std::copy_n(std::isnan(number) ? "nan" : "inf", 3, text);
  } else if (to_lower(letter_) == 'g') {
    end = print_general(magnitude, text);
  } else {
    const auto format = letter_ == 'f' ? std::chars_format::fixed : std::chars_format::scientific;
    end = print_digits(magnitude, format, precision_ < 0 ? 6 : precision_, text);
  }
  if (finite && has_flag('#') && std::find(text, end, '.') == end) {
    *end = '.';
    std::rotate(std::find(text, end, 'e'), end, end + 1);
    ++end;
  }
  if (is_upper(letter_)) std::transform(text, end, text, to_upper);
  return pad(sign(std::signbit(number)), {text, end}, finite, out);
}

size_t Conversion::print_text(std::string_view text, char* out) const {
  if (letter_ == 's') {
    if (precision_ >= 0) text = text.substr(0, static_cast<size_t>(precision_));
    text = text.substr(0, text.find('\0'));
  }
  return pad("", text, false, out);
}

}  // namespace coterie::script
