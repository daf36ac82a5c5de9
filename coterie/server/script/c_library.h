// Replacements for the functions of the C library whose results differ between its versions or
// depend on the locale. They behave as C17 describes for the "C" locale, and where C leaves a
// choice, as glibc 2.36 does. Their results are part of the log's format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace coterie::script {

// As strtoul and strtod. `text` ends with a zero. Unless `end` is null, it is set to the first
// character behind the number, or to `text` if there is no number. REQUIRES: 2 <= base <= 36
uint64_t scan_unsigned(const char* text, char** end, int base);
double scan_double(const char* text, char** end);

// One conversion of printf. Each function writes at most `conversion_bytes_max` bytes, without a
// terminating zero, and returns their number.
inline constexpr size_t conversion_bytes_max = 512;  // 309 digits, and 99 behind the point
class Conversion {
 public:
  // `modifiers`: what stands between % and the letter.
  // REQUIRES: they are flags, a width and a precision, both of at most two digits
  Conversion(std::string_view modifiers, char letter);

  size_t print_integer(uint64_t bits, char* out) const;       // d i o u x X
  size_t print_real(double number, char* out) const;          // e E f g G
  size_t print_text(std::string_view text, char* out) const;  // c s. REQUIRES: text.size() < 100,
                                                              // or there is a precision
 private:
  bool has_flag(char flag) const { return flags_.find(flag) != flags_.npos; }
  std::string_view sign(bool negative) const;
  char* print_general(double magnitude, char* out) const;
  size_t pad(std::string_view prefix, std::string_view body, bool with_zeros, char* out) const;

  std::string_view flags_;
  size_t width_ = 0;
  int precision_ = -1;  // -1: none was given
  char letter_;
};

}  // namespace coterie::script
