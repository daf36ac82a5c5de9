// The words of COTERIE SHARD.
#include "coterie/server/connection/commands/shard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coterie::server {
namespace {

Result<node::ShardChange> shard_change_of(std::string_view line) {
  std::vector<std::string_view> words;
  for (size_t at = 0; at < line.size(); at += words.back().size() + 1)
    words.push_back(line.substr(at, line.find(' ', at) - at));
  return parse_shard_change(words);
}

TEST(ShardWords, OperandsAndOptionsAreRead) {
  const node::ShardChange add =
      shard_change_of("add 4 COPIES 5 zones b,a,b RATE 1mb DRYRUN").value();
  EXPECT_EQ(add.count, 4u);
  EXPECT_EQ(add.copies, 5);
  EXPECT_THAT(*add.zones, ::testing::ElementsAre("a", "b"));
  EXPECT_EQ(add.move_bytes_per_second, 1u << 20);
  EXPECT_TRUE(add.dry_run);
  EXPECT_EQ(add.words, "add 4 copies 5 zones a,b");
  EXPECT_EQ(shard_change_of("MOVE 7 2")->slots, (state::SlotRange{7, 7}));
  EXPECT_EQ(shard_change_of("PIN {eu} 2")->tag, "eu");
  EXPECT_FALSE(shard_change_of("UNPIN dryrun")->dry_run);
  EXPECT_TRUE(shard_change_of("SET 2 ZONES *")->zones->empty());
  EXPECT_EQ(shard_change_of("SET REPLACEAFTER 0")->replace_after_seconds, 0u);
}

TEST(ShardWords, WhatIsMalformedIsRefusedWithTheReason) {
  const std::pair<std::string, std::string_view> cases[] = {
      {"", "takes LIST"},
      {"ADD 0", "from 1 to 256"},
      {"ADD TOTAL 257", "from 1 to 256"},
      {"ADD COPIES 10", "from 1 to 9"},
      {"ADD COPIES", "syntax error at 'COPIES'"},
      {"ADD ZONES a,,b", "zone"},
      {"ADD ZONES a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q", "16 zones"},
      {"REMOVE", "wrong number"},
      {"REMOVE two", "a group is a number"},
      {"REMOVE 2 COPIES 3", "syntax error"},
      {"REBALANCE RATE 5", "from 1kb"},
      {"MOVE 9-3 2", "from 9 to 16383"},
      {"MOVE -1 2", "a slot"},
      {"MOVE 0-16384 2", "16383"},
      {"SET 2", "nothing to set"},
      {"SET COPIES 3", "syntax error"},
      {"PIN {} 2", "hash tag"},
      {"PIN {a}:1 2", "hash tag"},
      {"UNPIN " + std::string(129, 'x'), "128 bytes"}};
  for (const auto& [line, reason] : cases) {
    const Result<node::ShardChange> change = shard_change_of(line);
    EXPECT_THAT(change ? "accepted" : change.error().message,
                ::testing::HasSubstr(std::string(reason)))
        << line;
  }
}

}  // namespace
}  // namespace coterie::server
