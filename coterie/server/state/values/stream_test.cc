// Streams where Redis 7 cannot be the judge: waiting across snapshots, log time, idempotent
// producers, limits, and what a snapshot holds. The rest is in redis_streams_test.cc.
#include "coterie/server/state/values/stream.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_stream_maker.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

// The texts of a reply, one after the other.
std::string flat(const ReplyValue& value) {
  std::string text = value.type == 'N' || value.type == '_' ? "null" : value.text;
  for (const ReplyValue& element : value.elements)
    text += (text.empty() ? "" : " ") + flat(element);
  return text;
}

class Streams : public testing::Test {
 protected:
  Streams() { driver_.acknowledge_all = true; }

  std::string ask(const std::string& line) { return flat(driver_.reply_to(words_of(line))); }
  // The number of the request.
  uint64_t wait(const std::string& line) {
    EXPECT_EQ(driver_.run(words_of(line)), "");
    return driver_.last(driver_.session);
  }
  // What the last entry has answered it.
  std::string answer(uint64_t number) const {
    return flat(ReplyValue::parse(driver_.reply_of(driver_.session, number)));
  }
  std::string info(const std::string& field) {
    const Words all = words_of(ask("XINFO STREAM s"));
    const auto found = std::ranges::find(all, field);
    return found == all.end() ? "missing" : found[1];
  }
  const Record& record() const {
    return *driver_.state.data().keyspace.find(0, KeyPlace("s"), driver_.now_ms);
  }

  SessionDriver driver_;
  Random random_{1};
};

TEST_F(Streams, IdsFollowLogTimeAndNeverFall) {
  EXPECT_EQ(ask("XADD s * f v"), "1000-0");
  EXPECT_EQ(ask("XADD s * f v"), "1000-1");
  driver_.stamp(1'005);
  EXPECT_EQ(ask("XADD s MAXLEN 0 * f v"), "1005-0");
  driver_.reload();
  EXPECT_EQ(ask("XADD s * f v"), "1005-1");
  EXPECT_EQ(ask("XDEL s 1005-1"), "1");
  EXPECT_TRUE(ask("XSETID s 7").ends_with("smaller than current max_deleted_entry_id"));
}

TEST_F(Streams, TheLastIdIsResolvedOnce) {
  ask("XADD s 5 f old");
  const uint64_t reader = wait("XREAD BLOCK 0 STREAMS none s $ $");
  driver_.reload();
  for (const char* line : {"SET none text", "DEL s", "RPUSH s a", "DEL s", "XADD s 4 f low"}) {
    ask(line);
    EXPECT_EQ(answer(reader), "") << line;
  }
  ask("XADD s 6 f new");
  EXPECT_EQ(answer(reader), "s 6-0 f new");
}

TEST_F(Streams, AnEntryWakesAllReadersAndOneConsumerOfAGroup) {
  ask("XGROUP CREATE s g $ MKSTREAM");
  const uint64_t first = wait("XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  const uint64_t second = wait("XREADGROUP GROUP g b BLOCK 50 STREAMS s >");
  const uint64_t reader = wait("XREAD BLOCK 9223372036854774806 STREAMS s $");
  driver_.reload();
  driver_.stamp(1'020);
  ask("XADD s 1 f v");
  EXPECT_EQ(answer(first), "s 1-0 f v");
  EXPECT_EQ(answer(second), "");
  EXPECT_EQ(answer(reader), "s 1-0 f v");
  driver_.stamp(1'050);
  EXPECT_EQ(answer(second), "null");
  EXPECT_EQ(ask("XPENDING s g - + 9"), "1-0 a 30 1");
  EXPECT_EQ(ask("XINFO CONSUMERS s g"),
            "name a pending 1 idle 30 inactive 30 name b pending 0 idle 30 inactive -1");
  EXPECT_EQ(ask("XCLAIM s g b 31 1"), "");
  EXPECT_EQ(ask("XCLAIM s g b 30 1"), "1-0 f v");
}

TEST_F(Streams, AConsumerStopsWaitingWhenItsStreamOrGroupGoes) {
  for (const std::string line :
       {"DEL s", "SET s text", "FLUSHALL", "RENAME s other", "MOVE s 1", "SWAPDB 0 1",
        "PEXPIRE s 5", "XGROUP DESTROY s g", "RENAME plain s"}) {
    ask("FLUSHALL");
    ask("XADD plain 1 f v");
    ask("XGROUP CREATE s g $ MKSTREAM");
    const uint64_t consumer = wait("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
    driver_.run({"XADD", "s", "1", "f", "v"}, 2);
    driver_.run({"FLUSHDB"}, 2);
    ask(line);
    if (line == "PEXPIRE s 5") driver_.stamp(driver_.now_ms + 5);
    const std::string error = answer(consumer);
    EXPECT_TRUE(error.starts_with(ask("TYPE s") == "string" ? "WRONGTYPE" : "NOGROUP"))
        << line << ": " << error;
  }
}

TEST_F(Streams, TheLagIsKnownUnlessThereIsAGapAhead) {
  for (int ms = 1; ms <= 9; ++ms) ask("XADD s " + std::to_string(ms) + " f v");
  const auto after = [&](const std::string& line) {
    ask(line);
    const std::string all = ask("XINFO GROUPS s");
    return all.substr(all.find("entries-read"));
  };
  const std::string read = "XREADGROUP GROUP g c COUNT 2 STREAMS s >";
  EXPECT_EQ(after("XGROUP CREATE s g 0"), "entries-read null lag 9");
  EXPECT_EQ(after(read), "entries-read 2 lag 7");
  EXPECT_EQ(after("XTRIM s MINID 5"), "entries-read 2 lag 5");
  EXPECT_EQ(after(read), "entries-read 6 lag 3");
  EXPECT_EQ(after("XDEL s 8"), "entries-read 6 lag null");
  EXPECT_EQ(after(read), "entries-read 9 lag 0");
  EXPECT_EQ(after("XADD s MAXLEN 0 10 f v"), "entries-read 9 lag 0");
}

TEST_F(Streams, OnlyBlockMakesARequestWait) {
  const auto kind = [](const char* name, std::vector<std::string_view> args) {
    return class_of_request(*find_command(name), args);
  };
  EXPECT_EQ(kind("xread", {"STREAMS", "BLOCK", "0"}), CommandClass::read);
  EXPECT_EQ(kind("xread", {"COUNT", "1", "block", "0", "STREAMS", "s", "0"}),
            CommandClass::blocking);
  EXPECT_EQ(kind("xreadgroup", {"GROUP", "BLOCK", "c", "STREAMS", "s", ">"}), CommandClass::write);
  EXPECT_EQ(kind("xreadgroup", {"GROUP", "g", "STREAMS", "BLOCK", "0", "STREAMS", "s", ">"}),
            CommandClass::blocking);
  EXPECT_EQ(ask("XREAD BLOCK -1 STREAMS s 0"), "ERR timeout is negative");
  EXPECT_EQ(ask("XREAD BLOCK 9223372036854775807 STREAMS s 0"), "ERR timeout is out of range");
}

TEST_F(Streams, OnceRepeatsADelivery) {
  ask("ONCE client 1 XGROUP CREATE s g 0 MKSTREAM");
  EXPECT_EQ(ask("ONCE client 2 XREADGROUP GROUP g c BLOCK 0 STREAMS s >"), "null");
  ask("XADD s 1 f v");
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(ask("ONCE client 3 XREADGROUP GROUP g c STREAMS s >"), "s 1-0 f v");
}

TEST_F(Streams, AScriptPaysForWhatItLooksAtAndIsUndone) {
  ask("#8 script-steps-max 100000");
  for (int i = 0; i < 1'000; ++i) ask("XADD s IDMP " + std::to_string(i) + " m * f v");
  ask("XGROUP CREATE s g 0");
  ask("XREADGROUP GROUP g c STREAMS s >");
  const uint64_t digest = record().value.digest();
  const auto repeat = [&](const std::string& line) {
    Words words = words_of(line);
    words.insert(words.begin(), {"EVAL", "for i = 1, 100 do redis.call(unpack(ARGV)) end", "0"});
    return driver_.run(words);
  };
  EXPECT_EQ(repeat("XRANGE s - + COUNT 3"), "_\r\n");
  for (const char* line :
       {"XAUTOCLAIM s g other 9999 0", "XPENDING s g IDLE 9999 - + 1", "XINFO STREAM s"})
    EXPECT_NE(repeat(line).find("undone"), std::string::npos) << line;
  EXPECT_EQ(record().value.digest(), digest);
}

TEST_F(Streams, WatchNoticesEntriesAndNotGroups) {
  ask("XADD s 1 f v");
  const Revision before = record().revision;
  for (const char* line : {"XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "XACK s g 1",
                           "XTRIM s MAXLEN 1", "XDEL s 2"}) {
    ask(line);
    EXPECT_EQ(record().revision, before) << line;
  }
  ask("XTRIM s MAXLEN 0");
  EXPECT_NE(record().revision, before);
}

TEST_F(Streams, ChangesAreNotified) {
  ask("#8 notify-keyspace-events Kt");
  const auto events = [&](const std::string& line) {
    ask(line);
    std::string all;
    for (const Published& event : driver_.effects.published) all += event.message.text() + " ";
    return all;
  };
  EXPECT_EQ(events("XGROUP CREATE s g 0 MKSTREAM"), "xgroup-create ");
  EXPECT_EQ(events("XADD s MAXLEN 1 1 f v"), "xadd ");
  EXPECT_EQ(events("XADD s MAXLEN 1 2 f v"), "xadd xtrim ");
  EXPECT_EQ(events("XREADGROUP GROUP g c STREAMS s >"), "xgroup-createconsumer ");
  EXPECT_EQ(events("XREADGROUP GROUP g c STREAMS s 0"), "");
  EXPECT_EQ(events("XDEL s 2"), "xdel ");
}

TEST_F(Streams, AMessageThatComesAgainGetsTheIdOfItsEntry) {
  EXPECT_EQ(ask("XADD s IDMP p m * f v"), "1000-0");
  EXPECT_EQ(ask("XADD s IDMP q m * f v"), "1000-1");
  EXPECT_EQ(ask("XADD s IDMPAUTO p * a 1 b 2"), "1000-2");
  driver_.reload();
  EXPECT_EQ(ask("XADD s IDMP p m MAXLEN 0 * f other"), "1000-0");
  EXPECT_EQ(ask("XTRIM s MAXLEN 0"), "3");
  EXPECT_EQ(ask("XADD s IDMPAUTO p * b 2 a 1"), "1000-2");
  EXPECT_EQ(ask("XADD s IDMPAUTO p * a 2 b 1"), "1000-3");
  EXPECT_EQ(ask("XADD s IDMPAUTO p * a 1 b 2 c 3 c 3"), "1000-4");
  EXPECT_EQ(info("pids-tracked"), "2");
  EXPECT_EQ(info("iids-added"), "5");
  EXPECT_EQ(info("iids-duplicates"), "2");
  EXPECT_TRUE(ask("XADD s IDMP p m 9-* f v").ends_with("only with auto-generated IDs"));
  EXPECT_TRUE(ask("XADD s IDMP p m IDMPAUTO p * f v").ends_with("specified multiple times"));
}

TEST_F(Streams, MessagesAreForgottenByNumberAndByTime) {
  ask("XADD s 1 f v");
  EXPECT_EQ(info("idmp-maxsize"), "missing");
  EXPECT_EQ(ask("XCFGSET s IDMP-DURATION 2 IDMP-MAXSIZE 50"), "OK");
  for (int i = 0; i <= 50; ++i) ask("XADD s IDMP p " + std::to_string(i) + " * f v");
  EXPECT_EQ(ask("XADD s IDMP p 1 * f v"), "1000-1");
  EXPECT_EQ(ask("XADD s IDMP p 0 * f v"), "1000-51");
  driver_.stamp(3'000);
  ask("XCFGSET s IDMP-MAXSIZE 50");
  EXPECT_EQ(info("iids-tracked"), "50");
  EXPECT_EQ(ask("XADD s IDMP p 40 * f v"), "1000-40");
  driver_.stamp(3'001);
  EXPECT_EQ(info("iids-tracked"), "0");
  EXPECT_EQ(info("pids-tracked"), "0");
  EXPECT_EQ(ask("XADD s IDMP p 40 * f v"), "3001-0");
  ask("XADD s * f v");
  EXPECT_EQ(record().value.stream().get().producers.messages().size(), 1u);
  driver_.reload();
  ask("XCFGSET s IDMP-MAXSIZE 10000 IDMP-DURATION 86400");
  EXPECT_EQ(ask("XADD s IDMP p 40 * f v"), "3001-2");
  EXPECT_EQ(ask("XCFGSET s IDMP-MAXSIZE 10001"),
            "ERR IDMP-MAXSIZE must be between 1 and 10000 entries");
  EXPECT_EQ(ask("XCFGSET s IDMP-DURATION 86401"),
            "ERR IDMP-DURATION must be between 1 and 86400 seconds");
  EXPECT_EQ(ask("XCFGSET s IDMP-DURATION"), "ERR syntax error");
  EXPECT_EQ(ask("XCFGSET none"), "ERR no such key");
}

TEST_F(Streams, ALargeOneGoesThroughASnapshotAndIsReadInSlices) {
  ask("XADD s * large " + std::string(200'000, 'v'));
  for (int i = 0; i < 10'001; ++i)
    ask("XADD s IDMP " + std::to_string(i / 500) + " " + std::to_string(i) + " * f value");
  for (const std::string group : {"a", "b"}) {
    ask("XGROUP CREATE s " + group + " 0");
    for (const char* consumer : {" c", " d"})
      ask("XREADGROUP GROUP " + group + consumer + " COUNT 2000 STREAMS s >");
  }
  const std::string before = ask("XINFO STREAM s FULL COUNT 0");
  driver_.reload();
  EXPECT_TRUE(ask("XINFO STREAM s FULL COUNT 0") == before);
  const auto is_long = [&](const char* name, std::vector<std::string_view> args) {
    return is_long_read(driver_.state, *find_command(name), 0, args);
  };
  EXPECT_TRUE(is_long("xrange", {"s", "-", "+"}));
  EXPECT_TRUE(is_long("xread", {"STREAMS", "s", "0"}));
  EXPECT_FALSE(is_long("xrange", {"s", "-", "+", "COUNT", "100"}));
}

TEST_F(Streams, ACopyStaysAsItWas) {
  RedisStreamMaker maker(random_);
  for (int round = 0; round < 40; ++round) {
    const State copy = driver_.state;
    const std::string before = snapshot_of(copy, random_);
    for (int i = 0; i < 50; ++i) driver_.run(maker.beyond_comparison());
    ASSERT_TRUE(snapshot_of(copy, random_) == before);
    driver_.stamp(driver_.now_ms + 200);
    driver_.reload();
  }
}

TEST_F(Streams, NamesHaveALimit) {
  const std::string name(stream_name_bytes_max, 'n');
  EXPECT_EQ(ask("XGROUP CREATE s " + name + " 0 MKSTREAM"), "OK");
  const std::string both = name + " " + name + "n";
  for (const std::string& line :
       {"XGROUP CREATE s " + name + "n 0", "XGROUP CREATECONSUMER s " + both,
        "XREADGROUP GROUP " + both + " STREAMS s >", "XCLAIM s " + both + " 0 1",
        "XAUTOCLAIM s " + both + " 0 0", "XADD s IDMPAUTO " + name + "n * f v"}) {
    EXPECT_TRUE(ask(line).ends_with("at most 4096 bytes")) << line.substr(0, 20);
  }
}

TEST_F(Streams, GroupsHaveALimit) {
  for (uint64_t i = 0; i < StreamGroups::groups_max; ++i)
    driver_.run({"XGROUP", "CREATE", "s", std::to_string(i), "0", "MKSTREAM"});
  EXPECT_TRUE(ask("XGROUP CREATE s more 0").starts_with("ERR a stream has at most 100000 groups"));
  ask("XGROUP DESTROY s 7");
  EXPECT_EQ(ask("XGROUP CREATE s more 0"), "OK");
}

TEST(StreamEntries, AnEntryAndABlockHaveALimit) {
  const std::string word(StreamBlockSize::bytes_max / 8, 'w');
  std::vector<std::string_view> fields(StreamEntries::entry_bytes_max / word.size(), word);
  EXPECT_TRUE(StreamEntries::fits(fields));
  fields.insert(fields.end(), {"", "v"});
  EXPECT_FALSE(StreamEntries::fits(fields));

  StreamEntries entries;
  const std::string_view pair[] = {"f", word};
  for (uint64_t ms = 1; ms <= 8; ++ms) entries.append({ms, 0}, pair, {.entries = 0, .bytes = 0});
  EXPECT_EQ(entries.blocks().size(), 2u);
}

TEST(StreamEntries, TakeLessRoomThanInRedis) {
  StreamEntries entries;
  const std::string_view fields[] = {"event", "completed", "at", "1700000000000"};
  for (uint64_t ms = 1; ms <= 1'000; ++ms) entries.append({ms, 0}, fields);
  EXPECT_LT(entries.content_bytes(), entries.blocks().size() * entries.blocks().at(0)->redis_bytes);
}

TEST(StreamBlock, HasTheDocumentedBytesAndNoticesWhenSomeAreMissing) {
  StreamBlock block;
  const std::string_view first[] = {"n", "7"}, second[] = {"n", "-1"}, third[] = {"to", "you"};
  block.append({5, 1}, first);
  block.append({5, 2}, second);
  block.append({305, 0}, third);
  const std::string bytes = documented_example("stream.md");
  EXPECT_EQ(block.packed.view(), bytes);
  EXPECT_TRUE(block.is_well_formed());
  StreamEntries entries;
  EXPECT_TRUE(entries.restore(block));
  EXPECT_FALSE(entries.restore(block));
  for (size_t size = 0; size < bytes.size(); ++size) {
    block.packed = BlockBytes(bytes.substr(0, size));
    EXPECT_FALSE(block.is_well_formed()) << size;
  }
}

}  // namespace
}  // namespace coterie::state
