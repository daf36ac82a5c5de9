// Both forms of a sorted set against a model, and against each other.
#include "coterie/server/state/values/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using Model = std::map<std::string, double>;
using Ordered = std::vector<std::pair<double, std::string>>;

Ordered in_order(const Model& model) {
  Ordered all;
  for (const auto& [member, score] : model) all.emplace_back(score, member);
  std::sort(all.begin(), all.end());
  return all;
}

std::string snapshot_bytes(const SortedSetValue& set) {
  PayloadBuilder out;
  snapshot::FrameWriter frame(out);
  snapshot::ElementWriter elements(frame);
  EXPECT_EQ(set.write_elements(0, elements), set.size());
  return std::string(out.view());
}

SortedSetValue once_in_trees(const Model& model) {
  const std::string too_long(PackedMembers::member_bytes_max + 1, '!');
  SortedSetValue set;
  set.insert(too_long, 0);
  for (const auto& [member, score] : model) set.insert(member, score);
  set.erase(too_long);
  return set;
}

void expect_same(const SortedSetValue& set, const Model& model) {
  const Ordered all = in_order(model);
  Ordered visited;
  set.visit(0, [&](ScoredView one) { return visited.emplace_back(one.score, one.member), true; });
  ASSERT_EQ(visited, all);
  const auto by_score = [](const auto& a, const auto& b) { return a.first < b.first; };
  for (uint64_t rank = 0; rank < all.size(); ++rank) {
    const auto& [score, member] = all[rank];
    const auto [first, end] = std::equal_range(all.begin(), all.end(), all[rank], by_score);
    ASSERT_EQ(set.score(member), score);
    ASSERT_EQ(set.at(rank).member.view(), member);
    ASSERT_EQ(set.rank_of(score, member), rank);
    ASSERT_EQ(set.rank_of_score(score, false), static_cast<uint64_t>(first - all.begin()));
    ASSERT_EQ(set.rank_of_score(score, true), static_cast<uint64_t>(end - all.begin()));
  }
  const SortedSetValue trees = once_in_trees(model);
  EXPECT_EQ(set.digest(), trees.digest());
  EXPECT_EQ(set.by_member().digest(), trees.digest());
  EXPECT_EQ(set.content_bytes(), trees.content_bytes());
  EXPECT_EQ(set.heap_bytes(), trees.heap_bytes());
  EXPECT_EQ(snapshot_bytes(set), snapshot_bytes(trees));
}

// Of every packed size, and often the same.
double any_score(Random& random) {
  constexpr double special[] = {0.0, -0.0, 0.0, 2, -1.5, 0.1, 5e-324, HUGE_VAL, -HUGE_VAL};
  if (random.chance(0.6)) return special[random.below(std::size(special))];
  return static_cast<double>(random.next() >> random.below(64));
}

std::string member_of(uint64_t number) {
  // Pairs that are stored with the same bytes, and what only looks like a number.
  constexpr const char* special[] = {
      "", "0", "A", "65", "065", "-65", "9223372036854775807", "9223372036854775808"};
  if (number < std::size(special)) return special[number];
  std::string member = (number % 2 == 0 ? "" : "\xff") + std::to_string(number << (number % 50));
  if (number % 7 == 1) member.resize(PackedMembers::member_bytes_max);
  return member;
}

void change_both(SortedSetValue& set, Model& model, uint64_t members, Random& random) {
  const std::string member = member_of(random.below(members));
  if (model.empty() || random.chance(0.8)) {
    const double score = any_score(random);
    ASSERT_EQ(set.set(member, score), model.insert_or_assign(member, score + 0.0).second);
  } else if (random.chance(0.8)) {
    ASSERT_EQ(set.erase(member), model.erase(member) == 1);
  } else {
    const Ordered all = in_order(model);
    const uint64_t first = random.below(all.size());
    const uint64_t count = std::min(1 + random.below(3), all.size() - first);
    ASSERT_EQ(set.erase_at(first).member.view(), all[first].second);
    if (count > 1) set.erase_range(first, count - 1);
    for (uint64_t i = 0; i < count; ++i) model.erase(all[first + i].second);
  }
}

TEST(SortedSetValue, FollowsTheModelInEitherFormAndLeavesCopiesAlone) {
  for (const uint64_t members : {3, 20, 128, 200, 1500}) {
    SCOPED_TRACE(members);
    Random random(members);
    SortedSetValue set;
    Model model;
    for (int round = 0; round < 20; ++round) {
      const auto [old_set, old_model] = std::pair(set, model);
      for (int i = 0; i < 100; ++i) change_both(set, model, members, random);
      expect_same(set, model);
      expect_same(old_set, old_model);
      if (HasFailure()) return;
    }
  }
}

TEST(SortedSetValue, OutgrowsTheFullestPackedForm) {
  SortedSetValue set;
  Model model;
  for (uint64_t i = 1; i <= PackedMembers::members_max + 1; ++i) {
    const std::string member(PackedMembers::member_bytes_max, static_cast<char>(i));
    set.insert(member, model[member] = 0.1);
    if (i >= PackedMembers::members_max) expect_same(set, model);
  }
}

TEST(SortedSetValue, FallingScoresBehindAFullLeafFillLeavesByHalf) {
  constexpr unsigned leaf_max = ScoredByScore::leaf_max;
  CowTree<ScoredByScore> tree;
  for (unsigned i = 0; i < leaf_max; ++i) tree.insert({Bytes(), 1.0 * i});
  for (unsigned i = 0; i < 5'000; ++i) tree.insert({Bytes(), 1e6 - i});
  uint64_t leaves = 1;  // the elements of one are neighbours in memory
  for (uint64_t rank = 1; rank < tree.size(); ++rank)
    leaves += tree.at(rank) != tree.at(rank - 1) + 1;
  EXPECT_LE(leaves, tree.size() / (leaf_max / 2) + 2);
}

TEST(SortedSetValue, RankWithScoreBeginsAtLevelFour) {
  SessionDriver log(3);
  log.run({"zadd", "z", "1.5", "a", "2", "b"});
  const std::string wrong_arity = "-ERR wrong number of arguments for 'zrank' command\r\n";
  const LogDriver::Words once = {"once", "client", "1", "zrank", "z", "a", "withscore"};
  EXPECT_EQ(log.run({"zrank", "z", "a", "withscore"}), wrong_arity);
  EXPECT_EQ(log.run(once), wrong_arity);

  log.feature_level = 4;
  EXPECT_EQ(log.run(once), "*2\r\n:0\r\n,1.5\r\n") << "ONCE has not kept the refusal";
  EXPECT_EQ(log.run({"zrevrank", "z", "a", "WITHSCORE"}), "*2\r\n:1\r\n,1.5\r\n");
  EXPECT_EQ(log.run({"zrank", "z", "c", "withscore"}), "*-1\r\n");
  EXPECT_EQ(log.run({"zrank", "z", "a", "withscores"}), "-ERR syntax error\r\n");
  EXPECT_EQ(log.run({"zrank", "z", "a", "withscore", "x"}), wrong_arity);
}

}  // namespace
}  // namespace coterie::state
