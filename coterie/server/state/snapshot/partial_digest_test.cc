// Partial digests are taken in bounded steps, of the state as it was, and together cover all keys.
#include "coterie/server/state/snapshot/partial_digest.h"

#include <numeric>

#include <gtest/gtest.h>

#include "coterie/server/state/data/state_data.h"

namespace coterie::state {
namespace {

Keyspace& keys_of(State& state) { return const_cast<StateData&>(state.data()).keyspace; }

void put(State& state, const std::string& key, std::string_view value, uint8_t db = 0) {
  keys_of(state).put(db, KeyPlace(key), value, Revision(1), no_deadline);
}

std::vector<unsigned> all_parts() {
  std::vector<unsigned> parts(state_parts);
  std::iota(parts.begin(), parts.end(), 0u);
  return parts;
}

struct Finished {
  uint64_t value = 0;
  uint64_t steps = 1;
};

Finished finish(PartialDigest digest, uint64_t step_bytes = 1u << 30) {
  Finished finished;
  for (;; ++finished.steps) {
    if (const auto value = digest.step(step_bytes)) return finished.value = *value, finished;
  }
}

State with_long_list(int elements) {
  Value value(ValueType::list);
  for (int i = 0; i < elements; ++i) value.list().push_back(std::to_string(i));
  State state;
  keys_of(state).put(0, KeyPlace("list"), std::move(value), Revision(1), no_deadline);
  return state;
}

TEST(PartialDigest, ALargeCollectionIsReadInManyStepsWithTheSameResult) {
  const State stepped = with_long_list(50'000), at_once = with_long_list(50'000);
  const Finished slowly = finish({stepped, all_parts()}, 64u << 10);
  EXPECT_GT(slowly.steps, 50u);
  EXPECT_EQ(slowly.value, finish({at_once, all_parts()}).value);
  EXPECT_EQ(stepped.digest(), with_long_list(50'000).digest()) << "no partial result was kept";
  EXPECT_EQ(finish({with_long_list(50'000), all_parts()}, 1).value, slowly.value);
}

TEST(PartialDigest, ManyKeysOfOneSlotAreReadInManyStepsAsTheyWereAtTheStart) {
  State state;
  for (int i = 0; i < 5'000; ++i) put(state, "{tag}" + std::to_string(i), "old");
  const uint64_t before = finish({state, all_parts()}).value;
  PartialDigest digest(state, all_parts());
  EXPECT_FALSE(digest.step(1'000));
  for (int i = 0; i < 5'000; ++i) put(state, "{tag}" + std::to_string(i), "new");
  const Finished finished = finish(std::move(digest), 16u << 10);
  EXPECT_GT(finished.steps, 30u);
  EXPECT_EQ(finished.value, before);
  EXPECT_NE(finish({state, all_parts()}).value, before);
}

TEST(PartialDigest, EachKeyBelongsToExactlyOnePart) {
  for (int i = 0; i < 32; ++i) {
    State one, other;
    put(one, std::to_string(i), "right", static_cast<uint8_t>(i % databases));
    put(other, std::to_string(i), "wrong", static_cast<uint8_t>(i % databases));
    int differing = 0;
    for (const unsigned part : all_parts())
      differing += finish({one, {&part, 1}}).value != finish({other, {&part, 1}}).value ? 1 : 0;
    EXPECT_EQ(differing, 1) << i;
  }
}

}  // namespace
}  // namespace coterie::state
