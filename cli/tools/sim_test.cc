// Files that coterie sim is given: what is in them is shown as text, whatever it is.
#include <filesystem>
#include <fstream>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/common/exit_codes.h"
#include "cli/typed_for_test.h"

namespace coterie::cli {
namespace {

using testing::HasSubstr;

struct SimFiles : testing::Test {
  ~SimFiles() override { std::filesystem::remove(path); }
  void write(const std::string& text) const { std::ofstream(path, std::ios::binary) << text; }

  const std::string path = (std::filesystem::path(testing::TempDir()) / "sim_test_file").string();
};

TEST_F(SimFiles, AScenarioThatIsNoneIsToldInOneLine) {
  write("seed 1\n\x1b[31mred\x1b[0m\n");
  const Typed typed = type({"sim", "--scenario", path});
  EXPECT_EQ(typed.code, exit_data);
  EXPECT_TRUE(typed.one_line_error()) << typed.error;
  EXPECT_THAT(typed.error, HasSubstr("line 2: `\\x1b[31mred\\x1b[0m` is not understood"));
}

TEST_F(SimFiles, ResultsAreShownAsText) {
  write(
      R"({"campaign":"seeds \u001b[31m1..2","flags":"","shards":1,"merged":[1]})"
      "\n"
      R"({"seed":1,"failure":"judged","reason":"key\nk","faults":""})"
      "\n"
      R"({"runs":1,"vacuous":[],"events":1,"acknowledged":1,"unknown":0,"refused":0,"leaders":1,"digest":"0","virtual_ns":1,"core_seconds":1,"strikes":{},"reached":{}})");
  const Typed typed = type({"sim", "merge", path});
  EXPECT_EQ(typed.code, exit_no) << typed.error;
  EXPECT_THAT(typed.out, HasSubstr("seed 1 FAILED (judged): key\\x0ak\n"));
  EXPECT_THAT(typed.out, HasSubstr("seeds \\x1b[31m1..2: 1 runs"));
}

TEST_F(SimFiles, MergedResultsNameTheFeaturesOfAFailure) {
  write(
      R"({"campaign":"seeds 1..2","flags":" --everything","shards":1,"merged":[1]})"
      "\n"
      R"({"seed":1,"failure":"judged","reason":"","faults":"","features":"feeds"})"
      "\n"
      R"({"runs":2,"vacuous":[],"events":1,"acknowledged":1,"unknown":0,"refused":0,"leaders":1,"digest":"0","virtual_ns":1,"core_seconds":1,"strikes":{},"reached":{},"features":{"feeds":[2,1]}})");
  const Typed typed = type({"sim", "merge", path});
  EXPECT_THAT(typed.out,
              HasSubstr("features: feeds\n  replay: coterie sim --seed 1 --everything\n"));
  EXPECT_THAT(typed.out, HasSubstr("runs with each feature: feeds 2 (1 failed)\n"));
}

TEST(SimCampaign, HasTheSameResultsInAnyNumberOfProcesses) {
  const auto results = [](const char* jobs) {
    const Typed typed = type({"sim", "--seeds", "1..5", "--duration", "1", "--clients", "2",
                              "--faults", "kill", "--jobs", jobs});
    return typed.out.substr(0, typed.out.find("speed:"));
  };
  EXPECT_THAT(results("1"),
              testing::AllOf(HasSubstr(": 5 runs"), HasSubstr("0 failed"), results("3")));
}

TEST(SimCampaign, LocalDelaysChangeAFocusedRun) {
  const Typed plain = type({"sim", "--everything", "--focus", "transactions", "--seeds", "2..2"});
  const Typed delayed =
      type({"sim", "--everything", "--focus", "transactions", "--seeds", "2..2", "--local-delays"});
  ASSERT_EQ(delayed.code, 0) << delayed.error;
  EXPECT_NE(delayed.out.substr(delayed.out.find("digest"), 23),
            plain.out.substr(plain.out.find("digest"), 23));
}

TEST(SimCampaign, RefusesAFocusThatCannotApply) {
  EXPECT_THAT(type({"sim", "--everything", "--focus", "cats"}).error, HasSubstr("no such focus"));
  EXPECT_THAT(type({"sim", "--focus", "log"}).error, HasSubstr("needs --everything"));
  EXPECT_EQ(type({"sim", "--everything", "--focus", "log", "--nodes", "5"}).code, exit_usage);
}

}  // namespace
}  // namespace coterie::cli
