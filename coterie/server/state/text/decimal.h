// Decimal numbers of any size, exactly: INCRBYFLOAT and its kin add them digit by digit, so that
// every machine comes to the same text. Redis adds C's long double, which has fewer digits, and
// other ones on other processors.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::state {

// digits * 10^exponent.
struct Decimal {
  bool minus = false;
  std::string digits;  // without leading zeros; empty: zero
  int64_t exponent = 0;
};

// A number as people and C's strtold write it.
struct FloatText {
  enum class Kind : uint8_t {
    number,
    infinite,
    invalid,  // not a number, or beyond the range of long double: 10^-4951 to 10^4932
  };
  Kind kind = Kind::invalid;
  Decimal value;  // of `infinite` the sign counts
};
// At most 5 KiB. Hexadecimal numbers are not read.
FloatText parse_float_text(std::string_view text);

Decimal add(const Decimal& a, const Decimal& b);

// Plainly ("-0.5", "100"), rounded to 17 places behind the point, without zeros at the end.
// Halves go to the even digit, so that adding a number to 0 and taking it away leaves 0; below
// feature level 4 they go away from zero.
std::string decimal_text(const Decimal& value, uint16_t feature_level);

// The whole number that is nearest away from zero if `round_up`, toward it otherwise. The sign does
// not count. None: above int64.
std::optional<int64_t> whole_part(const Decimal& value, bool round_up);

}  // namespace coterie::state
