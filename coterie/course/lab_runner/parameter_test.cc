// Typed parameters become values, or an error that says what would be right.
#include "coterie/course/lab_runner/parameter.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/text/written_number.h"

namespace coterie::lab {

namespace {

Settings sample() {
  return Settings({whole("copies", "machines that hold an item", 3, 1, 9),
                   real("loss", "of messages", "0.05", 0, 0.5),
                   duration("timeout", "until it is given up", "3s", "100ms", "1h"),
                   choice("mode", "who answers", {"cp", "ap", "both"})});
}

std::string refusal(std::string_view assignment) {
  Settings settings = sample();
  const Result<void> result = settings.set(assignment);
  return result ? "" : result.error().message;
}

TEST(Parameter, ValuesAreReadByTheirKind) {
  Settings settings = sample();
  for (const char* one : {"copies=5", "loss=0.125", "timeout=1.5s", "mode=ap"})
    EXPECT_TRUE(settings.set(one)) << one;
  EXPECT_EQ(settings.whole("copies"), 5);
  EXPECT_EQ(settings.real("loss"), 0.125);
  EXPECT_EQ(settings.duration("timeout"), milliseconds(1500));
  EXPECT_TRUE(settings.is("mode", "ap"));
  EXPECT_EQ(settings.flags(), " --set copies=5 --set loss=0.125 --set timeout=1.5s --set mode=ap");
  EXPECT_EQ(sample().flags(), "");
}

TEST(Parameter, WhatIsWrongIsRefusedWithWhatWouldBeRight) {
  EXPECT_EQ(refusal("copy=3"),
            "there is no parameter 'copy'; there are: copies, loss, timeout, mode");
  EXPECT_EQ(refusal("copies=10"),
            "copies is a whole number from 1 to 9, not '10' (machines that hold an item)");
  EXPECT_EQ(refusal("loss=0.6"), "loss is a number from 0 to 0.5, not '0.6' (of messages)");
  EXPECT_EQ(
      refusal("timeout=3"),
      "'3' is no time: write 250us, 20ms, 1.5s, 2m or 24h; timeout is a time from 100ms to 1h "
      "(until it is given up)");
  EXPECT_EQ(
      refusal("copies=1.000"),
      "'1.000' may be 1.000 or 1000: write it without the point; copies is a whole number from "
      "1 to 9 (machines that hold an item)");
  EXPECT_EQ(refusal("mode=cap"), "mode is cp, ap or both, not 'cap' (who answers)");
  EXPECT_EQ(refusal("loss"), "'loss' is not of the form name=value");
  for (const char* one :
       {"copies=", "copies=3.5", "copies=3x", "loss=nan", "loss=inf", "loss=-0.1", "loss=0,5,1",
        "copies=1.000", "timeout=-1s", "timeout=1e99s", "timeout=1w", "mode="})
    EXPECT_NE(refusal(one), "") << one;
}

// The text goes into titles and into the command that repeats the run.
TEST(Parameter, HoweverItIsTypedItIsTheSame) {
  const std::pair<const char*, const char*> typed[] = {{"copies=5", " --set copies=5"},
                                                       {" Copies = 5 ", " --set copies=5"},
                                                       {"copies=5.0", " --set copies=5"},
                                                       {"COPIES=5e0", " --set copies=5"},
                                                       {"loss=0,125", " --set loss=0.125"},
                                                       {"loss=12.5 %", " --set loss=0.125"},
                                                       {"timeout=1,5 s", " --set timeout=1.5s"},
                                                       {"timeout=1500 ms", " --set timeout=1.5s"},
                                                       {"timeout=1500ms", " --set timeout=1500ms"},
                                                       {"mode=AP", " --set mode=ap"}};
  Settings many({whole("bytes", "in all", 1, 0, 100'000'000'000'000'000)});
  ASSERT_TRUE(many.set("bytes=10 010 000 000 000 000"));
  EXPECT_EQ(many.flags(), " --set bytes=10010000000000000");
  for (const auto& [text, flags] : typed) {
    Settings settings = sample();
    const auto set = settings.set(text);
    ASSERT_TRUE(set) << set.error().message;
    EXPECT_EQ(settings.flags(), flags) << text;
  }
}

TEST(Parameter, ARefusedValueChangesNothing) {
  Settings settings = sample();
  EXPECT_FALSE(settings.set("copies=99"));
  EXPECT_EQ(settings.whole("copies"), 3);
}

TEST(Parameter, DurationsAreWrittenShort) {
  EXPECT_EQ(duration_text(milliseconds(1500)), "1.5s");
  EXPECT_EQ(duration_text(microseconds(250)), "250us");
  EXPECT_EQ(duration_text(seconds(90)), "90s");
  EXPECT_EQ(duration_text(seconds(120)), "2m");
  EXPECT_EQ(duration_text(seconds(86'400)), "1d");
  EXPECT_EQ(duration_text({}), "0s");
  EXPECT_EQ(read_duration("4194304.042s")->ns, 4'194'304'042'000'000);
  EXPECT_EQ(read_duration(".5s")->ns, 500'000'000);
  for (const char* wrong : {"", "s", ".s", "1.s", "1.5.5s", "-1s", "1e3s", "3",
                            "99999999999999999999d", "101y", "36501d"})
    EXPECT_FALSE(read_duration(wrong)) << wrong;
}

RC_GTEST_PROP(ParameterProperty, ADurationThatIsWrittenIsReadBack, (uint32_t ms)) {
  const Result<Duration> read = read_duration(duration_text(milliseconds(ms)));
  RC_ASSERT(read.has_value());
  RC_ASSERT(*read == milliseconds(ms));
}

}  // namespace

}  // namespace coterie::lab
