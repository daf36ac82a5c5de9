// The rules of peers and tracker one by one, and whole swarms on a bad network.
#include "coterie/course/algorithms/swarm/peer.h"

#include <gtest/gtest.h>

#include "coterie/base/digest.h"
#include "coterie/tools/sim/any_role.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::swarm {
namespace {

using Kind = SwarmMessage::Kind;

PeerOptions options_for(size_t pieces, bool has_them) {
  PeerOptions options;
  for (size_t i = 0; i < pieces; ++i) {
    options.digests.push_back(hash_of(std::to_string(i)));
    options.stored.push_back(has_them ? std::to_string(i) : "damaged");
  }
  return options;
}

template <class Machine>
std::vector<Outgoing<SwarmMessage>> tell(Machine& machine, uint64_t from, SwarmMessage message,
                                         int64_t s = 0) {
  Role::Effects out;
  machine.step(Received<SwarmMessage>{NodeId(from), std::move(message)},
               {Instant{} + seconds(s), {}}, out);
  return out.messages;
}

TEST(Peer, AsksForTheRarestPieceAndForEachOnce) {
  Peer peer(options_for(3, false), {});
  tell(peer, 2, {Kind::status, 0b101}), tell(peer, 3, {Kind::status, 0b001});
  for (const size_t piece : {1, 2, 0})
    EXPECT_EQ(tell(peer, 4, {Kind::offer, 0b111}).at(0).message.piece, piece);
  EXPECT_EQ(tell(peer, 4, {Kind::offer, 0b111}).at(0).message.kind, Kind::decline);
}

TEST(Peer, TakesNothingMoreFromWhoSentAWrongPiece) {
  Peer peer(options_for(3, false), {});
  tell(peer, 2, {.kind = Kind::piece, .piece = 1, .content = "2"});
  tell(peer, 3, {.kind = Kind::piece, .piece = 99});
  EXPECT_EQ(peer.have(), 0u);
  EXPECT_TRUE(tell(peer, 2, {Kind::offer, 0b111}).empty());
}

TEST(Peer, OffersToOneAtATimeAndLimitsItsNeighbours) {
  PeerOptions options = options_for(3, true);
  options.neighbours_max = 2;
  Peer peer(options, {});
  EXPECT_EQ(tell(peer, 2, {Kind::hello}).at(1).message.kind, Kind::offer);
  EXPECT_EQ(tell(peer, 3, {Kind::hello}).size(), 1u);
  EXPECT_EQ(tell(peer, 4, {Kind::hello}).size(), 0u);
}

TEST(Tracker, ListsALimitedNumberForALimitedTime) {
  Tracker tracker(seconds(10), 1, 1);
  tell(tracker, 2, {Kind::ask_peers}), tell(tracker, 3, {Kind::ask_peers});
  EXPECT_EQ(tell(tracker, 4, {Kind::ask_peers}, 10).at(0).message.peers, std::vector{NodeId(2)});
  EXPECT_TRUE(tell(tracker, 4, {Kind::ask_peers}, 11).at(0).message.peers.empty());
}

TEST(Swarm, AllGetTheFileDespiteLossPartitionsAndCrashes) {
  using Node = sim::AnyRole<Peer, Tracker>;
  constexpr uint64_t origin = 2, nodes = 9;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    sim::MessageSimulator<Node> world(
        {seed, {sim::Delay::uniform({}, milliseconds(600)), 0.1, 0.1}});
    Random random(seed);
    world.add(NodeId(1), [&](NodeId, Now) { return Node{Tracker(seconds(30), 100, seed)}; });
    for (uint64_t i = origin; i <= nodes; ++i) {
      world.add(NodeId(i), [&](NodeId self, Now now) {
        PeerOptions options = options_for(pieces_max, self.value == origin);
        options.interval = seconds(10), options.seed = random.next();
        if (seed % 2 == 0) options.tracker = NodeId(1);
        if (seed % 2 == 1 && self.value > origin) options.contact = self.previous();
        return Node{Peer(options, now)};
      });
    }
    for (int round = 0; round < 4; ++round) {
      const NodeId victim(1 + random.below(nodes));
      world.crash(victim);
      world.partition({NodeId(1 + random.below(nodes)), NodeId(nodes)});
      world.run_for(seconds(50));
      world.restart(victim), world.heal();
    }
    for (uint64_t i = origin; i <= nodes; ++i) {
      const Peer& peer = std::get<Peer>(world.machine(NodeId(i)).role);
      ASSERT_TRUE(world.run_until([&] { return peer.complete(); }, seconds(1000))) << seed;
      EXPECT_EQ(peer.pieces(), options_for(pieces_max, true).stored);
    }
  }
}

}  // namespace
}  // namespace coterie::swarm
