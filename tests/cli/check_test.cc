// coterie check as it is typed: verdicts, exit codes, and what it says of bad input.
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/subcommands.h"

namespace coterie::cli {
namespace {

using testing::HasSubstr;

const std::string write_1 =
    R"({"client":1,"op":"set","key":"x","value":"1","start_ns":0,"end_ns":10,"outcome":"ok","result":"OK"})"
    "\n";
const std::string write_2 =
    R"({"client":1,"op":"set","key":"x","value":"2","start_ns":20,"end_ns":30,"outcome":"ok","result":"OK"})"
    "\n";
const std::string stale_read =
    R"({"client":2,"op":"get","key":"x","start_ns":40,"end_ns":50,"outcome":"ok","result":"1"})"
    "\n";

class Check : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(path_); }

  void write(const std::string& text) { std::ofstream(path_, std::ios::binary) << text; }
  int run(std::vector<std::string> words) {
    words.insert(words.begin(), "check");
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int code = run_tool(words);
    std::fflush(stdout);
    out_ = testing::internal::GetCapturedStdout();
    error_ = testing::internal::GetCapturedStderr();
    return code;
  }
  int check_history(const std::string& text, std::vector<std::string> words = {}) {
    write(text);
    words.push_back(path_);
    return run(words);
  }
  bool one_line_error() const { return out_.empty() && error_.find('\n') == error_.size() - 1; }

  // Tests run side by side, each in a process of its own.
  const std::string path_ = (std::filesystem::path(testing::TempDir()) /
                             ("check_test_" + std::to_string(getpid()) + ".jsonl"))
                                .string();
  std::string out_, error_;
};

TEST_F(Check, SaysWhichConsistencyModelsAllowAHistory) {
  const std::string stale = write_1 + write_2 + stale_read;
  EXPECT_EQ(check_history(stale, {"--consistency", "all"}), exit_no);
  EXPECT_THAT(out_, HasSubstr("NO   linearizable"));
  EXPECT_THAT(out_, HasSubstr("order for all: client 1 W(x)1, client 2 R(x)1, client 1 W(x)2"));
  EXPECT_EQ(check_history(stale, {"--consistency", "sequential", "--json"}), exit_done);
  EXPECT_EQ(boost::json::serialize(boost::json::parse(out_).at("models").at(0).at("orders")),
            R"([{"operations":[0,2,1]}])");
  EXPECT_EQ(check_history(stale, {"--consistency", "sequential", "--max-steps", "1"}), exit_bound);
}

TEST_F(Check, ExplainsACycleOfTransactionsOnLists) {
  const std::string first =
      R"({"client":1,"op":"txn","calls":[{"op":"lrange","key":"x"},{"op":"rpush","key":"y","value":"a"}],)"
      R"("start_ns":1,"end_ns":3,"outcome":"ok","result":[[],1]})"
      "\n";
  const std::string second =
      R"({"client":2,"op":"txn","calls":[{"op":"lrange","key":"y"},{"op":"rpush","key":"x","value":"b"}],)"
      R"("start_ns":2,"end_ns":4,"outcome":"ok","result":[[],1]})";
  EXPECT_EQ(check_history(first, {"--model", "list-append"}), exit_done);
  EXPECT_EQ(check_history(first + second, {"--model", "list-append"}), exit_no);
  EXPECT_THAT(out_,
              HasSubstr("T1 comes before T2, because T1 read x without b, which T2 appended"));
  EXPECT_EQ(check_history(first + second, {"--model", "list-append", "--json"}), exit_no);
  EXPECT_EQ(boost::json::parse(out_).at("anomalies").at(0).at("name"), "G2");
  EXPECT_EQ(check_history(first + first, {"--model", "list-append"}), exit_data);
  EXPECT_THAT(error_, HasSubstr("line 2: a is appended to y a second time"));
  EXPECT_EQ(check_history(first, {"--model", "list-append", "--late-expiry"}), exit_usage);
  EXPECT_EQ(check_history("", {"--model", "list-append"}), exit_data);
}

TEST_F(Check, ReadsTheTextbooksNotationAsEditorsSaveIt) {
  const std::string text = "Ann: W(x)1\r\nBen:        R(x)nil\r\n";
  std::string wide = "\xff\xfe";
  for (const char c : text) wide += {c, '\0'};
  for (const std::string& saved : {text, "\xef\xbb\xbf" + text, wide}) {
    EXPECT_EQ(check_history(saved, {"--consistency", "linearizable"}), exit_no);
    EXPECT_THAT(out_, HasSubstr("violated by: Ann W(x)1, Ben R(x)nil\n"));
  }
  EXPECT_EQ(check_history(text), exit_data);
  EXPECT_THAT(error_, HasSubstr("add --consistency all"));
  EXPECT_EQ(check_history(text, {"--consistency", "eventual"}), exit_done);
  EXPECT_EQ(check_history(text, {"--consistency", "eventual", "--settled-ns", "11000000"}),
            exit_no);
}

TEST_F(Check, RefusesWhatTheConsistencyModelsCannotJudge) {
  for (const std::string& text : {std::string(), std::string("Ann: X"), write_1 + write_1,
                                  write_1 + std::string(1 << 20, '\n')}) {
    EXPECT_EQ(check_history(text, {"--consistency", "all"}), exit_data);
    EXPECT_TRUE(one_line_error()) << error_;
  }
  EXPECT_EQ(check_history(write_1, {"--consistency", "casual"}), exit_usage);
  EXPECT_EQ(check_history(write_1, {"--consistency", "all", "--initial", "unknown"}), exit_usage);
  EXPECT_EQ(check_history(write_1, {"--settled-ns", "5"}), exit_usage);
}

// A recording that began on a server with data: the first result tells what was there, once.
TEST_F(Check, WhatAKeyHeldBeforeMayBeUnknown) {
  const auto read = [](const char* value, int start_ns) {
    return R"({"client":1,"op":"get","key":"x","start_ns":)" + std::to_string(start_ns) +
           R"(,"end_ns":)" + std::to_string(start_ns + 5) + R"(,"outcome":"ok","result":")" +
           value + "\"}\n";
  };
  EXPECT_EQ(check_history(read("old", 0)), exit_no);
  EXPECT_EQ(check_history(read("old", 0) + read("old", 10), {"--initial", "unknown"}), exit_done);
  EXPECT_EQ(check_history(read("old", 0) + read("other", 10), {"--initial", "unknown"}), exit_no);
  EXPECT_EQ(
      check_history(
          R"({"client":1,"op":"rpush","key":"q","value":"1","start_ns":0,"end_ns":10,"outcome":"ok","result":5})"
          "\n",
          {"--initial", "unknown"}),
      exit_data);
  EXPECT_THAT(error_, HasSubstr("rpush"));
  EXPECT_TRUE(one_line_error()) << error_;
}

TEST_F(Check, AHistoryThatHoldsEndsWithZero) {
  EXPECT_EQ(check_history(write_1 + write_2), exit_done);
  EXPECT_THAT(out_, HasSubstr("holds (2 operations"));
  EXPECT_EQ(error_, "");
}

TEST_F(Check, AFileWithoutOperationsIsNotCalledGood) {
  for (const char* empty : {"", "\n\r\n", "\xef\xbb\xbf", "[]"}) {
    EXPECT_EQ(check_history(empty), exit_data) << empty;
    EXPECT_TRUE(one_line_error()) << error_;
    EXPECT_THAT(error_, HasSubstr("there is nothing to judge"));
  }
}

TEST_F(Check, AViolationIsShown) {
  EXPECT_EQ(check_history(write_1 + write_2 + stale_read), exit_no);
  EXPECT_THAT(out_, HasSubstr("VIOLATED"));
  EXPECT_THAT(out_, HasSubstr("client 2's read of '1' began after client 1's write of '2'"));
  EXPECT_THAT(out_, HasSubstr("client 2  get x -> 1                     |---|"));
}

TEST_F(Check, TheVerdictAsJson) {
  EXPECT_EQ(check_history(write_1 + write_2 + stale_read, {"--json", "--model", "register"}),
            exit_no);
  const boost::json::object verdict = boost::json::parse(out_).get_object();
  EXPECT_EQ(verdict.at("verdict"), "violated");
  EXPECT_EQ(verdict.at("key"), "x");
  EXPECT_EQ(verdict.at("shown_by").get_array().size(), 3u);
  EXPECT_EQ(check_history(write_1, {"--json"}), exit_done);
  EXPECT_EQ(boost::json::parse(out_).get_object().at("verdict"), "holds");
}

TEST_F(Check, ABoundThatIsMetIsSaid) {
  std::string hard;
  for (int i = 0; i < 30; ++i) {
    hard += R"({"client":1,"op":"append","key":"x","value":"a)" + std::to_string(i) +
            R"(","start_ns":0,"end_ns":10,"outcome":"ok","result":)" + std::to_string(60 - i) +
            "}\n";
  }
  EXPECT_EQ(check_history(hard, {"--max-steps", "5"}), exit_bound);
  EXPECT_THAT(out_, HasSubstr("bound: steps"));
  EXPECT_EQ(check_history(hard, {"--max-open", "5", "--json"}), exit_bound);
  EXPECT_EQ(boost::json::parse(out_).get_object().at("bound"), "open operations");
}

TEST_F(Check, BadInputIsRefusedWithItsLine) {
  const std::pair<std::string, std::string> bad[] = {
      {write_1 + "{\"client\":\n", "line 2: invalid JSON: it ends too early"},
      {write_1 + "\n" + R"({"client":1,"op":"set"})", "line 3: \"key\" is missing"},
      {std::string(100, '\0'),
       "line 1, column 1: the byte 0x00 is not text in UTF-8: name the file's encoding with "
       "--encoding"},
      {R"({"client":1,"op":"fly","key":"x","start_ns":0,"end_ns":1,"outcome":"ok","result":null})",
       "line 1: there is no operation 'fly'"},
      {"\n\n" + write_1 + "\n" +
           R"({"client":1,"op":"sett","key":"x","start_ns":0,"end_ns":1,"outcome":"ok","result":null})",
       "line 5: there is no operation 'sett'; did you mean 'set'?"},
  };
  for (const auto& [text, reason] : bad) {
    EXPECT_EQ(check_history(text), exit_data) << text;
    EXPECT_TRUE(one_line_error()) << error_;
    EXPECT_THAT(error_, HasSubstr(reason));
  }
  EXPECT_EQ(check_history(write_1, {"--model", "queue"}), exit_data);
  EXPECT_THAT(error_, HasSubstr("the model queue does not know 'set'"));
}

TEST_F(Check, MistakesOnTheCommandLine) {
  EXPECT_EQ(run({"/no/such/history.jsonl"}), exit_no_input);
  EXPECT_TRUE(one_line_error()) << error_;
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{},
                                             {"--model", "ledger", "x"},
                                             {"--max-open", "0", "x"},
                                             {"--max-open", "1025", "x"},
                                             {"--max-steps", "0", "x"},
                                             {"--max-memory", "0", "x"},
                                             {"--slack-ppm", "2000000", "x"},
                                             {"--slack-ms", "86400001", "x"}}) {
    EXPECT_EQ(run(words), exit_usage);
    EXPECT_TRUE(one_line_error()) << error_;
  }
  EXPECT_EQ(run({"--help"}), exit_done);
  EXPECT_THAT(
      out_, HasSubstr("Exit codes: 0 the history holds, 1 it is violated, 3 a limit was reached"));
}

TEST_F(Check, BytesThatDisturbATerminalAreWrittenOut) {
  EXPECT_EQ(
      check_history(
          R"({"client":1,"op":"get","key":"a\u001b[31m","start_ns":0,"end_ns":1,"outcome":"ok","result":"\u0007"})"),
      exit_no);
  EXPECT_EQ(out_.find('\x1b'), std::string::npos);
  EXPECT_THAT(out_, HasSubstr("\\x1b[31m"));
}

}  // namespace
}  // namespace coterie::cli
