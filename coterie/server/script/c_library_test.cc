// The replacements are compared with this machine's C library, on inputs where its versions agree.
#include "coterie/server/script/c_library.h"

#include <bit>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::script {
namespace {

std::string joined(Random& random, const std::vector<std::string>& pieces, uint64_t most) {
  std::string text;
  for (uint64_t left = random.below(most + 1); left > 0; --left)
    text += pieces[random.below(pieces.size())];
  return text;
}

// clang-format off
const std::vector<std::string> number_pieces = {
    "0", "0", "1", "7", "9", "f", "Z", ".", ".", "-", "+", " ", "\t", "0x", "0x", "0X1", "e", "E-", "p",
    "P-", "30", "308", "400", "1100", "inf", "INITY", "nan", "(", ")", "_", "9007199254740993",
    "18446744073709551615", "00000000000008", "000000000000000000001"};
// clang-format on

TEST(CLibrary, NumbersAreScannedAsByTheSystem) {
  Random random(1);
  for (int round = 0; round < 100'000; ++round) {
    const std::string text = joined(random, number_pieces, 6);
    char *end = nullptr, *expected_end = nullptr;
    const double number = scan_double(text.c_str(), &end);
    const double expected = std::strtod(text.c_str(), &expected_end);
    ASSERT_EQ(end, expected_end) << text;
    ASSERT_TRUE(std::isnan(expected)
                    ? std::isnan(number)
                    : std::bit_cast<uint64_t>(number) == std::bit_cast<uint64_t>(expected))
        << text << " gave " << number;
    for (const int base : {2, 8, 16, 36}) {
      ASSERT_EQ(scan_unsigned(text.c_str(), &end, base),
                std::strtoul(text.c_str(), &expected_end, base))
          << text;
      ASSERT_EQ(end, expected_end) << text;
    }
  }
}

TEST(CLibrary, TheEndsOfTheRangeAreRoundedCorrectly) {
  EXPECT_EQ(scan_double("0x1p-1075", nullptr), 0);
  EXPECT_EQ(scan_double("0x1.00000000000000001p-1075", nullptr), 0x1p-1074);
  EXPECT_EQ(scan_double("0x3p-1075", nullptr), 0x1p-1073);
  EXPECT_EQ(scan_double("2.4703282292062327e-324", nullptr), 0);
  EXPECT_EQ(scan_double("2.4703282292062328e-324", nullptr), 0x1p-1074);
  EXPECT_EQ(scan_double("0x1.fffffffffffff7p1023", nullptr), 0x1.fffffffffffffp1023);
  EXPECT_EQ(scan_double("0x1.fffffffffffff8p1023", nullptr), HUGE_VAL);
  EXPECT_EQ(scan_double("1.7976931348623159e308", nullptr), HUGE_VAL);
}

// From version 2.38 on, glibc may read this as 5.
TEST(CLibrary, ThereIsNoPrefixForBinaryNumbers) {
  const char* const text = "0b101";
  char* end = nullptr;
  EXPECT_EQ(scan_unsigned(text, &end, 2), 0u);
  EXPECT_EQ(end, text + 1);
}

template <class Argument>
std::string printed_by_system(const std::string& form, Argument argument) {
  char text[conversion_bytes_max];
  return {text, static_cast<size_t>(std::snprintf(text, sizeof text, form.c_str(), argument))};
}

TEST(CLibrary, ConversionsPrintAsThoseOfTheSystem) {
  const double reals[] = {0,       -0.0,   0.5,   2.5,        -1,       1e6,       999999.5,
                          9.96,    1e-4,   1e-5,  0.00009999, 99.99999, 123456789, 1e23,
                          1.7e308, 5e-324, 1e100, 1e-99,      HUGE_VAL, -HUGE_VAL, std::nan("")};
  Random random(2);
  for (int round = 0; round < 20'000; ++round) {
    const std::string modifiers = joined(random, {"-", "+", " ", "#", "0"}, 3) +
                                  joined(random, {"1", "8", "25", "99"}, 1) +
                                  joined(random, {".", ".0", ".1", ".2", ".05", ".17", ".99"}, 1);
    const uint64_t bits = random.chance(0.1) ? 0 : random.next() >> random.below(64);
    const double real = random.chance(0.7) ? reals[random.below(std::size(reals))]
                                           : std::bit_cast<double>(random.next());
    char out[conversion_bytes_max];
    const std::string form = "%" + modifiers;
    for (const char letter : std::string_view("diouxX")) {
      ASSERT_EQ(std::string(out, Conversion(modifiers, letter).print_integer(bits, out)),
                printed_by_system(form + 'l' + letter, bits))
          << form << letter;
    }
    for (const char letter : std::string_view("eEfgG")) {
      ASSERT_EQ(std::string(out, Conversion(modifiers, letter).print_real(real, out)),
                printed_by_system(form + letter, real))
          << form << letter;
    }
    ASSERT_EQ(std::string(out, Conversion(modifiers, 's').print_text({"text\0more", 9}, out)),
              printed_by_system(form + 's', "text"));
    ASSERT_EQ(std::string(out, Conversion(modifiers, 'c').print_text("c", out)),
              printed_by_system(form + 'c', 'c'));
  }
}

}  // namespace
}  // namespace coterie::script
