// The arguments of a command that searches, parsed for one schema. A request has two halves: each group chooses and
// loads its rows (scan.h), and those then pass through the steps (pipeline.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/search/query/query.h"
#include "coterie/server/state/search/query/scorer.h"
#include "coterie/server/state/search/query/steps.h"

namespace coterie::state::search {

// Where a cell comes from.
struct Source {
  enum class Kind : uint8_t { key, score, distance, indexed, tags, value, whole_value };

  bool reads_field() const {
    return kind == Kind::indexed || kind == Kind::tags;
  }  // of the document

  Kind kind = Kind::value;
  std::string name = {};
  size_t number = 0;  // of the Nearness or of the Field
  std::string identifier = {};
  json::Path path = {};
  bool folds_case = false;
  bool shows_all = false;  // matches of the path, as a JSON array
};

// HIGHLIGHT and SUMMARIZE.
struct Highlights {
  std::optional<std::vector<uint16_t>> marked, shortened;  // the fields. Empty: all texts
  std::string opening = "<b>", closing = "</b>", separator = "... ";
  size_t passages = 3, words = 20;
};

// COMBINE and YIELD_SCORE_AS of FT.HYBRID.
struct Fusion {
  bool is_linear = false;  // otherwise by reciprocal ranks
  double constant = 60, alpha = 0.3, beta = 0.7;
  std::string text_score, vector_score;  // names of cells, or empty
};

// For the connection, which keeps the cursors. The reply is then an array of MAXIDLE, a key if further rows come
// after it, and the pages. The second option takes such a key.
inline constexpr std::string_view pages_option = "_PAGES", from_key_option = "_FROM";

// The last in a reply of FT.HYBRID. The state has no clock for it, so the connection replaces its 0.
inline constexpr std::string_view hybrid_time_field = "+execution_time\r\n";

struct SearchRequest {
  // The numbers are format.
  enum class Kind : uint8_t { search, aggregate, info, tag_values, hybrid };
  // What the cluster has set.
  struct Rules {
    bool is_replay = false;  // as in Query::Options
    uint64_t dialect = 1, timeout_ms = 0;
    bool is_exact = true;  // Feature::exact_search
    bool omits_misfits = false;
  };

  // `args`: those after the name of the index.
  static Result<SearchRequest> parse(Kind kind, SharedSchema schema, Words args,
                                     const Rules& rules);

  bool ranks_by_score() const {
    return (kind == Kind::search || kind == Kind::hybrid) && !query.nearest && !sorted_by;
  }
  bool is_rank_descending() const { return !query.nearest && (descending || ranks_by_score()); }
  bool sorts_again() const { return query.nearest && sorted_by; }
  bool needs_statistics() const {
    return query.has_words() && (with_scores || (ranks_by_score() && rows_max > 0));
  }
  bool reads_values() const;
  // It is a cursor that can be read in portions, in the order of the keys.
  bool may_be_cut() const { return in_pages && treats_rows_singly; }

  Kind kind = Kind::search;
  SharedSchema schema;
  Query query = {};
  std::vector<Source> sources = {};
  std::vector<PipelineStep> steps = {};
  uint64_t rows_max = UINT64_MAX;  // that a group has to choose
  bool with_scores = false;
  Scoring scoring = Scoring::bm25;
  uint64_t timeout_ms = 0;
  bool omits_misfits = false;  // otherwise a document that is_misfit() makes it fail
  // Of FT.SEARCH.
  std::optional<Source> sorted_by = {};
  bool descending = false, with_content = true, with_sort_keys = false;
  bool with_payloads = false;  // no key has one
  uint64_t offset = 0, count = 10;
  std::optional<Highlights> highlights = {};
  // Of FT.AGGREGATE.
  size_t leading_steps = 0;  // that each group runs (leading_steps.h)
  uint64_t page_rows = 0;    // 0: without a cursor
  uint64_t idle_ms = 300'000;
  bool in_pages = false, treats_rows_singly = false;
  std::optional<std::string> from_key = {};
  // Of FT.HYBRID, whose other members are about its text side.
  std::shared_ptr<const SearchRequest> by_vector = nullptr;
  Fusion fusion = {};
};

}  // namespace coterie::state::search
