// Records as JSON, from the changes of Coterie and back into its commands.
#include "coterie/data/pipe/record.h"

#include <gmock/gmock.h>

#include "coterie/data/pipe/feed_source.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/middle.h"
#include "coterie/data/pipe/value_commands.h"

namespace coterie::pipe {
namespace {

TEST(JsonParts, KeepValuesAsTheyAreWritten) {
  const auto members =
      members_of(R"( {"a" : 123456789012345678901234567890.10 ,"\u00e9\ud83d\ude00":[1, {}]} )");
  ASSERT_TRUE(members);
  EXPECT_EQ(member_named(*members, "a"), "123456789012345678901234567890.10");
  EXPECT_EQ(elements_of(member_named(*members, "é😀")), (std::vector<std::string_view>{"1", "{}"}));
}

TEST(JsonParts, RefuseWhatIsNotJson) {
  for (const char* value :
       {"", "01", "1.", "-", "1e", "+1", "NaN", "tru", "[1,]", "[1 2]", "{1:2}", "\"\\x\"",
        "\"\\u12\"", "\"\\u+123\"", "\"\t\"", "\"\xc3\"", "\"", "1}{"})
    EXPECT_FALSE(members_of(std::string("{\"a\":") + value + "}")) << value;
  const auto nested = [](size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']');
  };
  EXPECT_TRUE(elements_of(nested(json_nesting_max)));
  EXPECT_FALSE(elements_of(nested(json_nesting_max + 1)));
  for (const char* value :
       {R"("\ud800")", R"({"base64":"A"})", R"({"base64":"A=AA"})", R"({"base64":1})", "1"})
    EXPECT_FALSE(bytes_of(value)) << value;
}

TEST(PipeRecord, KeepsAnyBytesOnItsWayThroughAProgram) {
  for (const std::string& key :
       {std::string(), std::string("a\0\"\\\n\x1f é", 9), std::string("\xff"),
        std::string("\xff\xfe"), std::string("\xff\0\0", 3)}) {
    const Record record{Op::put, key, "hash", R"({"a":"b"})", 7, 1'000, 900, "hset"};
    std::string json;
    append_json(json, record);
    EXPECT_EQ(parse_change(json), record) << json;
  }
}

TEST(PipeRecord, BecomesTheCommandsThatWriteItsValueAgain) {
  using changes::Type;
  const auto commands = [](Type type, std::vector<changes::Element> elements) {
    const changes::Change change{.type = type, .value = "\xff", .elements = std::move(elements)};
    return commands_for_put("k", record_of(change).value(), false).value();
  };
  using Commands = std::vector<client::Command>;
  EXPECT_EQ(commands(Type::string, {}), (Commands{{"SET", "k", "\xff"}}));
  for (const std::string bytes : {"plain", "\xfe"}) {
    EXPECT_EQ(commands(Type::hash, {{bytes, "v"}, {"f", bytes}}),
              (Commands{{"HSET", "k", bytes, "v", "f", bytes}}));
    EXPECT_EQ(commands(Type::list, {{"0", bytes}, {"1", ""}}),
              (Commands{{"RPUSH", "k", bytes, ""}}));
    EXPECT_EQ(commands(Type::set, {{bytes, ""}}), (Commands{{"SADD", "k", bytes}}));
    EXPECT_EQ(commands(Type::zset, {{bytes, "0.1"}, {"b", "-inf"}}),
              (Commands{{"ZADD", "k", "0.1", bytes, "-inf", "b"}}));
    EXPECT_EQ(
        commands(Type::stream, {{"1-1 a b", bytes}, {"1-1 c", "2"}, {"1-10 a", "3"}}),
        (Commands{{"XADD", "k", "1-1", "a b", bytes, "c", "2"}, {"XADD", "k", "1-10", "a", "3"}}));
  }
}

TEST(PipeRecord, NamesTheFirstNumberThatADocumentWouldRound) {
  EXPECT_EQ(
      first_rounded_number(
          R"({"a\"1.00000000000000000001":[9.90,-0.0,1e300,9007199254740993,0.10000000000000001]})"),
      "");
  for (const std::string number : {"-1.00000000000000000001", "1e999", "9007199254740993.0"})
    EXPECT_EQ(first_rounded_number("[0.5," + number + "]"), number);
}

TEST(PipeRecord, IsRefusedIfItsValueDoesNotFitItsType) {
  for (const auto& [type, value] :
       {std::pair("hash", "1"), std::pair("hash", "{}"), std::pair("set", "{}"),
        std::pair("zset", R"({"a":"high"})"), std::pair("table", "1"),
        std::pair("stream", R"([{"id":"MAXLEN","fields":{"a":1}}])")})
    EXPECT_FALSE(commands_for_put("k", {.op = Op::put, .type = type, .value = value}, false))
        << type << value;
  EXPECT_FALSE(record_of({.op = changes::Op::too_large}));
}

}  // namespace
}  // namespace coterie::pipe
