// Finds the documents of one keyspace that meet a query, in steps. They come in an order that depends on this node's
// history, so whoever takes them must not depend on it.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/server/state/search/query/best_hits.h"
#include "coterie/server/state/search/query/list_matcher.h"
#include "coterie/server/state/search/query/request.h"
#include "coterie/server/state/search/query/unindexed.h"

namespace coterie::state::search {

class Matches {
 public:
  // All outlive it, and do not change. `values` may be nullptr.
  Matches(const SearchRequest& request, const Keyspace& keys, const Index& index, int64_t now_ms,
          StoredValues* values);
  Matches(const Matches&) = delete;
  Matches& operator=(const Matches&) = delete;
  ~Matches() = default;

  // These three are called in this order, each until it returns true. They take their effort from `work`.
  bool look_up(int64_t& work) { return candidates_.look_up(work); }
  // `of_all`: the statistics of all groups, if there are several.
  bool prepare_scores(int64_t& work, const std::optional<Statistics>& of_all);
  // Offers some more matches, and skips those that `hits` would not keep.
  bool find(int64_t& work, BestHits& hits);

  // These require look_up().
  uint64_t candidates() const { return candidates_.count(); }
  uint64_t unindexed_most() const { return counted_.count_most(); }
  uint64_t work_of_matching() const;
  bool has_too_many_comparisons() const;

  const Statistics& statistics() const {
    return statistics_;
  }  // empty unless the request needs them
  uint64_t count() const { return count_; }
  // A key that find() has had to leave out, although the request does not allow that.
  const std::optional<Document>& misfit() const { return misfit_; }
  const Matcher& matcher() const { return matcher_; }
  // The effort depends on the ids. With this added, the sum of all steps depends only on the replicated state.
  int64_t correction() const { return correction_; }

 private:
  enum class Stage : uint8_t { unindexed, gathering, indexed };

  uint64_t work_of_each() const;
  bool goes_by_sketches() const;
  int64_t work_of_comparing(const Document& document) const;
  int64_t fixed_work() const;
  void look_for_indexed_misfit();
  void examine(const Document& document, int64_t& work, BestHits& hits);
  void examine_window(int64_t& work, BestHits& hits);
  IdWindow take_window(uint32_t& base);
  void offer(const Document& document, double score, int64_t& work, BestHits& hits);

  const SearchRequest& request_;
  const Query& query_ = request_.query;
  const Postings& postings_;
  const bool is_widening_;
  const Matcher matcher_{*request_.schema, query_};
  Candidates candidates_{postings_, query_};
  Unindexed counted_, examined_ = counted_;
  Statistics statistics_;
  Scorer scorer_{request_.scoring, request_.schema->score};
  std::optional<ListMatcher> lists_;
  IdSet outdated_;
  std::optional<Document> misfit_;
  Stage stage_ = Stage::unindexed;
  uint32_t width_ = 64;  // of the next window
  uint64_t count_ = 0;
  int64_t correction_ = 0;
};

}  // namespace coterie::state::search
