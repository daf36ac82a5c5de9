// Numbers as they are typed in many places, and what must not be guessed.
#include "coterie/base/text/written_number.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie {
namespace {

using testing::HasSubstr;

TEST(WrittenNumber, WholeNumbers) {
  const std::pair<const char*, uint64_t> typed[] = {{"0", 0},
                                                    {"4711", 4711},
                                                    {" 4711\t", 4711},
                                                    {"007", 7},
                                                    {"18446744073709551615", UINT64_MAX},
                                                    {"0x10", 16},
                                                    {"1,000", 1'000},
                                                    {"1 000 000", 1'000'000},
                                                    {"1\xc2\xa0"
                                                     "000",
                                                     1'000},
                                                    {"1_000", 1'000},
                                                    {"1'000", 1'000},
                                                    {"1.000.000", 1'000'000},
                                                    {"3.0", 3},
                                                    {"1e3", 1'000},
                                                    {"2.5E1", 25},
                                                    {"3,00", 3}};
  for (const auto& [text, number] : typed) {
    const auto read = read_whole_number(text);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(*read, number) << text;
  }
  for (const char* wrong : {"", " ", "-5", "three", "3.5", "1,00,000", "10 00", "1e", "0x", "5s",
                            "18446744073709551616", "1..2", "+5", "0,500", "1e-3", "1e300"})
    EXPECT_FALSE(read_whole_number(wrong)) << wrong;
  EXPECT_EQ(read_whole_number("-5").error().message, "'-5' is below 0");
  EXPECT_EQ(read_whole_number("1.500").error().message,
            "'1.500' may be 1.500 or 1500: write it without the point");
}

TEST(WrittenNumber, NumbersWithAPointOrAComma) {
  const std::pair<const char*, double> typed[] = {{"0.05", 0.05},       {"0,05", 0.05},
                                                  {"82,30", 82.30},     {"1.500", 1.5},
                                                  {"1e-3", 0.001},      {".5", 0.5},
                                                  {",5", 0.5},          {" 7 ", 7},
                                                  {"0,125", 0.125},     {"1,234,567", 1234567},
                                                  {"1.234,5", 1234.5},  {"1,234.5", 1234.5},
                                                  {"12 345,6", 12345.6}};
  for (const auto& [text, number] : typed) {
    const auto read = read_number(text);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(*read, number) << text;
  }
  for (const char* wrong : {"", "nan", "inf", "1.5.5", "1,5,5", "5x", "1,", ".", "1,2.3,4"})
    EXPECT_FALSE(read_number(wrong)) << wrong;
  EXPECT_EQ(read_number("1,500").error().message,
            "'1,500' may be 1.500 or 1500: write it without the comma");
}

TEST(WrittenNumber, Times) {
  const std::pair<const char*, Duration> typed[] = {{"250us", microseconds(250)},
                                                    {"250 \xc2\xb5s", microseconds(250)},
                                                    {"20ms", milliseconds(20)},
                                                    {"1.5s", milliseconds(1500)},
                                                    {"1,5 s", milliseconds(1500)},
                                                    {"30 sec", seconds(30)},
                                                    {"2 Minutes", seconds(120)},
                                                    {"24h", seconds(86'400)},
                                                    {".5s", milliseconds(500)},
                                                    {"0s", {}},
                                                    {"4194304.042s", {4'194'304'042'000'000}}};
  for (const auto& [text, duration] : typed) {
    const auto read = read_duration(text);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(*read, duration) << text;
  }
  for (const char* wrong : {"", "s", ".s", "1.s", "1.5.5s", "-1s", "1e3s", "3", "1w", "3 s s",
                            "99999999999999999999d", "36501d", "3 sec secs"})
    EXPECT_FALSE(read_duration(wrong)) << wrong;
  EXPECT_THAT(read_duration("3").error().message, HasSubstr("write 250us, 20ms, 1.5s"));
  EXPECT_THAT(read_duration("1,500s").error().message, HasSubstr("may be 1.500 or 1500"));
}

RC_GTEST_PROP(WrittenNumberProperty, AWholeNumberIsReadBack, (uint64_t number)) {
  RC_ASSERT(read_whole_number(std::to_string(number)).value() == number);
}

}  // namespace
}  // namespace coterie
