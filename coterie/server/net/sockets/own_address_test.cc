// Where a node listens when its own name stands for loopback. Names and routes are made up.
#include "coterie/server/net/sockets/own_address.h"

#include <gtest/gtest.h>

#include "coterie/server/net/testing/names_for_test.h"

namespace coterie::world {
namespace {

std::string listens_at(const std::string& own, const std::vector<HostPort>& peers) {
  const Routes routes = [](const Endpoint& peer) -> std::optional<std::string> {
    if (peer.host_port().host == "192.0.2.2") return "192.0.2.1";
    return {};
  };
  return peer_listening_address({own, 7579}, peers, routes).text();
}

TEST(OwnAddress, ANameThatDebianMapsToLoopbackGivesWayToTheAddressThatFacesThePeers) {
  const NamedForTest own("one.test", {"127.0.1.1"}), two("two.test", {"192.0.2.2"}),
      unknown("unknown.test", {});
  EXPECT_EQ(listens_at("one.test", {{"two.test", 7579}}), "192.0.2.1:7579");
  EXPECT_EQ(listens_at("one.test", {{"unknown.test", 1}, {"192.0.2.9", 1}, {"two.test", 1}}),
            "192.0.2.1:7579");
  EXPECT_EQ(listens_at("one.test", {{"unknown.test", 7579}}), "one.test:7579");
}

TEST(OwnAddress, AClusterOnOneMachineStaysOnLoopback) {
  const NamedForTest own("one.test", {"127.0.1.1"});
  EXPECT_EQ(listens_at("one.test", {{"one.test", 7580}, {"127.0.0.1", 7581}}), "one.test:7579");
}

TEST(OwnAddress, WhatWasAskedForIsKept) {
  const NamedForTest own("one.test", {"127.0.1.1", "192.0.2.7"});
  for (const std::string host : {"127.0.0.1", "localhost", "0.0.0.0", "192.0.2.7", "one.test"})
    EXPECT_EQ(listens_at(host, {{"192.0.2.2", 7579}}), host + ":7579");
}

TEST(OwnAddress, TheRoutingTableNamesTheSource) {
  EXPECT_EQ(source_address_for(Endpoint::numeric({"127.0.0.1", 9}).value()), "127.0.0.1");
}

}  // namespace
}  // namespace coterie::world
