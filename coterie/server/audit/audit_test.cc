// The text of records, their chain and summaries, and a log whose file is torn, moved or stuck.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/test_golden.h"
#include "coterie/server/audit/audit_log.h"
#include "coterie/server/audit/chain.h"
#include "coterie/server/audit/chained_file.h"

namespace coterie::audit {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string line_of(std::string user) {
  return unchained_line({.event = "command", .user = std::move(user)}, {}, NodeId(1));
}

Result<Chain> verify_text(const std::string& text) {
  std::istringstream lines(text);
  return verify_chain(lines);
}

TEST(AuditRecord, IsOneLineOfJsonWhateverItsTexts) {
  Record record{"login", Outcome::failed, "a\"\n\xff\\é", "[::1]:5"};
  record.fields.text("empty", "").number("n", 7).list("l", std::vector<std::string>{"x", ""});
  EXPECT_EQ(unchained_line(record, {1'700'000'000'042}, NodeId(2)),
            R"({"time":"2023-11-14T22:13:20.042Z","node":2,"event":"login","outcome":"failed",)"
            R"("user":"a\"\\n\\xff\\\\é","address":"[::1]:5","n":7,"l":["x",""])");
}

TEST(AuditRecord, HasABoundedLength) {
  const std::string huge(100'000, '\1');
  Record record{"command", Outcome::ok, huge, huge};
  record.fields.text("object", huge).list("arguments", std::vector<std::string_view>(99, huge));
  const std::string line = unchained_line(record, {}, NodeId(1));
  EXPECT_LT(line.size(), line_bytes_max / 2);
  EXPECT_THAT(line, HasSubstr(" more)\"]"));
}

TEST(AuditChain, NamesTheLineWhereItBreaks) {
  std::string hash = no_hash();
  const std::string a = chained_line(line_of("a"), hash), b = chained_line(line_of("b"), hash),
                    c = chained_line(line_of("c"), hash);
  EXPECT_EQ(verify_text(a + b + c)->last, hash);
  EXPECT_EQ(verify_text("\xEF\xBB\xBF" + a + b + c).value().last, hash);
  EXPECT_EQ(verify_text(b + c)->before, verify_text(a)->last);
  EXPECT_TRUE(verify_text(a + b.substr(0, 20))->incomplete);
  std::string changed = b;
  changed[changed.find("\"b\"") + 1] = 'x';
  EXPECT_THAT(verify_text(a + changed + c).error().message, HasSubstr("line 3 does not follow"));
  EXPECT_THAT(verify_text(a + c).error().message, HasSubstr("line 2 does not follow"));
  for (const std::string& junk : {std::string("\n"), std::string("junk"), std::string(99'999, '{')})
    EXPECT_THAT(verify_text(a + junk).error().message, HasSubstr("line 2 is not an audit record"));
}

TEST(AuditSummaries, BoundAFloodFromManyHostsAndCountAllOfIt) {
  Summaries summaries;
  uint64_t written = 0, counted = 0;
  for (int i = 0; i < 10'000; ++i) {
    const std::string address = "10.0.0." + std::to_string(i % 200) + ":" + std::to_string(i);
    written += summaries.admit({"login", Outcome::failed, "", address}) ? 1 : 0;
  }
  EXPECT_EQ(written, Summaries::failing_sources_max * Summaries::records_per_source);
  EXPECT_TRUE(summaries.admit({"login", Outcome::ok, "alice", "10.0.0.1:1"}));
  const std::vector<Record> all = summaries.end_period();
  EXPECT_EQ(all.size(), Summaries::failing_sources_max + 1);
  for (const Record& one : all)
    counted += std::stoull(one.fields.json().substr(one.fields.json().find(':') + 1));
  EXPECT_EQ(written + counted, 10'000u);
  EXPECT_TRUE(summaries.admit({"login", Outcome::failed, "", "10.0.0.1:1"}));
}

class AuditFile : public ::testing::Test {
 protected:
  AuditFile() {
    folder_ = ::testing::TempDir() + "audit-" + std::string(6, 'X');
    path_ = std::string(::mkdtemp(folder_.data())) + "/audit.log";
  }
  ~AuditFile() override { std::filesystem::remove_all(folder_); }

  static Result<void> append(ChainedFile& file, const std::string& user) {
    std::deque<std::string> lines{line_of(user)};
    return file.append(lines);
  }

  std::string folder_, path_;
};

TEST_F(AuditFile, ContinuesItsChainBehindALineThatACrashHasTorn) {
  {
    auto first = ChainedFile::open(path_);
    ASSERT_TRUE(append(*first, "a"));
  }
  std::ofstream(path_, std::ios::app) << line_of("torn");
  auto file = ChainedFile::open(path_);
  EXPECT_EQ(ChainedFile::open(path_).error().fault, Fault::refused);
  ASSERT_TRUE(append(*file, "b"));
  EXPECT_EQ(verify_text(file_text(path_))->lines, 2u);
  EXPECT_THAT(file_text(path_), Not(HasSubstr("torn")));
}

TEST_F(AuditFile, KeepsWhatAnotherProgramHasWritten) {
  std::ofstream(path_) << "notes";
  auto file = ChainedFile::open(path_);
  ASSERT_TRUE(append(*file, "a"));
  EXPECT_THAT(file_text(path_), ::testing::StartsWith("notes\n{"));
}

TEST_F(AuditFile, LeavesNoHalfLineOnAFullDisk) {
  auto file = ChainedFile::open(path_);
  ASSERT_TRUE(append(*file, "a"));
  const std::string before = file_text(path_);
  rlimit usual{};
  ::getrlimit(RLIMIT_FSIZE, &usual);
  const rlimit small{before.size() + 10, usual.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ::setrlimit(RLIMIT_FSIZE, &small);
  std::deque<std::string> lines{line_of("b")};
  const Result<void> refused = file->append(lines);
  ::setrlimit(RLIMIT_FSIZE, &usual);
  std::signal(SIGXFSZ, handler);
  EXPECT_FALSE(refused);
  EXPECT_EQ(file_text(path_), before);
  ASSERT_TRUE(file->append(lines));
  EXPECT_EQ(verify_text(file_text(path_))->lines, 2u);
}

TEST_F(AuditFile, KeepsRoomForChangesOfUsers) {
  auto log = *AuditLog::open(path_, NodeId(1), {.frequent_bytes_max = 0, .bytes_max = 0});
  log->write({.event = "command", .user = "flooder"}, {});
  log->write_reserved({.event = "command", .user = "admin"}, {});
  EXPECT_EQ(log->lost(), 1u);
  log.reset();
  EXPECT_THAT(file_text(path_), HasSubstr(R"("user":"admin")"));
}

TEST_F(AuditFile, CountsFrequentRecordsWithoutRoomAndSaysHowManyOthersAreLost) {
  ASSERT_EQ(::mkfifo(path_.c_str(), 0600), 0);
  const world::Descriptor reader(::open(path_.c_str(), O_RDWR));
  ASSERT_GT(::fcntl(reader.fd(), F_SETPIPE_SZ, 4'096), 0);
  auto log = *AuditLog::open(path_, NodeId(1), {.frequent_bytes_max = 2'000, .bytes_max = 200'000});
  log->use_spare_file(path_ + ".spare");
  for (int i = 0; i < 1'000; ++i) log->write({.event = "command"}, {});  // more than a pipe takes
  for (int i = 0; i < 7; ++i) log->write_frequent({.event = "denial"}, {});
  log->write({.event = "members"}, {});
  EXPECT_EQ(log->lost(), 0u);
  uint64_t kept = 1'001 - 3;
  for (; log->lost() < 3; ++kept) log->write({.event = "command"}, {});
  EXPECT_FALSE(log->has_room(false));
  EXPECT_TRUE(log->has_room(true));
  ASSERT_GT(::fcntl(reader.fd(), F_SETPIPE_SZ, 1 << 20), 0);
  while (log->written() < kept) std::this_thread::yield();
  log->summarize({}, true);
  log.reset();
  std::string text(1 << 20, '\0');
  text.resize(static_cast<size_t>(::read(reader.fd(), text.data(), text.size())));
  EXPECT_EQ(verify_text(text)->lines, kept + 2);
  EXPECT_THAT(text, HasSubstr(R"("event":"members")"));
  EXPECT_THAT(text, HasSubstr(R"("event":"lost","outcome":"failed","count":3,)"));
  EXPECT_THAT(text, HasSubstr(R"("event":"denial","outcome":"ok","count":7,)"));
}

}  // namespace
}  // namespace coterie::audit
