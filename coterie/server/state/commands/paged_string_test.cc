// Strings and bitmaps beyond one piece of memory: replies, sharing, undoing, snapshots, limits.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

using std::to_string;
using testing::HasSubstr;
using testing::StartsWith;

constexpr uint64_t piece_max = Limits::value_bytes_max, page = PagedString::page_bytes;
const std::string first_paged_bit = to_string(8 * piece_max);

class PagedStrings : public testing::Test, protected SessionDriver {
 protected:
  PagedStrings() { acknowledge_all = true; }

  std::string ask(const Words& words) { return reply_to(words).shown(); }
  static const Value& value_in(const State& of, std::string_view key) {
    return of.data().keyspace.find(0, KeyPlace(key), 0)->value;
  }

  Random random_{1};
};

TEST_F(PagedStrings, EveryOffsetOfRedisCanBeUsed) {
  EXPECT_EQ(ask({"GETBIT", "missing", "4000000000"}), ":0");
  EXPECT_EQ(ask({"SETBIT", "k", "300000000", "1"}), ":0");
  EXPECT_EQ(ask({"SETBIT", "k", "4294967295", "1"}), ":0");
  EXPECT_EQ(ask({"GETBIT", "k", "4294967295"}), ":1");
  EXPECT_EQ(ask({"STRLEN", "k"}), ":536870912");
  EXPECT_EQ(ask({"BITPOS", "k", "1", "-3"}), ":4294967295");
  EXPECT_EQ(ask({"BITCOUNT", "k", "37499000", "37600000"}), ":1");
  EXPECT_EQ(ask({"BITFIELD_RO", "k", "GET", "u8", "4294967295"}), "*[:128 ]");
  EXPECT_EQ(ask({"BITFIELD", "k", "INCRBY", "u8", "#536870911", "2"}), "*[:3 ]");
  EXPECT_GE(state.memory_bytes(), PagedString::bytes_max);
  EXPECT_LT(snapshot_of(state, random_).size(), 300'000u);
  reload();
}

TEST_F(PagedStrings, WhatIsTooLargeGetsAnErrorThatNamesTheLimit) {
  EXPECT_THAT(ask({"SETBIT", "k", "4294967296", "1"}), HasSubstr("4294967295"));
  EXPECT_THAT(ask({"GETBIT", "k", "4294967296"}), HasSubstr("4294967295"));
  EXPECT_THAT(ask({"BITFIELD", "k", "SET", "i64", "#9223372036854775807", "1"}),
              HasSubstr("4294967295"));
  EXPECT_THAT(ask({"SETRANGE", "k", "536870912", "x"}), HasSubstr("536870912 bytes"));
  EXPECT_EQ(ask({"EXISTS", "k"}), ":0");
  EXPECT_EQ(ask({"SETRANGE", "k", "536870911", "x"}), ":536870912");
  EXPECT_THAT(ask({"APPEND", "k", "x"}), HasSubstr("536870912 bytes"));
}

TEST_F(PagedStrings, TheMemoryLimitIsAskedFirst) {
  ask({"SETBIT", "source", first_paged_bit, "1"});
  set_ceiling(40'000'000);
  const uint64_t before = state.memory_bytes();
  for (const Words& words : std::vector<Words>{{"SETBIT", "k", "4294967295", "1"},
                                               {"SETBIT", "source", "4294967295", "1"},
                                               {"SETRANGE", "k", "30000000", "x"},
                                               {"BITFIELD", "k", "SET", "u8", "#99999999", "1"},
                                               {"BITOP", "NOT", "k", "source"}}) {
    EXPECT_THAT(ask(words), StartsWith("-OOM")) << words[0];
  }
  EXPECT_EQ(state.memory_bytes(), before);
}

TEST(PagedStringsAtLevel4, DoNotComeToBe) {
  SessionDriver log(4);
  EXPECT_EQ(log.run({"SETBIT", "k", first_paged_bit, "1"}),
            "-ERR bit offset is not an integer or out of range\r\n");
  EXPECT_EQ(log.run({"SETRANGE", "k", to_string(piece_max), "x"}),
            "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n");
}

// The same commands on a short string, and around the edge of a page far into a long one.
TEST_F(PagedStrings, AnswerAsShortStringsDo) {
  constexpr uint64_t shift = 2'000 * page - 20;
  ask({"SETRANGE", "short", "0", "x"});
  ask({"SETRANGE", "long", to_string(shift), "x"});
  for (int i = 0; i < 1'000; ++i) {
    const uint64_t bit = random_.below(400), bits = random_.below(200), choice = random_.below(8);
    const std::string flag = to_string(random_.below(2)), number = to_string(random_.next() >> 1);
    const auto reply_of_key = [&](const std::string& key, uint64_t first) {
      const auto at = [&](uint64_t offset) { return to_string(8 * first + offset); };
      const std::string byte = to_string(first + bit / 8);
      const Words commands[] = {{"BITPOS", key, flag, at(bit), at(bit + bits), "BIT"},
                                {"SETRANGE", key, byte, number},
                                {"SETBIT", key, at(bit), flag},
                                {"GETBIT", key, at(bit)},
                                {"BITCOUNT", key, at(bit), at(bit + bits), "BIT"},
                                {"BITFIELD", key, "INCRBY", "i64", at(bit), number},
                                {"BITFIELD", key, "SET", "u13", at(bit), flag},
                                {"GETRANGE", key, byte, "-1"}};
      std::string reply = ask(commands[choice]);
      if (choice > 1 || reply == ":-1") return reply;
      return to_string(std::stoull(reply.substr(1)) - (choice == 0 ? 8 * first : first));
    };
    ASSERT_EQ(reply_of_key("long", shift), reply_of_key("short", 0)) << i;
  }
  reload();
}

TEST_F(PagedStrings, AreStringsToEveryCommand) {
  std::string text(piece_max, 'a');
  ask({"SET", "k", text, "PX", "5000"});
  EXPECT_EQ(ask({"APPEND", "k", "bc"}), ":" + to_string(piece_max + 2));
  text += "bc";
  ASSERT_TRUE(value_in(state, "k").is(ValueType::paged_string));
  EXPECT_EQ(ask({"PTTL", "k"}), ":5000");
  EXPECT_EQ(ask({"TYPE", "k"}), "+string");
  EXPECT_EQ(ask({"OBJECT", "ENCODING", "k"}), "$raw");
  EXPECT_TRUE(run({"GET", "k"}) == bulk(text));
  EXPECT_TRUE(run({"MGET", "k"}) == "*1\r\n" + bulk(text));
  EXPECT_EQ(std::stoull(ask({"DIGEST", "k"}).substr(1), nullptr, 16), hash_of(text));
  EXPECT_EQ(ask({"DELIFEQ", "k", "a"}), ":0");
  EXPECT_THAT(ask({"INCR", "k"}), HasSubstr("not an integer"));
  EXPECT_THAT(ask({"INCREX", "k", "BYFLOAT", "1"}), HasSubstr("not a valid float"));
  EXPECT_THAT(ask({"LCS", "k", "k"}), HasSubstr("too long"));
  EXPECT_THAT(ask({"PFADD", "k", "a"}), StartsWith("-WRONGTYPE"));
  ask({"RPUSH", "list", "k"});
  EXPECT_THAT(ask({"SORT", "list", "BY", "nosort", "GET", "*"}), HasSubstr("32 MiB"));
  const std::string payload = reply_to({"DUMP", "k"}).text;
  ASSERT_EQ(ask({"RESTORE", "restored", "0", payload}), "+OK");
  EXPECT_EQ(value_in(state, "restored").digest(), value_in(state, "k").digest());
  EXPECT_EQ(ask({"SET", "k", "short", "IFNE", "other"}), "+OK");
  EXPECT_EQ(ask({"GET", "k"}), "$short");
}

TEST_F(PagedStrings, AreCombinedWithShortOnes) {
  ask({"SETBIT", "long", first_paged_bit, "1"});
  ask({"SETBIT", "long", "3", "1"});
  ask({"SET", "short", "\x11"});  // bits 3 and 7
  EXPECT_EQ(ask({"BITOP", "XOR", "result", "short", "long"}), ":" + to_string(piece_max + 1));
  EXPECT_EQ(ask({"BITCOUNT", "result"}), ":2");
  EXPECT_EQ(ask({"BITPOS", "result", "1"}), ":7");
  EXPECT_EQ(ask({"GETBIT", "result", first_paged_bit}), ":1");
}

TEST_F(PagedStrings, AChangeCopiesOnlyItsPage) {
  for (uint64_t rank = 1'100; rank < 1'200; ++rank)
    ask({"SETRANGE", "k", to_string(rank * page), "x"});
  const Value shared = value_in(state, "k");  // as a snapshot or an undo holds it
  const uint64_t digest = shared.digest();
  ask({"SETRANGE", "k", to_string(1'150 * page), "y"});
  for (uint64_t rank = 1'100; rank < 1'200; ++rank) {
    const char* before = StringText(shared).piece_at(rank * page).data();
    EXPECT_EQ(StringText(value_in(state, "k")).piece_at(rank * page).data() == before,
              rank != 1'150);
    EXPECT_EQ(*before, 'x');
  }
  EXPECT_NE(value_in(state, "k").digest(), digest);
}

TEST_F(PagedStrings, ChangesAndTheMoveIntoPagesAreUndone) {
  ask({"SET", "k", std::string(2'000, 'a')});
  const std::string changes =
      "redis.call('setbit', 'k', 7, 0) redis.call('setbit', 'k', " + first_paged_bit +
      ", 1) redis.call('append', 'k', 'z') redis.call('setrange', 'k', 5, 'zz')";
  for (int round = 0; round < 2; ++round) {
    const uint64_t digest = state.data().keyspace.digest(), bytes = state.memory_bytes();
    EXPECT_THAT(ask({"EVAL", changes + " string.rep('x', 2^30)", "0"}), HasSubstr("were undone"));
    EXPECT_EQ(state.data().keyspace.digest(), digest);
    EXPECT_EQ(state.memory_bytes(), bytes);
    EXPECT_EQ(ask({"EVAL", changes, "0"}), "_");
  }
}

TEST(PagedString, TheEstimateIsPinned) {
  EXPECT_EQ(PagedString::content_bytes_of(piece_max + 1), 33'849'984u);
  EXPECT_EQ(PagedString::content_bytes_of(PagedString::bytes_max), 541'106'304u);
}

TEST(PagedString, PagesThatContradictEachOtherAreRefused) {
  const auto reads = [](std::vector<std::pair<uint32_t, std::string>> pages) {
    PayloadBuilder bytes;
    snapshot::FrameWriter frame(bytes);
    for (const auto& [length, content] : pages) frame.put(length), frame.put_bytes(content);
    PagedString string;
    for (snapshot::FrameReader in(bytes.view()); !in.at_end();) {
      if (!string.read_element(in)) return false;
    }
    return true;
  };
  EXPECT_TRUE(reads({{page, "a"}, {2, "bc"}}));
  EXPECT_FALSE(reads({{2, "bc"}, {page, "a"}}));
  EXPECT_FALSE(reads({{page + 1, ""}}));
  EXPECT_FALSE(reads({{1, "bc"}}));
  EXPECT_FALSE(reads({{0, ""}}));
}

}  // namespace
}  // namespace coterie::state
