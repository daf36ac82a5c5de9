// EXEC: guards, atomicity, replies.
#include "coterie/server/state/data/transaction.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

class ExecTest : public testing::Test {
 protected:
  std::string exec(const std::vector<Words>& commands, const std::vector<Guard>& guards = {}) {
    std::string all;
    for (const Words& words : commands) all += encoded(words);
    return log.run_encoded(session, encoded({"#5", encode_guards(guards), all}));
  }
  uint64_t seen(std::string_view key, uint8_t db = 0) {
    const Reply reply = log.state.read(*command_by_number(number::revisions), db, {&key, 1});
    EXPECT_EQ(reply.view().substr(0, 5), "*1\r\n:");
    return static_cast<uint64_t>(std::stoll(std::string(reply.view().substr(5))));
  }
  Revision revision(std::string_view key) { return Revision(seen(key)); }
  Guard watch(const std::string& key, uint8_t db = 0) { return {db, key, seen(key, db)}; }

  LogDriver log;
  SessionId session = log.open(1);
};

constexpr const char* aborted = "*-1\r\n";

TEST_F(ExecTest, CommandsAreAppliedInOrderAndErrorsAbortNothing) {
  EXPECT_EQ(exec({{"set", "k", "v"},
                  {"lpush", "k", "x"},
                  {"get", "k"},
                  {"#60000"},
                  {"get"},
                  {"incr", "n"}}),
            "*6\r\n+OK\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n" +
                bulk("v") +
                "-ERR unknown command number 60000\r\n-ERR wrong number of arguments for 'get' "
                "command\r\n:1\r\n");
  EXPECT_EQ(exec({}), "*0\r\n");
}

TEST_F(ExecTest, AChangedGuardAborts) {
  log.run(session, {"set", "k", "1"});
  const Guard guard = watch("k");
  EXPECT_EQ(exec({{"set", "k", "2"}}, {guard}), "*1\r\n+OK\r\n");
  EXPECT_EQ(exec({{"set", "k", "3"}}, {guard}), aborted);
  EXPECT_EQ(log.run(session, {"get", "k"}), bulk("2"));
  log.run(session, {"set", "k", "2"});
  EXPECT_EQ(exec({{"set", "k", "3"}}, {guard}), aborted) << "set to what it was is a change too";
}

TEST_F(ExecTest, AbsentKeysAreGuardedToo) {
  const Guard guard = watch("k");
  EXPECT_EQ(guard.seen, seen_absent);
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), "*1\r\n:1\r\n");
  log.run(session, {"set", "k", "1"});
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), aborted);
  log.run(session, {"del", "k"});
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), aborted) << "it came and went";
  const Guard deleted = watch("k");
  log.run(session, {"del", "k"});
  EXPECT_EQ(exec({{"incr", "n"}}, {deleted}), "*1\r\n:2\r\n")
      << "deleting what is not there is no change";
}

TEST_F(ExecTest, AGuardWhoseHistoryIsForgottenGivesAnErrorAndNeverNull) {
  const auto bucket_of = [](const std::string& key) {
    return hash_of(key) >> (64 - Creations::bucket_bits);
  };
  const std::string in_doubt = "-" + std::string(guard_in_doubt_error) + "\r\n";
  for (const uint16_t level : {first_level_of(Feature::baseline), feature_level_known}) {
    log = LogDriver();
    log.feature_level = level;
    session = log.open(1);
    const Guard quiet = watch("quiet"), written = watch("written");
    for (unsigned i = 0, created = 0; created <= CreationBucket::named_max; ++i) {
      if (bucket_of(std::to_string(i)) != bucket_of("quiet")) continue;
      log.run(session, {"set", std::to_string(i), "v"});
      ++created;
    }
    EXPECT_EQ(exec({{"incr", "n"}}, {quiet}), level == feature_level_known ? in_doubt : aborted);
    log.run(session, {"set", "written", "v"});
    EXPECT_EQ(exec({{"incr", "n"}}, {quiet, written}), aborted);
  }
  const Guard absent = watch("quiet", 1), present = watch("written");
  log.run(session, {"set", "written", "v"}, 1);
  log.run(session, {"swapdb", "0", "1"});
  EXPECT_EQ(exec({{"incr", "n"}}, {absent}), in_doubt);
  EXPECT_EQ(exec({{"incr", "n"}}, {present}), aborted);
  EXPECT_EQ(log.run(session, {"exists", "n"}), ":0\r\n");
}

TEST_F(ExecTest, TheRemovalOfFieldsThatHadExpiredBeforeIsNoWrite) {
  Words set{"hsetex", "h", "px", "10", "fields", "1000"};
  for (int i = 0; i < 1'000; ++i) set.insert(set.end(), {std::to_string(i), "v"});
  exec({set, {"hset", "h", "stays", "v"}});
  log.stamp(log.now_ms += 10);
  const Guard guard = watch("h");
  while (log.state.next_deadline_ms() <= log.now_ms) log.stamp(log.now_ms);
  EXPECT_TRUE(exec({{"incr", "n"}}, {guard}).starts_with("-EXECABORT"));
  EXPECT_EQ(exec({{"incr", "n"}}, {watch("h")}), "*1\r\n:1\r\n");
}

TEST_F(ExecTest, AKeyThatExpiresHasChangedWhetherRemovedOrNot) {
  log.run(session, {"set", "k", "1", "PX", "50"});
  const Guard guard = watch("k");
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), "*1\r\n:1\r\n");
  log.now_ms += 50;
  EXPECT_EQ(seen("k"), guard.seen) << "log time moves by entries alone";
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), aborted);
  const Guard gone = watch("k");
  EXPECT_EQ(gone.seen, seen_absent | log.state.revision().value);
  EXPECT_EQ(exec({{"incr", "n"}}, {gone}), "*1\r\n:2\r\n");
}

// A watched key that has expired already stays absent while its removal is still to come, and
// thereafter.
TEST_F(ExecTest, RemovalOfExpiredKeysIsNoChange) {
  std::vector<Words> sets;
  for (int i = 0; i < 200; ++i) sets.push_back({"set", "k" + std::to_string(i), "v", "PX", "10"});
  exec(sets);
  log.now_ms += 10;
  log.stamp(log.now_ms);
  std::vector<Guard> guards;
  for (int i = 0; i < 200; ++i) guards.push_back(watch("k" + std::to_string(i)));
  EXPECT_LE(log.state.next_deadline_ms(), log.now_ms) << "some are still to be removed";
  const Revision before = log.state.revision();
  for (int i = 0; i < 5; ++i) log.stamp(log.now_ms);
  EXPECT_GT(log.state.next_deadline_ms(), log.now_ms);
  EXPECT_EQ(log.state.revision(), before);
  EXPECT_EQ(exec({{"incr", "n"}}, guards), "*1\r\n:1\r\n");
}

TEST_F(ExecTest, GuardsHoldInTheirDatabase) {
  const Guard guard = watch("k", 3);
  log.run(session, {"set", "k", "1"}, 0);
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), "*1\r\n:1\r\n");
  log.run(session, {"set", "k", "1"}, 3);
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), aborted);
}

TEST_F(ExecTest, FlushChangesWhatItRemoves) {
  log.run(session, {"set", "k", "1"});
  const Guard guard = watch("k");
  log.run(session, {"flushall"});
  EXPECT_EQ(exec({{"incr", "n"}}, {guard}), aborted);
}

TEST_F(ExecTest, EveryChangingCommandTakesOneRevision) {
  const Revision before = log.state.revision();
  exec({{"mset", "a", "1", "b", "2"},
        {"get", "a"},
        {"incr", "a"},
        {"del", "nothing"},
        {"lpush", "a", "x"}});
  EXPECT_EQ(log.state.revision(), before + 2);
  EXPECT_EQ(revision("a"), before + 2);
  EXPECT_EQ(revision("b"), before + 1);
}

TEST_F(ExecTest, MalformedOnesAreRefusedAsAWhole) {
  const std::string incr = encoded({"incr", "n"});
  const std::string none = encode_guards({});
  EXPECT_EQ(log.run_encoded(session, encoded({"#5", none, incr + "x"})),
            "-ERR malformed transaction\r\n");
  EXPECT_EQ(log.run_encoded(session, encoded({"#5", "xx", incr})),
            "-ERR malformed transaction\r\n");
  EXPECT_EQ(log.run_encoded(session, encoded({"#5", none})).substr(0, 4), "-ERR");
  EXPECT_EQ(log.run(session, {"exists", "n"}), ":0\r\n");
}

TEST_F(ExecTest, WhatBelongsElsewhereIsRefusedByItself) {
  const std::string inner = encoded({"#5", encode_guards({}), ""});
  std::string reply =
      log.run_encoded(session, encoded({"#5", encode_guards({}),
                                        inner + encoded({"#3", "1"}) + encoded({"#2", "1"}) +
                                            encoded({"ping"}) + encoded({"incr", "n"})}));
  EXPECT_EQ(reply.substr(0, 4), "*5\r\n");
  EXPECT_EQ(reply.substr(reply.size() - 4), ":1\r\n");
  size_t errors = 0;
  for (size_t at = 0; (at = reply.find("-ERR", at)) != std::string::npos; ++at) ++errors;
  EXPECT_EQ(errors, 4u);
  EXPECT_TRUE(log.state.session(session));
}

}  // namespace
}  // namespace coterie::state
