// Every system is asked about every set of its nodes, and every pair of quorums must meet.
#include "coterie/course/algorithms/quorum/systems.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace coterie::quorum {
namespace {

Nodes nodes(uint64_t from, uint64_t to) {
  Nodes nodes;
  for (uint64_t id = from; id <= to; ++id) nodes.insert(NodeId(id));
  return nodes;
}

// All sets of the nodes 1 to n.
std::vector<Nodes> subsets(size_t n) {
  std::vector<Nodes> sets;
  for (size_t bits = 0; bits < (size_t{1} << n); ++bits) {
    Nodes set;
    for (size_t i = 0; i < n; ++i) {
      if (((bits >> i) & 1) != 0) set.insert(NodeId(i + 1));
    }
    sets.push_back(std::move(set));
  }
  return sets;
}

bool meet(const Nodes& a, const Nodes& b) {
  return std::any_of(a.begin(), a.end(), [&](NodeId id) { return b.contains(id); });
}

using IsQuorum = std::function<bool(const Nodes&)>;

bool all_meet(size_t n, const IsQuorum& one, const IsQuorum& other) {
  const std::vector<Nodes> sets = subsets(n);
  for (const Nodes& a : sets) {
    if (!one(a)) continue;
    for (const Nodes& b : sets) {
      if (other(b) && !meet(a, b)) return false;
    }
  }
  return true;
}

template <class System>
IsQuorum of(const System& system) {
  return [system](const Nodes& heard) { return system.is_quorum(heard); };
}

TEST(Systems, MajoritiesMeetAndHalvesDoNot) {
  for (size_t n = 1; n <= 6; ++n) {
    const Threshold majority = majority_of(nodes(1, n));
    EXPECT_TRUE(all_meet(n, of(majority), of(majority)));
    const Threshold less{majority.members, majority.least - 1};
    EXPECT_FALSE(n > 1 && all_meet(n, of(less), of(less)));
  }
}

TEST(Systems, StrangersDoNotCount) {
  const Threshold majority = majority_of(nodes(1, 3));
  EXPECT_FALSE(majority.is_quorum({NodeId(1), NodeId(4), NodeId(5)}));
  EXPECT_TRUE(majority.is_quorum({NodeId(1), NodeId(3), NodeId(5)}));
  EXPECT_FALSE(majority_of({}).is_quorum(nodes(1, 3)));  // no members: nobody decides
}

// Ongaro's dissertation, figure 4.3: with a direct switch from three members to five, 1 and 2 can
// decide by the old membership while 3, 4 and 5 do by the new one. A joint quorum meets both kinds.
TEST(Systems, ASwitchNeedsBothMajorities) {
  const Threshold before = majority_of(nodes(1, 3)), after = majority_of(nodes(1, 5));
  EXPECT_TRUE(before.is_quorum(nodes(1, 2)));
  EXPECT_TRUE(after.is_quorum(nodes(3, 5)));
  EXPECT_FALSE(all_meet(5, of(before), of(after)));
  const Joint both = joint(nodes(1, 3), nodes(1, 5));
  EXPECT_TRUE(all_meet(5, of(both), of(before)));
  EXPECT_TRUE(all_meet(5, of(both), of(after)));
  EXPECT_FALSE(both.is_quorum(nodes(1, 2)));
  EXPECT_FALSE(both.is_quorum(nodes(3, 5)));
  EXPECT_TRUE(both.is_quorum(nodes(2, 4)));
}

TEST(Systems, VotesMeetWhenTheyAreStrict) {
  for (uint32_t first = 0; first <= 3; ++first) {
    for (uint64_t read = 1; read <= 5; ++read) {
      for (uint64_t write = 1; write <= 5; ++write) {
        const Votes system{{{NodeId(1), first}, {NodeId(2), 1}, {NodeId(3), 1}}, read, write};
        const auto reads = [&](const Nodes& heard) { return system.is_read_quorum(heard); };
        const auto writes = [&](const Nodes& heard) { return system.is_write_quorum(heard); };
        if (!system.strict()) continue;
        EXPECT_TRUE(all_meet(3, reads, writes));
        EXPECT_TRUE(all_meet(3, writes, writes));
      }
    }
  }
  const Votes loose{{{NodeId(1), 2}, {NodeId(2), 1}, {NodeId(3), 1}}, 2, 2};
  EXPECT_FALSE(loose.strict());
  EXPECT_FALSE((Votes{loose.votes, 1, 5}).strict());  // nobody could ever write
  EXPECT_TRUE(loose.is_read_quorum({NodeId(1)}));
  EXPECT_TRUE(loose.is_write_quorum({NodeId(2), NodeId(3), NodeId(4)}));  // beside it, unmet
}

}  // namespace
}  // namespace coterie::quorum
