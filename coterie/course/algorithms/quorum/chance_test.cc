// The probabilities, held against a count over all sets, against exact fractions, and against the
// numbers that the labs promise.
#include "coterie/course/algorithms/quorum/chance.h"

#include <bit>
#include <cmath>
#include <map>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace coterie::quorum {
namespace {

// Both in relation to the expected value, however small it is.
void expect_same(double measured, double expected) {
  EXPECT_NEAR(measured, expected, std::abs(expected) * 1e-13);
}

TEST(Chance, AgreesWithACountOverAllSets) {
  for (const double p : {0.003, 0.2, 0.5, 0.77, 0.999}) {
    for (size_t n = 0; n <= 10; ++n) {
      std::vector<double> exact(n + 2);
      for (size_t set = 0; set < (size_t{1} << n); ++set) {
        double chance = 1;
        for (size_t i = 0; i < n; ++i) chance *= ((set >> i) & 1) != 0 ? p : 1 - p;
        exact[static_cast<size_t>(std::popcount(set))] += chance;
      }
      double rest = 0;
      for (size_t k = n + 1; k-- > 0;) {
        rest += exact[k];
        expect_same(exactly(k, n, p), exact[k]);
        expect_same(at_least(k, n, p), rest);
      }
    }
  }
}

TEST(Chance, WhatIsCertain) {
  EXPECT_EQ(exactly(4, 3, 0.5), 0);
  EXPECT_EQ(at_least(4, 3, 0.5), 0);
  EXPECT_EQ(at_least(0, 3, 0), 1);
  EXPECT_EQ(exactly(0, 3, 0), 1);
  EXPECT_EQ(exactly(1, 3, 0), 0);
  EXPECT_EQ(exactly(3, 3, 1), 1);
  EXPECT_EQ(exactly(2, 3, 1), 0);
  EXPECT_EQ(at_least(3, 3, 1), 1);
  EXPECT_EQ(any_up(0, 0.9), 0);
  EXPECT_EQ(all_up(0, 0.9), 1);
}

// Numbers whose factors overflow or vanish when they are computed one by one. The first is
// C(10000, 5000) / 2^10000, computed in exact fractions; 0.999^10000 likewise.
TEST(Chance, IsStableForMany) {
  expect_same(exactly(5'000, 10'000, 0.5), 0.007978646139382154);
  EXPECT_NEAR(all_up(10'000, 0.999) / 4.517334597704865e-05, 1, 1e-11);
  EXPECT_NEAR(at_least(5'001, 10'001, 0.5), 0.5, 1e-12);
  EXPECT_EQ(at_least(9'000, 10'000, 0.001), 0);  // less than any double
}

// What the labs say of replicas that are up with 0.99: four are worse than three.
TEST(Chance, FourReplicasAreWorseThanThree) {
  EXPECT_NEAR(majority_up(3, 0.99), 0.999702, 5e-7);
  EXPECT_NEAR(majority_up(4, 0.99), 0.999408, 5e-7);
  EXPECT_NEAR(majority_up(5, 0.99), 0.999990, 5e-7);
  EXPECT_GT(majority_up(1, 0.49), majority_up(3, 0.49));  // below one half one node wins
}

// A fifth of the nodes is down: an item on three replicas is readable with 0.992, and by majority
// with 0.896; it takes 21 replicas to have a majority in 999 of 1000 cases.
TEST(Chance, AvailabilityByReplicationFactor) {
  EXPECT_NEAR(any_up(1, 0.8), 0.8, 1e-12);
  EXPECT_NEAR(any_up(3, 0.8), 0.992, 1e-12);
  EXPECT_NEAR(any_up(5, 0.8), 0.99968, 1e-12);
  EXPECT_NEAR(majority_up(3, 0.8), 0.896, 1e-12);
  EXPECT_NEAR(majority_up(5, 0.8), 0.94208, 1e-12);
  EXPECT_LT(majority_up(19, 0.8), 0.999);
  EXPECT_GE(majority_up(21, 0.8), 0.999);
}

// Three nodes of 99.9 % each: none of the models gives the 99.999 % that is often claimed. Asked
// for the opposite, so that the nines are not rounded away.
TEST(Chance, TheNinesOfThreeNodes) {
  constexpr double year_s = 365 * 24 * 3600;
  expect_same(all_up(3, 0.001), 1e-9);  // all are down: 0.03 s a year
  EXPECT_NEAR(at_least(2, 3, 0.001) * year_s, 94.5, 0.1);
  EXPECT_NEAR(all_up(3, 0.999), 0.9970, 5e-5);
  EXPECT_NEAR(majority_up(3, 0.99817), 0.99999, 1e-7);
}

// Gifford 1979 has three example files on replicas that are up with 0.99: one with a single vote,
// one with votes 2, 1, 1, and one that is read from any replica and written to all.
TEST(Chance, VotesMakeReadsOrWritesSafer) {
  const std::map<NodeId, double> up{{NodeId(1), 0.99}, {NodeId(2), 0.99}, {NodeId(3), 0.99}};
  const auto blocked = [&](const Votes& system) {
    const auto reads = [&](const Nodes& heard) { return system.is_read_quorum(heard); };
    const auto writes = [&](const Nodes& heard) { return system.is_write_quorum(heard); };
    return std::pair(1 - quorum_up(up, reads), 1 - quorum_up(up, writes));
  };
  const auto votes = [](uint32_t a, uint32_t b, uint32_t c) {
    return std::map<NodeId, uint32_t>{{NodeId(1), a}, {NodeId(2), b}, {NodeId(3), c}};
  };
  const auto [read_1, write_1] = blocked({votes(1, 0, 0), 1, 1});
  EXPECT_NEAR(read_1, 1e-2, 1e-12);
  EXPECT_NEAR(write_1, 1e-2, 1e-12);
  const auto [read_2, write_2] = blocked({votes(2, 1, 1), 2, 3});
  EXPECT_NEAR(read_2, 1.99e-4, 1e-12);
  EXPECT_NEAR(write_2, 1.0099e-2, 1e-12);
  const auto [read_3, write_3] = blocked({votes(1, 1, 1), 1, 3});
  EXPECT_NEAR(read_3, 1e-6, 1e-12);
  EXPECT_NEAR(write_3, 2.9701e-2, 1e-12);
}

TEST(Chance, QuorumUpAgreesWithTheBinomial) {
  const Nodes members{NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  std::map<NodeId, double> up;
  for (const NodeId id : members) up[id] = 0.9;
  const Threshold majority = majority_of(members);
  EXPECT_NEAR(quorum_up(up, [&](const Nodes& heard) { return majority.is_quorum(heard); }),
              majority_up(5, 0.9), 1e-14);
  for (uint64_t id = 6; id <= 21; ++id) up[NodeId(id)] = 0.9;
  EXPECT_DEATH(quorum_up(up, [](const Nodes&) { return true; }), "invariant broken");
}

// Bailis et al. 2012: with one replica written and one read of three, a read is fresh one time in
// three.
TEST(Chance, StaleReadsByCountingAllReads) {
  EXPECT_NEAR(1 - stale_read({3, 1, 1}), 1.0 / 3, 1e-15);
  EXPECT_NEAR(stale_read({3, 1, 1}, 2), 4.0 / 9, 1e-15);
  EXPECT_EQ(stale_read({3, 2, 2}), 0);
  for (size_t n = 1; n <= 8; ++n) {
    for (size_t r = 1; r <= n; ++r) {
      for (size_t w = 1; w <= n; ++w) {
        const size_t written = (size_t{1} << w) - 1;
        double reads = 0, stale = 0;
        for (size_t set = 0; set < (size_t{1} << n); ++set) {
          if (static_cast<size_t>(std::popcount(set)) != r) continue;
          reads += 1;
          stale += (set & written) == 0 ? 1 : 0;
        }
        EXPECT_NEAR(stale_read({n, r, w}), stale / reads, 1e-14);
      }
    }
  }
}

}  // namespace
}  // namespace coterie::quorum
