// Entries that leave memory before a snapshot holds them, and the follower that needs them.
#include <gtest/gtest.h>

#include "coterie/server/raft/lone_machine.h"

namespace coterie::raft {
namespace {

// Leads term 3 with ten entries; node 3 has not answered.
LoneMachine leader() {
  LoneMachine machine(with_log({1, 1, 2, 2}));
  machine.lead();
  for (int i = 0; i < 5; ++i) machine.propose();
  machine.sync();
  machine.accept(2, 10);
  return machine;
}

Compact snapshot_at(uint64_t index) { return {{Index(index), Term(3), {}, 50}, Index(index + 1)}; }

void refuse_probe(LoneMachine& machine) {
  machine.pass(milliseconds(1));
  machine.hear(3, 3, rejection(machine->first_index().previous().value, 0, 0, 0));
}

TEST(RaftRelease, TermsStayKnownUntilASnapshotHasThem) {
  LoneMachine machine = leader();
  machine.turn(Release{Index(9)});
  EXPECT_EQ(machine->entry_at(Index(8)), nullptr);
  Index index;
  for (const uint64_t term : {0u, 1u, 1u, 2u, 2u, 3u, 3u, 3u, 3u, 3u}) {
    EXPECT_EQ(machine->term_at(index), Term(term));
    index = index.next();
  }
  machine.turn(snapshot_at(6));
  EXPECT_EQ(machine->snapshot().stamp_ms, 50);
  EXPECT_EQ(machine->term_at(Index(4)), Term());
  EXPECT_EQ(machine->term_at(Index(7)), Term(3));
}

TEST(RaftRelease, AFollowerWaitsForASnapshotThatReachesMemory) {
  LoneMachine machine = leader();
  machine.turn(Release{Index(9)});
  EXPECT_FALSE(machine->wants_snapshot()) << "it is asked first";
  refuse_probe(machine);
  machine.turn(snapshot_at(7));
  EXPECT_TRUE(machine->wants_snapshot());
  EXPECT_TRUE(machine.out.snapshot_reads.empty());
  machine.turn(snapshot_at(8));
  EXPECT_FALSE(machine->wants_snapshot());
  ASSERT_EQ(machine.out.snapshot_reads.size(), 1U);
  EXPECT_EQ(machine.out.snapshot_reads[0].index, Index(8));
}

TEST(RaftRelease, AFollowerThatHoldsMoreThanWasKnownNeedsNone) {
  LoneMachine machine = leader();
  machine.turn(Release{Index(9)});
  machine.tick();
  EXPECT_EQ(machine.only<Append>().previous_index, Index(8));
  machine.accept(3, 8);
  EXPECT_FALSE(machine->wants_snapshot());
  EXPECT_EQ(machine.only<Append>().entries.size(), 2U);
}

TEST(RaftRelease, ATransferEndsWhenTheEntriesBehindItGo) {
  LoneMachine machine = leader();
  machine.turn(snapshot_at(7));
  EXPECT_TRUE(machine->sends_snapshot());
  machine.turn(Release{Index(9)});
  EXPECT_FALSE(machine->sends_snapshot());
  refuse_probe(machine);
  EXPECT_TRUE(machine->wants_snapshot());
}

TEST(RaftUnload, AFollowerIsProbedAtTheEndAndThenSentWhatTheOwnerReads) {
  LoneMachine machine = leader();
  machine.raft().unload_before(Index(9));
  machine.turn(PeerUp{NodeId(3)});
  EXPECT_EQ(machine.only<Append>().previous_index, Index(8));
  refuse_probe(machine);
  machine.accept(3, 1);
  const Progress& peer = machine->progress().at(NodeId(3));
  ASSERT_TRUE(machine->needs_unloaded(peer));

  machine.out.clear();
  machine.raft().send_unloaded(NodeId(3), log_of({1, 1, 2, 2}), machine.now(), machine.out);
  EXPECT_EQ(machine.only<Append>().previous_term, Term(1));
  EXPECT_EQ(machine.sent<Append>()[0].second.entries.size(), 3U);
  EXPECT_EQ(peer.next, Index(5));

  machine.turn(Release{Index(6)});
  EXPECT_TRUE(peer.snapshotting);
}

TEST(RaftUnload, ANewLeaderReplacesUnloadedEntries) {
  LoneMachine machine(with_log({1, 1, 2, 3, 3}));
  machine.raft().unload_before(Index(5));
  machine.hear(2, 4, append_of(2, 1, {4, 4}, 4));
  EXPECT_EQ(machine.out.committed,
            (std::vector{entry_of(Term(4), Index(3)), entry_of(Term(4), Index(4))}));
  machine.sync();
  machine.raft().unload_before(Index(4));
  EXPECT_EQ(machine->first_stored(), Index(1));
  EXPECT_EQ(machine->term_at(Index(2)), Term(1));
  EXPECT_EQ(machine->term_at(Index(3)), Term(4));
}

}  // namespace
}  // namespace coterie::raft
