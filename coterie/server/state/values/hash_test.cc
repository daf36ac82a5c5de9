// A hash against a map, while it grows and shrinks across the limits of its packed form.
#include "coterie/server/state/values/hash.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::state {
namespace {

struct ModelField {
  std::string name, value;
  int64_t deadline_ms = no_deadline;
};
using ModelHash = std::map<std::string, ModelField>;

std::vector<ModelField> by_rank(const ModelHash& model) {
  std::vector<ModelField> all;
  for (const auto& [name, field] : model) all.push_back(field);
  std::ranges::stable_sort(all, {}, [](const ModelField& one) {
    return std::pair(one.deadline_ms, one.deadline_ms == no_deadline ? hash_of(one.name) : 0);
  });
  return all;
}

void expect_part(const HashValue& hash, std::vector<ModelField> all, bool expiring,
                 int64_t now_ms) {
  std::erase_if(
      all, [&](const ModelField& one) { return (one.deadline_ms == no_deadline) == expiring; });
  std::ranges::sort(all, {}, [](const ModelField& one) { return hash_of(one.name); });
  const HashValue::Part part(hash, expiring);
  ASSERT_EQ(part.size(), all.size());
  const size_t first = all.size() / 3, count = all.size() / 2;
  std::vector<std::string> live, visited;
  for (size_t rank = 0; rank < all.size(); ++rank) {
    ASSERT_EQ(part.place_at(rank), hash_of(all[rank].name));
    ASSERT_EQ(part.rank_of_place(hash_of(all[rank].name) + 1), rank + 1);
    if (rank >= first && rank < first + count && all[rank].deadline_ms > now_ms)
      live.push_back(all[rank].name);
  }
  part.visit(first, count, now_ms,
             [&](const FieldText& one) { visited.emplace_back(one.field.view()); });
  ASSERT_EQ(visited, live);
}

void expect_as_model(const HashValue& hash, const ModelHash& model, int64_t now_ms) {
  const std::vector<ModelField> all = by_rank(model);
  ASSERT_EQ(hash.size(), all.size());
  HashValue fresh;
  uint64_t expired = 0;
  for (size_t rank = 0; rank < all.size(); ++rank) {
    const auto& [name, value, deadline_ms] = all[rank];
    ASSERT_EQ(hash.at(rank).field.view(), name);
    ASSERT_EQ(hash.at(rank).value.view(), value);
    ASSERT_EQ(hash.deadline_ms(name), deadline_ms);
    ASSERT_EQ(hash.find(name, now_ms).has_value(), deadline_ms > now_ms);
    expired += deadline_ms <= now_ms ? 1 : 0;
    fresh.set(name, value, deadline_ms);
  }
  uint64_t next = expired;
  hash.visit(next, all.size(),
             [&](const FieldText& one) { EXPECT_EQ(one.field.view(), all.at(next++).name); });
  ASSERT_EQ(next, all.size());
  ASSERT_EQ(hash.expired(now_ms), expired);
  ASSERT_EQ(hash.first_deadline_ms(), all.empty() ? no_deadline : all.front().deadline_ms);
  ASSERT_EQ(hash.last_deadline_ms(), all.empty() ? no_deadline : all.back().deadline_ms);
  ASSERT_EQ(hash.digest(), fresh.digest());
  ASSERT_EQ(hash.content_bytes(), fresh.content_bytes());
  ASSERT_EQ(hash.heap_bytes(), fresh.heap_bytes());
  for (const bool expiring : {false, true}) expect_part(hash, all, expiring, now_ms);
}

void change_hash_and_model(Random& random, HashValue& hash, ModelHash& model, bool grows,
                           uint64_t value_bytes_max) {
  const int64_t deadline_ms = random.chance(0.5)   ? no_deadline
                              : random.chance(0.1) ? HashValue::deadline_ms_max
                                                   : 1 + static_cast<int64_t>(random.below(20));
  const std::string name = (random.chance(0.5) ? "" : "field-") + std::to_string(random.below(900));
  const auto near = model.lower_bound(name);
  if (random.chance(grows ? 0.7 : 0.1)) {
    const std::string value(random.below(value_bytes_max + 1), '7');
    ASSERT_EQ(hash.set(name, value, deadline_ms), !model.contains(name));
    model[name] = {name, value, deadline_ms};
  } else if (random.chance(0.02)) {
    const std::vector<ModelField> all = by_rank(model);
    size_t gone = 0;
    while (gone < std::min<size_t>(3, all.size()) && all[gone].deadline_ms <= 5)
      model.erase(all[gone++].name);
    ASSERT_EQ(hash.remove_expired(5, 3), gone);
  } else if (near != model.end() && random.chance(0.4)) {
    hash.set_deadline(near->first, near->second.deadline_ms = deadline_ms);
  } else if (!model.empty()) {
    const auto gone = near != model.end() ? near : model.begin();
    ASSERT_TRUE(hash.erase(gone->first));
    model.erase(gone);
  }
}

TEST(HashValue, BehavesAsItsModelWhateverItsHistory) {
  Random random(1);
  // The last three outgrow the limits: of fields, of all their bytes, and of the bytes of one.
  constexpr std::pair<size_t, uint64_t> shapes[] = {{8, 8}, {560, 20}, {300, 127}, {40, 135}};
  for (const auto& [most, value_bytes_max] : shapes) {
    HashValue hash;
    ModelHash model;
    for (const bool grows : {true, false, true, false}) {
      while (grows ? model.size() < most : !model.empty()) {
        const HashValue copy = hash;
        const uint64_t digest = copy.digest();
        for (size_t i = 0; i <= most / 20; ++i)
          change_hash_and_model(random, hash, model, grows, value_bytes_max);
        ASSERT_EQ(copy.digest(), digest) << "a copy has changed";
        ASSERT_NO_FATAL_FAILURE(
            expect_as_model(hash, model, static_cast<int64_t>(random.below(22))));
      }
      EXPECT_TRUE(grows || hash.is_packed());
    }
  }
}

TEST(HashValue, ASmallOneStaysPackedWithDeadlines) {
  HashValue hash;
  for (int i = 0; i < 10; ++i) hash.set("field" + std::to_string(i), "value001");
  EXPECT_EQ(hash.heap_bytes(), 192u);
  hash.set_deadline("field3", 1'000);
  EXPECT_EQ(hash.heap_bytes(), 192u);
  hash.set("field4", std::string(128, 'x'));
  EXPECT_FALSE(hash.is_packed());
  hash.set("field4", "value001", 2'000);
  EXPECT_TRUE(hash.is_packed());
  EXPECT_EQ(hash.heap_bytes(), 192u);
}

}  // namespace
}  // namespace coterie::state
