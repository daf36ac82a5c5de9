// Options::tolerated_silence delays the elections that silence causes, and no others.
#include <gtest/gtest.h>

#include "coterie/server/raft/lone_machine.h"

namespace coterie::raft {
namespace {

class ToleratedSilence : public testing::Test {
 protected:
  static LoneOptions tolerant() {
    LoneOptions options;
    options.raft.tolerated_silence = seconds(3);
    return options;
  }
  int64_t ms_in_role(Role role) {
    const Instant began = machine_.time;
    while (machine_->role() == role && machine_.time < began + seconds(10)) machine_.tick();
    return (machine_.time - began).ms();
  }
  bool grants_pre_vote() {
    machine_.hear(3, 2, vote_request(0, 0, true));
    return machine_.sent<VoteReply>().at(0).second.granted;
  }

  LoneMachine machine_{tolerant()};
};

TEST_F(ToleratedSilence, DoesNotDelayTheFirstElection) {
  EXPECT_LT(ms_in_role(Role::follower), 600);
}

TEST_F(ToleratedSilence, AFollowerStandsAfterIt) {
  machine_.hear(2, 1, Heartbeat{});
  machine_.sync();
  EXPECT_EQ(ms_in_role(Role::follower) / 1'000, 3);
}

TEST_F(ToleratedSilence, ALeaderStepsDownAfterIt) {
  machine_.lead();
  EXPECT_EQ(ms_in_role(Role::leader) / 1'000, 3);
}

TEST_F(ToleratedSilence, EndsWhenTheLeadersConnectionCloses) {
  machine_.hear(2, 1, Heartbeat{});
  machine_.sync();
  machine_.tick();
  EXPECT_FALSE(grants_pre_vote());
  machine_.turn(PeerDown{NodeId(2)});
  EXPECT_TRUE(grants_pre_vote());
  EXPECT_LT(ms_in_role(Role::follower), 40);
}

}  // namespace
}  // namespace coterie::raft
