// A DeadlineIndex agrees with an ordered set, whichever slots are set apart, dropped and merged.
#include "coterie/server/state/keyspace/deadline_index.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::state {
namespace {

struct ModelledIndex {
  using Model = std::set<std::pair<int64_t, std::string>>;
  DeadlineIndex index;
  Model model;

  void toggle_a_key(const std::string& tag, Random& random) {
    const auto ms = static_cast<int64_t>(random.below(8));
    const std::string key = fmt::format("{}{}-{}", tag, random.below(2), ms);
    if (model.erase({ms, key}) > 0) return index.erase(ms, key);
    model.emplace(ms, key);
    index.insert(ms, key);
  }
  void set_apart(const std::string& tag) {
    if (index.is_apart(key_slot(tag))) return;
    index.set_apart(key_slot(tag));
    for (const auto& [ms, key] : model) {
      if (key.starts_with(tag)) index.move_apart(ms, key);
    }
  }
  void replace_slot(const std::string& tag, Random& random) {
    set_apart(tag);
    index.drop(key_slot(tag));
    std::erase_if(model, [&](const auto& one) { return one.second.starts_with(tag); });
    if (random.chance(0.3)) set_apart(tag);
    ModelledIndex arrived;
    for (uint64_t i = random.below(6); i > 0; --i) arrived.toggle_a_key(tag, random);
    if (random.chance(0.5)) arrived.set_apart(tag);
    index.merge(arrived.index);
    model.merge(arrived.model);
  }
  void check() const {
    ASSERT_EQ(index.size(), model.size());
    ASSERT_EQ(index.empty(), model.empty());
    if (model.empty()) return;
    EXPECT_EQ(index.first().key.view(), model.begin()->second);
    EXPECT_EQ(index.passed(3),
              std::ranges::count_if(model, [](const auto& one) { return one.first <= 3; }));
    Model by_rank;
    for (uint64_t rank = 0; rank < index.size(); ++rank)
      by_rank.emplace(index.at(rank).deadline_ms, index.at(rank).key.view());
    EXPECT_EQ(by_rank, model);
  }
};

TEST(DeadlineIndex, AgreesWithAnOrderedSetAndLeavesItsCopiesAlone) {
  Random random(1);
  ModelledIndex own, copy;
  for (int i = 0; i < 3'000 && !HasFailure(); ++i) {
    const std::string tag = fmt::format("{{{}}}", random.below(3));
    const uint64_t what = random.below(30);
    if (what == 0) own.set_apart(tag);
    if (what == 1) own.replace_slot(tag, random);
    if (what == 2) copy = own;
    if (what > 2) own.toggle_a_key(tag, random);
    own.check();
    copy.check();
  }
}

}  // namespace
}  // namespace coterie::state
