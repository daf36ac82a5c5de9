// Matches and scores the documents of an index, one window of ids at a time. Words and tags are read from their
// lists, so their cost follows the postings. Its results are Matcher's, bit for bit.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/state/search/query/candidates.h"
#include "coterie/server/state/search/query/matcher.h"

namespace coterie::state::search {

class ListMatcher {
 public:
  // All outlive it. REQUIRES: `candidates` have been looked up, and `scorer` has its statistics
  ListMatcher(const Schema& schema, const Postings& postings, const Query& query,
              const Candidates& candidates, const Scorer& scorer);

  // Moves on to these candidates, and returns those that match. Calls go in the order of the ids.
  IdWindow match(uint32_t base, const IdWindow& candidates);

  // These take some of those matches.
  IdWindow with_vector(size_t nearness, const IdWindow& among);
  IdWindow possibly_within(size_t nearness, double distance, const IdWindow& among);
  IdWindow possibly_scoring(double score, const IdWindow& among);  // at least that
  void compute_scores(const IdWindow& among);
  double score_of(uint32_t id) const;  // REQUIRES: it was among them

  const NumberedDocument& document(uint32_t id);
  // Since the last call, in the units of Scan. It depends on the ids.
  int64_t take_effort() { return static_cast<int64_t>(std::exchange(effort_, 0) / effort_a_unit); }

 private:
  static constexpr uint64_t effort_a_unit = 16;  // one is about the decoding of a posting

  struct Reader {
    std::vector<InvertedLists::Cursor> cursors;  // a heap, by their next ids
    std::vector<Occurrences> postings;           // of the window
    uint64_t window = 0;
    bool reads_documents = false;
  };
  struct Bound {
    double score = 0;
    size_t pattern = 0;
  };

  const std::vector<Occurrences>& postings_of(size_t pattern);
  void read_lists(Reader& reader);
  void read_documents(const Candidates::Terms& terms, Reader& reader);

  IdWindow meeting(const Condition& condition, const IdWindow& among);
  void mark(const Condition& condition, const IdWindow& among, IdWindow& found);
  IdWindow meeting_all(const Condition& condition, IdWindow among);
  bool has_phrase(const Condition& phrase, const NumberedDocument& document);
  template <class Narrow>
  IdWindow by_blocks(size_t nearness, const IdWindow& among, const Narrow& narrow);

  void add_bounds(const Condition& condition, double weight);
  void add_scores(const Condition& condition, const IdWindow& among, const Condition& whole,
                  size_t depth, IdWindow& scored);
  void add_score(uint32_t id, double score, const Condition& whole, size_t depth, IdWindow& scored);

  const Schema& schema_;
  const Postings& postings_;
  const Query& query_;
  const Candidates& candidates_;
  const Scorer& scorer_;
  const Matcher matcher_{schema_, query_};
  std::vector<Reader> readers_;                 // by pattern
  std::vector<std::optional<Probe>> outlines_;  // by nearness
  std::vector<Bound> bounds_;                   // ascending

  uint64_t window_number_ = 0, effort_ = 0;
  uint32_t base_ = 0;
  uint64_t first_id_ = 0, end_id_ = 0;
  IdWindow window_, fetched_;
  std::vector<const NumberedDocument*> documents_;
  std::vector<std::vector<double>> sums_;  // by the depth of the condition, and by id
  std::vector<TermId> words_, phrase_;
};

}  // namespace coterie::state::search
