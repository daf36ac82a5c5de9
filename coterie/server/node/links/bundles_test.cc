// The frames of one turn, on their way from one PeerPaths to another.
#include <gtest/gtest.h>

#include "coterie/server/host/testing/still_world.h"
#include "coterie/server/node/links/peer_paths.h"

namespace coterie::node {
namespace {

// A world whose frames for the peer come back as the peer's.
class Bundles : public ::testing::Test {
 protected:
  static constexpr NodeId other{2};

  Bundles() {
    still.is_connected = true;
    paths.set_owner({[this](NodeId, const Payload& frame) { received.push_back(frame.text()); },
                     {},
                     {},
                     [] { return std::vector{other}; },
                     [this](NodeId) { return peer_is_heard; }});
    paths.end_turn(true);
  }
  // Returns how many frames the link has carried.
  size_t turn(const std::vector<std::string>& frames) {
    paths.tend();
    for (const std::string& frame : frames) paths.send(other, {Payload::copy_of(frame)});
    paths.end_turn(true);
    for (const Payload& frame : still.sent) {
      EXPECT_LE(frame.size(), world::frame_bytes_max);
      paths.on_frame(other, frame);
    }
    EXPECT_TRUE(received == frames);
    return still.sent.size();
  }

  bool peer_is_heard = true;
  std::vector<std::string> received;
  sim::SimDisk disk{1};
  testing::StillWorld still{disk};
  PeerPaths paths{still, {NodeId(1), seconds(1)}};
};

TEST_F(Bundles, HaveTheDocumentedFormAndNoOther) {
  ASSERT_EQ(turn({"ab", "c"}), 1u);
  const std::string bundle = still.sent[0].text();
  EXPECT_EQ(bundle, std::string("\7\2\0\0\0\2\0\0\0\1\0\0\0abc", 16));
  for (size_t size = 0; size < bundle.size(); ++size)
    EXPECT_FALSE(open_bundle(Payload::copy_of(bundle.substr(0, size))));
  EXPECT_FALSE(open_bundle(Payload::copy_of(bundle + "d")));
}

TEST_F(Bundles, TheLargestFrameTravelsAloneAndInItsPlace) {
  EXPECT_EQ(turn({"a", "b", std::string(world::frame_bytes_max, 'x'), "c", "d"}), 3u);
}

TEST_F(Bundles, APeerThatWasNotHeardGetsNone) {
  peer_is_heard = false;
  EXPECT_EQ(turn({"a", "b"}), 2u);
}

TEST_F(Bundles, WhatIsHeldBackCountsForFlowControl) {
  paths.tend();
  paths.send(other, {Payload::copy_of(std::string(1'000, 'x'))});
  EXPECT_GE(paths.queued_bytes(other), 1'000u);
}

}  // namespace
}  // namespace coterie::node
