// Version vectors compare as the sets of events they stand for, whatever their lengths; a vector
// clock stays within its limit. That its order is what happened is in happened_before_test.cc.
#include "coterie/course/algorithms/clock/vector.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::clock {
namespace {

constexpr NodeId a{1}, b{2}, c{3};

TEST(VersionVector, EqualOnesAreEqualAndNotConcurrent) {
  const VersionVector seen{{a, 1}, {b, 2}};
  EXPECT_EQ(seen.compare(seen), Order::equal);
  EXPECT_EQ(VersionVector().compare({}), Order::equal);
}

TEST(VersionVector, WhatIsAbsentIsZeroSoLengthsMayDiffer) {
  const VersionVector shorter{{a, 1}}, longer{{a, 1}, {b, 5}};
  EXPECT_EQ(shorter.compare(longer), Order::before);
  EXPECT_EQ(longer.compare(shorter), Order::after);
  EXPECT_EQ(longer.compare({{a, 2}}), Order::concurrent);
  EXPECT_EQ(VersionVector().compare(shorter), Order::before);
  EXPECT_EQ(VersionVector({{a, 1}, {b, 0}}), shorter);
}

TEST(VersionVector, SaysWhatItHasSeen) {
  VersionVector seen{{b, 2}, {a, 3}, {b, 1}};
  EXPECT_EQ(seen.text(), "{1:3 2:2}");
  EXPECT_TRUE(seen.includes({a, 2}));
  EXPECT_FALSE(seen.includes({b, 3}));
  EXPECT_FALSE(seen.includes({c, 1}));
  seen.forget(a);
  EXPECT_EQ(seen.entries(), (std::vector<Dot>{{b, 2}}));
  EXPECT_FALSE(seen.empty());
  EXPECT_EQ(VersionVector().text(), "{}");
  EXPECT_STREQ(order_name(seen.compare({{b, 3}})), "before");
  EXPECT_STREQ(order_name(seen.compare({{b, 1}})), "after");
  EXPECT_STREQ(order_name(seen.compare({{c, 1}})), "concurrent");
  EXPECT_STREQ(order_name(seen.compare(seen)), "equal");
}

VersionVector any_vector() {
  VersionVector seen;
  for (uint64_t node = 1; node <= 4; ++node)
    seen.include({NodeId(node), *rc::gen::inRange<uint64_t>(0, 4)});
  return seen;
}

std::set<Dot> events(const VersionVector& seen) {
  std::set<Dot> events;
  for (const Dot& entry : seen.entries())
    for (uint64_t i = 1; i <= entry.counter; ++i) events.insert({entry.node, i});
  return events;
}

RC_GTEST_PROP(VersionVectorProperty, ComparesAndMergesAsSetsOfEvents, ()) {
  const VersionVector one = any_vector(), other = any_vector();
  const std::set<Dot> left = events(one), right = events(other);
  const bool within = std::includes(right.begin(), right.end(), left.begin(), left.end());
  const bool around = std::includes(left.begin(), left.end(), right.begin(), right.end());
  const Order expected = within ? (around ? Order::equal : Order::before)
                                : (around ? Order::after : Order::concurrent);
  RC_ASSERT(one.compare(other) == expected);
  VersionVector both = one;
  both.merge(other);
  std::set<Dot> all = left;
  all.insert(right.begin(), right.end());
  RC_ASSERT(events(both) == all);
}

TEST(VectorClock, TwoNodesThatDoNotTalkAreConcurrent) {
  VectorClock first(a), second(b);
  first.tick();
  second.tick();
  EXPECT_EQ(first.last().compare(second.last()), Order::concurrent);
  second.receive(first.last());
  EXPECT_EQ(second.last().text(), "{1:1 2:2}");
  EXPECT_EQ(first.last().compare(second.last()), Order::before);
}

TEST(VectorClock, ANodeThatJoinsLaterNeedsNoPreparation) {
  VectorClock old(a), joined(NodeId(900));
  old.receive(joined.tick());
  EXPECT_EQ(old.last().text(), "{1:1 900:1}");
}

TEST(VectorClock, WhoReturnsGoesOnFromItsOldStamp) {
  VectorClock before(a), after(a), other(b);
  before.receive(other.tick());
  after.receive(before.tick());
  EXPECT_EQ(after.last().text(), "{1:3 2:1}");
}

TEST(VectorClock, BeyondItsLimitItForgetsWhatHasNotChangedForLongest) {
  VectorClock clock(a, 3);
  VectorClock second(b), third(c), fourth(NodeId(4));
  clock.receive(second.tick());
  clock.receive(third.tick());
  clock.receive(second.tick());
  EXPECT_EQ(clock.last().text(), "{1:3 2:2 3:1}");
  fourth.receive(third.last());  // that c did something is repeated, and no news
  clock.receive(fourth.last());
  EXPECT_EQ(clock.last().text(), "{1:4 2:2 4:1}");
  VectorClock alone(a, 1);
  alone.receive(clock.last());
  EXPECT_EQ(alone.last().text(), "{1:5}");
}

}  // namespace
}  // namespace coterie::clock
