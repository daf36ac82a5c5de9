// Decides whether a document meets a query, and scores it. It looks at nothing but that document.
#pragma once

#include <cstdint>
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

class Matcher {
 public:
  // Both outlive it.
  Matcher(const Schema& schema, const Query& query) : schema_(schema), query_(query) {}

  bool matches(const Document& document) const { return meets(query_.condition, document); }
  std::optional<float> distance(const Nearness& to, const Document& document, double most) const;
  void count(const Document& document, int sign, Statistics& statistics) const;
  void score_by(const Statistics& statistics);
  double score(const Document& document) const;  // BM25; without score_by(), the index's own score

 private:
  bool meets(const Condition& condition, const Document& document) const;
  bool has_phrase(const Condition& phrase, Items words) const;
  // Up to `most`.
  uint32_t occurrences(const Condition& word, Items words, uint32_t most) const;
  double score_of(const Condition& condition, const Document& document) const;

  const Schema& schema_;
  const Query& query_;
  std::vector<double> rarity_;  // of each pattern
  double mean_length_ = 1;
};

}  // namespace coterie::state::search
