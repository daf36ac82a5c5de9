// A DeadlineIndex agrees with an ordered set, whichever slots are set apart, dropped and merged.
#include "coterie/server/state/keyspace/deadline_index.h"

#include <algorithm>
#include <map>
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
  std::map<std::string, SharedRecord> records;

  void change_a_key(const std::string& tag, Random& random) {
    const auto ms = static_cast<int64_t>(random.below(8));
    const std::string key = fmt::format("{}{}-{}", tag, random.below(2), ms);
    SharedRecord& record = records[key];
    if (model.emplace(ms, key).second) return index.insert(ms, record.assign(key, "", ms));
    const auto address = DeadlineIndex::address_of(record.get());
    if (random.chance(0.5)) return index.follow(ms, record.reallocate(), address);
    model.erase({ms, key});
    index.erase(ms, *record);
    records.erase(key);
  }
  void set_apart(const std::string& tag) {
    if (index.is_apart(key_slot(tag))) return;
    index.set_apart(key_slot(tag));
    for (const auto& [ms, key] : model) {
      if (key.starts_with(tag)) index.move_apart(ms, *records[key]);
    }
  }
  void replace_slot(const std::string& tag, Random& random) {
    set_apart(tag);
    index.drop(key_slot(tag));
    std::erase_if(model, [&](const auto& one) { return one.second.starts_with(tag); });
    if (random.chance(0.3)) set_apart(tag);
    ModelledIndex arrived;
    for (uint64_t i = random.below(6); i > 0; --i) arrived.change_a_key(tag, random);
    if (random.chance(0.5)) arrived.set_apart(tag);
    index.merge(arrived.index);
    model.merge(arrived.model);
    for (const auto& [key, record] : arrived.records) records[key] = record;
  }
  void check() const {
    ASSERT_EQ(index.size(), model.size());
    ASSERT_EQ(index.empty(), model.empty());
    if (model.empty()) return;
    EXPECT_EQ(&index.first(), records.at(model.begin()->second).get());
    EXPECT_EQ(index.first_ms(), model.begin()->first);
    EXPECT_EQ(index.passed(3),
              std::ranges::count_if(model, [](const auto& one) { return one.first <= 3; }));
    Model by_rank;
    for (uint64_t rank = 0; rank < index.size(); ++rank)
      by_rank.emplace(index.at(rank).deadline_ms(), index.at(rank).key());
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
    if (what > 2) own.change_a_key(tag, random);
    own.check();
    copy.check();
  }
}

}  // namespace
}  // namespace coterie::state
