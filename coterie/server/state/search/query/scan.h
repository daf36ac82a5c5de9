// One keyspace's half of a request: it counts the matches, and chooses and loads the best, or passes all through the
// leading steps of an aggregation. It works on a frozen copy, in steps. The result and the sum of the work depend only
// on the replicated state.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/search/query/leading_steps.h"
#include "coterie/server/state/search/query/matches.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state::search {

// The wire form is format.
struct Findings {
  Statistics statistics = {};
  uint64_t matches = 0;
  std::vector<Row> rows = {};  // the best first
  // For a cursor: the rows end with this key, because the others would not fit.
  std::optional<std::string> cut_at = {};

  static constexpr size_t wire_fields_min = 3;
};

// A cursor whose rows exceed the working memory is read in portions of this share of it.
inline constexpr uint64_t portions_in_working_memory = 8;

class Scan {
 public:
  struct Setting {
    Keyspace keys;
    std::shared_ptr<const Index> index;
    std::shared_ptr<StoredValues> values;  // may be null
    int64_t now_ms = 0;
    uint64_t bytes_max = 0;
    // Not none: there are other groups, and scores go by these statistics. If they are empty, it only finds its own.
    std::optional<Statistics> of_all = {};
  };

  Scan(const SearchRequest& request, Setting setting);  // `request` outlives it
  Scan(const Scan&) = delete;
  Scan& operator=(const Scan&) = delete;
  ~Scan() = default;

  // Does a little of the work, to estimate the rest. A unit is about one look at a small document.
  uint64_t estimate();
  // Takes its effort from `work`. True: it is done. With `may_wait`, it reads no stored value of a result itself.
  Result<bool> advance(int64_t& work, bool may_wait);
  int64_t correction() const;  // as that of Matches
  bool is_waiting();
  Findings take() { return std::move(findings_); }

 private:
  enum class Stage : uint8_t { terms, statistics, matching, loading, by_vector, done };

  uint64_t hits_max() const;
  Result<bool> advance_stage(int64_t& work, bool may_wait);
  Result<bool> match(int64_t& work, bool may_wait);
  Result<bool> load(int64_t& work, bool may_wait);
  Result<bool> add_nearest(int64_t& work, bool may_wait);
  Result<std::optional<Row>> take_row(int64_t& work, bool may_wait, bool is_shown);
  const Value& value_of(const Hit& hit) const;
  bool fetch_values();
  BestHits::WholeRank whole_rank();

  const SearchRequest& request_;
  const Setting setting_;
  Matches matches_{request_, setting_.keys, *setting_.index, setting_.now_ms,
                   setting_.values.get()};
  Stage stage_ = Stage::terms;
  const BestHits::WholeRank whole_rank_ = whole_rank();  // of the text that is sorted by
  BestHits best_{hits_max(), request_.is_rank_descending(), whole_rank_};
  std::optional<LeadingSteps> leading_;
  std::unique_ptr<Scan> by_vector_;  // the other side of FT.HYBRID
  bool has_all_matches_ = false, may_fail_alone_ = false, lacks_value_ = false;
  WantedValues wanted_;
  uint64_t bytes_ = 0;
  Findings findings_;
};

}  // namespace coterie::state::search
