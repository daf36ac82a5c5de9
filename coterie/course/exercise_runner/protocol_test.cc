// The lines of a node, and the services that answer some of them.
#include "coterie/course/exercise_runner/protocol.h"

#include <gmock/gmock.h>

#include "coterie/course/exercise_runner/key_value_service.h"

namespace coterie::exercise {
namespace {

using Consistency = KeyValueService::Consistency;

Result<Output> read(std::string_view line) { return read_output(line, Protocol::coterie); }

TEST(NodeOutput, IsReadWithByteOrderMarkAndCarriageReturn) {
  const Done done = std::get<Done>(read("\xEF\xBB\xBF {\"done\": 3.0, \"wake\": 7.5}\r").value());
  EXPECT_EQ(done.step, 3);
  EXPECT_EQ(done.wake_ms, 8);
}

TEST(NodeOutput, DebuggingLinesAreNoise) {
  for (const char* line :
       {"hello", "42", "{'dest': 'n1'}", R"({"level": "info"})", R"(sent {"done": 1})",
        R"({"step": 2, "dest": "n1", "body": {"type": "echo"}})"})
    EXPECT_TRUE(std::holds_alternative<Noise>(read(line).value())) << line;
}

TEST(NodeOutput, WrongLinesAreRefused) {
  for (const char* line :
       {R"({"done": true})", R"({"done": 1e99})", R"({"done": 1, "wake": "soon"})", R"({"done": 1)",
        R"({"store": 1})", R"({"dest": "n1", "body": {}})",
        R"({"dst": "n1", "body": {"type": "a"}})", R"({"done": 1, "store": {"a": 1}})"})
    EXPECT_FALSE(read(line)) << line;
  EXPECT_FALSE(read(R"({"store": {"a": )" + std::string(40, '[') + std::string(40, ']') + "}}"));
}

TEST(NodeOutput, EqualValuesHaveOneText) {
  EXPECT_EQ(canonical(json::parse(R"({"b": [1.0, 0.5], "a": "1"})")), R"({"a":"1","b":[1,0.5]})");
  for (const char* large : {"9007199254740993", "18446744073709551615"})
    EXPECT_EQ(canonical(json::parse(large)), large);
}

TEST(NodeOutput, RepliesMustHaveTheirShape) {
  const auto passes = [](std::string_view messages) {
    return check_reply((*find_exercise("log"))->request("poll"),
                       {{"type", "poll_ok"}, {"msgs", json::parse(messages)}})
        .has_value();
  };
  for (const char* right : {"null", R"({"a": null})", R"({"a": [[1, "x"]]})"})
    EXPECT_TRUE(passes(right)) << right;
  for (const char* wrong : {"[]", R"({"a": [1]})", R"({"a": [[1]]})", R"({"a": [["1", 2]]})"})
    EXPECT_FALSE(passes(wrong)) << wrong;
}

TEST(KeyValueService, ComparesAndSets) {
  KeyValueService service(Consistency::linearizable, 1);
  json::object cas{{"type", "cas"}, {"key", 1}, {"from", 1}, {"to", 2}};
  EXPECT_EQ(service.answer("n1", cas)["code"], code_no_such_key);
  cas["create_if_not_exists"] = true;
  EXPECT_EQ(service.answer("n1", cas)["type"], "cas_ok");
  EXPECT_EQ(service.answer("n1", cas)["code"], code_precondition_failed);
  EXPECT_EQ(service.answer("n2", {{"type", "read"}, {"key", 1}})["value"], 2);
}

TEST(KeyValueService, SequentialReadsLagButNeverGoBack) {
  KeyValueService service(Consistency::sequential, 1);
  const auto read_by = [&](const char* node) {
    return integer_of(service.answer(node, {{"type", "read"}, {"key", "x"}})["value"]).value_or(0);
  };
  int64_t last = 0, stale = 0;
  for (int64_t value = 1; value <= 100; ++value) {
    service.answer("n1", {{"type", "write"}, {"key", "x"}, {"value", value}});
    EXPECT_EQ(read_by("n1"), value);
    const int64_t before = std::exchange(last, read_by("n2"));
    EXPECT_GE(last, before);
    stale += last < value;
  }
  EXPECT_THAT(stale, testing::AllOf(testing::Gt(20), testing::Lt(90)));
}

}  // namespace
}  // namespace coterie::exercise
