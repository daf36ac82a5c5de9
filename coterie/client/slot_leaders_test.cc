// How a client finds the leader of a key's group.
#include "coterie/client/slot_leaders.h"

#include <vector>

#include <gtest/gtest.h>

#include "coterie/client/router_for_test.h"

namespace coterie::client {
namespace {

TEST(SlotLeaders, TheSlotIsThatOfTheFirstKey) {
  const auto slot = [](const std::vector<std::string>& words) {
    return likely_slot(words).value_or(UINT16_MAX);
  };
  EXPECT_EQ(slot({"SET", "foo", "1"}), 12182);
  EXPECT_EQ(slot({"fcall", "take", "1", "lock:{foo}:x"}), 12182);
  EXPECT_NE(slot({"GET", "{}{foo}"}), 12182);
  EXPECT_EQ(slot({"EVAL", "return 1", "0", "foo"}), UINT16_MAX);
  EXPECT_EQ(slot({"PUBLISH", "foo", "x"}), UINT16_MAX);
  EXPECT_EQ(slot({"FLUSHALL"}), UINT16_MAX);
}

TEST(SlotLeaders, AWriteGoesToTheLeaderOfItsSlot) {
  Router router({.urls = {url_for_test(1)}}, {});
  NodeView view = report_for_test(1, 1);
  view.shards = R"({"groups":[{"leader":2,"slot_ranges":[[0,9],[20,29],[1],"x"]},7,)"
                R"({"leader":3,"slot_ranges":[[10,19]]},{"leader":null,"slot_ranges":[[30,39]]}]})";
  ASSERT_TRUE(router.learn(router.routes()[0], view, {}));
  const auto node = [&](uint16_t slot) {
    return node_at(router, router.choose(CallKind::write, {}, {}, slot).value().route);
  };
  EXPECT_EQ(node(9), 2u);
  EXPECT_EQ(node(10), 3u);
  EXPECT_EQ(node(29), 2u);
  EXPECT_EQ(node(30), 1u);
}

}  // namespace
}  // namespace coterie::client
