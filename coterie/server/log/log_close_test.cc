// Property: a log can be closed at any moment, and what it has reported is there at the next start:
// while its first identity is written, while what an unclean stop left is made anew, between two
// parts of a write, on a full disk.
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/log/log_test_util.h"

namespace coterie::store::testing {
namespace {

// A replica whose process is asked to end again and again.
class Stopped {
 public:
  Stopped(uint64_t seed, FsyncMode fsync)
      : options_{.fsync = fsync, .segment_bytes = 8192, .sync_interval = milliseconds(5)},
        random_(seed),
        disk_(seed) {}

  void run(int lives) {
    for (int opened = 0; opened < lives && !::testing::Test::HasFatalFailure(); ++opened) {
      SCOPED_TRACE(::testing::Message() << "incarnation " << opened);
      live();
    }
  }

  uint64_t bootstrapped = 0;  // processes that have begun with an identity
  uint64_t found = 0;         // entries

 private:
  void live() {
    OpenedLog opened(disk_, options_);
    ASSERT_TRUE(opened.recovery) << opened.recovery.error().message;
    check(opened);
    if (::testing::Test::HasFatalFailure()) return;
    if (random_.chance(0.3)) disk_.set_capacity(disk_.used_bytes() + random_.below(20'000));
    bool owned = opened.recovery->identity.has_value();
    if (!owned) {
      opened.log().write_identity(identity_of(++replica_), [&](const Result<void>& result) {
        owned = result.has_value();
        identity_written_ = owned;
      });
    }
    // The moment may come at any of the disk's completions, or between two writes.
    for (uint64_t n = random_.below(random_.chance(0.5) ? 12 : 60); n > 0; --n) {
      if (owned && opened.log().recovered_is_durable() && random_.chance(0.3)) {
        const std::string body(random_.below(1'500), 'x');
        written_.push_back(entry_of(opened.next().value, 1, std::to_string(random_.next()) + body));
        numbers_.push_back(opened.write(HardState{Term(1), {}, false}, {written_.back()}));
      }
      if (random_.chance(0.3)) opened.flush();
      disk_.complete_any(random_);
    }
    const bool recovered_is_durable = opened.log().recovered_is_durable();
    end(opened);
    if (recovered_is_durable) note_durable(opened);
  }

  void end(OpenedLog& opened) {
    bool closed = false;
    opened.log().close([&] { closed = true; });
    for (int turn = 0; turn < 200 && !closed; ++turn) {
      opened.flush();
      disk_.complete_any(random_);
    }
    ASSERT_TRUE(closed);
    EXPECT_FALSE(opened.failure) << opened.failure->message;
    disk_.set_capacity(uint64_t{1} << 40);
    disk_.crash(random_,
                {.kind = random_.chance(0.5) ? sim::CrashKind::process : sim::CrashKind::power});
  }

  void note_durable(OpenedLog& opened) {
    while (durable_ < numbers_.size() && numbers_[durable_] <= opened.log().durable_number())
      ++durable_;
  }

  // All that was reported is there, and what is there was written.
  void check(const OpenedLog& opened) {
    const Recovery& recovery = *opened.recovery;
    ASSERT_TRUE(recovery.clean);
    ASSERT_FALSE(recovery.hard_state.damaged) << ::testing::PrintToString(recovery.notes);
    if (!recovery.identity) {
      ASSERT_FALSE(identity_written_);
      return;
    }
    ++bootstrapped;
    ASSERT_EQ(recovery.identity->replica, replica_of(replica_));
    identity_written_ = true;
    ASSERT_GE(recovery.entries.size(), durable_);
    ASSERT_LE(recovery.entries.size(), written_.size());
    for (size_t i = 0; i < recovery.entries.size(); ++i)
      ASSERT_EQ(recovery.entries[i], written_[i]);
    found += recovery.entries.size();
    written_ = recovery.entries;
    durable_ = written_.size();
    numbers_.assign(durable_, 0);
  }

  LogOptions options_;
  Random random_;
  sim::SimDisk disk_;
  uint64_t replica_ = 0;
  bool identity_written_ = false;
  std::vector<Entry> written_;
  std::vector<uint64_t> numbers_;  // of their writes
  size_t durable_ = 0;             // of them, the first
};

TEST(LogClose, AtAnyMomentAndNothingReportedIsLost) {
  for (const FsyncMode mode : {FsyncMode::always, FsyncMode::interval}) {
    uint64_t bootstrapped = 0, found = 0;
    const uint64_t identity = reached("log closed while its papers were written");
    const uint64_t given_up = reached("writes given up at the end of a log on a full disk");
    for (uint64_t seed = 1; seed <= 500 && !HasFatalFailure(); ++seed) {
      SCOPED_TRACE(::testing::Message() << "seed " << seed << " mode " << static_cast<int>(mode));
      Stopped replica(seed, mode);
      replica.run(8);
      bootstrapped += replica.bootstrapped;
      found += replica.found;
    }
    EXPECT_GT(bootstrapped, 1'000u);
    EXPECT_GT(found, 1'000u);
    EXPECT_GT(reached("log closed while its papers were written"), identity + 100);
    EXPECT_GT(reached("writes given up at the end of a log on a full disk"), given_up + 10);
  }
}

TEST(LogClose, BeforeItWasOpened) {
  sim::SimDisk disk(1);
  bool closed = false;
  Log log(
      disk, {}, [](uint64_t) {}, [](const Error&) {});
  log.close([&] { closed = true; });
  EXPECT_TRUE(closed);
}

}  // namespace
}  // namespace coterie::store::testing
