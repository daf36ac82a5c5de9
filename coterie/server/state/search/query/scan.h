// One keyspace's half of a request: it counts the matches, and chooses and loads the best. It works on a frozen
// copy, in steps. The result and the sum of the work depend only on the replicated state.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "coterie/server/state/search/query/candidates.h"
#include "coterie/server/state/search/query/request.h"
#include "coterie/server/state/search/query/unindexed.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state::search {

// The wire form is format.
struct Findings {
  Statistics statistics = {};
  uint64_t matches = 0;
  std::vector<Row> rows = {};  // the best first
};

std::string too_many_results_error(uint64_t bytes_max);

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

  // Does a little of the work, to estimate the rest. A unit is about one look at a small document.
  uint64_t estimate();
  // Takes what it costs from `work`. True: it is done. With `may_wait`, it reads no stored value of a result itself.
  Result<bool> advance(int64_t& work, bool may_wait);
  bool is_waiting() { return !wanted_.are_ready() && !wanted_.are_beyond_repair(); }
  Findings take() { return std::move(findings_); }

 private:
  enum class Stage : uint8_t { terms, statistics, unindexed, indexed, loading, done };
  struct Hit {
    Datum rank;
    Document document;
  };
  struct ByRank {
    bool operator()(const Hit& one, const Hit& other) const {
      return is_before(one.rank, one.document, other);
    }
    bool is_before(const Datum& rank, const Document& document, const Hit& other) const;
    bool descending;
  };

  bool advance_stage(int64_t& work, bool may_wait);
  bool count_unindexed(int64_t& work);
  bool examine_indexed(int64_t& work);
  bool examine_by_sketches(int64_t& work);
  uint64_t work_of_each() const;
  void examine(const Document& document, int64_t& work);
  bool is_new(uint32_t id);
  bool load(int64_t& work, bool may_wait);
  const Value& value_of(const Hit& hit) const;
  bool fetch_values();

  const SearchRequest& request_;
  const Setting setting_;
  Matcher matcher_{*request_.schema, request_.query};
  Candidates candidates_{setting_.index->postings, request_.query};
  Unindexed counted_{setting_.keys, *setting_.index, setting_.now_ms, setting_.values.get()};
  Unindexed examined_ = counted_;
  Stage stage_ = Stage::terms;
  std::map<uint32_t, std::bitset<4'096>> seen_;  // ids, in pages
  uint64_t next_rank_ = 0;
  std::set<Hit, ByRank> best_{ByRank{request_.is_rank_descending()}};
  double distance_most_ = HUGE_VAL;  // of one that can still be among them
  WantedValues wanted_;
  uint64_t bytes_ = 0;
  Findings findings_;
};

}  // namespace coterie::state::search
