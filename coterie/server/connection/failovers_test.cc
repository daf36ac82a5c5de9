// The push messages of CLIENT MAINT_NOTIFICATIONS, and what Sentinel clients are told in INFO.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {
namespace {

using testing::ContainsRegex;
using testing::HasSubstr;
using testing::Not;

class Maintenance : public testing::Test {
 protected:
  Maintenance() {
    node.gateway.current.node = node.gateway.current.leader = NodeId(1);
    for (const uint64_t id : {1, 2}) {
      node::MemberStatus& member = node.gateway.current.members.emplace_back();
      member.node = NodeId(id);
      member.resp_address = "n" + std::to_string(id) + ":7379";
      member.connected = true;
    }
    node.turn();
  }
  static void listen(TestClient& client, const std::string& afterwards = "") {
    client.send("HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON\r\n" + afterwards + "\r\n");
    client.take();
  }
  void change_leader(uint64_t id) {
    node.gateway.current.leader = NodeId(id);
    node.turn();
  }
  static std::string id_of(TestClient& client) {
    return std::to_string(client.connection().info().id);
  }

  FakeNode node{[] {
    Settings settings;
    settings.personality = Personality::sentinel;
    return settings;
  }()};
};

TEST_F(Maintenance, NobodyIsToldToMoveWhoWouldLoseSomethingUnnoticed) {
  TestClient target(node.hub), plain(node.hub), redirecting(node.hub);
  listen(target);
  listen(plain);
  redirecting.call({"CLIENT", "TRACKING", "ON", "REDIRECT", id_of(target)});
  for (const char* command : {"CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST", "MONITOR",
                              "CLIENT REPLY OFF", "CLIENT NO-TOUCH ON", "READONLY", "SELECT 1"}) {
    TestClient client(node.hub);
    listen(client, command);
    node.hub.failovers().move_clients();
    EXPECT_THAT(client.take(), Not(HasSubstr("MOVING"))) << command;
  }
  EXPECT_EQ(target.take(), "");
  EXPECT_THAT(plain.take(), HasSubstr("MOVING"));
  plain.call({"CLIENT", "TRACKING", "ON"});
  node.hub.failovers().move_clients();
  EXPECT_TRUE(plain.closed()) << "so that it drops what it has cached since";
}

TEST_F(Maintenance, AFailoverEndsForAClientBeforeItsNotificationsDo) {
  TestClient quits(node.hub), resets(node.hub), switches_off(node.hub), killed(node.hub),
      stays(node.hub), admin(node.hub);
  const auto all = {&quits, &resets, &switches_off, &killed, &stays};
  for (TestClient* client : all) listen(*client);
  change_leader(0);
  for (TestClient* client : all) EXPECT_THAT(client->take(), HasSubstr("FAILING_OVER"));
  quits.ask({"QUIT"});
  resets.ask({"RESET"});
  switches_off.ask({"CLIENT", "MAINT_NOTIFICATIONS", "OFF"});
  admin.ask({"CLIENT", "KILL", "ID", id_of(killed)});
  EXPECT_TRUE(killed.closed());
  EXPECT_EQ(stays.take(), "");
  node.hub.failovers().stop_notifying_all();
  for (TestClient* client : all) EXPECT_THAT(client->take(), HasSubstr("FAILED_OVER"));
  change_leader(2);
  for (TestClient* client : all) EXPECT_EQ(client->take(), "");
}

TEST_F(Maintenance, AClientThatMovesLeavesNoFailoverOpen) {
  TestClient client(node.hub);
  listen(client);
  change_leader(0);
  node.hub.failovers().move_clients();
  EXPECT_THAT(client.take(), ContainsRegex("FAILING_OVER.*FAILED_OVER.*MOVING"));
  change_leader(1);
  change_leader(0);
  EXPECT_EQ(client.take(), "");
}

// StackExchange.Redis opens both kinds of connection with SENTINEL MASTERS, and then goes by
// redis_mode. Only on those for data does it send CLIENT and CONFIG.
TEST_F(Maintenance, InfoSaysSentinelToAConnectionThatUsesNothingElse) {
  TestClient sentinel(node.hub), data(node.hub), other(node.hub);
  const auto info = [](TestClient& client) { return client.call({"INFO", "server"}); };
  sentinel.send("HELLO 3\r\nSENTINEL MASTERS\r\nINFO replication\r\nSUBSCRIBE +switch-master\r\n");
  EXPECT_THAT(info(sentinel), HasSubstr("redis_mode:sentinel"));
  data.send("CONFIG GET databases\r\nSENTINEL MASTERS\r\nINFO replication\r\n");
  EXPECT_THAT(info(data), HasSubstr("redis_mode:standalone"));
  EXPECT_THAT(info(other), HasSubstr("redis_mode:standalone"));
}

}  // namespace
}  // namespace coterie::server
