#include "coterie/server/state/keyspace/scan_cursor.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/base/random.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {
namespace {

uint64_t as_a_double(uint64_t number) { return static_cast<uint64_t>(static_cast<double>(number)); }

// All keys with how often they were seen, and the number of calls.
struct Walk {
  std::map<std::string, int> seen;
  std::vector<uint64_t> cursors;
};
Walk walk(const Keyspace& keyspace, uint64_t count, const CursorForm& first_form = cursor_form,
          size_t calls_in_first_form = 0) {
  Walk walk;
  uint64_t cursor = 0;
  do {
    const bool first = walk.cursors.size() < calls_in_first_form;
    cursor = keyspace.scan(
        0, cursor, count, 0, [&](const Record& record) { ++walk.seen[std::string(record.key())]; },
        first ? first_form : cursor_form);
    walk.cursors.push_back(cursor);
  } while (cursor != 0);
  return walk;
}

void expect_each_once(const Walk& walk, size_t keys) {
  EXPECT_EQ(walk.seen.size(), keys);
  for (const auto& [key, times] : walk.seen) ASSERT_EQ(times, 1) << key;
}

TEST(ScanCursor, SurvivesADoubleWhateverItsPlace) {
  Random random(1);
  for (int i = 0; i < 100'000; ++i) {
    const ScanPlace place{random.below(slots), random.next() >> 40 << 40};
    const uint64_t cursor = encode_cursor(place, cursor_form);
    ASSERT_LT(cursor, uint64_t{1} << 53);
    ASSERT_EQ(as_a_double(cursor), cursor);
    ASSERT_EQ(decode_cursor(cursor, cursor_form), place);
    ASSERT_NE(cursor, 0u) << "0 is the end";
  }
}

TEST(ScanCursor, OfAMillionKeysFindsEachOnce) {
  Keyspace keyspace;
  constexpr int keys = 1'000'000;
  for (int i = 0; i < keys; ++i) {
    // A third in one slot, as a common {tag} does it.
    const std::string key = (i % 3 == 0 ? "{t}" : "") + std::to_string(i);
    keyspace.put(0, KeyPlace(key), Value("v"), Revision(1), no_deadline);
  }
  std::vector<uint8_t> seen(keys);
  uint64_t cursor = 0;
  int calls = 0;
  do {
    cursor = keyspace.scan(0, as_a_double(cursor), 1'000, 0, [&](const Record& record) {
      std::string_view number = record.key();
      if (number.starts_with("{t}")) number.remove_prefix(3);
      ++seen[static_cast<size_t>(*parse_integer(number))];
    });
    ASSERT_LT(++calls, 1'100);
  } while (cursor != 0);
  EXPECT_EQ(std::count(seen.begin(), seen.end(), 1), keys);
}

TEST(ScanCursor, OfLevelOneIsReadAsItWasThere) {
  Random random(3);
  for (int i = 0; i < 100'000; ++i) {
    const uint64_t cursor = random.next() >> random.below(64);
    const ScanPlace place{cursor >> 48, cursor << 16};
    ASSERT_EQ(decode_cursor(cursor, cursor_form_of_level_1), place);
  }
}

// XXH3 maps eight bytes to 64 bits one to one, so a key can be made for any hash.
class KeyOfHash {
 public:
  KeyOfHash() : flipped_(before_mixing(hash_of(std::string(8, 'k'))) ^ number_of("kkkkkkkk")) {}

  std::string operator()(uint64_t hash) const {
    const uint64_t number = before_mixing(hash) ^ flipped_;
    std::string key(8, '\0');
    store_le(key.data(), static_cast<uint32_t>(number >> 32));
    store_le(key.data() + 4, static_cast<uint32_t>(number));
    return key;
  }

 private:
  static uint64_t number_of(const char* key) {
    return uint64_t{load_le<uint32_t>(key)} << 32 | load_le<uint32_t>(key + 4);
  }
  static uint64_t rotated(uint64_t x, unsigned by) {
    return x << by % 64 | x >> (64 - by % 64) % 64;
  }
  static uint64_t before_mixing(uint64_t x) {
    constexpr uint64_t inverse = [] {
      constexpr uint64_t factor = 0x9fb21c651e98df25;
      uint64_t found = factor;  // Newton's method, modulo 2^64
      for (int i = 0; i < 6; ++i) found *= 2 - factor * found;
      return found;
    }();
    x ^= x >> 28 ^ x >> 56;
    x *= inverse;
    x ^= (x >> 35) + 8;
    x *= inverse;
    // x ^ rotl(x, 49) ^ rotl(x, 24) is the identity when it is done 64 times.
    for (unsigned power = 1; power < 64; power *= 2)
      x ^= rotated(x, 49 * power) ^ rotated(x, 24 * power);
    return x;
  }

  uint64_t flipped_;
};

TEST(ScanCursor, KeysThatShareAPositionComeTogether) {
  const KeyOfHash key_of;
  Keyspace keyspace;
  constexpr uint64_t position = 0xabcdef, alike = 1'000;
  std::set<std::string> colliding;
  for (uint64_t low = 0; colliding.size() < alike; ++low) {
    const std::string key = key_of(position << 40 | low);
    ASSERT_EQ(hash_of(key), position << 40 | low);
    if (key_slot(key) == 77) colliding.insert(key);
  }
  for (const std::string& key : colliding)
    keyspace.put(0, KeyPlace(key), Value("v"), Revision(1), no_deadline);
  size_t others = 0;
  for (int i = 0; i < 200'000; ++i) {
    const std::string key = std::to_string(i);
    if (i % 100 != 0 && key_slot(key) != 77) continue;
    keyspace.put(0, KeyPlace(key), Value("v"), Revision(1), no_deadline);
    ++others;
  }
  for (uint64_t count : {1, 10, 5'000}) {
    const Walk all = walk(keyspace, count);
    expect_each_once(all, alike + others);
    EXPECT_LE(all.cursors.size(), others / count + 10) << "each call goes on";
  }
}

TEST(ScanCursor, OfLevelOneGoesOn) {
  Keyspace keyspace;
  constexpr int keys = 30'000;
  for (int i = 0; i < keys; ++i) {
    const std::string key = (i % 3 == 0 ? "{t}" : "") + std::to_string(i);
    keyspace.put(0, KeyPlace(key), Value("v"), Revision(1), no_deadline);
  }
  for (size_t calls : {1, 2, 3, 50, 500, 1'500, 2'500}) {
    const Walk all = walk(keyspace, 10, cursor_form_of_level_1, calls);
    expect_each_once(all, keys);
  }
}

TEST(ScanCursor, OfLevelOneThatADoubleRoundedIsTold) {
  // What JavaScript's String(Number(cursor)) makes of a cursor.
  constexpr std::pair<uint64_t, uint64_t> handed_back[] = {
      {13608890020559941, 13608890020559940},     {30932001169457305, 30932001169457304},
      {49751938204552759, 49751938204552760},     {121274513093848042, 121274513093848050},
      {187935342415445545, 187935342415445540},   {968855419926405871, 968855419926405900},
      {1789238632544144347, 1789238632544144400}, {3454395664253834100, 3454395664253834000},
      {2544973931910214229, 2544973931910214000},
  };
  for (const auto& [cursor, rounded] : handed_back) {
    EXPECT_TRUE(may_be_rounded(rounded)) << rounded;
    EXPECT_FALSE(may_be_rounded(cursor)) << cursor;
  }
  EXPECT_FALSE(may_be_rounded(0));
  EXPECT_FALSE(may_be_rounded((uint64_t{1} << 53) - 1)) << "exact in a double";
}

}  // namespace
}  // namespace coterie::state
