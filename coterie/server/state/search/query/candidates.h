// Looks up the terms of a query, and finds the documents that may meet it: those of the shortest lists that must
// hold them all.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/server/state/search/query/id_set.h"
#include "coterie/server/state/search/query/scorer.h"

namespace coterie::state::search {

class Candidates {
 public:
  // What one pattern accepts.
  struct Terms {
    std::vector<TermId> ids = {};
    bool are_too_many = false;       // for `ids`, which are then incomplete
    std::vector<bool> is_word = {};  // by id, unless the pattern is exact
    uint64_t documents = 0;          // one counts for each term that it has
  };

  // Both outlive it, and do not change.
  Candidates(const Postings& postings, const Query& query);

  // Takes what it costs from `work`. True: it is done, which all that follows requires.
  bool look_up(int64_t& work);
  const Statistics& statistics() const { return statistics_; }
  const Terms& terms(size_t pattern) const { return terms_[pattern]; }
  bool are_all() const { return !lists_; }
  uint64_t count() const { return count_of(lists_); }  // one may count several times
  // A condition that each of them meets, or nullptr.
  const Condition* proven() const { return lists_ ? lists_->proven : nullptr; }
  // How often a matcher may have to look into a document, and the work of all matching.
  uint64_t comparisons() const;
  uint64_t work_of_matching() const;

  // Fills ids() and failed(), as look_up() does its work.
  bool gather(int64_t& work);
  IdSet& ids() { return ids_; }
  const IdSet& failed() const { return failed_; }  // those of ids() that are no documents

 private:
  struct Lists {
    std::vector<TermId> terms = {};
    std::vector<Postings::Range> numbers = {};
    uint64_t postings = 0;
    const Condition* proven = nullptr;
  };

  void add_term(const NamedNumber& term, int64_t& work);
  std::optional<Lists> lists_for(const Condition& condition) const;  // none: all documents
  std::optional<Lists> union_for(const Condition& condition) const;
  uint64_t count_of(const std::optional<Lists>& lists) const;
  uint64_t parts_in_documents(const Condition& condition) const;
  bool gather_all(int64_t& work);

  const Postings& postings_;
  const Query& query_;
  Statistics statistics_;
  std::vector<Terms> terms_;
  size_t next_pattern_ = 0;
  uint64_t terms_seen_ = 0;  // for that one
  std::optional<Lists> lists_;
  std::optional<InvertedLists::Cursor> cursor_;
  uint64_t next_rank_ = 0;
  IdSet ids_, failed_;
};

}  // namespace coterie::state::search
