// The parts of an import that do no I/O, on files and streams that are made by hand.
// tests/e2e/import/test_import.py has real servers.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "coterie/operate/import/connection.h"
#include "coterie/operate/import/replay.h"
#include "coterie/operate/import/survey.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/rdb/rdb_packed.h"

namespace coterie::importer {
namespace {

using namespace std::string_literals;

std::string file_of(uint16_t version, const std::string& items) {
  state::rdb::Writer out;
  const std::string body = state::rdb::file_header(version) + items + '\xff';
  out.little_endian(state::rdb::checksum(body), 8);
  return body + out.take();
}

Result<Survey> surveyed(const std::string& file) { return survey_rdb(file, 0, false, Options()); }
std::string refusal(const std::string& file) {
  const Result<Survey> survey = surveyed(file);
  return survey ? "none" : survey.error().message;
}

const std::string string_item = "\0\1k\1v"s;
// An id whose letters are all "A", then a number, a string and the end.
const std::string module_value = "\x01\x02\x07\x05\x02hi\0"s;

TEST(RdbFiles, EveryTruncationAndEveryChangedBitIsRefused) {
  const std::string good =
      file_of(9, "\xfa\1a\1b\xfe\3\xfb\1\0\xfd\0\0\0\x7f\1\1l\2\1x\xc0\7"s + string_item);
  ASSERT_EQ(surveyed(good).value().keys, 2u);
  for (size_t size = 5; size < good.size(); ++size)
    EXPECT_TRUE(refusal(good.substr(0, size)).starts_with("is truncated")) << size;
  for (size_t bit = 0; bit < 8 * good.size(); ++bit) {
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ 1 << bit % 8);
    EXPECT_FALSE(surveyed(bad)) << bit;
  }
  EXPECT_TRUE(surveyed(good + std::string(40, 'a')));
  EXPECT_EQ(refusal(good + "x"), "is damaged: 1 bytes follow its end");
}

TEST(RdbFiles, TheHeaderDecidesWhatType22AndOpcode243Mean) {
  const std::string hash = "\x16\1h\1\1f\1v"s + std::string(8, '\xff');
  EXPECT_EQ(surveyed(file_of(80, hash)).value().keys, 1u);
  EXPECT_TRUE(refusal(file_of(12, hash)).starts_with("has, at byte 9, the type or opcode 22 of"));
  const std::string metadata = "\xf3\1name\2\5\0"s + string_item;
  EXPECT_EQ(surveyed(file_of(13, metadata)).value().keys, 1u);
  EXPECT_TRUE(refusal(file_of(80, metadata)).starts_with("has, at byte 9, a slot migration"));
}

TEST(RdbFiles, ANewerVersionIsReadAsTheLastOfItsFamily) {
  const std::string hash = "\x16\1h\1\1f\1v"s + std::string(8, '\xff');
  EXPECT_EQ(surveyed(file_of(81, hash)).value().keys, 1u);
  EXPECT_TRUE(
      refusal(file_of(17, hash)).starts_with("has, at byte 9, the type or opcode 22 of Redis"));
  EXPECT_TRUE(refusal("REDIS0080\xff").starts_with("has version 80 of the RDB format of Redis"));
  EXPECT_TRUE(refusal("VALKEY017\xff").starts_with("has version 17 of the RDB format of Valkey"));
  for (const auto& [newer, known] : {std::pair<uint16_t, uint16_t>(17, 14), {81, 80}})
    EXPECT_EQ(older_payload(payload_of({newer, 0, "\1v"})), payload_of({known, 0, "\1v"}));
}

TEST(RdbFiles, ModulesAreNamedAndSlotNumbersAreNotUsed) {
  const std::string slot = "\xf4\x80\xff\xff\xff\xff\1\1"s;
  const Survey survey =
      surveyed(file_of(12, "\xf7" + module_value + slot + "\7\2m\n" + module_value + string_item))
          .value();
  EXPECT_EQ(survey.keys, 1u);
  EXPECT_EQ(survey.modules, std::set<std::string>{"AAAAAAAAA"});
  ASSERT_EQ(survey.obstacles.size(), 1u);
  EXPECT_EQ(describe(*survey.obstacles.begin()), "values of the module type AAAAAAAAA: 1 ('m\\n')");
}

TEST(RdbFiles, SayWhetherTheyBeginAnAof) {
  EXPECT_EQ(aof_mark_of(file_of(10, "\xfa\x08"s + "aof-base\xc0\1")), AofMark::base);
  EXPECT_EQ(aof_mark_of(file_of(10, "\xfa\x08"s + "aof-base\xc0\0"s)), AofMark::none);
  const std::string preamble = file_of(9, "\xfa\x0c"s + "aof-preamble\xc0\1" + string_item);
  EXPECT_EQ(aof_mark_of(preamble + "*1\r\n"), AofMark::preamble);
  EXPECT_EQ(size_of_leading_rdb(preamble + "*1\r\n").value(), preamble.size());
}

TEST(RdbFiles, DamageWithoutAChecksumIsRefused) {
  const std::string member_twice = "\2\1s\2\1a\1a";
  EXPECT_EQ(surveyed(file_of(9, member_twice)).value().obstacles.size(), 1u);
  EXPECT_EQ(refusal("REDIS0009" + member_twice + '\xff' + std::string(8, '\0')),
            "is damaged: the value at byte 9 cannot be decoded");
}

std::string listpack_of(std::initializer_list<std::string_view> elements) {
  state::rdb::ListpackWriter packed;
  for (const std::string_view element : elements) packed.string(element);
  state::rdb::Writer out;
  out.string(packed.take());
  return out.take();
}

const std::string plain_hash_payload = payload_of({14, 4, "\2\1f\1x\1g\1y"});

TEST(RdbFiles, HashesWithTemplatesBecomePlainOnes) {
  const std::string shared = "\xf2\7\2\1f\1g", values = listpack_of({"7", "x", "y"});
  for (const std::string& hash :
       {"\x1d\1h\0"s + listpack_of({"f", "g"}) + values, "\x1e\1h" + values,
        "\x1f\1h\1\2\1f\1g\1x\1y"s, "\x20\1h\7\1x\1y"s}) {
    const std::string file = file_of(15, shared + hash + string_item);
    EXPECT_EQ(surveyed(file).value().keys, 2u);
    RdbItem item;
    ASSERT_TRUE(RdbReader::open(file)->next(item));
    EXPECT_EQ(payload_of(item.value), plain_hash_payload);
    EXPECT_FALSE(surveyed(file_of(14, hash)));
  }
  for (const std::string& bad : {shared, "\x20\1h\6\1x\1y"s, "\x1e\1h" + listpack_of({"7", "x"}),
                                 "\x1e\1h" + listpack_of({"7", "x", "y", "z"})})
    EXPECT_TRUE(refusal(file_of(15, shared + bad)).starts_with("is damaged"));
}

struct Replayed {
  explicit Replayed(Replay::Role role = {}, int64_t offset = 0, uint64_t first_db = 0)
      : replay(
            offset, first_db, role,
            [this](uint64_t db, Words words, bool joined) {
              lines.push_back(
                  fmt::format("{}{}: {}", joined ? "+" : "", db, fmt::join(words, " ")));
              return Result<void>();
            },
            report) {}
  Result<void> take(std::string_view bytes) {
    replay.feed(bytes);
    return replay.run(INT64_MAX);
  }

  Report report;
  std::vector<std::string> lines;
  Replay replay;
};

std::string stream_of(const std::vector<std::vector<std::string_view>>& commands) {
  Requests requests;
  for (const auto& words : commands) requests.add(words);
  return requests.bytes;
}

TEST(Replays, CanBeResumedAfterAnyByte) {
  const std::string stream = stream_of({{"SELECT", "3"},
                                        {"INCR", "a"},
                                        {"PING"},
                                        {"MULTI"},
                                        {"INCR", "b"},
                                        {"SELECT", "4"},
                                        {"INCR", "c"},
                                        {"EXEC"},
                                        {"REPLCONF", "GETACK", "*"},
                                        {"FUNCTION", "LOAD", "code"}});
  const std::vector<std::string> all = {"3: INCR a", "3: INCR b", "+4: INCR c",
                                        "4: FUNCTION LOAD REPLACE code"};
  for (size_t cut = 0; cut <= stream.size(); ++cut) {
    Replayed first;
    for (size_t i = 0; i < cut; ++i) ASSERT_TRUE(first.take(stream.substr(i, 1)));
    Replayed second({}, first.replay.offset(), first.replay.db());
    ASSERT_TRUE(second.take(stream.substr(static_cast<size_t>(first.replay.offset()))));
    first.lines.insert(first.lines.end(), second.lines.begin(), second.lines.end());
    EXPECT_EQ(first.lines, all) << cut;
    EXPECT_EQ(second.replay.offset(), std::ssize(stream));
  }
}

TEST(Replays, DropTheOptionsThatOnlyReplicasAccept) {
  Replayed replayed;
  ASSERT_TRUE(
      replayed.take(stream_of({{"XADD", "s", "MINID", "=", "1", "LIMIT", "5", "2-0", "limit", "1"},
                               {"XTRIM", "s", "MAXLEN", "=", "1", "LIMIT", "5", "ACKED"},
                               {"XADD", "s", "IDMP", "p", "m", "3-0", "f", "v"},
                               {"XADD", "s", "IDMP", "p", "m", "*", "f", "v"},
                               {"XADD", "s", "IDMPAUTO", "p", "MAXLEN", "9", "4-0", "f", "v"}})));
  EXPECT_EQ(replayed.lines,
            (std::vector<std::string>{"0: XADD s MINID = 1 2-0 limit 1",
                                      "0: XTRIM s MAXLEN = 1 ACKED", "0: XADD s 3-0 f v",
                                      "+0: XIDMPRECORD s p m 3-0", "0: XADD s MAXLEN 9 4-0 f v"}));
}

TEST(Replays, RestoreAHashWithATemplateAndNoChecksum) {
  const std::string body = "\x1f\1\2\1f\1g\1x\1y\x0f\0"s, damaged = body + "checksum";
  Replayed replayed;
  ASSERT_TRUE(replayed.take(stream_of(
      {{"RESTORE", "h", "0", body + std::string(8, '\0')}, {"RESTORE", "h", "0", damaged}})));
  EXPECT_EQ(replayed.lines,
            (std::vector{"0: RESTORE h 0 " + plain_hash_payload, "0: RESTORE h 0 " + damaged}));
}

TEST(Replays, StopAtWhatWouldHitOtherKeysOrHasNoPlace) {
  const std::string flush = stream_of({{"FLUSHALL"}});
  Replayed in_cluster({.in_cluster = true}), merging({.merges = true});
  EXPECT_FALSE(in_cluster.take(flush));
  EXPECT_TRUE(in_cluster.replay.needs_full_copy());
  EXPECT_EQ(merging.take(flush).error().fault, Fault::refused);
  EXPECT_TRUE(in_cluster.lines.empty() && merging.lines.empty());

  const std::string beyond = stream_of({{"SELECT", "16"}, {"FLUSHDB"}, {"FLUSHALL"}});
  EXPECT_FALSE(Replayed().take(beyond));
  Replayed forced({.force = true});
  EXPECT_TRUE(forced.take(beyond));
  EXPECT_EQ(forced.lines, std::vector<std::string>{"15: FLUSHALL"});
  EXPECT_EQ(forced.report.commands_left_out, 1u);
}

}  // namespace
}  // namespace coterie::importer
