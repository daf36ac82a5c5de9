// The checkers of transactions, on histories written by hand.
#include <gtest/gtest.h>

#include "coterie/tools/checker/atomicity.h"
#include "coterie/tools/checker/external_consistency.h"

namespace coterie::checker {

namespace {

using enum CommitEvent::Kind;

CheckResult of_two(std::vector<CommitEvent> events) {
  return check_atomicity({{1, 2}, std::move(events)});
}

TEST(Atomicity, AcceptsAllOrNothing) {
  EXPECT_EQ(of_two({}).verdict, Verdict::holds);
  for (const auto decision : {committed, aborted}) {
    EXPECT_EQ(of_two({{1, voted_yes}, {2, voted_yes}, {9, decision}, {1, decision}}).verdict,
              Verdict::holds);
  }
}

TEST(Atomicity, RefusesTwoDecisions) {
  const CheckResult split = of_two({{1, voted_yes}, {2, voted_yes}, {1, committed}, {2, aborted}});
  EXPECT_EQ(split.verdict, Verdict::violated);
  EXPECT_EQ(split.why, "site 1 committed, and then site 2 aborted");
  EXPECT_EQ(split.operations, (std::vector<size_t>{2, 3}));
  EXPECT_EQ(of_two({{1, voted_yes}, {2, voted_yes}, {1, aborted}, {1, committed}}).why,
            "site 1 aborted, and then site 1 committed");
}

TEST(Atomicity, RefusesACommitBeforeTheLastVote) {
  EXPECT_EQ(of_two({{1, voted_yes}, {1, voted_yes}, {9, committed}, {2, voted_yes}}).why,
            "site 9 committed, though site 2 had not voted yes");
}

TEST(Atomicity, NamesWhoIsInDoubt) {
  EXPECT_EQ(in_doubt({{1, 2, 3}, {{1, voted_yes}, {2, voted_yes}, {1, aborted}, {1, voted_yes}}}),
            std::set<uint64_t>{2});
}

// Beside a transfer that runs from 10 to 20 and has the timestamp 15.
Verdict beside_transfer(const StampedTransaction& other) {
  return check_external_consistency({other, {{10}, {20}, 15, false, {{"a", -5}, {"b", 5}}}})
      .verdict;
}

TEST(ExternalConsistency, ALaterWriteNeedsAHigherTimestamp) {
  EXPECT_EQ(beside_transfer({{20}, {30}, 16}), Verdict::holds);
  EXPECT_EQ(beside_transfer({{20}, {30}, 15}), Verdict::violated);
  EXPECT_EQ(beside_transfer({{19}, {30}, 3}), Verdict::holds);
  EXPECT_EQ(beside_transfer({{1}, {5}, 99}), Verdict::violated);
  EXPECT_EQ(beside_transfer({{1}, Instant::never(), 99}), Verdict::holds);
}

TEST(ExternalConsistency, AReadSeesWhatWasConfirmedAndNeverHalfOfIt) {
  EXPECT_EQ(beside_transfer({{21}, {30}, 15, true, {{"a", -5}, {"b", 5}}}), Verdict::holds);
  EXPECT_EQ(beside_transfer({{12}, {30}, 14, true, {{"a", 0}, {"b", 0}}}), Verdict::holds);
  EXPECT_EQ(beside_transfer({{21}, {30}, 14, true, {{"a", 0}, {"b", 0}}}), Verdict::violated);
  EXPECT_EQ(beside_transfer({{12}, {30}, 16, true, {{"a", -5}, {"b", 0}}}), Verdict::violated);
}

}  // namespace

}  // namespace coterie::checker
