// Decides whether a document meets a query, and scores it. It looks at nothing but that document. So it serves for
// keys that an index does not have yet, and as the model by which tests judge ListMatcher.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/server/state/search/query/scorer.h"

namespace coterie::state::search {

// A NumberedDocument will do wherever no word is involved.
class Matcher {
 public:
  // Both outlive it.
  Matcher(const Schema& schema, const Query& query) : schema_(schema), query_(query) {}

  bool meets(const Condition& condition, const Document& document) const;
  std::optional<float> distance(const Nearness& to, const Document& document, double most) const;
  void count(const Document& document, int sign, Statistics& statistics) const;
  double score(const Scorer& scorer, const Document& document) const;

 private:
  bool has_phrase(const Condition& phrase, Items words) const;
  // Up to `most`.
  uint32_t occurrences(const Condition& word, const Document& document, uint16_t field,
                       uint32_t most) const;
  double score_of(const Scorer& scorer, const Condition& condition, const Document& document) const;
  uint32_t frequency_max(const Document& document) const;

  const Schema& schema_;
  const Query& query_;
};

}  // namespace coterie::state::search
