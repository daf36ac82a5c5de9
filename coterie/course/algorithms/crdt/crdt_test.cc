// The CRDTs converge: merging is commutative, associative and idempotent, for every state that
// replicas can reach; and what they converge to is what their users did.
#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/course/algorithms/crdt/counters.h"
#include "coterie/course/algorithms/crdt/or_set.h"
#include "coterie/course/algorithms/crdt/registers.h"

namespace coterie::crdt {
namespace {

constexpr size_t replicas = 3;

// One thing that happens at a replica: it changes its state, or merges what another holds.
struct Step {
  size_t replica = 0;
  size_t from = 0;  // itself: a change
  int what = 0;
};

std::vector<Step> any_steps() {
  const auto replica = rc::gen::inRange<size_t>(0, replicas);
  return *rc::gen::container<std::vector<Step>>(
      rc::gen::construct<Step>(replica, replica, rc::gen::inRange(-4, 5)));
}

template <class State>
using Change = std::function<void(State&, NodeId, int)>;

template <class State>
std::vector<State> run(const std::vector<Step>& steps, const Change<State>& change) {
  std::vector<State> states(replicas);
  for (const Step& step : steps) {
    if (step.from == step.replica)
      change(states[step.replica], NodeId(step.replica + 1), step.what);
    else
      states[step.replica].merge(states[step.from]);
  }
  return states;
}

template <class State>
State merged(State a, const State& b) {
  a.merge(b);
  return a;
}

template <class State>
void check_laws(const Change<State>& change) {
  const std::vector<State> states = run(any_steps(), change);
  const State &a = states[0], &b = states[1], &c = states[2];
  RC_ASSERT(merged(a, b) == merged(b, a));
  RC_ASSERT(merged(merged(a, b), c) == merged(a, merged(b, c)));
  RC_ASSERT(merged(a, a) == a);
  RC_ASSERT(merged(merged(a, b), a) == merged(a, b));  // an old state changes nothing
}

// Changes of each type, drawn from a small number.
void count(GCounter& counter, NodeId replica, int what) {
  counter.add(replica, static_cast<uint64_t>(what + 4));
}
void count_both_ways(PnCounter& counter, NodeId replica, int what) { counter.add(replica, what); }
void write_lww(LwwRegister<int>& state, NodeId replica, int what) {
  state.set(replica, WallTime{what + 4}, static_cast<int>(10 * replica.value) + what);
}
void write_mv(MvRegister<int>& state, NodeId replica, int what) { state.set(replica, what); }
void put_in_or_out(OrSet<int>& set, NodeId replica, int what) {
  if (what < 0)
    set.remove(-what);
  else
    set.add(replica, what);
}

RC_GTEST_PROP(Laws, GCounter, ()) { check_laws<GCounter>(count); }
RC_GTEST_PROP(Laws, PnCounter, ()) { check_laws<PnCounter>(count_both_ways); }
RC_GTEST_PROP(Laws, LwwRegister, ()) { check_laws<LwwRegister<int>>(write_lww); }
RC_GTEST_PROP(Laws, MvRegister, ()) { check_laws<MvRegister<int>>(write_mv); }
RC_GTEST_PROP(Laws, OrSet, ()) { check_laws<OrSet<int>>(put_in_or_out); }

RC_GTEST_PROP(Counters, NothingIsLostOrCountedTwice, ()) {
  const std::vector<Step> steps = any_steps();
  int64_t up = 0, both_ways = 0;
  for (const Step& step : steps) {
    if (step.from == step.replica) up += step.what + 4, both_ways += step.what;
  }
  const std::vector<GCounter> grown = run<GCounter>(steps, count);
  RC_ASSERT(merged(merged(grown[0], grown[1]), grown[2]).value() == static_cast<uint64_t>(up));
  const std::vector<PnCounter> changed = run<PnCounter>(steps, count_both_ways);
  RC_ASSERT(merged(merged(changed[0], changed[1]), changed[2]).value() == both_ways);
}

TEST(Counters, AFullOneRefuses) {
  PnCounter counter;
  EXPECT_TRUE(counter.add(NodeId(1), int64_t{GCounter::own_most}));
  EXPECT_FALSE(counter.add(NodeId(1), 1));
  EXPECT_FALSE(counter.add(NodeId(1), INT64_MIN));
  EXPECT_TRUE(counter.add(NodeId(1), -int64_t{GCounter::own_most}));
  EXPECT_FALSE(counter.add(NodeId(1), -1));
  EXPECT_EQ(counter.value(), 0);
  EXPECT_TRUE(counter.add(NodeId(2), -1));
  EXPECT_EQ(counter.value(), -1);
}

TEST(LwwRegister, AClockThatIsAheadWinsOverWhatCameLater) {
  LwwRegister<std::string> ahead, right;
  EXPECT_TRUE(ahead.set(NodeId(1), WallTime{5'000}, "first"));
  right.merge(ahead);
  EXPECT_FALSE(right.set(NodeId(2), WallTime{1'000}, "second"));
  EXPECT_EQ(right.value(), "first");
}

TEST(LwwRegister, TwoWritesInOneMillisecondAreTwo) {
  LwwRegister<std::string> here, there;
  here.set(NodeId(1), WallTime{7}, "a");
  there.merge(here);
  here.set(NodeId(1), WallTime{7}, "b");
  EXPECT_EQ(here.value(), "b");
  EXPECT_EQ(merged(here, there), merged(there, here));
  EXPECT_EQ(merged(there, here).value(), "b");
}

TEST(MvRegister, KeepsBothUntilSomebodyHasSeenBoth) {
  MvRegister<std::string> here, there;
  here.set(NodeId(1), "start");
  there.merge(here);
  here.set(NodeId(1), "left");
  there.set(NodeId(2), "right");
  here.merge(there);
  EXPECT_EQ(here.values(), (std::vector<std::string>{"left", "right"}));
  here.set(NodeId(1), "settled");
  there.merge(here);
  EXPECT_EQ(there.values(), std::vector<std::string>{"settled"});
}

// The definition of Shapiro et al. 2011, section 3.3.5, word by word: every addition has a tag, and
// removed tags are kept for ever.
struct SetWithTombstones {
  std::set<std::pair<int, uint64_t>> added, removed;

  bool contains(int element) const {
    return std::any_of(added.begin(), added.end(), [&](const auto& addition) {
      return addition.first == element && !removed.contains(addition);
    });
  }
  void remove(int element) {
    for (const auto& addition : added) {
      if (addition.first == element) removed.insert(addition);
    }
  }
  void merge(const SetWithTombstones& other) {
    added.insert(other.added.begin(), other.added.end());
    removed.insert(other.removed.begin(), other.removed.end());
  }
};

RC_GTEST_PROP(OrSet, HoldsWhatTheOneWithTombstonesHolds, ()) {
  const std::vector<Step> steps = any_steps();
  uint64_t tag = 0;
  const std::vector<OrSet<int>> sets = run<OrSet<int>>(steps, put_in_or_out);
  const auto expected =
      run<SetWithTombstones>(steps, [&tag](SetWithTombstones& set, NodeId, int what) {
        if (what < 0)
          set.remove(-what);
        else
          set.added.insert({what, ++tag});
      });
  for (size_t i = 0; i < replicas; ++i) {
    for (int element = 0; element <= 4; ++element)
      RC_ASSERT(sets[i].contains(element) == expected[i].contains(element));
  }
}

TEST(OrSet, AnAdditionThatTheRemoverHasNotSeenStays) {
  OrSet<std::string> here, there;
  here.add(NodeId(1), "tea");
  there.merge(here);
  EXPECT_TRUE(there.remove("tea"));
  EXPECT_FALSE(there.remove("tea"));
  here.add(NodeId(1), "tea");
  here.merge(there);
  EXPECT_EQ(here.elements(), std::vector<std::string>{"tea"});
  there.merge(here);
  EXPECT_TRUE(there.remove("tea"));
  here.merge(there);
  EXPECT_EQ(here.size(), 0u);
}

// Three replicas put elements in and take them out, and meet in between. The set with tombstones
// would hold all 3,000 additions twice.
TEST(OrSet, WhatWasRemovedLeavesNothingBehind) {
  std::vector<OrSet<int>> sets(replicas);
  for (int i = 0; i < 3'000; ++i) {
    const size_t here = static_cast<size_t>(i) % replicas;
    sets[here].add(NodeId(here + 1), i);
    sets[(here + 1) % replicas].merge(sets[here]);
    sets[(here + 1) % replicas].remove(i);
    sets[here].merge(sets[(here + 1) % replicas]);
  }
  EXPECT_EQ(sets[0].size(), 0u);
  EXPECT_EQ(sets[0].numbers(), replicas);
  for (size_t i = 0; i < replicas; ++i) sets[i].add(NodeId(i + 1), 7);
  OrSet<int> all = merged(merged(sets[0], sets[1]), sets[2]);
  EXPECT_EQ(all.numbers(), 2 * replicas);
  all.add(NodeId(1), 7);  // by one who has seen the others' additions
  EXPECT_EQ(all.numbers(), replicas + 1);
}

// What becomes of a cart whose owner uses a phone and a laptop that do not reach each other. Both
// begin with milk and bread. The phone adds a book; the laptop takes the milk out and adds tea.
struct Carts {
  std::set<std::string> start{"bread", "milk"};
  std::set<std::string> phone{"book", "bread", "milk"};
  std::set<std::string> laptop{"bread", "tea"};
  std::set<std::string> meant{"book", "bread", "tea"};
};

TEST(Carts, TheLastWriterLosesItems) {
  const Carts carts;
  LwwRegister<std::set<std::string>> phone, laptop;
  phone.set(NodeId(1), WallTime{1}, carts.start);
  laptop.merge(phone);
  phone.set(NodeId(1), WallTime{2}, carts.phone);
  laptop.set(NodeId(2), WallTime{3}, carts.laptop);
  phone.merge(laptop);
  EXPECT_EQ(phone.value(), carts.laptop);
  EXPECT_FALSE(phone.value().contains("book"));  // lost, and nobody was told
}

TEST(Carts, AUnionBringsBackWhatWasRemoved) {
  const Carts carts;
  std::set<std::string> both = carts.phone;
  both.insert(carts.laptop.begin(), carts.laptop.end());
  EXPECT_TRUE(both.contains("milk"));  // it was taken out
}

TEST(Carts, AnOrSetDoesNeither) {
  const Carts carts;
  OrSet<std::string> phone, laptop;
  for (const std::string& item : carts.start) phone.add(NodeId(1), item);
  laptop.merge(phone);
  phone.add(NodeId(1), "book");
  laptop.remove("milk");
  laptop.add(NodeId(2), "tea");
  phone.merge(laptop);
  laptop.merge(phone);
  EXPECT_EQ(phone, laptop);
  EXPECT_EQ(phone.elements(), std::vector<std::string>(carts.meant.begin(), carts.meant.end()));
}

}  // namespace
}  // namespace coterie::crdt
