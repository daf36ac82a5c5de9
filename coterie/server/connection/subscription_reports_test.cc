// How a node reports its subscribers to the state, and when it confirms a subscription.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/node/replica/memory_ceiling.h"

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
    return node.settled(who);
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
  EXPECT_THAT(run(subscriber, "HELLO 3\r\nPSUBSCRIBE *\r\nPUBLISH a m"),
              EndsWith(":1\r\n>4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$1\r\na\r\n$1\r\nm\r\n"));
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

TEST_F(SubscriptionReporting, CountsThatTheStateRefusesHoldUpNobodyAndAreSentAgainLater) {
  subscriber.ask({"SUBSCRIBE", "a"});
  node.turn();
  node.hub.on_reply(node.gateway.ticket_of(1), reply_integer(0));
  EXPECT_THAT(subscriber.take(), HasSubstr("subscribe"));
  subscriber.ask({"SUBSCRIBE", "b"});
  node.turn();
  EXPECT_THAT(subscriber.take(), HasSubstr("subscribe"));
  EXPECT_EQ(node.gateway.log_waiting(), 1u) << "not at once";
  node.hub.turn({.monotonic = Instant{0} + seconds(1), .wall = {}});
  EXPECT_EQ(node.gateway.log_waiting(), 2u);
}

TEST_F(SubscriptionReporting, RefusalOfALaterPartOfTheCountsIsRetriedAtOnceOnlyOnce) {
  std::vector<std::string> words{"SUBSCRIBE"};
  for (char letter = 'a'; letter < 'd'; ++letter) words.emplace_back(1u << 20, letter);
  subscriber.ask(words);
  for (uint64_t second_part : {2, 4}) {
    EXPECT_EQ(subscriber.take(), "");
    node.turn();
    count();
    node.turn();
    node.hub.on_reply(node.gateway.ticket_of(second_part), reply_integer(0));
    count();  // nobody waits for this reply any more
  }
  EXPECT_TRUE(subscriber.take().ends_with(":3\r\n"));
  node.turn();
  EXPECT_EQ(node.gateway.log_waiting(), 0u);
}

TEST_F(SubscriptionReporting, AClientThatHasEndedItsInputStillGetsItsConfirmation) {
  subscriber.ask({"SUBSCRIBE", "a"});
  subscriber.connection().on_end_of_input();
  EXPECT_FALSE(subscriber.closed());
  EXPECT_THAT(node.settled(subscriber), HasSubstr("subscribe"));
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

// A member of three, whose cluster has agreed on a memory ceiling.
struct GatewayWithCeiling : StateGateway {
  void set_ceiling(uint64_t bytes) {
    const std::string text = std::to_string(bytes);
    const std::string_view args[] = {text};
    apply_as_leader(state::number::memory_ceiling, args);
  }
  node::NodeStatus status() const override {
    node::NodeStatus status = StateGateway::status();
    status.members.resize(3);
    return status;
  }
};

TEST(SubscribeLimits, TheNamesOfANodeTakeAtMostItsShareOfTheWorkingMemory) {
  TestNode<GatewayWithCeiling> node;
  node.gateway.set_ceiling(12u << 20);
  TestClient client(node.hub);
  client.ask({"SUBSCRIBE", std::string((1u << 20) - Subscriptions::bytes_of({}), 'a')});
  EXPECT_TRUE(node.settled(client).ends_with(":1\r\n"));
  EXPECT_THAT(node.call(client, {"PSUBSCRIBE", "b"}),
              ContainsRegex("^-ERR too many subscr.*1048576 bytes.*memory ceiling"));
}

TEST(SubscribeLimits, ANodeOfOneGibibyteHasRoomForManyShortNames) {
  TestNode<GatewayWithCeiling> node;
  node.gateway.set_ceiling(node::plan_memory(1u << 30).ceiling);
  TestClient client(node.hub);
  const uint64_t bytes = 100'000 * Subscriptions::bytes_of("notifications:user:1234567");
  client.ask({"SUBSCRIBE", std::string(bytes, 'a')});
  EXPECT_GT(node.hub.subscriptions().bytes(), bytes);
}

TEST(IdleSubscriptionReports, DoNotLookAtTheState) {
  struct CountingGateway : StateGateway {
    const state::State* shown_state() const override {
      ++looks;
      return &state;
    }
    mutable int looks = 0;
  };
  TestNode<CountingGateway> node;
  node.gateway.looks = 0;
  node.hub.subscription_reports().turn();
  EXPECT_EQ(node.gateway.looks, 0);
}

}  // namespace
}  // namespace coterie::server
