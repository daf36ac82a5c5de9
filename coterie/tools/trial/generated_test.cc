// The commands that are generated from the command table, and the model that judges them.
#include <map>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/checked_keys.h"  // for every command of this program
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/trial.h"
#include "coterie/tools/workload/command_generator.h"

namespace coterie::trial {
namespace {

using Names = std::set<std::string>;

// No script runs while a command is executed, so there is none to kill.
const Names never_succeed = {"function|kill", "script|kill"};

// The model has no rule for these. Their replies are compared with the log and their effects between
// the replicas, and tests in server/state compare them with Redis. docs/internals/testing.md has the same list.
const Names not_judged = {"digest",       "function|stats",  "geohash",
                          "memory|usage", "object|encoding", "object|refcount",
                          "pfdebug",      "xcfgset",         "xidmprecord"};

TEST(GeneratedCommands, EveryDataCommandSucceedsAndIsJudged) {
  Names failing, unjudged;
  for (const workload::CommandSyntax& command : data_commands()) failing.emplace(command.name);
  ASSERT_GT(failing.size(), 200u);
  Names unexecuted = failing;
  unjudged = failing;
  Names expected_unjudged = not_judged;
  expected_unjudged.insert(never_succeed.begin(), never_succeed.end());
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    if (unexecuted.empty() && failing == never_succeed && unjudged == expected_unjudged) return;
    const Plan plan = draw_plan({.seed = seed,
                                 .nodes = 1,
                                 .duration = seconds(4),
                                 .pause_mean = milliseconds(5),
                                 .hostile = false,
                                 .faults = false});
    if (!has_generated_clients(plan)) continue;
    const TrialReport report = run_trial(plan);
    ASSERT_TRUE(report.passed()) << "seed " << seed << ": " << report.reason;
    for (const auto& [name, count] : report.commands) {
      unexecuted.erase(name);
      if (count.succeeded > 0) failing.erase(name);
      if (count.judged > 0) unjudged.erase(name);
    }
  }
  EXPECT_EQ(unexecuted, Names());
  EXPECT_EQ(failing, never_succeed)
      << "teach tools/workload/command_generator.cc their placeholders";
  EXPECT_EQ(unjudged, expected_unjudged) << "give the model a rule, or add the command to the list";
}

TEST(GeneratedCommands, EveryJsonCommandSucceedsAndIsJudged) {
  Names unjudged;
  for (const state::CommandDefinition* command : state::all_commands()) {
    if (name_of(command->family) == "json" && is_data_command(*command))
      unjudged.emplace(command->name);
  }
  ASSERT_GT(unjudged.size(), 20u);
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const TrialReport report = run_trial(draw_plan(
        {.seed = seed, .duration = seconds(3), .pause_mean = milliseconds(5), .documents = true}));
    ASSERT_TRUE(report.passed()) << "seed " << seed << ": " << report.reason;
    for (const auto& [name, count] : report.commands) {
      if (count.judged * 10 > count.succeeded * 9) unjudged.erase(name);
    }
  }
  EXPECT_EQ(unjudged, Names());
}

std::string shown(const workload::SyntaxNode& node) {
  using Kind = workload::SyntaxNode::Kind;
  if (node.kind == Kind::word) return std::string(node.word);
  std::string all;
  for (const workload::SyntaxNode& part : node.parts)
    all += (all.empty() ? "" : node.kind == Kind::choice ? "|" : " ") + shown(part);
  if (node.kind == Kind::sequence) return all;
  return node.kind == Kind::choice ? "(" + all + ")" : "[" + all + (node.repeats ? "]*" : "]");
}

TEST(GeneratedCommands, AChoiceReachesAsFarAsTheDocumentationMeans) {
  const std::map<std::string_view, std::string_view> meanings = {
      {"source LEFT | RIGHT LEFT | RIGHT timeout", "source (LEFT|RIGHT) (LEFT|RIGHT) timeout"},
      {"key [NX | IFEQ old] [EX seconds | KEEPTTL]", "key [(NX|IFEQ old)] [(EX seconds|KEEPTTL)]"},
      {"key FROMMEMBER member | FROMLONLAT x y [ASC]",
       "key (FROMMEMBER member|FROMLONLAT x y) [ASC]"},
      {"[MAXLEN | MINID [= | ~] n] * | id field", "[(MAXLEN|MINID) [(=|~)] n] (*|id) field"},
      {"<key> [AGGREGATE SUM | MIN] [a b ...]", "key [AGGREGATE (SUM|MIN)] [a b]*"}};
  for (const auto& [syntax, meaning] : meanings)
    EXPECT_EQ(shown(workload::parse_syntax(syntax)), meaning);
}

// The store of these two tests holds nothing.
resp::Value empty_store(size_t, const workload::model::Words&) { return as_received("+none\r\n"); }

TEST(ReferenceModel, NamesAWrongReplyAndWrongData) {
  workload::model::Model model(empty_store);
  EXPECT_FALSE(model.judge({0, "rpush", {"k", "a", "b"}}, as_received(":2\r\n")).wrong);
  EXPECT_FALSE(model.judge({0, "get", {"k"}}, as_received("-WRONGTYPE\r\n")).wrong);
  EXPECT_TRUE(model.judge({0, "llen", {"k"}}, as_received("-WRONGTYPE\r\n")).wrong);
  EXPECT_TRUE(model.judge({0, "lindex", {"k", "0"}}, as_received("$1\r\nb\r\n")).wrong);
  EXPECT_TRUE(model.compare({0, "k"}));
  EXPECT_FALSE(model.compare({1, "k"}));
}

TEST(ReferenceModel, PredictsWhatAPathChanges) {
  workload::model::Model model(empty_store);
  const auto is_right = [&](const char* name, workload::model::Words args, std::string_view reply) {
    const auto verdict = model.judge({0, name, std::move(args)}, as_received(reply));
    return verdict.judged && !verdict.wrong;
  };
  EXPECT_TRUE(is_right("json.set", {"k", "$", R"({"a":[1,2,3]})"}, "+OK\r\n"));
  EXPECT_TRUE(is_right("json.del", {"k", "$.a[0,1,0]"}, ":2\r\n"));
  EXPECT_FALSE(is_right("json.get", {"k", ".a"}, "$3\r\n[2]\r\n"));
  EXPECT_TRUE(is_right("json.get", {"k", ".a"}, "$3\r\n[3]\r\n"));
}

TEST(ReferenceModel, TakesTheKeysOfACommandThatItDoesNotKnowFromTheStore) {
  workload::model::Model model(empty_store);
  EXPECT_TRUE(model.judge({0, "set", {"k", "v"}}, as_received("+OK\r\n")).judged);
  EXPECT_FALSE(model.judge({0, "vanish", {"k"}, {"k"}}, as_received(":1\r\n")).judged);
  EXPECT_FALSE(model.compare({0, "k"}));
}

}  // namespace
}  // namespace coterie::trial
