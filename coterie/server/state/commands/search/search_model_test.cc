// The lists of an index against Matcher, which reads each document, on more keys than one window of ids has.
#include <fmt/format.h>

#include "coterie/server/state/commands/search/search_test_util.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/search/query/answer.h"
#include "coterie/server/state/snapshot/saved_blocks.h"
#include "coterie/server/state/testing/words.h"
#include "coterie/server/state/values/field_types.h"

namespace coterie::state {

namespace {

class SearchModel : public Search {
 protected:
  using Words = LogDriver::Words;
  struct Outcome {
    std::string reply;
    int64_t effort = 0, charge = 0;
  };

  SearchModel() {
    run("flushall");
    run("ft.create m SCHEMA a TEXT WEIGHT 2.5 b TEXT NOSTEM t TAG n NUMERIC v VECTOR FLAT 6 TYPE "
        "FLOAT32 DIM 2 DISTANCE_METRIC L2");
    change(1'500);
  }

  // Few are frequent.
  std::string word() {
    constexpr const char* endings[] = {"", "", "s", "ing"};
    const uint64_t number = random_.below(1 + random_.below(1 + random_.below(200)));
    return fmt::format("w{:c}{:c}rk", 'a' + number / 16, 'a' + number % 16) +
           endings[random_.below(4)];
  }
  std::string text(uint64_t most) {
    std::string all;
    for (uint64_t left = random_.below(most + 1); left > 0; --left) all += word() + " ";
    return all;
  }
  std::string point() {
    return search::encode_vector(
        {static_cast<double>(random_.below(50)), static_cast<double>(random_.below(50))},
        search::NumberType::float32);
  }
  std::string key() { return "k" + std::to_string(random_.below(1'300)); }

  void change(int times) {
    for (int i = 0; i < times; ++i) {
      const uint64_t chosen = random_.below(20);
      if (chosen < 3) {
        chosen == 0 ? run("del " + key()) : run("hdel " + key() + (chosen == 1 ? " a" : " v"));
        continue;
      }
      const std::string number =
          chosen == 3 ? "many" : fmt::to_string(static_cast<double>(random_.below(100)) / 10);
      run("hset", {key(), "a", text(3), "b", text(12), "t", word() + "," + word(), "n", number, "v",
                   point()});
    }
  }

  std::string condition(int depth) {
    const std::string one = word(), other = word();
    const Words leaves{one,
                       one,
                       "@a:" + one,
                       one.substr(0, 2) + "*",
                       "*" + one.substr(2),
                       "%" + one + "%",
                       "\"" + one + " " + other + "\"",
                       "@t:{" + one + "|" + other.substr(0, 2) + "*}",
                       "@n:[2 4]",
                       "@v:[VECTOR_RANGE 200 $q]"};
    if (depth == 0 || random_.chance(0.2)) return leaves[random_.below(leaves.size())];
    const std::string left = condition(depth - 1), right = condition(depth - 1);
    constexpr const char* joints[] = {" | ", " | ", " | ", " ", " -", " ~", " | -"};
    const std::string joined = "((" + left + ")" + joints[random_.below(7)] + "(" + right + "))";
    return random_.chance(0.1) ? joined + "=>{$weight: 3}" : joined;
  }

  Words request() {
    constexpr const char* scorers[] = {
        "BM25STD", "BM25STD", "BM25STD.TANH", "TFIDF.NOSLOP", "TFIDF.DOCNORM.NOSLOP", "DISMAX"};
    constexpr const char* groups =
        "ADDSCORES APPLY split(@t) AS x GROUPBY 1 @x REDUCE SUM 1 @__score REDUCE FIRST_VALUE 1 @b "
        "REDUCE STDDEV 1 @n REDUCE RANDOM_SAMPLE 2 @n 2";
    constexpr const char* endings[] = {"WITHSCORES NOCONTENT LIMIT 0 3",
                                       "WITHSCORES NOCONTENT",
                                       "WITHSCORES SORTBY n DESC RETURN 1 t",
                                       "LIMIT 0 0",
                                       groups,
                                       "LOAD 1 @__key FILTER @n>3 SORTBY 1 @n MAX 7",
                                       "LOAD 1 @__key FILTER @n>3 LIMIT 2 5",
                                       "APPLY @t+1 AS x GROUPBY 0"};
    const uint64_t ending = random_.below(std::size(endings));
    Words words{ending < 4 ? "search" : "aggregate",
                condition(3),
                "DIALECT",
                "2",
                "PARAMS",
                "2",
                "q",
                point(),
                "SCORER",
                scorers[random_.below(6)]};
    if (random_.chance(0.15)) words[1] = "(" + words[1] + ")=>[KNN 5 @v $q]";
    words.append_range(words_of(endings[ending]));
    return words;
  }

  static Outcome outcome(const Keyspace& keys, const Words& words, int64_t slice,
                         uint64_t bytes_max = 1u << 30) {
    using search::SearchRequest;
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    const auto request = SearchRequest::parse(
        words[0] == "search" ? SearchRequest::Kind::search : SearchRequest::Kind::aggregate,
        keys.indexes()[0]->schema, args, {});
    if (!request) return ADD_FAILURE() << words[1] << request.error().message, Outcome();
    search::Scan scan(*request, {keys, keys.indexes()[0], nullptr, 0, bytes_max});
    Outcome all;
    Result<bool> is_done = false;
    for (int64_t work = 0; is_done == false; all.effort += slice - work)
      is_done = scan.advance(work = slice, false);
    if (!is_done) return {is_done.error().message};
    all.charge = all.effort + scan.correction();
    search::Answer answer(*request, {scan.take()}, bytes_max);
    ReplyBuilder reply;
    int64_t work = INT32_MAX;
    is_done = answer.advance(work, reply);
    all.reply = is_done ? std::string(reply.view()) : is_done.error().message;
    return all;
  }

  const Keyspace& keys() const { return log_.state.data().keyspace; }
  Keyspace without_documents() const {
    Keyspace copy = keys();
    const auto definitions = copy.empty_indexes();
    copy.set_indexes({});
    copy.set_indexes(definitions);
    return copy;
  }
  void expect_answers_of_model(const Keyspace& indexed, int count) {
    const Keyspace model = without_documents();
    for (int i = 0; i < count; ++i) {
      const Words words = request();
      ASSERT_EQ(outcome(indexed, words, 100).reply, outcome(model, words, INT32_MAX).reply)
          << words[1] << words.back();
    }
  }

  // A whole snapshot, or an increment before the older parts.
  void save(bool is_whole) {
    ChangedKeys changes = log_.state.take_changes(true);
    SnapshotSource source(log_.state);
    is_whole ? parts_.clear() : source.keep_to(std::move(changes));
    source.save_indexes(0);
    std::string part;
    while (const auto piece = source.next(10'000))
      part += piece->view(), source.release_sent_keys();
    parts_.insert(0, part);
  }

  std::string parts_;
};

TEST_F(SearchModel, TheListsGiveTheSameAnswers) { expect_answers_of_model(keys(), 150); }

TEST_F(SearchModel, NeitherAnswersNorChargesDependOnTheHistory) {
  const State other = log_.reloaded();
  for (int i = 0; i < 100; ++i) {
    const Words words = request();
    const Outcome own = outcome(keys(), words, 1),
                  others = outcome(other.data().keyspace, words, INT32_MAX);
    ASSERT_EQ(std::pair(own.reply, own.charge), std::pair(others.reply, others.charge)) << words[1];
  }
}

TEST_F(SearchModel, RankingSkipsWhatCannotReachTheBest) {
  for (int i = 0; i < 3'000; ++i)
    run("hset", {"late" + std::to_string(i), "b", i < 2 ? "rare often" : "often"});
  const auto effort = [&](const char* scorer) {
    return outcome(keys(),
                   {"search", "rare|often", "NOCONTENT", "LIMIT", "0", "2", "SCORER", scorer}, 100)
        .effort;
  };
  EXPECT_LT(2 * effort("BM25STD"), effort("TFIDF.NOSLOP"));  // which has no bounds
}

TEST_F(SearchModel, TheMemoryOfAnAggregationFollowsWhatItKeeps) {
  constexpr uint64_t bytes_max = 30'000;  // for a hundred rows
  const auto reply = [&](const Words& words, uint64_t bytes) {
    return outcome(keys(), words, 100, bytes).reply;
  };
  EXPECT_THAT(reply({"aggregate", "*", "LOAD", "1", "@n"}, bytes_max),
              ::testing::StartsWith("OOM"));
  for (const Words& words : {Words{"aggregate", "*", "APPLY", "floor(@n)", "AS", "x", "GROUPBY",
                                   "1", "@x", "REDUCE", "AVG", "1", "@n"},
                             Words{"aggregate", "*", "SORTBY", "1", "@n", "MAX", "10"}})
    EXPECT_EQ(reply(words, bytes_max), reply(words, 1u << 30));
}

TEST_F(SearchModel, MarksCountForTheWorkingMemory) {
  std::string many;
  for (int i = 0; i < 1'000; ++i) many += "x ";
  run("hset k0 n 1", {"a", many});
  const auto reply = [&](size_t size) {
    return outcome(keys(), {"search", "x", "HIGHLIGHT", "TAGS", std::string(size, '<'), ">"}, 100,
                   100'000)
        .reply;
  };
  EXPECT_THAT(reply(1), ::testing::HasSubstr("<x> <x>"));
  EXPECT_THAT(reply(200), ::testing::StartsWith("OOM"));
}

TEST_F(SearchModel, ASavedIndexIsLoadedWithTheChangesOfIncrements) {
  save(true);
  const size_t plain_bytes = snapshot_of(log_.state, random_).size();
  EXPECT_GT(parts_.size(), plain_bytes * 3 / 2);
  for (int i = 0; i < 3; ++i) {
    const Result<State> loaded = load(parts_, random_);
    ASSERT_TRUE(loaded) << loaded.error().message;
    EXPECT_EQ(std::pair(loaded->digest(), loaded->memory_bytes()),
              std::pair(log_.state.digest(), log_.state.memory_bytes()));
    EXPECT_EQ(loaded->data().keyspace.dictionary_bytes(), keys().dictionary_bytes());
    expect_answers_of_model(loaded->data().keyspace, 10);
    if (i == 0) log_.state = *loaded, save(true), run("hset k0 a unique");
    if (i == 1) run("del k0");
    change(60);
    save(false);
  }
}

// The checksum comes only at the end, so each of these is read first.
TEST_F(Search, ADamagedSavedIndexIsRefused) {
  SnapshotSource source(log_.state);
  source.save_indexes(0);
  const std::string whole = source.next(1u << 20)->text();
  ASSERT_TRUE(load(whole, random_));
  const size_t first = whole.find("dogs") - 100,
               size = whole.size() - snapshot_of(log_.state, random_).size();
  for (size_t at = first; at < std::min(first + 100 + size, whole.size()); ++at) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 1 << random_.below(8));
    EXPECT_FALSE(load(damaged, random_)) << at;
  }
}

TEST_F(SearchModel, OldFieldsKeepTheirListsWhileANewOneIsAdded) {
  for (int i = 0; i < 200; ++i) run("hset", {key(), "c", text(5), "rest", std::string(2'000, 'x')});
  const Words old_query{"search", "@t:{wabrk}", "NOCONTENT"};
  const Outcome before = outcome(keys(), old_query, 100);
  run("ft.alter m SCHEMA ADD c TEXT");
  ASSERT_TRUE(keys().has_backlog());
  EXPECT_EQ(outcome(keys(), old_query, 100).reply, before.reply);
  EXPECT_LT(outcome(keys(), old_query, 100).effort, 4 * before.effort);
  while (keys().has_backlog()) {
    expect_answers_of_model(keys(), 6);
    save(true);
    log_.state = load(parts_, random_).value();
    change(60);
  }
  expect_answers_of_model(keys(), 6);
}

TEST_F(SearchModel, AnIncrementHasTheKeysThatWereIndexedMeanwhile) {
  run("hset k0 n 1", {"rest", std::string(300'000, 'x')});
  run("ft.alter m SCHEMA ADD t AS u TAG");
  ASSERT_TRUE(keys().has_backlog());
  save(true);
  log_.stamp(log_.now_ms);
  save(false);
  const Result<State> loaded = load(parts_, random_);
  ASSERT_TRUE(loaded) << loaded.error().message;
  EXPECT_EQ(loaded->digest(), log_.state.digest());
}

TEST_F(SearchModel, OutlinesChangeNoResult) {
  const auto smooth = [&] {
    search::Vector walk(512);
    for (size_t i = 1; i < walk.size(); ++i)
      walk[i] = walk[i - 1] + static_cast<double>(random_.below(21)) - 10;
    for (size_t i = 0; i < walk.size(); ++i)
      walk[i] += i % 2 == 0 ? 500 : 380;  // no sum shows the difference
    return walk;
  };
  const auto bytes = [](const search::Vector& vector) {
    return search::encode_vector(vector, search::NumberType::float32);
  };
  run("ft.create o PREFIX 1 o SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 512 DISTANCE_METRIC COSINE");
  std::map<std::string, search::Vector> all;
  for (int i = 0; i < 400; ++i) {
    const std::string name = "o" + std::to_string(random_.below(300));
    const std::string vector = bytes(all[name] = smooth());
    run("hset", {name, "v", vector}), run("vadd set FP32", {vector, name, "NOQUANT"});
  }
  ASSERT_EQ(keys().find(0, KeyPlace("set"), 0)->value.as<VectorSetValue>().outlines().size(),
            all.size());
  for (int i = 0; i < 10; ++i) {
    const search::Vector to = smooth();
    const search::Probe probe(to, search::Metric::cosine);
    std::map<float, std::string> by_distance;
    for (const auto& [name, vector] : all) by_distance[probe.distance(vector)] = name;
    std::string nearest;
    for (int left = 5; left > 0; --left)
      nearest += "$" + by_distance.extract(by_distance.begin()).mapped() + " ";
    EXPECT_EQ(run("ft.search o",
                  {"*=>[KNN 5 @v $q]", "NOCONTENT", "PARAMS", "2", "q", bytes(to), "DIALECT", "2"}),
              "*[:5 " + nearest + "]");
    EXPECT_EQ(run("vsim set FP32", {bytes(to), "COUNT", "5"}), "*[" + nearest + "]");
  }
}

TEST_F(SearchModel, TheReportedMemoryIsWhatCountsForTheLimit) {
  ASSERT_GT(keys().dictionary_bytes(), 0u);
  EXPECT_EQ(log_.state.memory_bytes() + counted_bytes(StateData()),
            counted_bytes(log_.state.data()));
}

TEST_F(SearchModel, AWriteToAnotherFieldLeavesTheIndexAlone) {
  run("hset k0 a word");
  const Keyspace before = keys();
  run("hincrby k0 views 1");
  EXPECT_EQ(keys().indexes()[0], before.indexes()[0]);
}

}  // namespace

}  // namespace coterie::state
