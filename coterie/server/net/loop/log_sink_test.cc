// Each log record stays one line, whatever its text.
#include "coterie/server/net/loop/log_sink.h"

#include <algorithm>
#include <regex>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "coterie/server/net/testing/loop_for_test.h"

namespace coterie::world {
namespace {

std::string logged(LogFormat format, LogLevel least, LogLevel level, std::string_view line) {
  ScratchDir scratch;
  auto sink =
      LogSink::open({.level = least, .format = format, .file = scratch.path("log")}, NodeId(3));
  EXPECT_TRUE(sink);
  (*sink)->write(level, line);
  return text_of_file(scratch.path("log"));
}

TEST(LogSink, TextHasTimeNodeLevelAndLine) {
  const std::string text = logged(LogFormat::text, LogLevel::info, LogLevel::warning, "slow disk");
  EXPECT_TRUE(
      std::regex_match(text, std::regex("....-..-..T..:..:..\\....Z node 3 warning: slow disk\n")))
      << text;
}

TEST(LogSink, TextCannotBeMadeToForgeALine) {
  const std::string text = logged(LogFormat::text, LogLevel::info, LogLevel::info, "a\nb\x1b[31m");
  EXPECT_NE(text.find("info: a b [31m\n"), std::string::npos) << text;
}

TEST(LogSink, JsonIsOneObjectALine) {
  const std::string text =
      logged(LogFormat::json, LogLevel::info, LogLevel::error, "say \"no\"\n\\ %v {}");
  EXPECT_NE(text.find(R"("node":3,"level":"error","message":"say \"no\"\n\\ %v {}"})"),
            std::string::npos)
      << text;
  EXPECT_EQ(text.back(), '\n');
  EXPECT_EQ(std::count(text.begin(), text.end(), '\n'), 1);
}

TEST(LogSink, LongLinesAreCutBetweenCharacters) {
  std::string line;
  while (line.size() < 10'000) line += "\u00e4\n";
  const std::string text = logged(LogFormat::text, LogLevel::info, LogLevel::info, line);
  EXPECT_LE(text.size(), 4'096u);
  EXPECT_GE(text.size(), 3'900u);
  EXPECT_TRUE(text.ends_with("\u00e4 \n")) << text.substr(text.size() - 5);
  const std::string json = logged(LogFormat::json, LogLevel::info, LogLevel::info, line);
  EXPECT_LE(json.size(), 4'096u);
  EXPECT_TRUE(json.ends_with("\\n\"}\n")) << json.substr(json.size() - 9);
}

// Standard error as a pipe that nobody reads: the writer must not wait.
TEST(LogSink, AReaderThatHasStoppedDoesNotStopTheNode) {
  int ends[2];
  ASSERT_EQ(::pipe2(ends, O_CLOEXEC), 0);
  const int before = ::dup(STDERR_FILENO);
  ::dup2(ends[1], STDERR_FILENO);
  const auto sink = LogSink::open({}, NodeId(3));
  const std::string line(1'000, 'x');
  for (int i = 0; i < 200; ++i) (*sink)->write(LogLevel::info, line);  // the pipe holds 64 KiB
  std::string all(1u << 20, '\0');
  const ssize_t first = ::read(ends[0], all.data(), all.size());
  (*sink)->write(LogLevel::info, "read again");
  const ssize_t second = ::read(ends[0], all.data(), all.size());
  ::dup2(before, STDERR_FILENO);
  ::close(before);
  ::close(ends[0]);
  ::close(ends[1]);
  ASSERT_GT(first, 0);
  ASSERT_GT(second, 0);
  all.resize(static_cast<size_t>(second));
  EXPECT_TRUE(std::regex_search(all, std::regex("info: [0-9]+ lines left out: nobody read them\n")))
      << all;
  EXPECT_NE(all.find("info: read again\n"), std::string::npos) << all;
}

TEST(LogSink, LinesBelowTheLevelAreDropped) {
  EXPECT_EQ(logged(LogFormat::text, LogLevel::warning, LogLevel::info, "x"), "");
  EXPECT_NE(logged(LogFormat::text, LogLevel::debug, LogLevel::debug, "x"), "");
}

TEST(LogSink, WhatCannotBeOpenedIsSaid) {
  const auto sink = LogSink::open({.file = "/proc/no-such-directory/log"}, NodeId(1));
  ASSERT_FALSE(sink);
  EXPECT_EQ(sink.error().fault, Fault::io);
}

}  // namespace
}  // namespace coterie::world
