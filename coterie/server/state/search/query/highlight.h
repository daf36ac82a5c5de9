// HIGHLIGHT and SUMMARIZE of FT.SEARCH. As in Redis, the text around the marks is not escaped.
#pragma once

#include <cstdint>

#include "coterie/server/state/search/query/request.h"

namespace coterie::state::search {

// Changes the cells that have text fields, and takes what that costs from `work`. REQUIRES: request.highlights
void highlight(const SearchRequest& request, Row& row, int64_t& work);

}  // namespace coterie::state::search
