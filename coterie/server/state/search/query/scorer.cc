// See scorer.h. BM25 is from Robertson & Zaragoza 2009, "The Probabilistic Relevance Framework: BM25 and Beyond".
#include "coterie/server/state/search/query/scorer.h"

#include <cmath>

#include "coterie/base/portable_math.h"

namespace coterie::state::search {

namespace {
constexpr double bm25_k1 = 1.2, bm25_b = 0.75, tanh_stretch = 4;
}  // namespace

void Statistics::add(const Statistics& other) {
  documents += other.documents;
  words += other.words;
  of_patterns.resize(std::max(of_patterns.size(), other.of_patterns.size()));
  for (size_t i = 0; i < other.of_patterns.size(); ++i) of_patterns[i] += other.of_patterns[i];
}

void Scorer::use(const Statistics& statistics, size_t patterns) {
  const auto documents = static_cast<double>(statistics.documents);
  mean_length_ = std::max(static_cast<double>(statistics.words), 1.0) / std::max(documents, 1.0);
  for (const uint64_t count : statistics.of_patterns) {
    const double with_it = std::min(static_cast<double>(count), documents);
    rarity_.push_back(is_bm25() ? portable::log(1 + (documents - with_it + 0.5) / (with_it + 0.5))
                                : std::logb(1 + documents / std::max(with_it, 1.0)));
  }
  rarity_.resize(patterns);
}

double Scorer::of_word(size_t pattern, double frequency, uint32_t length) const {
  if (!is_bm25())
    return scoring_ == Scoring::frequencies ? frequency : rarity_[pattern] * frequency;
  return rarity_[pattern] * frequency * (bm25_k1 + 1) /
         (frequency + bm25_k1 * (1 - bm25_b + bm25_b * length / mean_length_));
}

double Scorer::total(double sum, uint32_t length, uint32_t frequency_max) const {
  if (scoring_ == Scoring::frequencies) return sum;
  if (scoring_ == Scoring::bm25_tanh) return portable::tanh(index_score_ * sum / tanh_stretch);
  const uint32_t divisor = scoring_ == Scoring::tfidf               ? frequency_max
                           : scoring_ == Scoring::tfidf_over_length ? length
                                                                    : 1;
  return index_score_ * sum / std::max(divisor, 1u);
}

double Scorer::most_of_word(size_t pattern) const {
  constexpr double rounding = 1 + 1e-9;
  if (!is_bm25()) return HUGE_VAL;
  const double most = index_score_ * rarity_[pattern] * (bm25_k1 + 1) * rounding;
  return scoring_ == Scoring::bm25_tanh ? most / tanh_stretch : most;  // tanh(x) is below x
}

}  // namespace coterie::state::search
