// A history for each anomaly, and random histories against a search over all serial orders.
#include "coterie/tools/checker/list_append/list_append.h"

#include <map>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/tools/checker/json_lines.h"

namespace coterie::checker {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// "x+a" appends a to x, "x+a2" also returns the length 2, and "x=ab" reads the items a and b.
Operation list_transaction(const std::string& words, int64_t called = 0, int64_t returned = 10,
                           Outcome outcome = Outcome::ok) {
  Operation one;
  one.called_ns = called;
  one.returned_ns = returned;
  one.outcome = outcome;
  std::vector<Value> results;
  std::istringstream in(words);
  for (std::string word; in >> word;) {
    if (word[1] == '+') {
      one.calls.push_back({"rpush", word.substr(0, 1), {word.substr(2, 1)}});
      results.push_back(Value::of(word.size() > 3 ? word.substr(3) : "OK"));
      continue;
    }
    one.calls.push_back({"lrange", word.substr(0, 1), {}});
    results.push_back(Value::of(std::vector<Value>()));
    for (const char item : word.substr(2))
      results.back().list.push_back(Value::of(std::string{item}));
  }
  if (outcome == Outcome::ok) one.result = results.size() == 1 ? results[0] : Value::of(results);
  return one;
}

class ListAppendTest : public ::testing::Test {
 protected:
  static Operation t(const std::string& words, int64_t called = 0, int64_t returned = 10) {
    return list_transaction(words, called, returned);
  }
  static Operation unknown(const std::string& words, int64_t called = 0) {
    return list_transaction(words, called, called, Outcome::unknown);
  }
  static Operation failed(const std::string& words) {
    return list_transaction(words, 0, 10, Outcome::failed);
  }
  static Operation piped(Operation one, uint32_t place) {
    one.pipeline = place;
    return one;
  }
  static ListHistory lists_of(const History& history) {
    ListHistory lists;
    for (const Operation& one : history) EXPECT_TRUE(lists.add(one));
    return lists;
  }
  static std::vector<std::string> found(const History& history) {
    std::vector<std::string> names;
    for (const Anomaly& anomaly : find_anomalies(lists_of(history))) names.push_back(anomaly.name);
    return names;
  }
};

TEST_F(ListAppendTest, SerialHistoriesHold) {
  EXPECT_THAT(found({}), IsEmpty());
  EXPECT_THAT(found({t("x= x+a1 y+b x=a"), t("y=b x+c2 x+d3"), t("x=acd y=b", 20, 30)}), IsEmpty());
  EXPECT_THAT(found({t("x= x+a"), t("x="), t("x+b")}), IsEmpty());
  EXPECT_THAT(found({failed("x+a"), t("x+a"), failed("x+a"), t("x=a")}), IsEmpty());
}

TEST_F(ListAppendTest, AnUnknownOutcomeMayHappenLateOrNeverButNotInPart) {
  EXPECT_THAT(found({unknown("x+a y+b"), t("x= y=", 20, 30)}), IsEmpty());
  EXPECT_THAT(found({unknown("x+a y+b"), t("x=", 20, 30), t("y=b", 40, 50)}), IsEmpty());
  EXPECT_THAT(found({unknown("x+a"), t("x+b2")}), IsEmpty());
  EXPECT_THAT(found({unknown("x+a y+b"), t("x=a y=")}), ElementsAre("G-single"));
  EXPECT_THAT(found({unknown("x+a", 20), t("x=a")}), ElementsAre("G1c-realtime"));
}

TEST_F(ListAppendTest, NamesEachCycle) {
  EXPECT_THAT(found({t("x+a y+b"), t("x+c y+d"), t("x=ac y=db")}), ElementsAre("G0"));
  EXPECT_THAT(found({t("x+a1 y+b2"), t("x+c2 y+d1")}), ElementsAre("G0"));
  EXPECT_THAT(found({t("x+a y=b"), t("y+b x=a")}), ElementsAre("G1c"));
  EXPECT_THAT(found({t("x+a y+b"), t("x=a y=")}), ElementsAre("G-single"));
  EXPECT_THAT(found({t("x= x+a"), t("x= x+b"), t("x=ab")}), ElementsAre("G-single"));
  EXPECT_THAT(found({t("x= y+a"), t("y= x+b")}), ElementsAre("G2"));
  EXPECT_THAT(found({t("x= x+a"), t("x= x+b")}), ElementsAre("G2"));
  EXPECT_THAT(found({t("x+a"), t("y+b"), t("x=a y="), t("x= y=b")}), ElementsAre("G2"));
}

TEST_F(ListAppendTest, NamesEachCycleThatRealTimeCloses) {
  EXPECT_THAT(found({t("x+a"), t("x+b", 20, 30), t("x=ba", 40, 50)}), ElementsAre("G0-realtime"));
  EXPECT_THAT(found({t("x=a"), t("x+a", 20, 30)}), ElementsAre("G1c-realtime"));
  EXPECT_THAT(found({t("x+a"), t("x=", 20, 30), t("x=a", 40, 50)}),
              ElementsAre("G-single-realtime"));
  EXPECT_THAT(found({t("x+a"), t("y=", 20, 30), t("x= y+b", 0, 50)}), ElementsAre("G2-realtime"));
  EXPECT_THAT(found({t("x+a"), t("x=", 10, 30)}), IsEmpty()) << "equal times overlap";
}

TEST_F(ListAppendTest, APipelineKeepsItsOrder) {
  EXPECT_THAT(found({piped(t("x+a2"), 0), piped(t("x+b1"), 1)}), ElementsAre("G0-pipeline"));
  EXPECT_THAT(found({piped(t("x+a"), 0), piped(failed("x+c"), 1), piped(t("y+b"), 2), t("x= y=b")}),
              ElementsAre("G-single-pipeline"));
  EXPECT_THAT(found({piped(t("x+a2"), 0), piped(t("x+b1", 1), 1)}), IsEmpty()) << "two pipelines";
  EXPECT_THAT(found({piped(unknown("x+a"), 0), piped(t("x+b"), 1), t("x=ba")}), IsEmpty());
}

TEST_F(ListAppendTest, NamesWhatNeedsNoCycle) {
  EXPECT_THAT(found({failed("x+a"), t("x=a")}), ElementsAre("G1a"));
  EXPECT_THAT(found({t("x+a x+b"), t("x=a")}), ElementsAre("G1b", "G-single"));
  EXPECT_THAT(found({t("x+a"), t("x=aa")}), ElementsAre("duplicate"));
  EXPECT_THAT(found({t("x=a")}), ElementsAre("unwritten-item"));
  EXPECT_THAT(found({t("x+a4000000000")}), ElementsAre("unwritten-item"));
  EXPECT_THAT(found({t("x+a"), t("x+b"), t("x=ab"), t("x=ba")}), ElementsAre("incompatible-order"));
  EXPECT_THAT(found({t("x+a1"), t("x+b1")}), ElementsAre("incompatible-order"));
  EXPECT_THAT(found({t("x+a"), t("x+b2"), t("x=b")}), ElementsAre("incompatible-order"));
  EXPECT_THAT(found({t("x+a"), t("x=", 20, 30)}), ElementsAre("lost-append", "G-single-realtime"));
  for (const char* words : {"x+a x=", "x=a x+a", "x+a0", "x+a2 x+b1"})
    EXPECT_THAT(found({t(words)}), ElementsAre("internal")) << words;
  EXPECT_THAT(found({t("x+a"), t("x= x=a")}), ElementsAre("internal"));
  EXPECT_THAT(found({unknown("x+a x+b"), t("x=b")}), ElementsAre("internal", "G-single"));
}

TEST_F(ListAppendTest, ExplainsTheShortestCycle) {
  const History history{t("p=d q+a"), t("q=a r+b"), t("r=b s+c u=e"), t("s=c p+d u+e")};
  const ListHistory lists = lists_of(history);
  EXPECT_EQ(explain(lists, find_anomalies(lists)),
            "G1c: a cycle of appends and reads that see them\n"
            "  T1 is client 0: lrange s; rpush p d; rpush u e -> [[c], OK, OK] [0.000, 0.000] ms\n"
            "  T2 is client 0: lrange r; rpush s c; lrange u -> [[b], OK, [e]] [0.000, 0.000] ms\n"
            "  T1 comes before T2, because T2 read e in u, which T1 appended.\n"
            "  T2 comes before T1, because T1 read c in s, which T2 appended.\n");
  const CheckResult checked = check_list_append(history);
  EXPECT_EQ(checked.verdict, Verdict::violated);
  EXPECT_THAT(checked.operations, ElementsAre(2, 3));
  EXPECT_EQ(checked.key, "s u");
  const Excerpt part = excerpt_of(lists, find_anomalies(lists), 0);
  EXPECT_THAT(part.history, ElementsAre(history[2], history[3]));
  EXPECT_THAT(part.checked.operations, ElementsAre(0, 1));
}

TEST_F(ListAppendTest, RefusesWhatItCannotJudge) {
  Operation get = t("x="), no_item = t("x+a"), no_list = t("x="), too_few = t("x= y=");
  get.calls[0].name = "get";
  no_item.calls[0].args.clear();
  no_list.result = {};
  too_few.result.list.pop_back();
  const std::pair<History, std::string> cases[] = {
      {{get}, "but not 'get'"},
      {{no_item}, "takes 1 argument"},
      {{no_list}, "a list of strings, not null"},
      {{too_few}, "as many results"},
      {{t("x+a-1")}, "the new length"},
      {{t("x=", 5, 4)}, "returns before"},
      {{t("x+a x+a")}, "a second time"},
      {{unknown("x+a"), t("x+a")}, "operation 1: a is appended to x a second time"}};
  for (const auto& [history, why] : cases) {
    EXPECT_EQ(check_list_append(history).bound, Bound::vocabulary) << why;
    EXPECT_THAT(check_list_append(history).why, HasSubstr(why));
  }
}

TEST_F(ListAppendTest, APlaceInAPipelineIsWrittenAndRead) {
  const Operation one = piped(t("x+a1"), 2);
  std::string line = line_of(one);
  EXPECT_EQ(operation_of_line(line).value(), one);
  line.replace(line.rfind('2'), 1, "-2");
  EXPECT_THAT(operation_of_line(line).error().message, HasSubstr("\"pipeline\" is -2"));
}

// With an edge for each pair in real time, or from each reader to each writer, this would not end.
TEST_F(ListAppendTest, FindsOneStaleReadInALongHistoryWithMuchOverlap) {
  constexpr size_t each = 30'000;
  ListHistory lists;
  Operation append = t("x+a", 20, 30);
  for (size_t i = 0; i < each; ++i) {
    append.calls[0].args[0] = std::to_string(i);
    ASSERT_TRUE(lists.add(append) && lists.add(t("x=")));
  }
  EXPECT_THAT(find_anomalies(lists), IsEmpty());
  ASSERT_TRUE(lists.add(t("x=", 40, 50)));
  const std::vector<Anomaly> anomalies = find_anomalies(lists);
  ASSERT_EQ(anomalies.size(), 2u);
  EXPECT_EQ(anomalies[1].name, "G-single-realtime");
  EXPECT_THAT(anomalies[1].operations, ::testing::UnorderedElementsAre(::testing::_, 2 * each));
}

// --- Against brute force

using ListContents = std::map<std::string, std::vector<Value>>;

Value perform_on_lists(ListContents& lists, const Call& call) {
  std::vector<Value>& list = lists[call.key];
  if (call.args.empty()) return Value::of(list);
  list.push_back(Value::of(call.args[0]));
  return Value::of(static_cast<int64_t>(list.size()));
}

bool must_precede(const Operation& a, const Operation& b) {
  return a.outcome == Outcome::ok &&
         (a.returned_ns < b.called_ns ||
          (a.pipeline && a.pipeline < b.pipeline && a.called_ns == b.called_ns));
}

bool has_serial_order(const History& history, const std::set<size_t>& left,
                      const ListContents& lists) {
  bool finished = true;
  for (const size_t index : left) {
    const Operation& one = history[index];
    finished = finished && one.outcome != Outcome::ok;
    bool possible = one.outcome != Outcome::failed;
    for (const size_t other : left) possible = possible && !must_precede(history[other], one);
    ListContents next = lists;
    for (size_t i = 0; possible && i < one.calls.size(); ++i) {
      const Value result = perform_on_lists(next, one.calls[i]);
      if (one.outcome != Outcome::ok) continue;
      const Value& told = one.calls.size() == 1 ? one.result : one.result.list[i];
      possible = told.text == "OK" || told == result;
    }
    std::set<size_t> rest = left;
    rest.erase(index);
    if (possible && has_serial_order(history, rest, next)) return true;
  }
  return finished;
}

// The calls of the transactions are interleaved, as by a store with little isolation.
History random_list_history(Random& random, bool with_lengths, bool with_last_read) {
  History history(static_cast<size_t>(random.between(2, 5)));
  std::vector<size_t> turns;
  for (size_t i = 0; i < history.size(); ++i) {
    Operation& one = history[i];
    one.called_ns = random.between(0, 3);
    one.returned_ns = one.called_ns + random.between(0, 12);
    if (random.chance(0.3)) one.pipeline = static_cast<uint32_t>(random.below(99) * 8 + i);
    if (random.chance(0.2)) one.outcome = random.chance(0.8) ? Outcome::unknown : Outcome::failed;
    turns.insert(turns.end(), static_cast<size_t>(random.between(1, 3)), i);
  }
  for (uint64_t swaps = random.below(3); swaps > 0; --swaps)
    std::swap(turns[random.below(turns.size())], turns[random.below(turns.size())]);
  ListContents lists;
  const bool unknown_happens = random.chance(0.6);
  for (size_t turn = 0; turn < turns.size(); ++turn) {
    Operation& one = history[turns[turn]];
    Call call{"lrange", random.chance(0.5) ? "x" : "y", {}};
    if (random.chance(0.55)) call = {"rpush", call.key, {std::to_string(turn)}};
    const bool happens =
        one.outcome == Outcome::ok || (one.outcome == Outcome::unknown && unknown_happens);
    ListContents discarded = lists;
    Value result = perform_on_lists(happens != random.chance(0.02) ? lists : discarded, call);
    if (!result.list.empty() && random.chance(0.15)) result.list.pop_back();
    if (!result.list.empty() && random.chance(0.03)) result.list[0] = result.list.back();
    one.result.list.push_back(call.args.empty() || with_lengths ? result
                                                                : Value::of(std::string("OK")));
    one.calls.push_back(call);
  }
  for (Operation& one : history) {
    one.result = one.calls.size() == 1 ? Value(one.result.list[0]) : Value::of(one.result.list);
    if (one.outcome != Outcome::ok) one.result = {};
  }
  if (!with_last_read) return history;
  history.push_back(list_transaction("x= y=", 100, 101));
  history.back().result.list = {Value::of(lists["x"]), Value::of(lists["y"])};
  return history;
}

TEST_F(ListAppendTest, AgreesWithASearchOverAllSerialOrders) {
  std::set<std::string> names;
  size_t holding = 0;
  constexpr uint64_t seeds = 12'000;
  for (uint64_t seed = 0; seed < seeds; ++seed) {
    Random random(seed);
    const bool with_lengths = seed % 2 == 0, with_last_read = seed % 4 < 2;
    const History history = random_list_history(random, with_lengths, with_last_read);
    const ListHistory lists = lists_of(history);
    std::set<size_t> all;
    std::string text;
    for (size_t i = 0; i < history.size(); ++i) {
      ASSERT_EQ(lists.operation(i), history[i]);
      all.insert(i);
    }
    const std::vector<Anomaly> anomalies = find_anomalies(lists);
    for (const Anomaly& anomaly : anomalies) names.insert(anomaly.name);
    const bool holds = has_serial_order(history, all, {});
    holding += holds ? 1 : 0;
    const bool complete = with_last_read || !with_lengths;
    if (holds == anomalies.empty() || (!holds && !complete)) continue;
    for (const Operation& one : history) text += line_of(one) + "\n";
    FAIL() << "seed " << seed << "\n" << text << explain(lists, anomalies);
  }
  EXPECT_GT(holding, seeds / 4);
  EXPECT_THAT(names,
              ::testing::IsSupersetOf({"G0", "G1a", "G1b", "G1c", "G-single", "G2", "G0-realtime",
                                       "G-single-realtime", "G0-pipeline", "duplicate",
                                       "incompatible-order", "internal", "lost-append"}));
}

}  // namespace
}  // namespace coterie::checker
