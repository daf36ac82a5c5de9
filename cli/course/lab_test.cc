// coterie lab as it is typed: what it refuses and with which words, what it prints, and how it
// ends. That each lab holds is tested beside the labs.
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/common/exit_codes.h"
#include "cli/course/lab_predict.h"
#include "cli/typed_for_test.h"

namespace coterie::cli {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

Typed lab(std::vector<std::string> words) {
  words.insert(words.begin(), "lab");
  return type(words);
}

TEST(Lab, ListAndShowTellWhatThereIs) {
  const Typed list = lab({"list"});
  EXPECT_EQ(list.code, exit_done);
  EXPECT_THAT(list.out, AllOf(HasSubstr("  locks  "), HasSubstr("BEGINNER, 8.2")));
  EXPECT_THAT(list.out,
              AllOf(StartsWith("  day-one "), HasSubstr("45 minutes, easy; after replication")));
  const Typed show = lab({"show", "locks"});
  EXPECT_EQ(show.code, exit_done);
  EXPECT_THAT(show.out, AllOf(HasSubstr("lease"), HasSubstr("no-fence")));
  EXPECT_EQ(lab({"--help"}).code, exit_done);
  EXPECT_EQ(lab({}).code, exit_usage);
}

// What is refused is told in one line, with what would be right; nothing has run by then.
TEST(Lab, MistakesAreToldWithWhatWouldBeRight) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> mistakes{
      {{"run"}, "which lab"},
      {{"run", "--json"}, "which lab"},
      {{"show"}, "which lab"},
      {{"run", "lock"}, "did you mean 'locks'?; there are: day-one, "},
      {{"run", "locks", "--set", "lease=1,500s"}, "may be 1.500 or 1500"},
      {{"run", "locks", "--set", "leese=3s"}, "lease"},
      {{"run", "locks", "--set", "lease"}, "lease"},
      {{"run", "locks", "--set", "lease=30"}, "from 1s to 10m"},
      {{"run", "locks", "--set", "lease=1000h"}, " to "},
      {{"run", "locks", "--break", "nothing"}, "no-fence"},
      {{"run", "locks", "--real"}, "nothing to measure on this machine"},
      {{"run", "locks", "--runs", "1"}, "runs"},
      {{"run", "locks", "--runs", "many"}, "many"},
      {{"run", "locks", "--runs", "-5"}, "--runs"},
      {{"run", "locks", "--compare", "lease=2s"}, "two settings"},
      {{"run", "locks", "--compare", "lease=2s", "lease=3s", "--json"}, "text only"},
      {{"run", "locks", "--json", "--csv"}, "exclude each other"},
      {{"run", "locks", "--json", "--predict"}, "exclude each other"}};
  for (const auto& [words, told] : mistakes) {
    const Typed typed = lab(words);
    EXPECT_EQ(typed.code, exit_usage) << testing::PrintToString(words);
    EXPECT_TRUE(typed.one_line_error()) << typed.error;
    EXPECT_THAT(typed.error, HasSubstr(told));
  }
}

TEST(Lab, TheSameRunAsTextJsonAndTable) {
  const std::vector<std::string> run{"run",    "locks", "--runs", "1000",
                                     "--seed", "7",     "--set",  "lease=5s"};
  const auto with = [&](const std::string& flag) {
    std::vector<std::string> words = run;
    words.push_back(flag);
    return lab(words);
  };
  const Typed text = lab(run);
  EXPECT_EQ(text.code, exit_done) << text.out;
  EXPECT_THAT(text.out, AllOf(HasSubstr("lease=5s"), HasSubstr("seed 7")));
  const boost::json::value json = boost::json::parse(with("--json").out);
  EXPECT_EQ(json.at("lab"), "locks");
  EXPECT_EQ(json.at("seed"), 7);
  const Typed csv = with("--csv");
  const auto lines = std::count(csv.out.begin(), csv.out.end(), '\n');
  EXPECT_EQ(lines, static_cast<long>(json.at("rows").as_array().size()) + 1);
}

TEST(Lab, NamesMayHaveCapitalLetters) {
  const Typed plain =
      lab({"run", "day-one", "--runs", "500", "--set", "loss=0.1", "--break", "no-catch-up"});
  for (const char* name : {"Day-One", "DAY_ONE", " day one "}) {
    const Typed typed =
        lab({"run", name, "--runs", "500", "--set", "LOSS=10%", "--break", "No-Catch-Up"});
    EXPECT_EQ(typed.out, plain.out) << name << typed.error;
  }
  EXPECT_EQ(lab({"show", "CAP"}).out, lab({"show", "cap"}).out);
}

TEST(Lab, ABreakEndsWithOneAndIsNamed) {
  const Typed typed = lab({"run", "locks", "--break", "no-fence"});
  EXPECT_EQ(typed.code, exit_no);
  EXPECT_THAT(typed.out, AllOf(HasSubstr("BROKEN ON PURPOSE"), HasSubstr("  NO  ")));
}

TEST(Lab, ABreakThatBreaksNothingIsNeverReportedAsASuccess) {
  const std::vector<std::vector<std::string>> hidden{
      {"run", "mapreduce", "--set", "slowdown=2", "--runs", "50", "--break", "no-backup"},
      {"run", "architectures", "--set", "upload=200", "--set", "users=8", "--set", "pieces=8",
       "--break", "in-order"}};
  for (std::vector<std::string> words : hidden) {
    const std::string advice = "coterie lab run " + words[1] + " --break " + words.back();
    const Typed text = lab(words);
    EXPECT_EQ(text.code, exit_done);
    EXPECT_THAT(text.out, AllOf(HasSubstr("The mistake went unnoticed"),
                                testing::Not(HasSubstr("claims hold"))));
    words.emplace_back("--json");
    const boost::json::value json = boost::json::parse(lab(words).out);
    EXPECT_EQ(json.at("ok"), true);
    EXPECT_EQ(json.at("break_unnoticed"), true);
    EXPECT_THAT(json.at("verdict").as_string().c_str(), HasSubstr(advice));
    words.back() = "--csv";
    EXPECT_THAT(lab(words).error, HasSubstr(advice));
  }
  const Typed noticed = lab({"run", "locks", "--runs", "1000", "--break", "no-fence", "--json"});
  EXPECT_EQ(boost::json::parse(noticed.out).at("break_unnoticed"), false);
}

TEST(Lab, TwoSettingsSideBySide) {
  const Typed typed = lab({"run", "locks", "--runs", "1000", "--compare", "lease=5s", "lease=60s"});
  EXPECT_EQ(typed.code, exit_done);
  EXPECT_THAT(typed.out, AllOf(HasSubstr("lease=5s"), HasSubstr("lease=60s")));
}

TEST(Lab, APageThatCannotBeWrittenIsTold) {
  const Typed typed = lab({"run", "locks", "--runs", "500", "--html", "/nowhere/locks.html"});
  EXPECT_EQ(typed.code, exit_cannot_create);
  EXPECT_THAT(typed.error, HasSubstr("cannot write /nowhere/locks.html"));
}

lab::Lab two_questions() {
  lab::Lab lab;
  lab.question = "Is it so?";
  lab.questions = {{"How many?", "%"}, {"Which?", "", {"this", "that"}}, {"How much?", ""}};
  return lab;
}

std::vector<std::string> guesses(const std::string& typed, std::string* asked = nullptr) {
  std::istringstream in(typed);
  std::ostringstream out;
  auto all = ask(two_questions(), in, out);
  if (asked != nullptr) *asked = out.str();
  return all;
}

TEST(Predict, TakesNumbersAndChoices) {
  std::string asked;
  EXPECT_THAT(guesses("50\n2\n7\n", &asked), ElementsAre("50 %", "that", "7"));
  EXPECT_THAT(asked, StartsWith("Is it so?"));
  EXPECT_THAT(asked, HasSubstr("  2) that"));
  EXPECT_THAT(guesses(" 50 % \r\n THIS \r\n1e3"), ElementsAre("50 %", "this", "1,000"));
}

TEST(Predict, ReadsNumbersHoweverTheyAreTyped) {
  const std::pair<const char*, const char*> typed[] = {
      {"33 %", "33 %"},    {"33%", "33 %"},        {"~33", "33 %"},    {"about 33 Percent", "33 %"},
      {"0,33%", "0.33 %"}, {"1e1", "10 %"},        {"12,5", "12.5 %"}, {"33\u00a0%", "33 %"},
      {"0", "0 %"},        {"1 000 %", "1,000 %"}, {"-5", "-5 %"}};
  for (const auto& [text, read] : typed) EXPECT_EQ(guesses(text)[0], read) << text;
  lab::Lab lab;
  lab.questions = {{"How long?", "ms"}, {"How many?", "keys"}};
  std::istringstream in("1,5 s\n1 000 Keys\n");
  std::ostringstream out;
  EXPECT_THAT(ask(lab, in, out), ElementsAre("1,500 ms", "1,000 keys"));
}

TEST(Predict, AsksAgainWithTheReason) {
  const std::pair<const char*, const char*> refused[] = {
      {"many", "'many' is no number"},
      {"0,33", "'0,33' may be 0.33 % or 33 %: add the % sign"},
      {"1,500 %", "'1,500' may be 1.500 or 1500: write it without the comma"},
      {"a third", "'a third' is no number"}};
  for (const auto& [text, reason] : refused) {
    std::string asked;
    EXPECT_EQ(guesses(std::string(text) + "\n33 %\n", &asked)[0], "33 %") << text;
    EXPECT_THAT(asked, HasSubstr(reason));
  }
}

TEST(Predict, PassesWhatIsLeftOutAndAsksAgainForNoChoice) {
  EXPECT_THAT(guesses("\n\n\n"), ElementsAre("-", "-", "-"));
  EXPECT_THAT(guesses(""), ElementsAre("-", "-", "-"));
  std::string asked;
  EXPECT_THAT(guesses("1\n3\nthese\n1)\n", &asked), ElementsAre("1 %", "this", "-"));
  EXPECT_THAT(asked, HasSubstr("A number from 1 to 2"));
}

}  // namespace
}  // namespace coterie::cli
