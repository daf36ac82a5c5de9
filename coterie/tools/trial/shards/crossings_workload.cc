// Commands whose keys are in several groups. No log has such a command, only its results, so the oracle
// cannot judge it. Here each conversation has fresh keys and a reference model of its own.
#include <memory>
#include <string_view>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// A, B and C stand for the keys, K for each of them in turn, and # for a small number.
struct CrossingType {
  std::string_view fill, read;
  std::vector<std::string_view> commands;
};

const CrossingType& some_crossing_type(Random& random) {
  static const CrossingType all[] = {
      {"SET K #",
       "GET K",
       {"MSET A # B #", "MSETNX A # B #", "MGET A B C", "BITOP XOR A B C", "BITOP NOT A B"}},
      {"RPUSH K # # #",
       "LRANGE K 0 -1",
       {"LMOVE A B LEFT RIGHT", "RPOPLPUSH A B", "LMPOP 2 A B LEFT COUNT #", "SORT A STORE B"}},
      {"SADD K # # #",
       "SMEMBERS K",
       {"SMOVE A B #", "SUNIONSTORE A B C", "SINTERSTORE A A B", "SDIFFSTORE A B C",
        "SINTERCARD 2 A B"}},
      {"ZADD K # # # #",
       "ZRANGE K 0 -1 WITHSCORES",
       {"ZUNIONSTORE A 2 B C WEIGHTS # #", "ZINTERSTORE A 2 A B", "ZDIFFSTORE A 2 B C",
        "ZRANGESTORE A B 0 #", "ZMPOP 2 A B MIN"}},
      {"HSET K # # # #", "HGETALL K", {"DEL A B", "UNLINK A B C", "EXISTS A B A"}}};
  return all[random.below(std::size(all))];
}

class CrossingsWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    constexpr std::string_view of_any_type[] = {"RENAME A B", "RENAMENX A B", "COPY A B",
                                                "COPY A B REPLACE"};
    Random& random = talk.random();
    const CrossingType& type = some_crossing_type(random);
    Talk::Words keys(3);
    for (std::string& key : keys)
      key = tagged(random.below(shared_tags), "crossing" + talk.unique());
    Talk::Pipeline before, after;
    for (const std::string& key : keys) {
      Talk::Words fill = spell(type.fill, {key}, random);
      // A large value stays with its owner. SORT needs numbers.
      if (fill[0] != "RPUSH" && random.chance(0.3)) fill.back().resize(5'000, 'x');
      if (random.chance(0.75)) before.push_back(fill);
      const std::string far_away_ms = std::to_string(4'000'000'000'000 + random.below(1'000));
      before.push_back(random.chance(0.5) ? Talk::Words{"PEXPIREAT", key, far_away_ms}
                                          : Talk::Words{"TYPE", key});
      after.insert(after.end(),
                   {spell(type.read, {key}, random), {"PEXPIRETIME", key}, {"DEL", key}});
    }
    const std::string_view form = random.chance(0.4)
                                      ? of_any_type[random.below(std::size(of_any_type))]
                                      : type.commands[random.below(type.commands.size())];
    const Talk::Words command = spell(form, keys, random);
    const auto model =
        std::make_shared<Model>([](size_t, const Talk::Words&) { return resp::Value(); });
    const std::string about = fmt::format("around {}", fmt::join(command, " "));
    judge(talk, model, about, {after, {command}, before});
  }

 private:
  using Model = workload::model::Model;

  static Talk::Words spell(std::string_view form, const Talk::Words& keys, Random& random) {
    Talk::Words words;
    for (const std::string_view word : words_of(form)) {
      const size_t key = word == "K" ? 0 : std::string_view("ABC").find(word);
      words.push_back(word == "#"         ? std::to_string(random.between(1, 4))
                      : key < keys.size() ? keys[key]
                                          : std::string(word));
    }
    return words;
  }

  // Sends the pipelines from the last to the first, until an outcome is in doubt.
  static void judge(Talk& talk, const std::shared_ptr<Model>& model, const std::string& about,
                    std::vector<Talk::Pipeline> rest) {
    if (rest.empty()) return;
    const Talk::Pipeline pipeline = std::move(rest.back());
    rest.pop_back();
    talk.ask_all(pipeline, {}, [=, &talk](const std::vector<Told>& all) {
      for (size_t i = 0; i < all.size(); ++i) {
        if (!all[i].ok()) return;
        const std::vector<std::string_view> args(pipeline[i].begin() + 1, pipeline[i].end());
        const auto verdict = model->judge(
            model_command(*state::find_command(pipeline[i][0]), 0, args), all[i].value);
        if (verdict.wrong) talk.wrong(fmt::format("{}, {}", about, *verdict.wrong));
        if (!verdict.judged) return;
      }
      judge(talk, model, about, rest);
    });
  }
};

}  // namespace

std::unique_ptr<Workload> crossings_workload() { return std::make_unique<CrossingsWorkload>(); }

}  // namespace coterie::trial
