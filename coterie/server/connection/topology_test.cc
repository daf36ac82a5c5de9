// A node that listens on all addresses never gives a client that wildcard as an address.
#include "coterie/server/connection/topology/topology.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {
namespace {

using testing::HasSubstr;
using testing::Not;

// A client that has reached the node at `local`.
TestClient client_at(FakeNode& node, std::string local) {
  return TestClient(node.hub, "127.0.0.1:50000", {.descriptor = 3, .local = std::move(local)});
}

void add_member(FakeNode& node, const std::string& peer, const std::string& resp) {
  node::NodeStatus& status = node.gateway.current;
  node::MemberStatus& member = status.members.emplace_back();
  member.node = NodeId(status.members.size());
  member.peer_address = peer;
  member.resp_address = resp;
  member.connected = true;
  status.node = NodeId(1);
  status.leader = member.node;
}

TEST(Topology, ASingleNodeOnAllAddressesIsNamedAsTheClientHasReachedIt) {
  for (const auto& [listen, local] : {std::pair{"0.0.0.0:7379", "192.0.2.7:7379"},
                                      std::pair{"[::]:7379", "[::ffff:192.0.2.7]:7379"}}) {
    FakeNode node;
    add_member(node, "", listen);
    TestClient client = client_at(node, local);
    EXPECT_EQ(client.call({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"}),
              "*2\r\n$9\r\n192.0.2.7\r\n$4\r\n7379\r\n");
    EXPECT_THAT(client.call({"SENTINEL", "MASTERS"}), HasSubstr("\n192.0.2.7\r"));
    // To Cluster clients an empty host says the same, and it also holds behind NAT.
    EXPECT_THAT(client.call({"CLUSTER", "NODES"}), HasSubstr(" :7379@"));
    EXPECT_THAT(client.call({"CLUSTER", "SLOTS"}), HasSubstr("$0\r\n\r\n:7379\r\n"));
  }
}

TEST(Topology, APeerThatAnnouncesAWildcardIsNamedByItsHostInTheCluster) {
  FakeNode node;
  add_member(node, "192.0.2.1:7579", "192.0.2.1:7379");
  add_member(node, "192.0.2.2:7579", "0.0.0.0:7379");
  TestClient client = client_at(node, "192.0.2.1:7379");
  for (const std::vector<std::string>& words : {std::vector<std::string>{"SENTINEL", "MASTERS"},
                                                {"CLUSTER", "NODES"},
                                                {"CLUSTER", "SLOTS"}}) {
    EXPECT_THAT(client.call(words),
                testing::AllOf(HasSubstr("192.0.2.2"), Not(HasSubstr("0.0.0.0"))));
  }
}

TEST(Topology, ADivergedNodeIsReportedAndNotOfferedToClients) {
  FakeNode node;
  add_member(node, "192.0.2.1:7579", "192.0.2.1:7379");
  add_member(node, "192.0.2.2:7579", "192.0.2.2:7379");
  node::NodeStatus& status = node.gateway.current;
  status.leader = NodeId(1);
  status.members[1].diverged = true;
  status.divergence = "node 2 diverged at index 9";
  TestClient client = client_at(node, "192.0.2.1:7379");
  EXPECT_THAT(client.call({"CLUSTER", "SLOTS"}), Not(HasSubstr("192.0.2.2")));
  EXPECT_THAT(client.call({"INFO", "coterie"}), HasSubstr("divergence:node 2 diverged"));
  EXPECT_THAT(client.call({"COTERIE", "STATUS"}),
              HasSubstr(R"("divergence":"node 2 diverged at index 9")"));
}

}  // namespace
}  // namespace coterie::server
