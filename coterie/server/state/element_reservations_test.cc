// Reservations, entry by entry. No node answers unless the test does it.
#include "coterie/server/state/element_reservations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/features.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/time_reset.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {
namespace {

using ::testing::HasSubstr;
using Words = LogDriver::Words;

class OffersTest : public ::testing::Test {
 protected:
  OffersTest() { log.accepts_reservations = false; }

  // The reply that the waiting request gets.
  std::string accept(SessionId session, uint64_t number) {
    log.run(session, {"#" + std::to_string(accept_reservation_number), std::to_string(number)});
    return log.reply_of(session, number);
  }
  bool is_offered(SessionId session, uint64_t number) const {
    const std::optional<Reply> outcome = outcome_so_far(log.state, session, number);
    return outcome && outcome->view() == reservation_notice;
  }
  void let_offers_lapse() { log.stamp(log.now_ms + reservation_holds_ms); }
  void set_time_back(int64_t present_ms) {
    log.run(producer, {"#" + std::to_string(ask_time_reset_number)});
    log.now_ms = present_ms;
    log.apply_as_leader({"#" + std::to_string(reset_time_number), "1"});
    ASSERT_EQ(log.state.now_ms(), present_ms);
  }

  LogDriver log;
  const SessionId a = log.open(1), b = log.open(2), producer = log.open(3);
};

TEST_F(OffersTest, NoBlockingCommandTakesBeforeItsNodeAccepts) {
  struct Case {
    Words wait, push, left;
  };
  const Words push{"RPUSH", "k", "job"}, length{"LLEN", "k"}, add{"ZADD", "k", "1", "job"},
      size{"ZCARD", "k"};
  for (const Case& one :
       {Case{{"BLPOP", "k", "0"}, push, length}, Case{{"BRPOP", "other", "k", "0"}, push, length},
        Case{{"BLMPOP", "0", "1", "k", "LEFT"}, push, length},
        Case{{"BLMOVE", "k", "to", "LEFT", "LEFT", "0"}, push, length},
        Case{{"BRPOPLPUSH", "k", "to", "0"}, push, length}, Case{{"BZPOPMIN", "k", "0"}, add, size},
        Case{{"BZPOPMAX", "k", "0"}, add, size},
        Case{{"BZMPOP", "0", "1", "k", "MIN"}, add, size}}) {
    SCOPED_TRACE(one.wait[0]);
    ASSERT_EQ(log.run(a, one.wait), "");
    const uint64_t number = log.last(a);
    log.run(producer, one.push);
    EXPECT_EQ(log.reply_of(a, number), reservation_notice);
    let_offers_lapse();
    EXPECT_EQ(log.run(producer, one.left), ":1\r\n");
    EXPECT_THAT(accept(a, number), HasSubstr("job"));
    EXPECT_EQ(log.run(producer, one.left), ":0\r\n");
  }
}

TEST_F(OffersTest, EachGroupOfAStreamGetsOneAndReadersNeedNone) {
  for (const char* group : {"g", "h"})
    log.run(producer, {"XGROUP", "CREATE", "s", group, "$", "MKSTREAM"});
  log.run(a, {"XREADGROUP", "GROUP", "g", "one", "NOACK", "BLOCK", "0", "STREAMS", "s", ">"});
  log.run(b, {"XREADGROUP", "GROUP", "g", "two", "NOACK", "BLOCK", "0", "STREAMS", "s", ">"});
  log.run(b, {"XREADGROUP", "GROUP", "h", "two", "BLOCK", "0", "STREAMS", "s", ">"});
  log.run(a, {"XREAD", "BLOCK", "0", "STREAMS", "s", "$"});
  log.run(producer, {"XADD", "s", "*", "f", "job"});
  EXPECT_THAT(log.reply_of(a, 2), HasSubstr("job"));
  EXPECT_TRUE(is_offered(a, 1) && !is_offered(b, 1) && is_offered(b, 2));
  EXPECT_THAT(accept(b, 2), HasSubstr("job"));
  let_offers_lapse();
  EXPECT_THAT(accept(b, 1), HasSubstr("job"));
  EXPECT_EQ(accept(a, 1), "");
}

TEST_F(OffersTest, AConsumerClaimsIdleEntriesOnlyWhenItsNodeAccepts) {
  log.run(producer, {"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"});
  log.run(producer, {"XADD", "s", "*", "f", "job"});
  log.run(producer, {"XREADGROUP", "GROUP", "g", "first", "STREAMS", "s", ">"});
  log.run(a,
          {"XREADGROUP", "GROUP", "g", "next", "CLAIM", "100", "BLOCK", "0", "STREAMS", "s", ">"});
  log.reload();  // without the index of deliveries
  log.stamp(log.now_ms + 100);
  EXPECT_TRUE(is_offered(a, 1));
  EXPECT_THAT(log.run(producer, {"XPENDING", "s", "g"}), HasSubstr("first"));
  EXPECT_THAT(accept(a, 1), HasSubstr("job"));
}

// Otherwise each waiting consumer would sort all pending entries anew.
TEST_F(OffersTest, AGroupFromASnapshotKeepsTheIndexThatAnOfferBuilds) {
  log.run(producer, {"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"});
  log.run(producer, {"XADD", "s", "*", "f", "pending"});
  log.run(producer, {"XREADGROUP", "GROUP", "g", "first", "STREAMS", "s", ">"});
  log.run(a, {"XREADGROUP", "GROUP", "g", "c", "CLAIM", "100", "BLOCK", "0", "STREAMS", "s", ">"});
  log.reload();
  log.stamp(log.now_ms + 100);
  ASSERT_TRUE(is_offered(a, 1));
  const Record* record = log.state.data().keyspace.find(0, KeyPlace("s"), log.now_ms);
  EXPECT_EQ(record->value.stream().get().groups.find("g")->by_delivery().size(), 1U);
  EXPECT_EQ(log.reloaded().digest(), log.state.digest());
}

TEST_F(OffersTest, APushThroughTheSameNodeNeedsNone) {
  log.run(a, {"BLPOP", "k", "0"});
  log.run(a, {"RPUSH", "k", "job"});
  EXPECT_THAT(log.reply_of(a, 1), HasSubstr("job"));
}

TEST_F(OffersTest, BelowTheirFeatureLevelAPushServesAtOnce) {
  LogDriver old;
  old.feature_level = first_level_of(Old::element_reservations) - 1;
  old.accepts_reservations = false;
  const SessionId worker = old.open(1), pusher = old.open(2);
  old.run(worker, {"BLPOP", "k", "0"});
  old.run(pusher, {"RPUSH", "k", "job"});
  EXPECT_THAT(old.reply_of(worker, 1), HasSubstr("job"));
}

TEST_F(OffersTest, ASilentNodeDelaysTheOthersOnlyOnce) {
  for (int i = 0; i < 20; ++i) log.run(a, {"BLPOP", "k", "0"});
  log.run(b, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "job"});
  EXPECT_TRUE(is_offered(a, 1) && !is_offered(a, 2) && !is_offered(b, 1));
  EXPECT_EQ(log.state.next_deadline_ms(), log.now_ms + reservation_holds_ms);
  let_offers_lapse();
  EXPECT_THAT(accept(b, 1), HasSubstr("job"));
  log.run(b, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "next"});
  EXPECT_TRUE(is_offered(b, log.last(b)));
}

TEST_F(OffersTest, PassToTheNextWhenTheWaiterIsCancelledOrItsSessionEnds) {
  log.run(a, {"BLPOP", "k", "0"});
  log.run(a, {"BLPOP", "k", "0"});
  log.run(b, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "job"});
  log.run(a, {"#3", "1"});
  EXPECT_TRUE(is_offered(a, 2)) << "its cancellation may be the next request";
  log.close(a);
  EXPECT_THAT(accept(b, 1), HasSubstr("job"));
}

TEST_F(OffersTest, ANewWaiterDoesNotOvertakeButAPlainPopDoes) {
  log.run(a, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "first"});
  EXPECT_EQ(log.run(b, {"BLPOP", "k", "0"}), "");
  EXPECT_EQ(log.run(producer, {"LPOP", "k"}), bulk("first"));
  EXPECT_EQ(accept(a, 1), "");
  log.run(b, {"RPUSH", "k", "second"});
  EXPECT_THAT(accept(a, 1), HasSubstr("second")) << "it has kept its place";
}

TEST_F(OffersTest, NobodyTimesOutBesideAnElement) {
  log.run(a, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "job"});
  log.run(b, {"BLPOP", "k", "0.01"});
  log.run(b, {"BLPOP", "k", "0.01"});
  log.stamp(log.now_ms + 10);
  EXPECT_THAT(accept(b, 1), HasSubstr("job"));
  EXPECT_EQ(accept(b, 2), "*-1\r\n");
}

TEST_F(OffersTest, AKeyThatWasFilledMeanwhileServesIfTheOfferedOneIsEmpty) {
  log.run(a, {"BLPOP", "k", "l", "0"});
  log.run(producer, {"RPUSH", "k", "first"});
  log.run(producer, {"RPUSH", "l", "second"});
  log.run(producer, {"DEL", "k"});
  log.run(producer, {"SWAPDB", "0", "1"});
  log.run(producer, {"SWAPDB", "0", "1"});
  EXPECT_THAT(accept(a, 1), HasSubstr("second"));
}

TEST_F(OffersTest, AreInSnapshotsAndDigests) {
  log.run(a, {"BLPOP", "k", "0"});
  log.run(b, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "job"});
  let_offers_lapse();
  log.reload();
  EXPECT_TRUE(is_offered(a, 1) && is_offered(b, 1));
  EXPECT_EQ(log.state.next_deadline_ms(), log.now_ms + reservation_holds_ms);
  EXPECT_EQ(log.run(producer, {"BLPOP", "k", "0"}), "");
}

TEST_F(OffersTest, StillLapseAfterLogTimeIsSetBack) {
  const int64_t present_ms = log.now_ms;
  log.stamp(present_ms + 86'400'000);
  log.run(a, {"BLPOP", "k", "0"});
  log.run(b, {"BLPOP", "k", "0"});
  log.run(producer, {"RPUSH", "k", "job"});
  set_time_back(present_ms);
  let_offers_lapse();
  EXPECT_THAT(accept(b, 1), HasSubstr("job"));
}

TEST_F(OffersTest, GoToAClaimingConsumerInItsTurnAfterLogTimeIsSetBack) {
  const int64_t present_ms = log.now_ms;
  log.stamp(present_ms + 86'400'000);
  log.run(producer, {"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
  log.run(a,
          {"XREADGROUP", "GROUP", "g", "a", "BLOCK", "9000", "CLAIM", "5000", "STREAMS", "s", ">"});
  log.run(b, {"XREADGROUP", "GROUP", "g", "b", "BLOCK", "9000", "STREAMS", "s", ">"});
  set_time_back(present_ms);
  log.run(producer, {"XADD", "s", "1", "f", "v"});
  EXPECT_TRUE(is_offered(a, 1));
  EXPECT_FALSE(is_offered(b, 1));
}

TEST_F(OffersTest, AWrongAcceptanceChangesNothing) {
  const std::string command = "#" + std::to_string(accept_reservation_number);
  log.run(a, {"BLPOP", "k", "0"});
  EXPECT_EQ(log.run(a, {command, "1"}), ":0\r\n");
  log.run(producer, {"RPUSH", "k", "job"});
  EXPECT_EQ(log.run(b, {command, "1"}), ":0\r\n");
  EXPECT_THAT(log.run(a, {command, "x"}), HasSubstr("-ERR"));
  EXPECT_THAT(log.run(a, {command}), HasSubstr("-ERR"));
  EXPECT_TRUE(is_offered(a, 1));
}

}  // namespace
}  // namespace coterie::state
