// The sizes, held against all sets there are: for up to 9 replicas every pair of quorums is looked
// at.
#include "coterie/course/algorithms/quorum/sizes.h"

#include <algorithm>
#include <bit>

#include <gtest/gtest.h>

namespace coterie::quorum {
namespace {

constexpr size_t n_most = 9;

size_t size_of(size_t set) { return static_cast<size_t>(std::popcount(set)); }

// The fewest that two sets of these sizes have in common, found by trying.
size_t fewest_shared(size_t n, size_t a, size_t b) {
  size_t fewest = n;
  const size_t first = (size_t{1} << a) - 1;  // one will do: the replicas are alike
  for (size_t second = 0; second < (size_t{1} << n); ++second) {
    if (size_of(second) == b) fewest = std::min(fewest, size_of(first & second));
  }
  return fewest;
}

TEST(Sizes, TwoSetsShareWhatTheCountSays) {
  for (size_t n = 1; n <= n_most; ++n) {
    for (size_t a = 0; a <= n; ++a) {
      for (size_t b = 0; b <= n; ++b) EXPECT_EQ(least_shared(n, a, b), fewest_shared(n, a, b));
    }
  }
}

// Gifford 1979, section 2: r + w > N so that reads see writes, w > N / 2 so that writes have an
// order.
TEST(Sizes, BothRulesOfReadsAndWrites) {
  for (size_t n = 1; n <= n_most; ++n) {
    for (size_t r = 1; r <= n; ++r) {
      for (size_t w = 1; w <= n; ++w) {
        const ReadWrite sizes{n, r, w};
        EXPECT_EQ(sizes.reads_meet_writes(), fewest_shared(n, r, w) >= 1);
        EXPECT_EQ(sizes.writes_meet(), fewest_shared(n, w, w) >= 1);
        EXPECT_EQ(sizes.strict(), sizes.reads_meet_writes() && sizes.writes_meet());
      }
    }
  }
  EXPECT_TRUE((ReadWrite{3, 3, 1}.reads_meet_writes()));
  EXPECT_FALSE((ReadWrite{3, 3, 1}.strict()));  // two writes may pass each other
}

TEST(Sizes, WhatCannotBeAsked) {
  EXPECT_FALSE((ReadWrite{3, 0, 3}.possible()));
  EXPECT_FALSE((ReadWrite{3, 1, 0}.possible()));
  EXPECT_FALSE((ReadWrite{3, 4, 1}.reads_meet_writes()));
  EXPECT_FALSE((ReadWrite{3, 1, 4}.writes_meet()));
}

TEST(Sizes, AMajorityIsTheLeastQuorumThatMeetsItself) {
  for (size_t n = 1; n <= n_most; ++n) {
    EXPECT_GE(fewest_shared(n, majority(n), majority(n)), 1u);
    EXPECT_EQ(fewest_shared(n, majority(n) - 1, majority(n) - 1), 0u);
  }
}

// Malkhi & Reiter 1998: what two quorums share holds more than the liars, and the correct replicas
// alone are a quorum. One replica less, or one liar more, and one of both is lost.
template <class Size>
void check_byzantine(Size quorum, size_t most_liars(size_t), size_t shared_a_liar) {
  for (size_t n = 1; n <= n_most; ++n) {
    for (size_t f = 0; f <= most_liars(n); ++f) {
      const size_t size = quorum(n, f);
      EXPECT_GE(fewest_shared(n, size, size), shared_a_liar * f + 1);
      EXPECT_LT(fewest_shared(n, size - 1, size - 1), shared_a_liar * f + 1);
      EXPECT_GE(n - f, size);
    }
    const size_t f = most_liars(n) + 1;
    EXPECT_LT(n - std::min(n, f), quorum(n, f)) << n;
  }
}

TEST(Sizes, DisseminationQuorumsShareACorrectReplica) {
  check_byzantine(dissemination, most_liars_dissemination, 1);
  for (size_t f = 0; f < 10; ++f) {  // Castro & Liskov 1999: 2f + 1 of 3f + 1
    EXPECT_EQ(most_liars_dissemination(3 * f + 1), f);
    EXPECT_EQ(dissemination(3 * f + 1, f), 2 * f + 1);
  }
}

TEST(Sizes, MaskingQuorumsShareMoreCorrectReplicasThanLiars) {
  check_byzantine(masking, most_liars_masking, 2);
  EXPECT_EQ(masking(5, 1), 4u);
}

// How many correct replicas of a read quorum have the last write, at the worst: over all reads and
// all liars.
size_t fewest_true_answers(size_t n, size_t quorum, size_t liars) {
  size_t fewest = n;
  const size_t written = (size_t{1} << quorum) - 1;
  for (size_t read = 0; read < (size_t{1} << n); ++read) {
    if (size_of(read) != quorum) continue;
    for (size_t lying = 0; lying < (size_t{1} << n); ++lying)
      if (size_of(lying) == liars) fewest = std::min(fewest, size_of(read & written & ~lying));
  }
  return fewest;
}

// Data that proves itself needs one true answer. Else the liars may all report the same invention,
// and more than they must report the truth.
TEST(Sizes, AReaderFindsTheLastWriteThoughSomeLie) {
  for (size_t f = 0; f <= 2; ++f) {
    EXPECT_EQ(fewest_true_answers(3 * f + 1, dissemination(3 * f + 1, f), f), 1u);
    EXPECT_EQ(fewest_true_answers(4 * f + 1, masking(4 * f + 1, f), f), f + 1);
  }
}

}  // namespace
}  // namespace coterie::quorum
