// Siblings stay exactly as long as they are concurrent; a version vector without dots loses some of
// them, or keeps them all.
#include "coterie/course/algorithms/clock/dotted_version.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::clock {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr NodeId a{1}, b{2};

TEST(Siblings, AWriterReplacesWhatItHasSeenAndNothingElse) {
  Siblings<std::string> key;
  key.update(a, {}, "Bob");
  const VersionVector seen_bob = key.context();
  key.update(a, {}, "Sue");  // by somebody who had read nothing
  EXPECT_THAT(key.values(), ElementsAre("Bob", "Sue"));
  key.update(a, seen_bob, "Rita");
  EXPECT_THAT(key.values(), ElementsAre("Sue", "Rita"));
  EXPECT_EQ(key.update(a, key.context(), "all"), (Dot{a, 4}));
  EXPECT_THAT(key.values(), ElementsAre("all"));
  EXPECT_EQ(key.context().text(), "{1:4}");
}

TEST(Siblings, ReplicasKeepConcurrentWritesAndDropOldOnesWhateverTheOrder) {
  Siblings<std::string> here, there;
  here.update(a, {}, "draft");
  const auto late = here;
  there.sync(here);
  there.update(b, there.context(), "London");
  here.update(a, here.context(), "New York");
  here.sync(there);
  there.sync(here);
  EXPECT_THAT(here.values(), ElementsAre("New York", "London"));
  EXPECT_EQ(here, there);
  here.sync(late);  // an old message changes nothing
  here.sync(here);
  EXPECT_EQ(here, there);
  there.update(b, there.context(), "both");
  here.sync(there);
  EXPECT_THAT(here.values(), ElementsAre("both"));
}

TEST(Siblings, AWriteThroughAReplicaThatHasNotSeenWhatTheWriterSaw) {
  Siblings<std::string> here, there;
  here.update(a, {}, "old");
  there.update(b, here.context(), "new");
  EXPECT_THAT(there.values(), ElementsAre("new"));
  there.sync(here);
  EXPECT_THAT(there.values(), ElementsAre("new"));
  here.sync(there);
  EXPECT_THAT(here.values(), ElementsAre("new"));
}

// What stores did before: a vector with an entry for each replica, and no dots. Preguica et al.
// 2010 say why neither rule works.
//
// Each value has a vector, and what it includes is taken for older: a write that came through the
// same replica seems to have been seen.
struct VectorForEachValue {
  std::vector<std::pair<VersionVector, std::string>> values;

  void update(NodeId at, const VersionVector& context, const std::string& value) {
    VersionVector version = context;
    for (const auto& [seen, each] : values) version.include({at, seen.counter(at)});
    version.include({at, version.counter(at) + 1});
    std::erase_if(values,
                  [&](const auto& old) { return old.first.compare(version) == Order::before; });
    values.emplace_back(version, value);
  }
};

// All values share a vector, and only who has seen all of it may replace anything.
struct VectorForAllValues {
  VersionVector context;
  std::vector<std::string> values;

  void update(NodeId at, const VersionVector& seen, const std::string& value) {
    const Order order = context.compare(seen);
    if (order == Order::before || order == Order::equal) values.clear();
    context.merge(seen);
    context.include({at, context.counter(at) + 1});
    values.push_back(value);
  }
};

TEST(PlainVersionVector, LosesAWriteThatNobodyHadSeen) {
  VectorForEachValue plain;
  plain.update(a, {}, "Bob");
  plain.update(a, {}, "Sue");
  ASSERT_EQ(plain.values.size(), 1u);
  EXPECT_EQ(plain.values[0].second, "Sue");
}

// Two clients take turns. Each reads after its own write, and so is one write behind at its next.
TEST(PlainVersionVector, ExplodesWhereDottedOnesKeepTwoSiblings) {
  VectorForAllValues plain;
  Siblings<std::string> dotted;
  std::array<VersionVector, 2> plain_seen, dotted_seen;
  for (size_t i = 0; i < 100; ++i) {
    const size_t client = i % 2;
    plain.update(a, plain_seen[client], std::to_string(i));
    plain_seen[client] = plain.context;
    dotted.update(a, dotted_seen[client], std::to_string(i));
    dotted_seen[client] = dotted.context();
    EXPECT_LE(dotted.size(), 2u);
  }
  EXPECT_EQ(plain.values.size(), 100u);
  EXPECT_THAT(dotted.values(), ElementsAre("98", "99"));
}

TEST(Siblings, AThousandClientsThroughOneReplicaNeedOneEntry) {
  Siblings<int> key;
  for (int client = 0; client < 1'000; ++client) key.update(a, {}, client);
  EXPECT_EQ(key.size(), 1'000u);
  EXPECT_EQ(key.context().size(), 1u);
}

// The truth, kept at full length: for each write all writes that its writer could have known of.
struct Truth {
  std::vector<std::set<size_t>> histories;

  std::vector<size_t> siblings(const std::set<size_t>& known) const {
    std::vector<size_t> newest;
    for (const size_t write : known)
      if (std::ranges::none_of(known,
                               [&](size_t other) { return histories[other].contains(write); }))
        newest.push_back(write);
    return newest;
  }
};

// Clients read here and write there, with contexts as old as they like; replicas hear of each other
// late, again, or never.
RC_GTEST_PROP(SiblingsProperty, AreExactlyTheConcurrentWrites, ()) {
  struct State {
    Siblings<size_t> key;
    std::set<size_t> known;  // all writes it has heard of
  };
  Truth truth;
  std::vector<State> replicas(3);
  std::vector<State> read{{}};  // all that was ever read or is under way
  for (int step = *rc::gen::inRange(0, 40); step > 0; --step) {
    const size_t at = *rc::gen::inRange<size_t>(0, 3);
    const State& from = read[*rc::gen::inRange<size_t>(0, read.size())];
    State& replica = replicas[at];
    replica.known.insert(from.known.begin(), from.known.end());
    if (*rc::gen::inRange(0, 2) == 0) {
      const size_t write = truth.histories.size();
      truth.histories.push_back(from.known);
      replica.key.update(NodeId(at + 1), from.key.context(), write);
      replica.known.insert(write);
    } else {
      replica.key.sync(from.key);
    }
    std::vector<size_t> values = replica.key.values();
    std::sort(values.begin(), values.end());
    RC_ASSERT(values == truth.siblings(replica.known));
    read.push_back(replica);
  }
  for (int round = 0; round < 2; ++round)
    for (State& one : replicas)
      for (const State& other : replicas) one.key.sync(other.key);
  RC_ASSERT(replicas[0].key == replicas[1].key);
  RC_ASSERT(replicas[0].key == replicas[2].key);
}

}  // namespace
}  // namespace coterie::clock
