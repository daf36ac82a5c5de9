// The formulas of scores (docs/develop/search.md). The matchers only count the words.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/query/query.h"

namespace coterie::state::search {

// What scores need to know of all documents. Those of several groups add up.
struct Statistics {
  uint64_t documents = 0, words = 0;
  // For each term that one accepts, the documents that have it.
  std::vector<uint64_t> of_patterns = {};

  void add(const Statistics& other);
  bool operator==(const Statistics&) const = default;
};

// `bm25_over_best` is scored as `bm25`, and divided when the best score is known.
enum class Scoring : uint8_t {
  bm25,
  bm25_tanh,
  bm25_over_best,
  tfidf,
  tfidf_over_length,
  frequencies,
  constant
};

// `best`: the highest score of all matches.
inline double final_score(Scoring scoring, double score, double best) {
  return scoring == Scoring::bm25_over_best && best > 0 ? score / best : score;
}

class Scorer {
 public:
  Scorer(Scoring scoring, double index_score) : scoring_(scoring), index_score_(index_score) {}

  void use(const Statistics& statistics, size_t patterns);
  // Otherwise, as before use(), each document has the score total(1, 1, 1).
  bool counts_words() const { return !rarity_.empty() && scoring_ != Scoring::constant; }
  bool needs_frequency_max() const { return scoring_ == Scoring::tfidf; }

  // `frequency`: weighted by the fields. `length`: of the document.
  double of_word(size_t pattern, double frequency, uint32_t length) const;
  double joined(const Condition& whole, double sum, double part) const {
    const bool takes_best =
        scoring_ == Scoring::frequencies && whole.kind == Condition::Kind::any_of;
    return takes_best ? std::max(sum, part) : sum + part;
  }
  static double weighted(const Condition& condition, double sum) {
    return std::min(condition.weight * sum, 1e100);
  }
  double total(double sum, uint32_t length, uint32_t frequency_max) const;

  // The most that a word of the weight 1 adds to any total. HUGE_VAL: there is no such bound.
  double most_of_word(size_t pattern) const;

 private:
  bool is_bm25() const { return scoring_ <= Scoring::bm25_over_best; }

  Scoring scoring_;
  double index_score_;
  std::vector<double> rarity_;  // of each pattern
  double mean_length_ = 1;
};

}  // namespace coterie::state::search
