// Reads the cells of a result from a document and from the value of its key.
#pragma once

#include <cstdint>

#include "coterie/server/state/search/query/matcher.h"
#include "coterie/server/state/search/query/request.h"

namespace coterie::state::search {

// REQUIRES: its kind is `distance`, `indexed` or `tags`
Datum indexed_datum(const SearchRequest& request, const Matcher& matcher, const Source& source,
                    const Document& document);
// `value` may be nullptr unless request.reads_values(). It stops early once the cells exceed `bytes_max`.
// It fails if a path cannot be evaluated within `budget`, and the row then lacks cells.
Result<void> load_cells(const SearchRequest& request, const Matcher& matcher,
                        const Document& document, const Value* value, int64_t now_ms,
                        uint64_t bytes_max, json::Budget& budget, Row& row);

}  // namespace coterie::state::search
