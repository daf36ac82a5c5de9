// Packed items against a vector, with copies that must not change; and when collections are packed.
#include "coterie/server/state/containers/packed_items.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/values/hash.h"
#include "coterie/server/state/values/list.h"
#include "coterie/server/state/values/set.h"

namespace coterie::state {
namespace {

using Model = std::vector<std::string>;

// Integers have at most `bits`, and often lie at the edge of a width.
std::string any_text(Random& random, uint64_t bits, bool strings) {
  if (strings && random.chance(0.5)) {
    constexpr const char* special[] = {"", "A", "65", "065", "-0", "+1", "9223372036854775808"};
    if (random.chance(0.5)) return special[random.below(std::size(special))];
    return std::string(1, "ab"[random.below(2)]) +
           std::string(random.below(PackedItem::bytes_max), '\xff');
  }
  const uint64_t wide = random.chance(0.5) ? UINT64_MAX : random.next();
  const auto integer = static_cast<int64_t>(wide >> (63 - random.below(bits)));
  return std::to_string(random.chance(0.5) ? integer : ~integer);
}

void expect_found(const PackedItems& items, const Model& model, const std::string& text) {
  EXPECT_EQ(items.find<1>(PackedItem::of_text(text)).value_or(items.end()).index,
            static_cast<size_t>(std::find(model.begin(), model.end(), text) - model.begin()));
}

void expect_same(const PackedItems& items, const Model& model) {
  ASSERT_EQ(items.size(), model.size());
  for (PackedItems::Cursor at; at.index < model.size(); at = items.next(at)) {
    ASSERT_EQ(items.get(at).text().view(), model[at.index]);
    ASSERT_EQ(items.seek(at.index).offset, at.offset);
    expect_found(items, model, model[at.index]);
  }
}

TEST(PackedItems, FollowTheModelInEitherLayoutAndLeaveCopiesAlone) {
  for (uint64_t seed = 0; seed < 10 && !HasFailure(); ++seed) {
    Random random(seed);
    PackedItems items = seed % 2 == 0 ? PackedItems() : PackedItems::with_one_width();
    Model model;
    for (uint64_t round = 1; round < 100; ++round) {
      const auto [old_items, old_model] = std::pair(items, model);
      for (int i = 0; i < 10; ++i) {
        const uint64_t first = random.below(model.size() + 1);
        const uint64_t removed = std::min<uint64_t>(random.below(4), model.size() - first);
        Model texts(random.below(4));
        std::vector<PackedItem> added;
        for (std::string& text : texts) {
          text = any_text(random, std::min<uint64_t>(round, 63), round > 10 * seed);
          added.push_back(PackedItem::of_text(text));
        }
        items.splice(items.seek(first), removed, added, 0);
        const auto at = model.begin() + static_cast<ptrdiff_t>(first);
        model.insert(model.erase(at, at + static_cast<ptrdiff_t>(removed)), texts.begin(),
                     texts.end());
        expect_found(items, model, any_text(random, 63, true));
      }
      expect_same(items, model);
      expect_same(old_items, old_model);
    }
  }
}

TEST(PackedItems, TakeOneByteBesideEachAndNoneWithOneWidth) {
  const auto bytes_of = [](PackedItems items, std::string_view text) {
    items.splice({}, 0, std::vector(100, PackedItem::of_text(text)), 0);
    return items.used_bytes();
  };
  EXPECT_EQ(bytes_of({}, "nine byte"), 1012u);
  EXPECT_EQ(bytes_of({}, "-32768"), 312u);
  EXPECT_EQ(bytes_of(PackedItems::with_one_width(), "32767"), 212u);
}

TEST(PackedElements, NamesWithSkewedHashesAreFound) {
  SetValue set;
  Model members;
  for (int i = 0; members.size() < 200; ++i) {
    const std::string name = std::to_string(i);
    if (hash_of(name) >> 57 == 1) set.add(members.emplace_back(name));
  }
  for (const std::string& member : members) {
    EXPECT_TRUE(set.contains(member));
    EXPECT_EQ(set.at(set.rank_of_place(hash_of(member))).view(), member);
  }
}

// add(collection, text) keeps it packed `most` times, and no more.
template <class Collection, class Add>
void expect_packed_up_to(uint64_t most, size_t text_bytes, Add add) {
  static_assert(sizeof(Collection) == sizeof(void*));
  Collection collection;
  for (uint64_t i = 1; i <= most + 1; ++i) {
    std::string text = std::to_string(i);
    text.resize(text_bytes);
    add(collection, text);
    ASSERT_EQ(collection.is_packed(), i <= most) << i << " of " << text_bytes << " bytes";
    ASSERT_EQ(collection.size(), i);
  }
}

TEST(PackedElements, HoldCollectionsUpToEachLimit) {
  constexpr std::pair<uint64_t, size_t> limits[] = {{528, 4}, {132, 64}, {66, 127}, {0, 128}};
  for (const auto& [most, bytes] : limits) {
    expect_packed_up_to<ListValue>(most, bytes,
                                   [](auto& list, auto& text) { list.push_back(text); });
    expect_packed_up_to<SetValue>(most, bytes, [](auto& set, auto& text) { set.add(text); });
    expect_packed_up_to<HashValue>(most, bytes,
                                   [](auto& hash, auto& text) { hash.set(text, text); });
    expect_packed_up_to<HashValue>(most, bytes, [](auto& hash, auto& text) {
      hash.set(text, "");
      hash.set(text, text);
    });
  }
}

}  // namespace
}  // namespace coterie::state
