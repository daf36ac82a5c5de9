// See lone_index.h.
#include "coterie/tools/trial/lone/lone_index.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/long_read.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/lone/restless_twin.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial::lone {

namespace {

// A sign in these patterns stands for one of its choices. Besides, ! is a key, # a number, ^ a vector of three
// numbers, _ a space within a word, and \ an underscore.
const std::map<char, std::string_view> index_choices = {
    {'&', "tea tea tea teas rice rice jump jumps jumped the w# w# r#s r#ing"},
    {'?', "& &_& &_&_&_& tea_rice_tea &_&_&_&_&_&_&_&_&_& tea_&_r#s"},
    {';', "a a b ab t# t# a,b a,t#,a"},
    {'`', "10.#,50.# 10.#,49.# -179.9#,0.# 179.9#,0.#"},
    {'+',
     "& & @w:& @x:& @w|x:& r1* *ing *um* %ric% \"tea_rice\" @w:\"&_&\" @t:{a} @t:{t#|ab} @t:{t1*} "
     "@n:[#_inf] @n:[-#_(#] @n:[-inf_#] @g:[10.5_50_#_km] @g:[180_0.5_#_km] ismissing(@n)"},
    {'<', "+ + + (+)_(+) (+)|(+) (+)_-(+) -(+) (+)_~(+) ((+)|(+))_(+) (+)|(&)=>{$weight:3} *"},
    {'/', "BM25STD BM25STD BM25STD.TANH TFIDF.NOSLOP TFIDF.DOCNORM.NOSLOP DISMAX"}};

constexpr std::string_view whole_indexed_hash = "HSET ! w ? x ? t ; n # g ` v ^ y ? m #";
constexpr std::string_view indexed_changes[] = {whole_indexed_hash,
                                                "HSET ! w ? t ;",
                                                "HSET ! w ?",
                                                "HSET ! x ?",
                                                "HSET ! t ;",
                                                "HSET ! n -#",
                                                "HSET ! g `",
                                                "HSET ! v ^",
                                                "HSET ! n &",
                                                "HSET ! y ? m &",
                                                "HSET ! other #",
                                                "HDEL ! w n",
                                                "HDEL ! v t g m",
                                                "DEL ! !",
                                                "HINCRBY ! n #",
                                                "RENAME ! !",
                                                "RENAME ! out",
                                                "COPY out ! REPLACE",
                                                "SET ! text",
                                                "MOVE ! 1",
                                                "PEXPIRE ! #",
                                                "PERSIST !",
                                                "HPEXPIRE ! # FIELDS 2 w n",
                                                "HGETDEL ! FIELDS 2 x v"};
constexpr std::string_view index_questions[] = {
    "FT.SEARCH i < NOCONTENT WITHSCORES SCORER / LIMIT 0 5",
    "FT.SEARCH i < NOCONTENT WITHSCORES SCORER / LIMIT 0 500",
    "FT.SEARCH i < SORTBY n DESC LIMIT 2 6 RETURN 2 n t",
    "FT.SEARCH i < SORTBY w LIMIT 0 4 WITHSORTKEYS",
    "FT.SEARCH i (<)=>[KNN_5_@v_$v_AS_d] PARAMS 2 v ^ RETURN 1 d",
    "FT.SEARCH i @v:[VECTOR\\RANGE_#_$v] PARAMS 2 v ^ NOCONTENT LIMIT 0 500",
    "FT.AGGREGATE i < GROUPBY 1 @t REDUCE SUM 1 @n REDUCE COUNT 0"};
constexpr std::string_view added_index_fields = "y TEXT WEIGHT 3 m NUMERIC";

class IndexRun {
 public:
  explicit IndexRun(uint64_t seed) : random_(seed) {}

  Wrong run() {
    const uint64_t created_at = random_.below(3), altered_at = 3 + random_.below(5);
    for (uint64_t round = 0; round < 9 && !wrong_; ++round) {
      std::vector<std::string> requests;
      requests.reserve(keys_);
      for (uint64_t i = 0; i < (round % 5 == 0 ? keys_ : 0); ++i)
        requests.push_back(drawn(whole_indexed_hash));
      // So many keys end at once that they leave the lists in one pass.
      for (uint64_t i = 0; i < (round % 4 == 3 ? keys_ : 0); ++i)
        requests.push_back(drawn("PEXPIRE ! 40"));
      if (round == created_at) requests.push_back(drawn(definition_));
      if (round == altered_at) {
        requests.push_back(drawn(fmt::format("FT.ALTER i SCHEMA ADD {}", added_index_fields)));
        definition_ += fmt::format(" {}", added_index_fields);
      }
      if (!requests.empty()) apply(requests, 0);
      for (uint64_t left = random_.below(12); left > 0; --left) change();
      if (round >= created_at) compare();
    }
    return wrong_;
  }

 private:
  std::string filled(std::string_view pattern) {
    std::string text;
    for (const char sign : pattern) {
      if (const auto found = index_choices.find(sign); found != index_choices.end()) {
        const std::vector<std::string_view> choices = words_of(found->second);
        text += filled(choices[random_.below(choices.size())]);
      } else if (sign == '!' || sign == '#') {
        text +=
            fmt::format("{}{}", sign == '!' ? "k" : "", random_.below(sign == '!' ? keys_ : 99));
      } else if (sign == '^') {
        for (int i = 0; i < 3; ++i) text += static_cast<char>('a' + random_.below(20));
      } else {
        text += sign == '_' ? ' ' : sign == '\\' ? '_' : sign;
      }
    }
    return text;
  }

  std::string drawn(std::string_view pattern) {
    Words words;
    for (const std::string_view word : words_of(pattern)) words.push_back(filled(word));
    return request_of(words);
  }

  state::ApplyEffects apply(const std::vector<std::string>& requests, int64_t passed_ms) {
    const Entry entry = entry_for(state_, state_.now_ms() + passed_ms, requests);
    state::ApplyEffects effects, of_twin;
    state_.apply(entry, effects);
    twin_.apply(entry, {}, of_twin);
    const auto text = [](const state::SessionReply& one) { return one.reply.view(); };
    if (!wrong_ && !std::ranges::equal(effects.replies, of_twin.replies, {}, text, text))
      wrong_ = fmt::format("the twin gives {} another reply", describe_request(requests.back()));
    if (!wrong_) wrong_ = twin_.stir(state_);
    return effects;
  }

  void change() {
    std::vector<std::string> requests(1 + random_.below(6));
    for (std::string& one : requests)
      one = drawn(indexed_changes[random_.below(std::size(indexed_changes))]);
    apply(requests, random_.between(0, 15));
  }

  static std::string answer(const state::State& state, const std::string& request, size_t slice) {
    const auto [command, db, args] = parts_of_request(request);
    if (slice == 0) return resp::describe(as_received(state.read(command, 0, args).view()));
    for (state::LongRead read(state, command, 0, args, 0);;) {
      if (const auto reply = read.advance(slice)) return resp::describe(as_received(reply->view()));
    }
  }

  void expect(const std::string& request, const std::string& got, const std::string& right,
              std::string_view whom) {
    if (wrong_ || (got == right && !got.starts_with("(error)"))) return;
    wrong_ = fmt::format("{} is answered {:.400} by {}, but {:.400} by a new one",
                         describe_request(request), got, whom, right);
  }

  static void complete(state::State& state) {
    while (state.data().keyspace.has_backlog()) execute(state, request_of({"EXISTS", "out"}));
  }

  static std::string figures_of(state::State state, const std::string& request) {
    for (int i = 0; i < 4; ++i) execute(state, request_of({"EXISTS", "out"}));  // ends what is due
    complete(state);
    const std::string all = answer(state, request, 0);
    return all.substr(std::min(all.find("num_docs"), all.size()));
  }

  void compare() {
    state::State begun = state_;
    execute(begun, drawn("FT.DROPINDEX i"));
    execute(begun, drawn(definition_));
    state::State built = begun;
    complete(built);
    for (int i = 0; i < 7; ++i) {
      const std::string request =
          drawn(i == 0 ? "FT.TAGVALS i t"
                       : fmt::format("{} DIALECT 2",
                                     index_questions[random_.below(std::size(index_questions))]));
      const std::string right = answer(built, request, 0);
      expect(request, answer(state_, request, 1 + random_.below(200)), right, "an index");
      if (i % 2 == 1) expect(request, answer(begun, request, 0), right, "an unfinished index");
      apply({request}, 0);
    }
    const std::string info = drawn("FT.INFO i");
    expect(info, figures_of(state_, info), figures_of(built, info), "an index");
    if (random_.chance(0.5)) kept_ = state_;
  }

  Random random_;
  const uint64_t keys_ = random_.chance(0.2) ? 260 : 20 + random_.below(70);
  std::string definition_ =
      "FT.CREATE i PREFIX 1 k SCHEMA w TEXT SORTABLE x TEXT NOSTEM WEIGHT 2 t TAG n NUMERIC "
      "INDEXMISSING g GEO v VECTOR FLAT 6 TYPE INT8 DIM 3 DISTANCE\\METRIC L2";
  state::State state_ = opened_state(first_ms);
  state::State kept_;  // so that changes meet shared parts
  RestlessTwin twin_{random_.next()};
  Wrong wrong_;
};

}  // namespace

Wrong wrong_index(uint64_t seed) { return IndexRun(seed).run(); }

}  // namespace coterie::trial::lone
