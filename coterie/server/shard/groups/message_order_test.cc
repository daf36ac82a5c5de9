// Messages that arrive before the change of users that came before them.
#include "coterie/server/shard/groups/message_order.h"

#include <string>

#include <gtest/gtest.h>

namespace coterie::shard {
namespace {

struct MessageLog : node::ClientSink {
  void on_reply(node::Ticket /*ticket*/, Reply /*reply*/) override {}
  void on_published(const Payload& /*channel*/, const Payload& message) override {
    text += message.view();
  }
  void on_gap(node::Gap /*gap*/) override { text += "|"; }

  std::string text;
};

TEST(MessageOrder, AMessageWaitsUntilTheNodeKnowsTheUsers) {
  MessageLog delivered;
  MessageOrder order(delivered, seconds(1));
  const Instant start{0};
  const auto receive = [&](uint64_t index, std::string_view text, uint64_t users) {
    order.receive(GroupId(2), {Index(index), {{{}, Payload::copy_of(text)}}, {}, users}, start);
  };
  order.know_users(4);
  receive(1, "a", 4);
  receive(2, "b", 5);
  receive(3, "c", 6);
  order.turn(start + seconds(5));
  EXPECT_EQ(delivered.text, "a");
  order.know_users(5);
  order.turn(start + seconds(5));
  EXPECT_EQ(delivered.text, "ab");
  order.turn(start + seconds(60));
  EXPECT_EQ(delivered.text, "ab|");
  EXPECT_FALSE(order.holds_any());
}

TEST(MessageOrder, AGapComesBeforeAMessageThatHasWaitedInVain) {
  MessageLog delivered;
  MessageOrder order(delivered, seconds(1));
  const Instant start{0};
  order.advance(GroupId(3), Index(6));
  order.receive(GroupId(2), {Index(1), {{{}, Payload::copy_of("a")}}, {{GroupId(3), Index(7)}}},
                start);
  order.turn(start);
  EXPECT_EQ(delivered.text, "");
  order.turn(start + seconds(1));
  EXPECT_EQ(delivered.text, "|a");
}

}  // namespace
}  // namespace coterie::shard
