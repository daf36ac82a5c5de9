// The operator against scripted answers: it counts what has arrived, and not what it has asked for.
#include "coterie/tools/torture/shard_operator.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coterie::torture {
namespace {

class ShardOperatorTest : public ::testing::Test {
 protected:
  void show(uint64_t version, bool settled, std::string_view slots_of_2,
            std::string_view slots_of_3, std::string_view members_of_3 = "2,3,4") {
    list_ = fmt::format(
        R"({{"version":{},"settled":{},"pending":["work"],"problems":[],"groups":[)"
        R"({{"id":2,"slots":"{}","members":[1,2,3],"leader":1,"copies":3,"leaving":false,)"
        R"("unreachable":[]}},)"
        R"({{"id":3,"slots":"{}","members":[{}],"leader":2,"copies":3,"leaving":false,)"
        R"("unreachable":[{}]}}]}})",
        version, settled, slots_of_2, slots_of_3, members_of_3, unreachable_);
  }
  void turn(bool may_change) { operator_.turn(now_ = now_ + seconds(1), may_change); }

  Result<resp::Value> answer(const ShardOperator::Words& words) {
    if (words[2] != "LIST") changes_.push_back(words[2]);
    return resp::Value{resp::Value::Kind::bulk, 0, list_, {}};
  }

  std::string list_ = R"({"version":0,"settled":true,"problems":[],"groups":[]})";
  std::string unreachable_;  // of group 3
  std::vector<std::string> changes_;
  Instant now_;
  ShardOperator operator_{
      4, 2, 1, [this](uint64_t, const ShardOperator::Words& words) { return answer(words); },
      [](const std::string&) {}};
};

TEST_F(ShardOperatorTest, AGroupThatLacksACopyIsNotFitForAWipe) {
  unreachable_ = "4";
  show(5, true, "0-8191", "8192-16383");
  EXPECT_FALSE(operator_.settled());
}

TEST_F(ShardOperatorTest, CountsWhatHasArrivedSinceTheClusterWasFirstSettled) {
  EXPECT_FALSE(operator_.settled());
  EXPECT_TRUE(operator_.shard());
  show(1, false, "", "");
  EXPECT_TRUE(operator_.shard());
  EXPECT_THAT(operator_.settled().error().message,
              ::testing::HasSubstr("node 1: pending: [\"work\"]"));
  show(5, true, "0-8191", "8192-16383");
  EXPECT_TRUE(operator_.settled());
  turn(true);
  turn(false);
  EXPECT_THAT(changes_, ::testing::ElementsAre("ADD", "MOVE"));
  EXPECT_EQ(operator_.counts().changes + operator_.counts().slots, 0u);

  show(7, true, "0-8191,9000", "8192-8999,9001-16383", "1,2,3");
  turn(false);
  show(5, true, "0-8191", "8192-16383");  // a node that lags
  turn(false);
  EXPECT_EQ(operator_.counts().changes, 1u);
  EXPECT_EQ(operator_.counts().slots, 1u);
  EXPECT_EQ(operator_.counts().replicas, 1u);

  for (int i = 0; i < 60; ++i) turn(true);
  EXPECT_THAT(std::set(changes_.begin() + 2, changes_.end()),
              ::testing::ElementsAre("ADD", "MOVE", "REBALANCE", "REMOVE", "SET"));
}

TEST_F(ShardOperatorTest, RefusesAMalformedList) {
  for (const char* slots : {"0-16384", "5-4", "x"}) {
    show(1, true, slots, "");
    EXPECT_FALSE(parse_shard_list(list_)) << slots;
  }
  for (const char* json : {"", "[]", R"({"version":-1})"})
    EXPECT_FALSE(parse_shard_list(json)) << json;
}

}  // namespace
}  // namespace coterie::torture
