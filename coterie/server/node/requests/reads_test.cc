// Reads share rounds, wait for the apply, are asked again, and run out of time.
#include "coterie/server/node/requests/reads.h"

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::node {
namespace {

Now at(int64_t ms) { return {Instant{0} + milliseconds(ms), WallTime{ms}}; }

void ask(Reads& reads, Ticket ticket, int64_t ms = 0, bool stale = false) {
  const std::string_view key = "x";
  reads.submit(ticket, *state::find_command("get"), 0, {&key, 1}, stale, at(ms));
}

using Tickets = std::vector<Ticket>;

Tickets served(Reads& reads, const state::State& state = state::State()) {
  reads.serve(state);
  Tickets tickets;
  for (const auto& [ticket, reply] : reads.take_answers()) tickets.push_back(ticket);
  return tickets;
}

TEST(Reads, OneRoundServesAllOfATurn) {
  Reads reads(seconds(10));
  ask(reads, 1);
  ask(reads, 2);
  const auto round = reads.begin_round(at(0));
  ASSERT_TRUE(round);
  EXPECT_FALSE(reads.begin_round(at(0)));
  EXPECT_EQ(served(reads), Tickets{});
  reads.granted(*round, Index(0), at(1));
  EXPECT_EQ(served(reads).size(), 2u);
  EXPECT_EQ(reads.pending_bytes(), 0u);
}

TEST(Reads, WaitBrieflyBehindALargeRoundOnly) {
  Reads reads(seconds(10));
  Ticket ticket = 0;
  const auto round_with = [&](int count, int64_t ms) {
    for (int i = 0; i < count; ++i) ask(reads, ++ticket, ms);
    return reads.begin_round(at(ms));
  };
  EXPECT_TRUE(round_with(3, 0));
  EXPECT_TRUE(round_with(4, 0));
  EXPECT_FALSE(round_with(4, 0));
  EXPECT_EQ(reads.next_deadline(), at(0).monotonic + microseconds(300));
  const uint64_t after_the_wait = round_with(0, 1).value_or(0);
  EXPECT_NE(after_the_wait, 0u);
  EXPECT_FALSE(round_with(1, 1));
  reads.granted(after_the_wait, Index(0), at(1));
  EXPECT_TRUE(round_with(0, 1));
}

TEST(Reads, ServedOnlyWhenAppliedThatFar) {
  Reads reads(seconds(10));
  ask(reads, 1);
  const auto round = reads.begin_round(at(0));
  reads.granted(*round, Index(1), at(0));
  state::LogDriver log;
  EXPECT_EQ(served(reads, log.state), Tickets{});
  log.apply("", EntryKind::leader_start);
  EXPECT_EQ(served(reads, log.state), Tickets{1});
}

TEST(Reads, ARefusedRoundIsAskedAgainAfterAWhile) {
  Reads reads(seconds(10));
  ask(reads, 1);
  const auto first = reads.begin_round(at(0));
  reads.refused(*first, at(0));
  EXPECT_FALSE(reads.begin_round(at(1)));
  const auto second = reads.begin_round(at(20));
  ASSERT_TRUE(second);
  EXPECT_GT(*second, *first);
  reads.granted(*first, Index(0), at(21));  // too late for that one
  EXPECT_EQ(served(reads), Tickets{});
  reads.granted(*second, Index(0), at(22));
  EXPECT_EQ(served(reads).size(), 1u);
}

TEST(Reads, CommandsOfALevelThatIsAboutToBeginWaitForIt) {
  const std::string_view key = "x";
  Reads reads(seconds(10));
  reads.submit(1, *state::find_command("zcard"), 0, {&key, 1}, false, at(0));
  reads.granted(*reads.begin_round(at(0)), Index(0), at(0));
  reads.serve(state::State(), feature_level_known, at(0));
  EXPECT_TRUE(reads.take_answers().empty());
  EXPECT_FALSE(reads.begin_round(at(1)));
  reads.granted(*reads.begin_round(at(20)), Index(0), at(20));
  reads.serve(state::State(), 1, at(20));  // some node does not know it
  const auto answers = reads.take_answers();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].second.view(),
            "-ERR 'zcard' can be used when all nodes run this version\r\n");
  EXPECT_EQ(reads.pending_bytes(), 0u);
}

TEST(Reads, ARoundWithoutAnAnswerIsAskedAgain) {
  Reads reads(seconds(10));
  ask(reads, 1);
  ASSERT_TRUE(reads.begin_round(at(0)));
  reads.tick(at(499));
  EXPECT_FALSE(reads.begin_round(at(499)));
  reads.tick(at(500));
  EXPECT_TRUE(reads.begin_round(at(500)));
}

TEST(Reads, NoneOvertakesAnEarlierOne) {
  for (const std::string_view fate : {"lost", "refused", "asked again", "granted higher"}) {
    Reads reads(seconds(10));
    ask(reads, 1);
    const uint64_t first = reads.begin_round(at(0)).value_or(0);
    ask(reads, 2);
    const uint64_t second = reads.begin_round(at(0)).value_or(0);
    ask(reads, 3);  // too late for the second round
    if (fate == "granted higher") reads.granted(first, Index(1), at(0));
    if (fate == "refused" || fate == "asked again") reads.refused(first, at(0));
    if (fate == "asked again") reads.begin_round(at(20));
    reads.granted(second, Index(0), at(20));
    EXPECT_EQ(served(reads), (Tickets{1, 2})) << fate;
    EXPECT_TRUE(reads.cancel(3)) << fate;
    EXPECT_EQ(reads.pending_bytes(), 0u) << fate;
  }
}

TEST(Reads, AStaleOneTakesNoEarlierOneAlong) {
  Reads reads(seconds(10));
  ask(reads, 1);
  ask(reads, 2, 0, true);
  EXPECT_EQ(served(reads), Tickets{2});
}

TEST(Reads, TimeRunsOut) {
  Reads reads(seconds(1));
  ask(reads, 1);
  reads.begin_round(at(0));
  reads.tick(at(1'000));
  const auto answers = reads.take_answers();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].second.view(), "-CLUSTERDOWN not executed: no majority\r\n");
  EXPECT_EQ(reads.pending_bytes(), 0u);
}

TEST(Reads, StaleOnesAskNobody) {
  Reads reads(seconds(1));
  ask(reads, 1, 0, true);
  EXPECT_FALSE(reads.begin_round(at(0)));
  EXPECT_EQ(served(reads).size(), 1u);
}

TEST(Reads, CancelledOnesAreForgotten) {
  Reads reads(seconds(1));
  ask(reads, 1);
  ask(reads, 2);
  const auto round = reads.begin_round(at(0));
  reads.cancel(1);
  reads.granted(*round, Index(0), at(0));
  EXPECT_EQ(served(reads), Tickets{2});
}

TEST(Reads, AProbeTellsWhetherReadsAreServed) {
  Reads reads(seconds(1));
  const auto probe = reads.begin_probe(at(5));
  ASSERT_TRUE(probe);
  EXPECT_FALSE(reads.begin_probe(at(6)));
  reads.granted(*probe, Index(9), at(7));
  EXPECT_EQ(reads.last_granted(), at(7).monotonic);
}

// So that a client that reads nothing is closed before all that it has asked for is made.
TEST(Reads, OnlySoManyBytesOfRepliesAreMadeInATurn) {
  state::LogDriver log;
  log.feature_level = 1;
  log.run(log.open(1), {"set", "x", std::string(9u << 17, 'v')});
  Reads reads(seconds(10));
  for (Ticket ticket = 1; ticket <= 6; ++ticket) ask(reads, ticket, 0, ticket > 4);
  const auto round = reads.begin_round(at(0));
  reads.granted(*round, Index(0), at(0));
  std::vector<Ticket> answered;
  for (int turn = 0; turn < 3; ++turn) {
    reads.serve(log.state);
    EXPECT_EQ(reads.wants_turn(), turn < 2);
    const auto answers = reads.take_answers();
    EXPECT_LE(answers.size(), 2u);
    for (const auto& [ticket, reply] : answers) answered.push_back(ticket);
    if (turn == 0) {
      EXPECT_TRUE(reads.cancel(4));
    }
  }
  EXPECT_EQ(answered, (Tickets{1, 2, 3, 5, 6}));
  EXPECT_EQ(reads.pending_bytes(), 0u);
}

TEST(Reads, CancelledInAnyOrderAfterRoundsWereAskedAgain) {
  Reads reads(seconds(10));
  std::vector<uint64_t> rounds;
  for (Ticket ticket = 1; ticket <= 9; ++ticket) {
    ask(reads, ticket);
    if (ticket % 3 == 0) rounds.push_back(*reads.begin_round(at(0)));
  }
  for (const size_t i : {1u, 0u, 2u}) reads.refused(rounds[i], at(0));
  for (const Ticket ticket : {5u, 1u, 9u}) EXPECT_TRUE(reads.cancel(ticket)) << ticket;
  EXPECT_FALSE(reads.cancel(5));
  EXPECT_FALSE(reads.cancel(10));
  reads.granted(*reads.begin_round(at(20)), Index(0), at(20));
  EXPECT_EQ(served(reads).size(), 6u);
}

TEST(ReplyPace, EntriesWaitForAWhileIfOtherGroupsKeepTheWorkingMemory) {
  ReplyPace pace;
  const auto keep = [&](uint64_t group, uint64_t bytes) {
    pace.note_kept(GroupId(group), bytes, 1'000, 8, at(0).monotonic);
  };
  keep(2, 600);
  keep(3, 250);  // as much as a session's window
  keep(4, 400);
  EXPECT_TRUE(pace.allows_entry(GroupId(5), at(0).monotonic));
  keep(4, 401);
  EXPECT_FALSE(pace.allows_entry(GroupId(5), at(1'999).monotonic));
  EXPECT_TRUE(pace.allows_entry(GroupId(4), at(0).monotonic));
  EXPECT_TRUE(pace.allows_entry(GroupId(5), at(2'000).monotonic));
  keep(2, 0);
  EXPECT_TRUE(pace.allows_entry(GroupId(5), at(0).monotonic));
}

TEST(ReplyPace, TheNextTurnBeginsWithTheGroupsThatCouldNotRead) {
  ReplyPace pace;
  std::string readers;
  for (int turn = 0; turn < 4; ++turn, pace.begin_turn()) {
    for (uint64_t group = 1; group <= 5; ++group) {
      if (!pace.allows_reads(GroupId(group), 1'000)) continue;
      pace.note_read(600);
      readers += std::to_string(group);
    }
    readers += ' ';
  }
  EXPECT_EQ(readers, "12 34 5 12 ");
}

}  // namespace
}  // namespace coterie::node
