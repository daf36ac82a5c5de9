// The rules that no checker of the server has, one by one. Whole runs are in tests/exercise.
#include <gmock/gmock.h>

#include "coterie/course/exercise_runner/workload.h"

namespace coterie::exercise {
namespace {

struct Step {
  std::string type, request;  // fields, with ' for "
  const char* reply = "";     // null: there is none
  uint32_t client = 1;
  bool is_final = false;
};

json::object body(const std::string& type, std::string fields) {
  std::replace(fields.begin(), fields.end(), '\'', '"');
  json::object object = json::parse("{" + fields + "}").as_object();
  object["type"] = type;
  return object;
}

// The steps follow one another.
std::string_view broken_rule(std::string_view exercise, const std::vector<Step>& steps) {
  const auto workload = (*find_exercise(exercise))->workload(Protocol::coterie);
  std::vector<Exchange> exchanges;
  for (const Step& step : steps) {
    Exchange one{exchanges.size(), step.client, step.client, body(step.type, step.request)};
    one.called = one.returned = {std::ssize(exchanges)};
    one.is_final = step.is_final;
    if (step.reply != nullptr) {
      one.reply = body(step.type + "_ok", step.reply);
      one.outcome = checker::Outcome::ok;
    }
    workload->observe(one);
    exchanges.push_back(std::move(one));
  }
  const auto finding = workload->check(exchanges);
  return finding ? rule_name(finding->rule) : "none";
}

TEST(ExerciseRules, Broadcast) {
  const Step sent{"broadcast", "'message': 1"}, unknown{"broadcast", "'message': 1", nullptr};
  const Step empty{"read", "", "'messages': []", 2, true},
      full{"read", "", "'messages': [1]", 2, true};
  EXPECT_EQ(broken_rule("broadcast", {sent, empty, full}), "none");
  EXPECT_EQ(broken_rule("broadcast", {unknown, empty}), "none");
  EXPECT_EQ(broken_rule("broadcast", {unknown, full}), "none");
  EXPECT_EQ(broken_rule("broadcast", {sent, empty}), "lost");
  EXPECT_EQ(broken_rule("broadcast", {full, sent}), "wrong-reply");
}

TEST(ExerciseRules, Chat) {
  const Step question{"post", "'message': 1"}, seen{"read", "", "'messages': [1]", 2};
  const Step answer{"post", "'message': 2", "", 2}, answer_alone{"read", "", "'messages': [2]", 3};
  EXPECT_EQ(broken_rule("causal-chat", {question, answer, answer_alone}), "none");
  EXPECT_EQ(broken_rule("causal-chat", {question, seen, answer, answer_alone}), "causality");
  EXPECT_EQ(broken_rule("causal-chat", {question, {"read", "", "'messages': []"}}), "causality");
}

TEST(ExerciseRules, Counter) {
  const auto ends_with = [](const char* reply) {
    return broken_rule(
        "counter",
        {{"add", "'delta': 2"}, {"add", "'delta': 1", nullptr}, {"read", "", reply, 1, true}});
  };
  EXPECT_EQ(ends_with("'value': 1"), "lost");
  EXPECT_EQ(ends_with("'value': 2"), "none");
  EXPECT_EQ(ends_with("'value': 3"), "none");
  EXPECT_EQ(ends_with("'value': 4"), "duplicate");
}

TEST(ExerciseRules, Log) {
  const auto then = [](const Step& last) {
    return broken_rule("log", {{"send", "'key': 'a', 'msg': 7", "'offset': 1"},
                               {"send", "'key': 'a', 'msg': 8", "'offset': 5"},
                               {"commit_offsets", "'offsets': {'a': 1}"},
                               last});
  };
  const std::string all = "'offsets': {'a': 0}";
  EXPECT_EQ(then({"poll", all, "'msgs': {'a': [[1, 7], [5, 8]]}", 1, true}), "none");
  EXPECT_EQ(then({"poll", all, "'msgs': {'a': [[1, 7]]}"}), "none");
  EXPECT_EQ(then({"poll", all, "'msgs': {'a': [[1, 7]]}", 1, true}), "lost");
  EXPECT_EQ(then({"poll", all, "'msgs': {'a': [[5, 8]]}"}), "lost");
  EXPECT_EQ(then({"poll", all, "'msgs': {'a': [[1, 7], [1, 7]]}"}), "wrong-reply");
  EXPECT_EQ(then({"poll", all, "'msgs': {'a': [[1, 7], [2, 7]]}"}), "duplicate");
  EXPECT_EQ(then({"poll", all, "'msgs': {'b': [[1, 7]]}"}), "wrong-reply");
  EXPECT_EQ(then({"send", "'key': 'a', 'msg': 9", "'offset': 5"}), "duplicate");
  EXPECT_EQ(then({"send", "'key': 'a', 'msg': 9", "'offset': 3"}), "wrong-reply");
  EXPECT_EQ(then({"list_committed_offsets", "", "'offsets': {'a': 1}", 1, true}), "none");
  EXPECT_EQ(then({"list_committed_offsets", "", "'offsets': {}", 1, true}), "lost");
  EXPECT_EQ(then({"list_committed_offsets", "", "'offsets': {'a': 5}"}), "wrong-reply");
}

}  // namespace
}  // namespace coterie::exercise
