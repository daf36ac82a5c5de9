// The list-append workload against a store in memory that loses requests and answers. An honest store
// passes, and each way of breaking a promise is found.
#include "coterie/tools/workload/list_append.h"

#include <algorithm>
#include <map>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/tools/checker/list_append/list_append.h"

namespace coterie::torture {
namespace {

enum class ListFlaw { none, ignores_watch, forgets_once, reverses_pipelines, damages_padding };

class ListStore {
 public:
  using Words = std::vector<std::string>;
  explicit ListStore(ListFlaw flaw) : flaw_(flaw) {}

  workload::Answer perform(uint32_t client, workload::Step step) {
    step.ahead.push_back(step.words);
    const bool reverses = flaw_ == ListFlaw::reverses_pipelines && step.words[0] != "EXEC";
    std::vector<workload::Answer> answers(step.ahead.size());
    for (size_t n = 0; n < answers.size(); ++n) {
      const size_t i = reverses ? answers.size() - 1 - n : n;
      answers[i].value = execute(client, step.ahead[i]);
    }
    workload::Answer last = answers.back();
    last.ahead.assign(answers.begin(), answers.end() - 1);
    return last;
  }

  std::map<std::string, Words> lists;
  std::map<std::string, uint64_t> commands;  // how often each came
  size_t largest_bytes = 0;

 private:
  using Kind = resp::Value::Kind;
  static resp::Value reply(Kind kind, std::string text = {}) {
    return {kind, 0, std::move(text), {}};
  }

  resp::Value execute(uint32_t client, const Words& words) {
    const std::string& name = words[0];
    ++commands[name];
    if (name == "EXEC") return exec(client);
    if (queued_.contains(client)) {
      queued_[client].push_back(words);
      return reply(Kind::simple, "QUEUED");
    }
    if (name == "RPUSH" || name == "LRANGE")
      return access(words[1], name == "RPUSH" ? words[2] : "");
    if (name == "EVAL" || name == "EVALSHA") return script(words);
    if (name == "ONCE") {
      const std::string request = words[1] + " " + words[2];
      if (!kept_.contains(request) || flaw_ == ListFlaw::forgets_once)
        kept_[request] = script({words.begin() + 3, words.end()});
      return kept_[request];
    }
    if (name == "MULTI") queued_[client] = {};
    if (name == "DEL") lists.erase(words[1]);
    for (size_t i = 1; name == "WATCH" && i < words.size(); ++i)
      watched_[client].emplace(words[i], lists[words[i]].size());
    return reply(Kind::simple, "OK");
  }

  resp::Value exec(uint32_t client) {
    const std::vector<Words> queued = std::move(queued_.extract(client).mapped());
    for (const auto& [key, length] : std::exchange(watched_[client], {})) {
      const bool changed = !lists.contains(key) || lists[key].size() != length;
      if (changed && flaw_ != ListFlaw::ignores_watch) return reply(Kind::null);
    }
    resp::Value all = reply(Kind::array);
    for (const Words& words : queued) all.elements.push_back(execute(client, words));
    return all;
  }

  resp::Value script(const Words& words) {
    const size_t declared = std::stoul(words[2]), calls = (words.size() - 3) / 2;
    resp::Value all = reply(Kind::array);
    for (size_t i = 0; i < calls; ++i)
      all.elements.push_back(
          access(words[3 + i + (i < declared ? 0 : calls)], words[3 + declared + i]));
    return all;
  }

  resp::Value access(const std::string& key, const std::string& item) {
    Words& list = lists[key];
    resp::Value value = reply(item.empty() ? Kind::array : Kind::integer);
    if (item.empty()) {
      for (const std::string& one : list) value.elements.push_back(reply(Kind::bulk, one));
      return value;
    }
    list.push_back(flaw_ == ListFlaw::damages_padding ? item.substr(0, 100) : item);
    largest_bytes = std::max(largest_bytes, list.size() * item.size());
    value.integer = static_cast<int64_t>(list.size());
    return value;
  }

  ListFlaw flaw_;
  std::map<uint32_t, std::vector<Words>> queued_;
  std::map<uint32_t, std::map<std::string, size_t>> watched_;  // with the lengths they had
  std::map<std::string, resp::Value> kept_;
};

checker::CheckResult run_list_append(ListStore& store) {
  const workload::ListAppend workload({.lists = 4, .retired_max = 5});
  std::vector<std::unique_ptr<workload::Script>> scripts;
  Random random(1);
  int64_t now = 0;
  const auto step_of = [&](uint32_t client, double loss) {
    const std::optional<workload::Step> step = scripts[client]->next();
    if (!step) return false;
    workload::Answer answer;
    if (!random.chance(loss)) answer = store.perform(client, *step);
    if (random.chance(loss)) answer = {};
    now += 2;
    scripts[client]->answered(answer, now, now + 1);
    return true;
  };
  workload::ScriptOptions options;
  for (; options.client < 4; options.seed = ++options.client)
    scripts.push_back(workload.script(options));
  for (int i = 0; i < 3'000; ++i) step_of(static_cast<uint32_t>(random.below(4)), 0.05);
  for (const auto& script : scripts) script->abandon();
  scripts.push_back(workload.closing_reads(options));
  while (step_of(4, 0)) {
  }
  checker::History history;
  for (const auto& script : scripts) {
    EXPECT_EQ(script->surprise(), std::nullopt);
    for (checker::Operation& one : script->take()) history.push_back(std::move(one));
  }
  EXPECT_TRUE(std::all_of(history.begin(), history.end(), workload::is_list_append));
  return checker::check_list_append(history);
}

TEST(ListAppendWorkload, UsesEveryFormAndKeepsTheDataBounded) {
  ListStore store(ListFlaw::none);
  const checker::CheckResult checked = run_list_append(store);
  EXPECT_EQ(checked.verdict, checker::Verdict::holds) << checked.why;
  for (const char* name : {"MULTI", "WATCH", "EVAL", "EVALSHA", "ONCE", "DEL"})
    EXPECT_GT(store.commands[name], 50u) << name;
  EXPECT_LE(store.lists.size(), 20u);
  EXPECT_GT(store.largest_bytes, 8'192u);
}

TEST(ListAppendWorkload, FindsEachBrokenPromise) {
  for (const ListFlaw flaw : {ListFlaw::ignores_watch, ListFlaw::forgets_once,
                              ListFlaw::reverses_pipelines, ListFlaw::damages_padding}) {
    ListStore store(flaw);
    EXPECT_EQ(run_list_append(store).verdict, checker::Verdict::violated) << static_cast<int>(flaw);
  }
}

}  // namespace
}  // namespace coterie::torture
