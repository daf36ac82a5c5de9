// Who gets entries and news of commits at once, and who later.
#include <gtest/gtest.h>

#include "coterie/server/raft/lone_machine.h"

namespace coterie::raft {
namespace {

using Nodes = std::vector<uint64_t>;
constexpr Duration interval = milliseconds(8);

LoneOptions paced() {
  LoneOptions options;
  options.raft.pacing_interval = interval;
  return options;
}

// Has just committed entry 2, which node 3 acknowledged before node 2.
LoneMachine busy_leader() {
  LoneMachine machine = ready_leader(paced());
  machine.tick();  // until its first heartbeat a leader paces nobody
  machine.propose();
  EXPECT_EQ(machine.receivers<Append>(), (Nodes{2, 3})) << "after a pause nobody is paced";
  machine.sync();
  machine.accept(3, 2);
  EXPECT_EQ(machine.receivers<Append>(), (Nodes{2, 3})) << "nor is the news of the commit";
  machine.pass(microseconds(1));
  machine.accept(2, 2);
  return machine;
}

TEST(RaftPacing, TheSlowerFollowerGetsManyEntriesInOneAppend) {
  LoneMachine machine = busy_leader();
  for (uint64_t index = 3; index <= 7; ++index) {
    machine.propose();
    EXPECT_EQ(machine.receivers<Append>(), Nodes{3});
    machine.sync();
    machine.accept(3, index);
    EXPECT_EQ(machine->commit(), Index(index));
    EXPECT_EQ(machine.receivers<Append>(), Nodes{});
  }
  const Instant before = machine.time;
  machine.tick();
  ASSERT_EQ(machine.receivers<Append>(), Nodes{2});
  EXPECT_EQ(machine.sent<Append>()[0].second.entries.size(), 5U);
  machine.tick();
  ASSERT_EQ(machine.receivers<Append>(), Nodes{3});
  EXPECT_EQ(machine.sent<Append>()[0].second.commit, Index(7));
  EXPECT_EQ(machine.time - before, interval);
}

TEST(RaftPacing, AFollowerThatIsLateIsReplaced) {
  LoneMachine machine = busy_leader();
  machine.propose();
  machine.sync();
  EXPECT_EQ(machine->next_deadline(), machine.time + interval / 4);
  machine.tick();
  EXPECT_EQ(machine.receivers<Append>(), Nodes{2});
  machine.accept(2, 3);
  machine.propose();
  EXPECT_EQ(machine.receivers<Append>(), Nodes{2});
}

TEST(RaftPacing, TwoFollowersCommitWithoutTheLeadersDisk) {
  LoneMachine machine = busy_leader();
  machine.propose();
  machine.accept(3, 3);
  EXPECT_EQ(machine->next_deadline(), machine.time + interval / 4);
  machine.tick();
  machine.accept(2, 3);
  EXPECT_EQ(machine->commit(), Index(3));
  machine.propose();
  EXPECT_EQ(machine.receivers<Append>(), (Nodes{2, 3}));
}

TEST(RaftPacing, EndsWhenTheFollowerIsNeeded) {
  const std::vector<Input> reasons = {PeerDown{NodeId(3)}, EagerCommit{NodeId(2), Index(2)},
                                      TransferLeadership{NodeId(2)}};
  for (const Input& reason : reasons) {
    LoneMachine machine = busy_leader();
    machine.propose();
    machine.turn(reason);
    EXPECT_EQ(machine.receivers<Append>(), Nodes{2});
  }
}

TEST(RaftPacing, AFollowerThatReadsGetsWhatItMustApply) {
  LoneMachine machine = busy_leader();
  machine.propose();
  machine.sync();
  machine.accept(3, 3);
  machine.hear(2, 1, ReadIndexRequest{1});
  ASSERT_EQ(machine.receivers<Append>(), Nodes{2});
  EXPECT_EQ(machine.sent<Append>()[0].second.commit, Index(3));
}

TEST(RaftPacing, TheLongerLogStandsWhenAShorterOneMissesTheLeader) {
  LoneMachine machine(paced());
  machine.hear(2, 1, append_of(0, 0, {1}));
  machine.sync();
  const VoteRequest empty_log = vote_request(0, 0, true);
  machine.hear(3, 2, empty_log);
  EXPECT_GT(machine->next_deadline(), machine.time) << "it hears the leader itself";
  machine.pass(Options().election_timeout_min);
  machine.hear(3, 2, empty_log);
  machine.turn(Tick{});
  EXPECT_EQ(machine->role(), Role::pre_candidate);
}

}  // namespace
}  // namespace coterie::raft
