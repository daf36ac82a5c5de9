// The arguments of FT.SEARCH, FT.AGGREGATE or FT.INFO, parsed for one schema. A request has two halves: each
// group chooses and loads its best rows (scan.h), and those then pass through the steps (pipeline.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/search/query/expression.h"
#include "coterie/server/state/search/query/query.h"

namespace coterie::state::search {

// Where a cell comes from.
struct Source {
  enum class Kind : uint8_t { key, score, distance, indexed, value, whole_value };

  Kind kind = Kind::value;
  std::string name = {};
  size_t number = 0;  // of the Nearness or of the Field
  std::string identifier = {};
  json::Path path = {};
  bool folds_case = false;
};

struct Reducer {
  enum class Kind : uint8_t { count, sum, min, max, average, list };

  Kind kind = Kind::count;
  std::string input = {}, name = {};
  Datum of_nothing = {};  // the result for a group without numbers
};

struct PipelineStep {
  enum class Kind : uint8_t { apply, filter, group, sort, limit };

  Kind kind = Kind::limit;
  Expression expression = {};
  std::vector<std::string> names = {};  // that it sets, groups by or sorts by
  std::vector<bool> descending = {};
  std::vector<Reducer> reducers = {};
  uint64_t offset = 0, count = UINT64_MAX;  // `count` also of a sort
};

// For the connection, which keeps the cursors: the reply is then an array of MAXIDLE and all pages.
inline constexpr std::string_view pages_option = "_PAGES";

struct SearchRequest {
  enum class Kind : uint8_t { search, aggregate, info };

  // `args`: those after the name of the index. `is_strict`: Feature::strict_queries.
  static Result<SearchRequest> parse(Kind kind, SharedSchema schema, Words args,
                                     bool is_strict = true);

  bool ranks_by_score() const { return kind == Kind::search && !query.nearest && !sorted_by; }
  bool is_rank_descending() const { return !query.nearest && (descending || ranks_by_score()); }
  bool sorts_again() const { return query.nearest && sorted_by; }
  bool needs_statistics() const {
    return query.has_words() && (with_scores || (ranks_by_score() && rows_max > 0));
  }
  bool reads_values() const;

  Kind kind = Kind::search;
  SharedSchema schema;
  Query query = {};
  std::vector<Source> sources = {};
  std::vector<PipelineStep> steps = {};
  uint64_t rows_max = UINT64_MAX;  // that a group has to choose
  bool with_scores = false;
  // Of FT.SEARCH.
  std::optional<Source> sorted_by = {};
  bool descending = false, with_content = true;
  uint64_t offset = 0, count = 10;
  // Of FT.AGGREGATE.
  uint64_t page_rows = 0;  // 0: without a cursor
  uint64_t idle_ms = 300'000;
  bool in_pages = false;
};

}  // namespace coterie::state::search
