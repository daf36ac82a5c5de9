// Each promise of locks, kept and broken.
#include "coterie/tools/trial/checks/lock_promises.h"

#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::trial {
namespace {

using Words = LockPromises::Words;

resp::Value integer(int64_t value) { return {resp::Value::Kind::integer, value, {}, {}}; }

Words take(const std::string& owner) { return {"SET", "lock", owner, "NX", "PX", "300", "TOKEN"}; }
Words show(int64_t token) { return {"FENCE", "r", std::to_string(token), "SET", "k", "v"}; }

bool kept(LockPromises& promises, const Words& words, int64_t token, const resp::Value& reply) {
  return !promises.answered(words, token, reply).has_value();
}

TEST(LockPromises, ATokenIsAboveThoseGivenBeforeItWasAskedFor) {
  LockPromises promises;
  const int64_t early = promises.asked(take("a"));
  EXPECT_TRUE(kept(promises, take("b"), promises.asked(take("b")), integer(7)));
  EXPECT_TRUE(kept(promises, take("a"), early, integer(5)));  // they were under way together
  EXPECT_FALSE(kept(promises, take("c"), promises.asked(take("c")), integer(6)));
  EXPECT_FALSE(kept(promises, take("d"), promises.asked(take("d")), integer(7)));
}

TEST(LockPromises, AResourceTakesNoOlderTokenAndRefusesNoNewest) {
  const resp::Value done = {resp::Value::Kind::simple, 0, "OK", {}};
  const resp::Value stale = {resp::Value::Kind::error, 0, "STALETOKEN 4 is below 5", {}};
  LockPromises promises;
  EXPECT_TRUE(kept(promises, show(5), promises.asked(show(5)), done));
  EXPECT_FALSE(kept(promises, show(4), promises.asked(show(4)), done));
  EXPECT_TRUE(kept(promises, show(4), promises.asked(show(4)), stale));
  EXPECT_FALSE(kept(promises, show(6), promises.asked(show(6)), stale));
}

class Leases : public testing::Test {
 protected:
  void SetUp() override {
    session_ = log_.open(1);
    promises_.asked(take("a"));
    promises_.asked(take("b"));
    EXPECT_FALSE(look());
    log_.run(session_, take("a"));
    EXPECT_FALSE(look());
  }
  bool look() { return promises_.look(NodeId(1), log_.state).has_value(); }

  state::LogDriver log_;
  SessionId session_;
  LockPromises promises_;
};

TEST_F(Leases, LastForTheirTimeInLogTime) {
  log_.stamp(log_.now_ms + 299);
  EXPECT_FALSE(look());
  log_.stamp(log_.now_ms + 1);
  EXPECT_FALSE(look());
  log_.run(session_, take("b"));
  EXPECT_FALSE(look());
}

TEST_F(Leases, MayBeGivenBack) {
  promises_.asked({"DELIFEQ", "lock", "a"});
  log_.run(session_, {"DELIFEQ", "lock", "a"});
  log_.run(session_, take("b"));
  EXPECT_FALSE(look());
}

TEST_F(Leases, AreTakenFromNobody) {
  log_.run(session_, {"DEL", "lock"});
  EXPECT_TRUE(look());
}

TEST_F(Leases, EndWhenTheyWereSaidTo) {
  log_.stamp(log_.now_ms + 300);
  log_.run(session_, {"SET", "lock", "b", "PX", "301"});
  EXPECT_TRUE(look());
}

}  // namespace
}  // namespace coterie::trial
