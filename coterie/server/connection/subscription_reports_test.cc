// How a node reports its subscribers to the state, and when it confirms a subscription.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/test_client.h"

namespace coterie::server {
namespace {

using testing::ContainsRegex;
using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

class SubscriptionReporting : public testing::Test {
 protected:
  std::string run(TestClient& who, const std::string& lines) {
    who.send(lines + "\r\n");
    node.gateway.run_until_idle(node.hub);
    return who.take();
  }
  // Lets the report that is under way be applied and answered.
  void count() {
    node.gateway.apply_next();
    node.gateway.deliver(0);
  }

  StateNode node;
  TestClient subscriber{node.hub}, publisher{node.hub};
};

TEST_F(SubscriptionReporting, ConfirmsOnlyWhatIsCountedAndKeepsMessagesBehindThat) {
  EXPECT_EQ(subscriber.call({"SUBSCRIBE", "a"}), "");
  node.turn();
  subscriber.send("SUBSCRIBE b\r\nPING\r\n");
  node.hub.on_published(Payload::copy_of("a"), Payload::copy_of("hi"));
  EXPECT_EQ(subscriber.take(), "");
  count();
  EXPECT_EQ(subscriber.take(), "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
  EXPECT_THAT(run(subscriber, ""), ContainsRegex("subscribe.*b.*message.*hi.*pong"));
  EXPECT_EQ(run(publisher, "PUBLISH b m"), ":1\r\n");
  subscriber.take();
  for (const char* end : {"UNSUBSCRIBE", "RESET"}) {
    run(subscriber, "SUBSCRIBE b");
    EXPECT_EQ(subscriber.call({end}), "");
    EXPECT_NE(run(subscriber, ""), "");
    EXPECT_EQ(run(publisher, "PUBLISH b m"), ":0\r\n");
  }
}

TEST_F(SubscriptionReporting, APipelineOfSubscriptionsIsOneWrite) {
  for (int i = 0; i < 500; ++i) subscriber.ask({"SUBSCRIBE", std::to_string(i)});
  node.turn();
  EXPECT_EQ(node.gateway.log_waiting(), 1u);
  count();
  EXPECT_THAT(subscriber.take(), EndsWith(":500\r\n"));
}

TEST_F(SubscriptionReporting, AClientsOwnPublishCountsWhatItHasSubscribedToBefore) {
  EXPECT_THAT(run(subscriber, "HELLO 3\r\nPSUBSCRIBE *\r\nPUBLISH a m"), EndsWith("m\r\n:1\r\n"));
}

TEST_F(SubscriptionReporting, ManyNamesTakeSeveralWritesAndGoWithTheirClient) {
  std::vector<std::string> words{"SUBSCRIBE"};
  for (char letter = 'a'; letter < 'f'; ++letter) words.emplace_back(1u << 20, letter);
  subscriber.ask(words);
  node.turn();
  count();
  EXPECT_EQ(subscriber.take(), "");
  EXPECT_THAT(run(subscriber, ""), EndsWith(":5\r\n"));
  const auto& counts = node.gateway.state.subscriber_counts();
  EXPECT_EQ(counts.memory_bytes(), node.hub.subscriptions().bytes());
  subscriber.leave();
  node.gateway.run_until_idle(node.hub);
  EXPECT_EQ(counts.memory_bytes(), 0u);
}

TEST_F(SubscriptionReporting, AWriteThatFailsHoldsUpNobodyAndIsRepeated) {
  run(subscriber, "SUBSCRIBE a");
  subscriber.ask({"SUBSCRIBE", "b"});
  node.turn();
  const node::Ticket ticket = node.gateway.ticket_of(2);
  node.hub.on_reply(ticket, reply_error("DISKFULL the disks of a majority are full"));
  EXPECT_THAT(subscriber.take(), HasSubstr("subscribe"));
  node.turn();
  EXPECT_EQ(node.gateway.log_waiting(), 1u) << "not at once";
  node.hub.turn({.monotonic = Instant{0} + seconds(1), .wall = {}});
  EXPECT_EQ(node.gateway.log_waiting(), 2u);
}

TEST_F(SubscriptionReporting, AClientThatHasEndedItsInputStillGetsItsConfirmation) {
  subscriber.ask({"SUBSCRIBE", "a"});
  subscriber.connection().on_end_of_input();
  EXPECT_FALSE(subscriber.closed());
  node.gateway.run_until_idle(node.hub);
  EXPECT_THAT(subscriber.take(), HasSubstr("subscribe"));
  EXPECT_TRUE(subscriber.closed());
}

TEST(SubscribeLimits, RefusesANewNameThatTheNodeHasNoRoomFor) {
  Settings settings;
  settings.limits.subscribed_names_bytes_max = Subscriptions::bytes_of("a");
  FakeNode node(settings);
  TestClient first(node.hub), second(node.hub);
  first.call({"SUBSCRIBE", "a"});
  EXPECT_THAT(second.call({"SUBSCRIBE", "b"}), StartsWith("-ERR too many subscriptions on this"));
  EXPECT_THAT(second.call({"SUBSCRIBE", "a"}), StartsWith("*3"));
}

}  // namespace
}  // namespace coterie::server
