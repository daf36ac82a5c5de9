// HIGHLIGHT and SUMMARIZE of FT.SEARCH. As in Redis, the text around the marks is not escaped.
#pragma once

#include <cstdint>

#include "coterie/server/state/search/query/request.h"

namespace coterie::state::search {

// Changes the cells that have text fields, and takes what that costs from `work`. False: that would need more than
// `bytes_max`. REQUIRES: request.highlights
bool highlight(const SearchRequest& request, Row& row, uint64_t bytes_max, int64_t& work);

}  // namespace coterie::state::search
