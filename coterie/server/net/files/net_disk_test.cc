// The thread that does the disk's work: the loop while the disk is fast, the helper when it is not;
// and the order.
#include "coterie/server/net/files/net_disk.h"

#include <filesystem>
#include <thread>
#include <utility>

#include <gtest/gtest.h>

#include "coterie/server/net/testing/faulty_calls_for_test.h"
#include "coterie/server/net/testing/loop_for_test.h"

namespace coterie::world {
namespace {

class NetDiskTest : public testing::Test {
 protected:
  NetDiskTest() {
    NetOptions options = options_for_test(scratch_, 1);
    options.listen.clear();
    options.disk.helper_least = options.disk.helper_most = seconds(1);
    options.disk.noted_sync = milliseconds(15);
    world_ = open_for_test(options, &calls_);
    world_->attach(process_);
  }
  Disk& disk() { return world_->disk(); }
  Disk::Done done(std::string name) {
    return [this, name = std::move(name)](Result<void> result) {
      order_ += name + (result ? " " : "(" + std::string(fault_name(result.error().fault)) + ") ");
    };
  }
  bool until(const std::string& order) {
    return run_until({world_.get()}, [&] { return order_.size() >= order.size(); }) &&
           order_ == order;
  }
  void create(const std::string& name, uint64_t size_bytes = 4096) {
    disk().create(name, size_bytes, done("create"));
    EXPECT_TRUE(until("create ")) << order_;
    order_.clear();
  }
  static std::vector<Payload> parts(std::string_view bytes) { return {Payload::copy_of(bytes)}; }
  // Afterwards the helper does the work.
  void write_slowly(int ms, const std::string& name) {
    create("f");
    calls_.sync_takes_ms = ms;
    disk().write("f", 0, parts("a"), Sync::yes, done(name));
    EXPECT_TRUE(until(name + " "));
  }

  std::string log() { return text_of_file(scratch_.path("log-1")); }

  ScratchDir scratch_;
  FaultyCalls calls_;
  RecordingProcess process_;
  std::string order_;
  std::unique_ptr<NetWorld> world_;
};

TEST_F(NetDiskTest, AFastDiskIsSyncedInTheLoopAndCompletesInTheNextTurn) {
  create("f");
  disk().write("f", 0, parts("abc"), Sync::yes, done("write"));
  ASSERT_TRUE(world_->turn(milliseconds(0)));
  EXPECT_EQ(order_, "") << "not in the turn of its submission";
  EXPECT_EQ(calls_.synced_writes, 1) << "but carried out at its end";
  ASSERT_TRUE(world_->turn(seconds(5)));
  EXPECT_EQ(order_, "write ") << "the next turn follows at once";
  EXPECT_EQ(calls_.syncing_threads().back(), std::this_thread::get_id());
}

TEST_F(NetDiskTest, AfterASlowSyncTheHelperTakesOverUntilItIsFastAgain) {
  write_slowly(20, "slow");
  EXPECT_EQ(calls_.syncing_threads().back(), std::this_thread::get_id());
  EXPECT_TRUE(world_->disk_slow());
  EXPECT_NE(log().find("slow disk: writing 1 bytes to f"), std::string::npos) << log();

  const size_t turns = process_.events.size();
  calls_.sync_takes_ms = 150;  // time for some turns, also on a busy machine
  disk().write("f", 1, parts("b"), Sync::yes, done("helped"));
  EXPECT_TRUE(until("slow helped "));
  EXPECT_NE(calls_.syncing_threads().back(), std::this_thread::get_id());
  EXPECT_GT(process_.events.size(), turns + 3) << "the loop went on meanwhile";

  calls_.sync_takes_ms = 0;
  Instant probe_at = world_->now().monotonic;
  // After a very slow sync, only a faster one gives the work back to the loop.
  run_until({world_.get()}, [&] {
    if (!world_->disk_idle()) return false;
    if (!world_->disk_slow()) return true;
    if (world_->now().monotonic < probe_at) return false;
    probe_at = world_->now().monotonic + milliseconds(1'200);
    disk().write("f", 1, parts("b"), Sync::yes, [](const Result<void>&) {});
    return false;
  });
  disk().write("f", 2, parts("c"), Sync::yes, done("fast"));
  EXPECT_TRUE(until("slow helped fast "));
  EXPECT_EQ(calls_.syncing_threads().back(), std::this_thread::get_id());
  EXPECT_EQ(text_of_file(scratch_.path("data-1/f")).substr(0, 3), "abc");
}

TEST_F(NetDiskTest, VerySlowSyncsLeaveTheLoopAtOnceAndKeepTheOrderOfEachFile) {
  for (const char* name : {"f", "g", "h"}) create(name);
  const size_t before = calls_.syncing_threads().size();
  calls_.sync_takes_ms = 150;
  for (const char* name : {"f", "g", "h"}) disk().write(name, 0, parts("a"), Sync::yes, done("a"));
  ASSERT_TRUE(until("a a a ")) << order_;
  const auto threads = calls_.syncing_threads();
  ASSERT_EQ(threads.size(), before + 3);
  EXPECT_NE(threads[before + 1], std::this_thread::get_id());
  EXPECT_NE(threads[before + 2], std::this_thread::get_id());

  order_.clear();
  disk().write("g", 0, parts("b"), Sync::yes, done("b"));
  disk().rename("g", "h", done("rename"));
  disk().write("h", 1, parts("c"), Sync::yes, done("c"));
  EXPECT_TRUE(until("b rename c ")) << order_;
  EXPECT_EQ(text_of_file(scratch_.path("data-1/h")).substr(0, 2), "bc");
}

TEST_F(NetDiskTest, VerySlowSyncsTakeOneThreadForEachFileAndOnlyWhileTheyLast) {
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
  };
  const auto write = [&] { disk().write("f", 0, parts("a"), Sync::yes, done("")); };
  create("f");
  const auto usual = threads();
  calls_.sync_takes_ms = 150;
  write();
  ASSERT_TRUE(until(" "));
  for (int i = 0; i < 10; ++i) write();
  ASSERT_TRUE(until(std::string(11, ' ')));
  EXPECT_EQ(threads(), usual + 1);
  calls_.sync_takes_ms = 0;
  EXPECT_TRUE(run_until({world_.get()}, [&] {
    if (!std::exchange(order_, {}).empty()) write();
    return threads() <= usual;
  }));
}

TEST_F(NetDiskTest, WhatWaitsForTheHelperIsSyncedTogether) {
  write_slowly(20, "1");
  const auto before = calls_.syncing_threads().size();
  for (int i = 2; i <= 9; ++i)
    disk().write("f", static_cast<uint64_t>(i), parts("x"), Sync::yes, done(std::to_string(i)));
  EXPECT_TRUE(until("1 2 3 4 5 6 7 8 9 ")) << order_;
  EXPECT_LE(calls_.syncing_threads().size() - before, 2u)
      << "one for the first, perhaps, and one for all others";
}

TEST_F(NetDiskTest, SubmissionsOnOneFileCompleteInTheirOrder) {
  disk().create("f", 1u << 20, done("create"));
  disk().write("f", 0, parts("abcdef"), Sync::no, done("write"));
  disk().sync("f", done("sync"));
  disk().write("f", 3, parts(std::string(300'000, 'x')), Sync::yes, done("large"));
  disk().write("f", 6, parts("y"), Sync::yes, done("small"));
  disk().read("f", 0, 8,
              [this](Result<Payload> bytes) { order_ += "read=" + bytes->text() + " "; });
  disk().rename("f", "g", done("rename"));
  disk().write("g", 0, parts("A"), Sync::yes, done("renamed"));
  disk().remove("g", done("remove"));
  disk().write("g", 0, parts("A"), Sync::yes, done("removed"));
  EXPECT_TRUE(until(
      "create write sync large small read=abcxxxyx rename renamed remove removed(not found) "))
      << order_;
}

TEST_F(NetDiskTest, ASyncDoesNotOvertakeTheWriteOfTheSameTurn) {
  create("f");
  calls_.synced_write_error = EOPNOTSUPP;
  disk().write("f", 0, parts("abc"), Sync::no, done("write"));
  disk().sync("f", done("sync"));
  disk().write("f", 0, parts("d"), Sync::yes, done("again"));
  EXPECT_TRUE(until("write sync again ")) << order_;
  EXPECT_EQ(text_of_file(scratch_.path("data-1/f")).substr(0, 3), "dbc");
}

TEST_F(NetDiskTest, SyncedWritesGoBetweenTheSlicesOfLongWork) {
  write_slowly(20, "slow");
  calls_.write_out_gate.close();
  disk().create("segment", 4u << 20, done("create"));
  world_->turn(milliseconds(0));
  calls_.write_out_gate.await_waiter();  // it is being filled
  disk().write("f", 1, parts("b"), Sync::yes, done("urgent"));
  world_->turn(milliseconds(0));
  EXPECT_EQ(order_, "slow ");
  calls_.write_out_gate.open();
  EXPECT_TRUE(until("slow urgent create ")) << order_;
}

TEST_F(NetDiskTest, SteadyWritesToASlowDiskLeaveTimeForOtherWork) {
  write_slowly(30, "slow");
  const auto write = [&] {
    disk().write("f", 0, parts("a"), Sync::yes, [](const Result<void>&) {});
  };
  write();
  disk().create("g", 4u << 20, done("create"));
  EXPECT_TRUE(run_until({world_.get()}, [&] {
    write();
    return order_ == "slow create ";
  }));
}

TEST_F(NetDiskTest, AWriteToTheFileThatIsBeingWorkedOnWaits) {
  create("f", 0);
  disk().write("f", 0, parts(std::string(9u << 20, 'x')), Sync::no, done("write"));
  calls_.write_out_gate.close();
  disk().sync("f", done("sync"));
  disk().write("f", 0, parts("y"), Sync::yes, done("urgent"));
  world_->turn(milliseconds(0));
  calls_.write_out_gate.await_waiter();
  calls_.write_out_gate.open();
  EXPECT_TRUE(until("write sync urgent ")) << order_;
}

TEST_F(NetDiskTest, FailuresReachWhoAsked) {
  create("f", 0);
  calls_.room_bytes = 0;
  disk().write("f", 0, parts("abc"), Sync::yes, done("full"));
  disk().create("g", 1u << 20, done("create"));
  disk().read("f", 0, 1, [this](Result<Payload> bytes) {
    order_ += fault_name(bytes.error().fault) + std::string(" ");
  });
  EXPECT_TRUE(run_until({world_.get()}, [&] { return order_.size() >= 40; }));
  EXPECT_NE(order_.find("full(no space)"), std::string::npos) << order_;
  EXPECT_NE(order_.find("create(no space)"), std::string::npos) << order_;
  EXPECT_NE(order_.find("invalid"), std::string::npos) << order_;
}

TEST_F(NetDiskTest, ANodeThatEndsHearsNothingMoreAndDoesNotWaitForTheRest) {
  calls_.write_out_gate.close();
  disk().create("f", 16u << 20, done("create"));
  disk().create("g", 16u << 20, done("create"));
  world_->turn(milliseconds(0));
  calls_.write_out_gate.await_waiter();
  EXPECT_FALSE(world_->disk_idle());
  std::thread opener([this] { calls_.write_out_gate.open(); });
  world_.reset();
  opener.join();
  EXPECT_EQ(order_, "");
  EXPECT_LT(calls_.write_outs, 16);
}

}  // namespace
}  // namespace coterie::world
