// Joins the two sides of FT.HYBRID into one ranking.
#pragma once

#include <deque>
#include <vector>

#include "coterie/server/state/search/query/request.h"

namespace coterie::state::search {

// `rows`: those of both sides, of all groups, in any order. The best comes first, and ties go by key.
std::deque<Row> fused(const SearchRequest& request, std::vector<Row> rows);

}  // namespace coterie::state::search
