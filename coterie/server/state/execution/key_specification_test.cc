// Keys among the words of commands of every form that Redis has; the specifications are its own.
#include "coterie/server/state/execution/key_specification.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

// The keys in a line of words; "?" when the words do not fit.
std::string keys_in(std::span<const KeySpecification> specifications, const std::string& line) {
  const std::vector<std::string> words = words_of(line);
  const std::vector<std::string_view> views(words.begin(), words.end());
  const auto places = find_keys(specifications, views);
  if (!places) return "?";
  std::string keys;
  for (size_t place : *places) keys += words.at(place) + " ";
  return keys;
}

TEST(KeySpecification, ARangeEndsAtAWordCountedFromEitherSide) {
  EXPECT_EQ(keys_in(one_key<key_ro>, "get a"), "a ");
  EXPECT_EQ(keys_in(all_keys<key_rm>, "del a b c"), "a b c ");
  const KeySpecification pairs[] = {{.last = -1, .step = 2}}, before_last[] = {{.last = -2}};
  EXPECT_EQ(keys_in(pairs, "mset a 1 b 2"), "a b ");
  EXPECT_EQ(keys_in(before_last, "blpop a b 0"), "a b ");
  EXPECT_EQ(keys_in(before_last, "blpop a"), "");
}

TEST(KeySpecification, ACountSaysHowManyThereAre) {
  EXPECT_EQ(keys_in(counted_keys<key_ro>, "zunion 2 a b WEIGHTS 1 2"), "a b ");
  EXPECT_EQ(keys_in(counted_keys<key_ro>, "zunion 3 a b"), "?");
  EXPECT_EQ(keys_in(counted_keys<key_ro>, "zunion x a b"), "?");
  EXPECT_EQ(keys_in(counted_keys<key_ro>, "zunion -1 a b"), "?");
  EXPECT_EQ(keys_in(counted_keys<key_ro>, "zunion 9223372036854775807 a"), "?");
  EXPECT_EQ(keys_in(counted_keys<key_ro>, "zunion"), "?");
  const KeySpecification eval[] = {{.begin = 2, .counted = true}};
  EXPECT_EQ(keys_in(eval, "eval script 1 a b"), "a ");
  EXPECT_EQ(keys_in(eval, "eval script 0 a b"), "");
}

TEST(KeySpecification, AKeywordIsSoughtFromEitherSide) {
  const KeySpecification xread[] = {{.keyword = "STREAMS", .begin = 1, .last = -1, .limit = 2}};
  EXPECT_EQ(keys_in(xread, "xread COUNT 2 streams a b 0 0"), "a b ");
  EXPECT_EQ(keys_in(xread, "xread COUNT 2"), "");
  const KeySpecification migrate[] = {{.begin = 3}, {.keyword = "KEYS", .begin = -2, .last = -1}};
  EXPECT_EQ(keys_in(migrate, "migrate host 1 a 0 9"), "a ");
  EXPECT_EQ(keys_in(migrate, "migrate host 1 - 0 9 KEYS b c"), "- b c ");
}

TEST(KeySpecification, OneRangeIsToldToOlderClients) {
  const auto told = [](std::span<const KeySpecification> specifications) {
    const KeyRange range = plain_key_range(specifications);
    return std::vector<int>{range.first, range.last, range.step, range.whole ? 1 : 0};
  };
  using Range = std::vector<int>;
  EXPECT_EQ(told({}), (Range{0, 0, 0, 1}));
  EXPECT_EQ(told(all_keys<key_ro>), (Range{1, -1, 1, 1}));
  EXPECT_EQ(told(counted_keys<key_ro>), (Range{0, 0, 0, 0}));
  const KeySpecification rename[] = {{}, {.begin = 2}},
                         bitop[] = {{.begin = 2}, {.begin = 3, .last = -1}},
                         zunionstore[] = {{}, {.begin = 2, .counted = true}};
  EXPECT_EQ(told(rename), (Range{1, 2, 1, 1}));
  EXPECT_EQ(told(bitop), (Range{2, -1, 1, 1}));
  EXPECT_EQ(told(zunionstore), (Range{1, 1, 1, 0}));
}

}  // namespace
}  // namespace coterie::state
