// The consistency models against the histories of the literature, and against their definitions
// tried on every order; the notation.
#include "coterie/tools/checker/consistency.h"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/notation.h"

namespace coterie::checker {
namespace {

using C = Consistency;

bool allows(C model, const History& history, std::optional<int64_t> settled_ns = {}) {
  return check_consistency(history, model, {.settled_ns = settled_ns, .explain = false}).verdict ==
         Verdict::holds;
}

std::string forbidden_by(std::string_view text) {
  const auto named = read_notation(text);
  if (!named) return named.error().message;
  std::string names;
  for (const ConsistencyInfo& info : consistency_models) {
    if (!allows(info.model, named->history, named->settled_ns))
      names.append(names.empty() ? "" : " ").append(info.name);
  }
  return names;
}

const std::string strong = "linearizable sequential";
const std::string all_causal = strong + " causal+ causal-memory causal";

TEST(Consistency, AStaleReadIsSequential) {
  EXPECT_EQ(forbidden_by("A: W(x)1\nB:       R(x)nil R(x)1"), "linearizable");
  EXPECT_EQ(forbidden_by("A: W(x)1..\nB:       R(x)nil R(x)1"), "");
  EXPECT_EQ(forbidden_by("A: W(x)1...........\nB: R(x)1\nC:        R(x)nil"), "linearizable");
}

TEST(Consistency, StoreBufferingAndIndependentReadsAreCausal) {
  EXPECT_EQ(forbidden_by("A: W(x)1 R(y)0\nB: W(y)1 R(x)0"), strong);
  EXPECT_EQ(forbidden_by("A: W(x)1\nB: W(y)1\nC: R(x)1 R(y)0\nD: R(y)1 R(x)0"), strong);
}

// The pair with which Tanenbaum and van Steen explain causal consistency.
TEST(Consistency, OnlyConcurrentWritesMayBeSeenInTwoOrders) {
  const std::string readers = "\nC: R(x)b R(x)a\nD: R(x)a R(x)b";
  EXPECT_EQ(forbidden_by("A: W(x)a\nB: W(x)b" + readers), strong + " causal+");
  EXPECT_EQ(forbidden_by("A: W(x)a\nB: R(x)a W(x)b" + readers),
            all_causal + " writes-follow-reads");
}

// The cases by which Bouajjani et al. 2017 tell the causal models apart.
TEST(Consistency, TheThreeCausalModelsDiffer) {
  EXPECT_EQ(forbidden_by("A: W(x)1 R(x)2\nB: W(x)2 R(x)1"), strong + " causal+");
  EXPECT_EQ(forbidden_by("A: W(z)1 W(x)1 W(y)1\nB: W(x)2 R(z)0 R(y)1 R(x)2"),
            strong + " causal-memory pram");
  EXPECT_EQ(forbidden_by("A: W(x)1\nB: W(x)2 R(x)1 R(x)2"), strong + " causal+ causal-memory pram");
  EXPECT_EQ(forbidden_by("A: W(x)1 W(y)1\nB: R(y)1 W(x)2\nC: R(x)2 R(x)1"), all_causal);
}

TEST(Consistency, EachSessionGuaranteeHasAnAnomalyOfItsOwn) {
  EXPECT_EQ(forbidden_by("A: W(x)1 R(x)0"), all_causal + " pram read-your-writes");
  EXPECT_EQ(forbidden_by("A: W(x)1\nB: R(x)1 R(x)0"), all_causal + " pram monotonic-reads");
  EXPECT_EQ(forbidden_by("A: W(x)1 W(y)1\nB: R(y)1 R(x)0"), all_causal + " pram monotonic-writes");
  EXPECT_EQ(forbidden_by("A: W(x)1\nB: R(x)1 W(y)1\nC: R(y)1 R(x)0"),
            all_causal + " writes-follow-reads");
}

TEST(Consistency, EventualJudgesTheReadsAfterTheBar) {
  EXPECT_EQ(forbidden_by("A: W(x)1   R(x)1\nB: W(x)2   R(x)2"), "linearizable");
  EXPECT_EQ(forbidden_by("A: W(x)1 | R(x)1\nB: W(x)2 | R(x)2"), "linearizable eventual");
  EXPECT_EQ(forbidden_by("A: W(x)1 |\nB:         R(x)nil"), "linearizable eventual");
  EXPECT_EQ(forbidden_by("A: W(x)1 | R(x)1 W(x)2 R(x)2"), "");
  for (const ConsistencyInfo& info : consistency_models)
    EXPECT_FALSE(allows(info.model, read_notation("A: R(x)7")->history)) << info.name;
}

TEST(Consistency, AnUnknownWriteMayHappenLateAndAFailedOneNever) {
  History history = read_notation("A: W(x)1 R(x)nil R(x)1")->history;
  for (const ConsistencyInfo& info : consistency_models) {
    history[0].outcome = Outcome::unknown;
    EXPECT_TRUE(allows(info.model, history)) << info.name;
    history[0].outcome = Outcome::failed;
    EXPECT_FALSE(allows(info.model, history)) << info.name;
  }
}

TEST(Consistency, OperationsOfOneClientAtOneInstantKeepTheirOrder) {
  History history = read_notation("A: W(x)1 R(x)nil")->history;
  for (Operation& one : history) one.called_ns = one.returned_ns = 5;
  ASSERT_TRUE(check_small_history(history));
  EXPECT_FALSE(allows(C::linearizable, history));
  EXPECT_FALSE(allows(C::read_your_writes, history));
  history[0].called_ns = 0, history[0].returned_ns = 9;
  EXPECT_FALSE(check_small_history(history));
}

// Both orders of the writes to x, and of those to y, are open; each pair of choices has a cycle.
TEST(Consistency, SearchesWhereNoOrderIsForced) {
  const History history = read_notation(
                              "A: W(x)1 W(a)1 R(b)1 R(y)1\nB: W(x)2 W(b)1 R(a)1 R(y)2\n"
                              "C: W(y)1 W(c)1 R(d)1 R(x)1\nD: W(y)2 W(d)1 R(c)1 R(x)2")
                              ->history;
  EXPECT_EQ(check_consistency(history, C::sequential).verdict, Verdict::violated);
  EXPECT_EQ(check_consistency(history, C::sequential, {.steps_max = 3}).verdict,
            Verdict::bound_met);
}

// The definitions, word by word, for histories that are listed in the order of their calls.
class BruteForce {
 public:
  using Order = std::vector<size_t>;

  BruteForce(const History& history, C model) : h_(history), model_(model), all_(history.size()) {
    std::iota(all_.begin(), all_.end(), 0);
    for (const size_t start : all_) mark_effects(start, start);
  }

  bool allowed() const {
    if (causal() && any([&](size_t a) { return causes_[a][a]; })) return false;
    return !any([&](size_t read) {
      if (write(read)) return false;
      Order order = members(read);
      do {
        if (explains(order, read)) return false;
      } while (std::next_permutation(order.begin(), order.end()));
      return true;
    });
  }

  // What the order that explains this read consists of.
  Order members(size_t read) const {
    Order order = all_;
    std::erase_if(order, [&](size_t a) { return !write(a) && !(serial() && shares(a, read)); });
    return order;
  }

  bool explains(const Order& order, size_t read) const {
    for (size_t i = 0; i < order.size(); ++i) {
      for (size_t j = i; j < order.size(); ++j) {
        if (must_precede(order[j], order[i])) return false;
      }
    }
    return !any([&](size_t r) {
      if (write(r) || !shares(r, read)) return false;
      std::string value;
      for (size_t i = 0; i < order.size() && order[i] != r; ++i) {
        const size_t w = order[i];
        if (write(w) && same_key(w, r) && (serial() || returns(r, w) || sees(r, w)))
          value = h_[w].calls[0].args[0];
      }
      return value != h_[r].result.text;
    });
  }

 private:
  bool any(const std::function<bool(size_t)>& is) const {
    return std::any_of(all_.begin(), all_.end(), is);
  }
  bool causal() const { return model_ >= C::causal_plus && model_ <= C::causal; }
  bool serial() const {
    return model_ <= C::sequential || model_ == C::causal_memory || model_ == C::pram;
  }
  bool shares(size_t a, size_t b) const {
    if (model_ == C::causal) return a == b;
    return model_ <= C::causal_plus || h_[a].client == h_[b].client;
  }
  bool write(size_t a) const { return !h_[a].calls[0].args.empty(); }
  bool same_key(size_t a, size_t b) const { return h_[a].calls[0].key == h_[b].calls[0].key; }
  bool in_session(size_t a, size_t b) const { return a < b && h_[a].client == h_[b].client; }
  bool returns(size_t r, size_t w) const {
    return write(w) && h_[r].result.text == h_[w].calls[0].args[0];
  }
  bool read_before(size_t w, size_t b) const {
    return any([&](size_t r) { return in_session(r, b) && returns(r, w); });
  }
  void mark_effects(size_t start, size_t a) {
    for (const size_t b : all_) {
      if (causes_[start][b] || !(in_session(a, b) || returns(b, a))) continue;
      causes_[start][b] = true;
      mark_effects(start, b);
    }
  }
  bool depends(size_t second, size_t first) const {
    if (model_ == C::monotonic_writes) return write(first) && in_session(first, second);
    return model_ == C::writes_follow_reads && read_before(first, second);
  }
  bool must_precede(size_t a, size_t b) const {
    if (model_ == C::linearizable) return h_[a].returned_ns < h_[b].called_ns;
    if (causal()) return causes_[a][b];
    return serial() ? in_session(a, b) : same_key(a, b) && (in_session(a, b) || depends(b, a));
  }
  bool sees(size_t r, size_t w) const {
    if (causal()) return causes_[w][r];
    if (model_ == C::read_your_writes) return in_session(w, r);
    if (model_ == C::monotonic_reads) return read_before(w, r);
    return any([&](size_t other) {
      return (read_before(other, r) && depends(other, w)) ||
             (read_before(w, r) && same_key(other, w) && depends(w, other));
    });
  }

  const History& h_;
  C model_;
  Order all_;
  bool causes_[8][8] = {};
};

// Every read returns any value of its key, mostly an earlier one.
History drawn_history(Random& random, size_t size) {
  History history(size);
  int64_t free_ns[3] = {};
  for (size_t i = 0; i < size; ++i) {
    Operation& one = history[i];
    one.client = static_cast<uint32_t>(random.below(3));
    one.called_ns = std::max(free_ns[one.client], i == 0 ? 0 : history[i - 1].called_ns) + 1;
    one.returned_ns = free_ns[one.client] = one.called_ns + random.between(0, 3);
    one.calls = {{"get", random.chance(0.6) ? "x" : "y", {}}};
    if (random.chance(i < 2 ? 0.2 : 0.7)) continue;
    one.calls[0].name = "set", one.calls[0].args = {std::to_string(i)};
    one.result = Value::of("OK");
  }
  for (size_t i = 1; i < size; ++i) {
    for (int tries = 0; tries < 5 && history[i].result.is_null(); ++tries) {
      const size_t among = random.chance(0.9) ? i : size;
      const Call& call = history[random.below(among)].calls[0];
      if (call.name == "set" && call.key == history[i].calls[0].key)
        history[i].result = Value::of(call.args[0]);
    }
  }
  return history;
}

void expect_witness(const History& history, C model, const ConsistencyResult& result) {
  History shown;
  for (const size_t index : result.operations) shown.push_back(history[index]);
  EXPECT_EQ(BruteForce(shown, model).allowed(), result.verdict == Verdict::holds);
  for (size_t i = 0; i < shown.size(); ++i) {
    History fewer = shown;
    fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i));
    EXPECT_TRUE(shown[i].calls[0].name == "set" || BruteForce(fewer, model).allowed());
  }
  if (result.verdict != Verdict::holds || model == C::causal) return;
  const BruteForce brute(history, model);
  for (size_t read = 0; read < history.size(); ++read) {
    if (history[read].calls[0].name != "get") continue;
    const auto view = std::find_if(result.views.begin(), result.views.end(), [&](const View& one) {
      return !one.client || one.client == history[read].client;
    });
    ASSERT_TRUE(view != result.views.end());
    EXPECT_EQ(view->operations.size(), brute.members(read).size());
    EXPECT_TRUE(brute.explains(view->operations, read));
  }
}

TEST(Consistency, VerdictsAndWitnessesAgreeWithBruteForce) {
  std::map<C, int> violations;
  for (uint64_t seed = 0; seed < 2'000; ++seed) {
    Random random(seed);
    const History history = drawn_history(random, 5 + seed % 3);
    ASSERT_TRUE(check_small_history(history));
    for (const ConsistencyInfo& info : consistency_models) {
      if (info.model == C::eventual) continue;
      const ConsistencyResult result = check_consistency(history, info.model);
      EXPECT_EQ(result.verdict == Verdict::holds, BruteForce(history, info.model).allowed());
      expect_witness(history, info.model, result);
      ASSERT_FALSE(HasFailure()) << info.name << ", seed " << seed;
      violations[info.model] += result.verdict == Verdict::violated ? 1 : 0;
    }
  }
  for (const auto& [model, count] : violations) EXPECT_TRUE(count > 20 && count < 1'800) << count;
}

TEST(Consistency, WhatAStrongerModelAllowsAWeakerOneAllows) {
  const std::map<C, std::vector<C>> weaker = {
      {C::linearizable, {C::sequential, C::eventual}},
      {C::sequential, {C::causal_plus, C::causal_memory}},
      {C::causal_plus,
       {C::causal, C::read_your_writes, C::monotonic_reads, C::monotonic_writes,
        C::writes_follow_reads}},
      {C::causal_memory, {C::causal, C::pram, C::writes_follow_reads}},
      {C::pram, {C::read_your_writes, C::monotonic_reads, C::monotonic_writes}}};
  for (uint64_t seed = 0; seed < 3'000; ++seed) {
    Random random(seed);
    History history = drawn_history(random, 6 + seed % 7);
    history[random.below(history.size())].outcome = Outcome::unknown;
    ASSERT_EQ(allows(C::linearizable, history),
              check_history(history, Model::plain_register).verdict == Verdict::holds);
    for (const auto& [model, implied] : weaker) {
      if (!allows(model, history)) continue;
      for (const C other : implied) ASSERT_TRUE(allows(other, history, 8)) << seed;
    }
  }
}

TEST(Notation, ColumnsAreCharactersAndSpellingIsFree) {
  const auto named = read_notation("# a comment\n\nZo\xc3\xab: w(x)=0,\nBen:\xc2\xa0r(x)0 R(y)NIL");
  ASSERT_TRUE(named);
  EXPECT_EQ(named->text({0, 1, 2}), "Zo\xc3\xab W(x)0, Ben R(x)0, Ben R(y)nil");
  EXPECT_EQ(named->history[0].called_ns, named->history[1].called_ns);
}

TEST(Notation, SaysWhereAndWhatIsWrong) {
  std::string longest = "A:", clients;
  for (int i = 0; i < 32; ++i) longest += fmt::format(" W(x){0} R(x){0}", i);
  for (int i = 0; i < 65; ++i) clients += fmt::format("P{}:\n", i);
  EXPECT_EQ(forbidden_by(longest), "");
  const std::pair<std::string, std::string_view> cases[] = {
      {"W(x)1", "line 1, column 1: a line begins"},
      {"A: W(x)1\nB:  R(x)", "line 2, column 5: 'R(x)' is no operation"},
      {"A: W(x)1R(x)1", "line 1, column 4: 'W(x)1R(x)1' is no"},
      {"A:\tW(x)1", "line 1, column 3: columns are times"},
      {"A: W(x)nil", "line 1, column 4: nil cannot"},
      {"A: W(x)1\nA: R(x)1", "line 2, column 1: A has a line"},
      {"A: |\nB:  |", "line 2, column 5: all bars"},
      {"A: R(x)0 W(x)1\nB: W(x)1", "line 1 and line 2: two operations write the same"},
      {longest + " R(x)1", "65 operations"},
      {clients, "line 65, column 1: more than 64 clients"},
      {std::string(4'097, 'x'), "line 1 has over 4096 bytes"}};
  for (const auto& [text, message] : cases)
    EXPECT_EQ(forbidden_by(text).substr(0, message.size()), message);
}

}  // namespace
}  // namespace coterie::checker
