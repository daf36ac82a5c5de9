// The best matches so far, by their ranks and then by their keys.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "coterie/server/state/search/document.h"
#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/row.h"

namespace coterie::state::search {

struct Hit {
  Datum rank;
  Document document;  // its words may be numbered
  double score = 0;
};

// Whether it may be only the beginning of a field's text.
inline bool may_be_cut(const Datum& indexed) { return indexed.text.size() == limits::sorted_bytes; }

class BestHits {
 public:
  // Gives the whole of a rank that may be cut. Hits do not keep it, so that their size stays bounded.
  using WholeRank = std::function<Datum(const Document&)>;

  BestHits(uint64_t count_max, bool descending, WholeRank whole = {})
      : count_max_(count_max), hits_(ByRank{descending, std::move(whole)}) {}

  // REQUIRES: count_max is not 0
  void offer(Datum rank, const Document& document, double score) {
    if (hits_.size() == count_max_) {
      if (!hits_.key_comp().is_before(rank, document, *hits_.rbegin())) return;
      hits_.erase(std::prev(hits_.end()));
    }
    hits_.insert(hits_.end(), {std::move(rank), document, score});
  }
  // Of the last one, if it is a number, and there is no room for more.
  std::optional<double> worst_rank() const {
    return !hits_.empty() && hits_.size() == count_max_ ? hits_.rbegin()->rank.number()
                                                        : std::nullopt;
  }

  size_t size() const { return hits_.size(); }
  auto begin() const { return hits_.begin(); }
  void remove_first() { hits_.erase(hits_.begin()); }

 private:
  struct ByRank {
    bool operator()(const Hit& one, const Hit& other) const {
      return is_before(one.rank, one.document, other);
    }
    bool is_before(const Datum& rank, const Document& document, const Hit& other) const {
      int order = compare(rank, other.rank, descending);
      if (order == 0 && whole && may_be_cut(rank))
        order = compare(whole(document), whole(other.document), descending);
      return order != 0 ? order < 0 : document.key() < other.document.key();
    }
    bool descending;
    WholeRank whole;
  };

  uint64_t count_max_;
  std::set<Hit, ByRank> hits_;
};

}  // namespace coterie::state::search
