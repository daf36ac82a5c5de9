// Records against std::string, with copies that must not change.
#include "coterie/server/state/values/record.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::state {
namespace {

ptrdiff_t bytes_to_end_of_key(const Record& record) {
  return record.key().data() + record.key().size() - reinterpret_cast<const char*>(&record);
}

TEST(Record, FillsTheSmallestSizeClassThatHoldsIt) {
  SharedRecord record;
  const std::string key(16, 'k');
  EXPECT_EQ(bytes_to_end_of_key(record.assign(key, std::string(72, 'v'))), 112);
  EXPECT_EQ(record->value.string().data() + 72, record->key().data());
  EXPECT_EQ(bytes_to_end_of_key(record.assign(key, std::string(64, 'v'), 5)), 112 - 8);
  EXPECT_EQ(bytes_to_end_of_key(record.assign(key, Value(ValueType::hash))), 48);
  EXPECT_EQ(bytes_to_end_of_key(record.set_deadline(5)), 64 - 8);
  EXPECT_EQ(bytes_to_end_of_key(record.set_deadline(no_deadline)), 48);
}

TEST(Record, KeepsAllElseWhenItsDeadlineChanges) {
  SharedRecord record;
  record.assign("k", "v").revision = Revision(7);
  record->usage.set(99);
  const SharedRecord copy = record;
  const Record* expiring = &record.set_deadline(5);
  EXPECT_EQ(&record.set_deadline(6), expiring);
  EXPECT_EQ(record->deadline_ms(), 6);
  EXPECT_EQ(record->revision, Revision(7));
  EXPECT_EQ(record->usage.last_ms(), 99);
  EXPECT_EQ(record->value.string(), "v");
  EXPECT_EQ(copy->deadline_ms(), no_deadline);
}

TEST(Record, IsOverwrittenInPlaceUnlessItIsShared) {
  for (const size_t size : {size_t{2}, size_t{60}, Record::embedded_bytes_max, size_t{5'000}}) {
    SharedRecord record;
    const void* bytes = record.assign("key", std::string(size, 'a')).value.string().data();
    EXPECT_EQ(record.assign("key", std::string(size - 1, 'b')).value.string().data(), bytes);
    const SharedRecord copy = record;
    EXPECT_EQ(record.assign("key", std::string(size, 'c')).value.string(), std::string(size, 'c'));
    EXPECT_EQ(copy->value.string(), std::string(size - 1, 'b'));
  }
}

TEST(Record, IsSharedByMoreHoldersThanItsByteCounts) {
  SharedRecord record;
  const Record* original = &record.assign("k", "v");
  std::vector<SharedRecord> copies(1'000, record);
  for (; !copies.empty(); copies.pop_back()) {
    ASSERT_EQ(copies.back().get(), original);
    ASSERT_NE(&copies.back().for_write(), original);
  }
  EXPECT_EQ(&record.for_write(), original);
}

TEST(Record, OfACounterIsSmallAndCanGrowIntoAnyString) {
  const std::string key(24, 'k'), more(100, 'x');
  SharedRecord record;
  EXPECT_EQ(bytes_to_end_of_key(record.assign(key, "12345678", 5)), 64 - 8);
  Value& value = record.for_write().value;
  value.append_to_string(more);
  EXPECT_EQ(value.string(), "12345678" + more);
  value = Value(ValueType::paged_string);
  value.as<PagedString>().overwrite(0, more);
  EXPECT_FALSE(record->fits_value());
  EXPECT_EQ(record.reallocate().value.as<PagedString>().piece_at(0), more);
  EXPECT_EQ(record->key(), key);
}

void change(Random& random, const std::string& key, SharedRecord& record, std::string& model,
            int64_t& deadline_ms) {
  const size_t around = random.chance(0.3) ? Record::embedded_bytes_max - 20 : 0;
  const std::string text(around + random.below(40), static_cast<char>(random.below(128)));
  const int64_t other_ms = random.chance(0.5) ? no_deadline : static_cast<int64_t>(text.size());
  switch (random.below(8)) {
    case 0:
      record.assign(key, model = text, deadline_ms = other_ms);
      return;
    case 1:
      record.assign(key, Value(ValueType::list)).value.list().push_back(text);
      record.assign(key, Value(model = text), deadline_ms = other_ms);
      return;
    case 2:
      model += text;
      return record.for_write().value.append_to_string(text);
    case 3:
      record.assign(key, record->value.string().substr(model.size() / 10), deadline_ms);
      model.erase(0, model.size() / 10);
      return;
    case 4:
      record.for_write().value = model = text;
      return;
    case 5:
      if (!model.empty()) record.for_write().value.string_for_write()[0] = model[0] = '!';
      return;
    case 6:
      record.set_deadline(deadline_ms = other_ms);
      return;
    default:
      ASSERT_TRUE(record.reallocate().fits_value());
  }
}

TEST(Record, IsAStringUnderRandomChanges) {
  Random random(1);
  for (const size_t key_bytes : {0u, 1u, 16u, 300u, 70'000u}) {
    const std::string key(key_bytes, 'k');
    std::string model, model_of_copy, model_of_value;
    SharedRecord record;
    int64_t deadline_ms = 5, deadline_of_copy = 5;
    record.assign(key, model, deadline_ms);
    SharedRecord copy = record;
    Value value;
    for (int step = 0; step < 3'000; ++step) {
      if (random.chance(0.2)) copy = record, model_of_copy = model, deadline_of_copy = deadline_ms;
      if (random.chance(0.2)) value = record->value, model_of_value = model;
      change(random, key, record, model, deadline_ms);
      ASSERT_EQ(record->key(), key);
      ASSERT_EQ(record->deadline_ms(), deadline_ms);
      ASSERT_EQ(copy->deadline_ms(), deadline_of_copy);
      ASSERT_EQ(record->value.string(), model);
      ASSERT_EQ(record->value.digest(), Value(Bytes(model)).digest());
      ASSERT_EQ(copy->value.string(), model_of_copy);
      ASSERT_EQ(value.string(), model_of_value);
    }
  }
}

}  // namespace
}  // namespace coterie::state
