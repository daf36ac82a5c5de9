// Happened-before against a search through a run's graph, and against the clocks' stamps.
#include "coterie/course/algorithms/clock/happened_before.h"

#include <algorithm>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/clock/hybrid.h"
#include "coterie/course/algorithms/clock/lamport.h"
#include "coterie/course/algorithms/clock/vector.h"

namespace coterie::clock {
namespace {

using enum Event::Kind;

constexpr NodeId a{1}, b{2}, c{3};

TEST(HappenedBefore, OnOneNodeThingsHappenOneAfterTheOther) {  // a database written, then read
  const auto run = HappenedBefore::of({{a, local}, {a, local}});
  EXPECT_TRUE(run->before(0, 1));
  EXPECT_FALSE(run->before(1, 0));
  EXPECT_FALSE(run->before(0, 0));
  EXPECT_EQ(run->compare(1, 0), Order::after);
  EXPECT_EQ(run->compare(1, 1), Order::equal);
}

TEST(HappenedBefore, AMessageIsSentBeforeItIsReceived) {  // a mail, and what was done on reading it
  const auto run = HappenedBefore::of({{a, local}, {a, send, 7}, {b, receive, 7}, {b, local}});
  EXPECT_TRUE(run->before(1, 2));
  EXPECT_TRUE(run->before(0, 3));
  EXPECT_EQ(run->ordered_pairs(), 6u);
}

TEST(HappenedBefore, WithoutAMessageNobodyCanSay) {  // two purchases, in New York and in Tokyo
  const auto run = HappenedBefore::of({{a, local}, {b, local}});
  EXPECT_TRUE(run->concurrent(0, 1));
  EXPECT_EQ(run->concurrent_pairs(), 1u);
  EXPECT_EQ(HappenedBefore::of({})->concurrent_pairs(), 0u);
}

// n nodes with m events each: (n - 1) m / (n m - 1) of all pairs are concurrent.
TEST(HappenedBefore, WithoutMessagesTheShareOfConcurrentPairsIsKnown) {
  std::vector<Event> events;
  for (uint64_t i = 0; i < 5 * 20; ++i) events.push_back({NodeId(1 + i % 5), local});
  const auto run = HappenedBefore::of(events);
  const double all = 100 * 99 / 2.0;
  EXPECT_DOUBLE_EQ(static_cast<double>(run->concurrent_pairs()) / all, 4 * 20 / (5 * 20 - 1.0));
}

TEST(HappenedBefore, LogsThatCannotBeTrueAreRefused) {
  const auto message = [](std::vector<Event> events) {
    return HappenedBefore::of(std::move(events)).error().message;
  };
  EXPECT_EQ(message({{a, receive, 7}}), "message 7 was received by node 1, but never sent");
  EXPECT_EQ(message({{a, send, 7}, {b, send, 7}}), "message 7 was sent twice");
  // c only waits for b; the circle is between a and b.
  EXPECT_EQ(
      message({{c, receive, 3},
               {a, receive, 1},
               {a, send, 2},
               {b, receive, 2},
               {b, send, 1},
               {b, send, 3}}),
      "the logs contradict each other: node 1 received message 1 before something that led to "
      "its sending");
}

TEST(HappenedBefore, ARunThatIsTooLargeIsRefused) {
  std::vector<Event> events;
  for (uint64_t i = 0; i < 20'000; ++i) events.push_back({NodeId(i), i == 0 ? send : local, 1});
  for (int i = 0; i < 5'000; ++i) events.push_back({a, receive, 1});
  EXPECT_EQ(HappenedBefore::of(events).error().fault, Fault::invalid);
}

// Messages are lost, come late, again, and to several.
std::vector<Event> random_events(Random& random, uint64_t nodes, size_t count) {
  std::vector<Event> events;
  events.reserve(count);
  uint64_t sent = 0;
  while (events.size() < count) {
    const NodeId node(1 + random.below(nodes));
    const uint64_t kind = random.below(3);
    if (kind == 0) events.push_back({node, local});
    if (kind == 1) events.push_back({node, send, ++sent});
    if (kind == 2 && sent > 0) {
      const uint64_t recent = std::min<uint64_t>(sent, 10 * nodes);
      events.push_back({node, receive, sent - random.below(recent)});
    }
  }
  return events;
}

// closure[x][y]: one gets from x to y along the arrows.
std::vector<std::vector<bool>> closure(const std::vector<Event>& events) {
  std::vector<std::vector<bool>> reaches(events.size(), std::vector<bool>(events.size()));
  for (size_t x = events.size(); x-- > 0;) {  // each event stands after its causes
    bool followed = false;
    for (size_t y = x + 1; y < events.size(); ++y) {
      const bool here = events[y].node == events[x].node;
      const bool next = here && !followed;
      followed |= here;
      const bool arrives = events[x].kind == send && events[y].kind == receive &&
                           events[y].message == events[x].message;
      if (!next && !arrives) continue;
      reaches[x][y] = true;
      for (size_t z = y + 1; z < events.size(); ++z)
        if (reaches[y][z]) reaches[x][z] = true;
    }
  }
  return reaches;
}

RC_GTEST_PROP(HappenedBeforeProperty, IsTheTransitiveClosureAndWhatVectorClocksSay, ()) {
  Random random(*rc::gen::arbitrary<uint64_t>());
  const auto events = random_events(random, 1 + random.below(6), 1 + random.below(60));
  const auto run = HappenedBefore::of(events);
  RC_ASSERT(run.has_value());
  const auto expected = closure(events);
  const auto vectors = run->stamps<VectorClock>();
  uint64_t ordered = 0;
  for (size_t x = 0; x < events.size(); ++x) {
    for (size_t y = 0; y < events.size(); ++y) {
      ordered += expected[x][y] ? 1 : 0;
      RC_ASSERT(run->before(x, y) == expected[x][y]);
      RC_ASSERT((vectors[x].compare(vectors[y]) == Order::before) == expected[x][y]);
      RC_ASSERT(run->compare(x, y) == vectors[x].compare(vectors[y]));
    }
  }
  RC_ASSERT(run->ordered_pairs() == ordered);
}

RC_GTEST_PROP(HappenedBeforeProperty, LogsMayComeOneAfterTheOther, ()) {
  Random random(*rc::gen::arbitrary<uint64_t>());
  const auto events = random_events(random, 5, 50);
  std::vector<size_t> places(events.size());
  for (size_t i = 0; i < places.size(); ++i) places[i] = i;
  std::stable_sort(places.begin(), places.end(),
                   [&](size_t x, size_t y) { return events[x].node > events[y].node; });
  std::vector<Event> sorted;
  for (const size_t place : places) sorted.push_back(events[place]);
  const auto mixed = HappenedBefore::of(events), by_node = HappenedBefore::of(sorted);
  RC_ASSERT(by_node.has_value());
  for (size_t x = 0; x < events.size(); ++x)
    for (size_t y = 0; y < events.size(); ++y)
      RC_ASSERT(by_node->compare(x, y) == mixed->compare(places[x], places[y]));
}

// Lamport 1978, section 2: if a came before b then C(a) < C(b); the converse does not hold.
TEST(LamportClock, OrdersAllCausesAndMostOfWhatIsConcurrentToo) {
  Random random(1978);
  const auto run = HappenedBefore::of(random_events(random, 5, 1'000));
  const auto stamps = run->stamps<LamportClock>();
  uint64_t concurrent = 0, different = 0;
  for (size_t x = 0; x < run->size(); ++x) {
    for (size_t y = 0; y < run->size(); ++y) {
      if (run->before(x, y)) {
        EXPECT_LT(stamps[x].time, stamps[y].time);
      }
      if (x >= y || !run->concurrent(x, y)) continue;
      concurrent += 1;
      different += stamps[x].time != stamps[y].time ? 1 : 0;
    }
  }
  EXPECT_EQ(concurrent, run->concurrent_pairs());
  EXPECT_GT(concurrent, 5'000u);
  EXPECT_GT(different, concurrent * 8 / 10);  // of them a clock says "before" that were not
}

// With a small limit some order is no longer seen, but none is invented.
TEST(VectorClock, ForgettingNeverInventsAnOrder) {
  struct ShortClock : VectorClock {
    explicit ShortClock(NodeId self) : VectorClock(self, 3) {}
  };
  Random random(3);
  const auto run = HappenedBefore::of(random_events(random, 10, 600));
  const auto stamps = run->stamps<ShortClock>();
  uint64_t missed = 0;
  for (size_t x = 0; x < run->size(); ++x) {
    EXPECT_LE(stamps[x].size(), 3u);
    for (size_t y = 0; y < run->size(); ++y) {
      if (x == y) continue;
      const Order order = stamps[x].compare(stamps[y]);
      ASSERT_NE(order, Order::equal);
      if (order != Order::concurrent) {
        ASSERT_EQ(order, run->compare(x, y));
      }
      missed += order == Order::concurrent && !run->concurrent(x, y) ? 1 : 0;
    }
  }
  EXPECT_GT(missed, 0u);
}

// Five nodes whose clocks are up to 2 s apart: wall time puts effects before causes, the hybrid
// clock never does, and stays with the highest wall clock.
TEST(HybridClock, NeverPutsAnEffectBeforeItsCauseThoughWallTimeDoes) {
  Random random(2014);
  const auto run = HappenedBefore::of(random_events(random, 5, 1'000));
  std::map<NodeId, HybridClock> clocks;
  std::vector<HybridStamp> stamps(run->size());
  std::vector<int64_t> wall(run->size());
  int64_t now_ms = 100'000;
  for (const size_t event : run->causal_order()) {
    const NodeId node = run->event(event).node;
    HybridClock& clock = clocks.try_emplace(node, seconds(2)).first->second;
    now_ms += random.between(0, 5);
    wall[event] = now_ms - 500 * static_cast<int64_t>(node.value - 1);
    stamps[event] = run->event(event).kind == receive
                        ? *clock.receive(stamps[run->sending_of(event)], WallTime{wall[event]})
                        : clock.tick(WallTime{wall[event]});
    EXPECT_GE(stamps[event].wall().ms, wall[event]);
    EXPECT_LE(stamps[event].wall().ms, now_ms);
  }
  uint64_t wrong = 0;
  for (size_t x = 0; x < run->size(); ++x) {
    for (size_t y = 0; y < run->size(); ++y) {
      if (!run->before(x, y)) continue;
      EXPECT_LT(stamps[x], stamps[y]);
      wrong += wall[x] > wall[y] ? 1 : 0;
    }
  }
  EXPECT_GT(wrong, 1'000u);
}

TEST(HappenedBefore, AHundredThousandEventsAreReadInOnePass) {
  Random random(5);
  const auto run = HappenedBefore::of(random_events(random, 100, 100'000));
  ASSERT_TRUE(run.has_value());
  EXPECT_EQ(run->ordered_pairs() + run->concurrent_pairs(), 100'000ull * 99'999 / 2);
  EXPECT_GT(run->concurrent_pairs(), 1'000'000u);
  const std::vector<size_t>& order = run->causal_order();
  for (size_t i = 1; i < order.size(); ++i) EXPECT_FALSE(run->before(order[i], order[i - 1]));
}

}  // namespace
}  // namespace coterie::clock
