// Claiming with XREADGROUP, releasing with XNACK, and the lag of groups: what a comparison with
// Redis cannot show, because it depends on time, on waiting, or on snapshots.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_stream_maker.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

using testing::HasSubstr;

class StreamClaims : public testing::Test, protected LogDriver {
 protected:
  StreamClaims() {
    acknowledge_all = true;
    ask({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
  }

  std::string ask(const Words& words) { return ReplyValue::parse(run(session_, words)).shown(); }
  void deliver(const std::string& id) {
    ask({"XADD", "s", id, "f", "v"});
    ask({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"});
  }
  void wait_to_claim(const std::string& timeout_ms, const std::string& idle_ms) {
    ASSERT_EQ(run(waiting_, {"XREADGROUP", "GROUP", "g", "bob", "BLOCK", timeout_ms, "CLAIM",
                             idle_ms, "STREAMS", "s", ">"}),
              "");
    waiting_number_ = last(waiting_);
  }
  // What the last entry gave the waiter; empty: nothing.
  std::string answer() const {
    const std::string reply = reply_of(waiting_, waiting_number_);
    return reply.empty() ? "" : ReplyValue::parse(reply).shown();
  }
  void go_on_from_snapshot() {
    auto loaded = load(snapshot_of(state, random_), random_);
    ASSERT_TRUE(loaded) << loaded.error().message;
    ASSERT_EQ(loaded->digest(), state.digest());
    state = *std::move(loaded);
  }

  SessionId session_ = open(1), waiting_ = open(2);
  uint64_t waiting_number_ = 1;
  Random random_{1};
};

TEST_F(StreamClaims, AWaiterGetsAnEntryAsSoonAsItIsIdle) {
  deliver("1");
  wait_to_claim("0", "300");
  go_on_from_snapshot();
  EXPECT_EQ(state.next_deadline_ms(), 1'300);  // so the leader writes an entry then
  stamp(1'299);
  EXPECT_EQ(answer(), "");
  stamp(1'300);
  EXPECT_THAT(answer(), HasSubstr("$1-0 *[$f $v ] :300 :1"));
  EXPECT_THAT(ask({"XPENDING", "s", "g", "-", "+", "9"}), HasSubstr("$bob :0 :2"));
}

TEST_F(StreamClaims, AWaiterWhoseEntryHasGoneWaitsUntilItsTimeout) {
  deliver("1");
  stamp(1'100);
  deliver("2");
  wait_to_claim("1000", "300");
  ask({"XACK", "s", "g", "1"});
  ask({"XDEL", "s", "2"});
  for (const int64_t ms : {1'300, 1'400, 2'099}) {
    stamp(ms);
    EXPECT_EQ(answer(), "") << ms;
  }
  EXPECT_EQ(state.next_deadline_ms(), 2'100);
  stamp(2'100);
  EXPECT_EQ(answer(), "N");
}

TEST_F(StreamClaims, AWaiterNoticesWhatIsDeliveredToOthersMeanwhile) {
  ASSERT_EQ(run(open(3), {"XREADGROUP", "GROUP", "g", "ann", "BLOCK", "0", "STREAMS", "s", ">"}),
            "");
  wait_to_claim("0", "300");
  stamp(2'000);
  ask({"XADD", "s", "1", "f", "v"});
  EXPECT_EQ(answer(), "");
  stamp(2'300);
  EXPECT_THAT(answer(), HasSubstr("$1-0"));
}

TEST_F(StreamClaims, CommandsThatMakeAnEntryAvailableServeAWaiter) {
  deliver("1");
  for (const Words& words : std::vector<Words>{{"XNACK", "s", "g", "FAIL", "IDS", "1", "1"},
                                               {"XCLAIM", "s", "g", "ann", "0", "1", "IDLE", "900"},
                                               {"XGROUP", "SETID", "s", "g", "0"}}) {
    wait_to_claim("0", "800");
    ask(words);
    EXPECT_THAT(answer(), HasSubstr("$1-0")) << words[0];
  }
}

TEST_F(StreamClaims, ReleasedEntriesKeepTheirOrderInSnapshotsAndDumps) {
  for (const char* id : {"1", "2", "3", "4"}) deliver(id);
  EXPECT_EQ(ask({"XNACK", "s", "g", "SILENT", "IDS", "3", "4", "2", "3"}), ":3");
  go_on_from_snapshot();
  ask({"RESTORE", "s", "0", ReplyValue::parse(run(session_, {"DUMP", "s"})).text, "REPLACE"});
  EXPECT_THAT(ask({"XINFO", "STREAM", "s", "FULL"}), HasSubstr("$nacked-count :3"));
  for (const char* id : {"$4-0", "$2-0", "$3-0", "$1-0"}) {
    EXPECT_THAT(
        ask({"XREADGROUP", "GROUP", "g", "bob", "COUNT", "1", "CLAIM", "0", "STREAMS", "s", ">"}),
        HasSubstr(id));
  }
}

TEST_F(StreamClaims, ThePlusSignMeansTheLastEntryOrTheNextOne) {
  ASSERT_EQ(run(waiting_, {"XREAD", "BLOCK", "0", "STREAMS", "s", "+"}), "");
  ask({"XADD", "s", "1", "f", "v"});
  EXPECT_THAT(answer(), HasSubstr("$1-0"));
  ask({"XADD", "s", "2", "f", "v"});
  EXPECT_THAT(ask({"XREAD", "STREAMS", "s", "+"}), HasSubstr("$s *[*[$2-0"));
}

TEST_F(StreamClaims, TheLagIsNeverNegative) {
  deliver("1");
  ask({"XADD", "s", "2", "f", "v"});
  ask({"XGROUP", "CREATE", "s", "late", "1", "ENTRIESREAD", "5"});
  EXPECT_THAT(ask({"XINFO", "GROUPS", "s"}), HasSubstr("$entries-read :2 $lag :0"));
  ask({"XREADGROUP", "GROUP", "late", "ann", "STREAMS", "s", ">"});
  EXPECT_THAT(ask({"XINFO", "GROUPS", "s"}), HasSubstr("$entries-read :3 $lag :0"));
}

TEST_F(StreamClaims, PendingEntriesCannotOutgrowTheMemory) {
  for (int i = 0; i < 3'000; ++i) ask({"XADD", "s", "*", "f", "v"});
  apply(block_of({}, {encoded({"#12", "100000"})}));  // the memory ceiling
  EXPECT_THAT(ask({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"}), HasSubstr("-OOM"));
  EXPECT_THAT(ask({"XPENDING", "s", "g"}), HasSubstr("*[:0"));
  EXPECT_THAT(ask({"XREADGROUP", "GROUP", "g", "ann", "COUNT", "9", "STREAMS", "s", ">"}),
              HasSubstr("$1000-8"));
}

// One state keeps its indexes of deliveries; the other loses them in each snapshot.
TEST_F(StreamClaims, RepliesDoNotDependOnSnapshotsOrUndoneScripts) {
  LogDriver steady;
  steady.acknowledge_all = true;
  steady.state = *load(snapshot_of(state, random_), random_);
  RedisStreamMaker maker(random_);
  for (int i = 0; i < 2'000; ++i) {
    steady.now_ms = now_ms += static_cast<int64_t>(random_.below(3));
    const Words words = maker.next_of_redis_8(i % 2 == 0 ? "0" : "20");
    if (i % 20 == 0) {
      Words script = {"EVAL", "redis.pcall(unpack(ARGV)) string.rep('x', 2^30)", "0"};
      script.insert(script.end(), words.begin(), words.end());
      const uint64_t before = state.data().keyspace.digest();
      ASSERT_THAT(ask(script), HasSubstr("were undone"));
      ASSERT_EQ(state.data().keyspace.digest(), before);
      go_on_from_snapshot();
    }
    ASSERT_EQ(run(session_, words), steady.run(session_, words)) << testing::PrintToString(words);
  }
  EXPECT_EQ(state.data().keyspace.digest(), steady.state.data().keyspace.digest());
}

}  // namespace
}  // namespace coterie::state
