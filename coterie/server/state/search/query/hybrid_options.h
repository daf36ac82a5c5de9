// The clauses SEARCH, VSIM and COMBINE, with which FT.HYBRID begins.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/search/query/request.h"

namespace coterie::state::search {

struct HybridOptions {
  static HybridOptions take(Arguments& in);  // faults go to `in`

  std::string_view text, scorer = "BM25STD", filter = "*";
  Query::Similarity similarity;
  uint64_t window = 20;  // the most rows of each side
  Fusion fusion;
  std::string_view score_name;  // empty: none was given
};

}  // namespace coterie::state::search
