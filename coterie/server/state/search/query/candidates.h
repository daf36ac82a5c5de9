// Finds the documents that may meet a query: those of the shortest lists that must hold them all.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/server/state/search/query/matcher.h"

namespace coterie::state::search {

class Candidates {
 public:
  // Both outlive it, and do not change.
  Candidates(const Postings& postings, const Query& query);

  // Looks the patterns up in the dictionary, and takes what that costs from `work`. True: it is done.
  bool look_up(int64_t& work);
  // REQUIRES for these three: it is done
  const Statistics& statistics() const { return statistics_; }
  uint64_t count() const { return count_of(ranges_); }
  // None: all documents. One may be in several ranges.
  using Ranges = std::optional<std::vector<Postings::Range>>;
  Ranges& ranges() { return ranges_; }

 private:
  Ranges ranges_for(const Condition& condition);
  uint64_t count_of(const Ranges& ranges) const;

  const Postings& postings_;
  const Query& query_;
  Statistics statistics_;
  std::vector<Ranges> of_patterns_;
  size_t next_pattern_ = 0;
  uint64_t terms_seen_ = 0;  // for that one
  Ranges ranges_;
};

}  // namespace coterie::state::search
