// The space-time diagram for a terminal, against tests/golden/picture.
#include "coterie/tools/picture/text.h"

#include <sstream>

#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/tools/picture/test_run.h"

namespace coterie::picture {
namespace {

size_t widest(const std::string& text) {
  std::istringstream lines(text);
  size_t width = 0;
  for (std::string line; std::getline(lines, line);) width = std::max(width, line.size());
  return width;
}

TEST(Text, OfAFailure) {
  expect_golden("tests/golden/picture/failure.txt", text_picture(test_run()));
}

TEST(Text, OfTheWholeRun) {
  const TextOptions options{.window = Span{0, 1'000 * test_ms}, .width = 72};
  expect_golden("tests/golden/picture/whole.txt", text_picture(test_run(), options));
}

TEST(Text, OfAHistoryAlone) {
  checker::History history;
  for (const ClientOperation& one : test_run().operations) history.push_back(one.operation);
  picture::Run run = run_of(history);
  run.verdict = test_run().verdict;
  expect_golden("tests/golden/picture/history.txt", text_picture(run));
}

TEST(Text, IsNeverWiderThanAskedFor) {
  picture::Run run = test_run();
  run.title = run.command = std::string(500, 'x');
  run.verdict.why = std::string(300, 'y') + " " + std::string(300, 'z');
  run.nodes[0].name = std::string(100, 'n');
  run.operations[0].operation.calls[0].key = std::string(300, 'k');
  for (size_t width : {40, 80, 200})
    EXPECT_LE(widest(text_picture(run, {.window = {}, .width = width})), width);
}

TEST(Text, LeavesOutALabelThatALaterOperationWouldGarble) {
  checker::History history{
      test_operation(1, {"set", "a-long-name", {"1"}}, "OK", 0, 1, 1).operation,
      test_operation(2, {"get", "x", {}}, "0", 900, 1'000, 1).operation};
  history[0].outcome = checker::Outcome::unknown;
  const auto lane = [&] {
    const std::string text = text_picture(run_of(history));
    return text.substr(text.find("\nclient 1"), 100);
  };
  EXPECT_NE(lane().find("[set a-long-name"), std::string::npos) << lane();
  history.push_back(test_operation(1, {"get", "x", {}}, "0", 100, 120, 1).operation);
  EXPECT_EQ(lane().find("[set"), std::string::npos) << lane();
}

TEST(Text, HasLimitsAndSaysSo) {
  picture::Run run = test_run();
  for (uint32_t i = 0; i < 100; ++i) {
    const auto at_ms = static_cast<int64_t>(100 + i);
    run.operations.push_back(test_operation(10 + i, {"get", "z", {}}, "0", at_ms, at_ms + 1, 1));
  }
  const std::string text = text_picture(run);
  EXPECT_NE(text.find("(86 more clients)"), std::string::npos) << text;
  EXPECT_NE(text.find(" more events "), std::string::npos) << text;
  // The violated ones are never among those left out.
  EXPECT_NE(text.find("##   0.100000 s  client 1   set x 1 -> OK"), std::string::npos) << text;
  EXPECT_NE(text.find("##   0.500000 s  client 2   get x -> 0"), std::string::npos) << text;
}

TEST(Text, HoldsNothingThatATerminalWouldObey) {
  picture::Run run = test_run();
  run.title = "\x1b[2J\x1b[31m";
  run.operations[0].operation.calls[0].args = {std::string("\0\x1b]0;title\x07\xc2\x9b", 14)};
  for (const char c : text_picture(run)) EXPECT_TRUE(c == '\n' || (c >= ' ' && c <= '~'));
}

TEST(Text, OfNothing) { EXPECT_LE(widest(text_picture({})), 100u); }

}  // namespace
}  // namespace coterie::picture
