// FT.INFO. Some clients read its reply by position, so it has the layout of Redis', with zeros for what does not exist.
#pragma once

#include <span>

#include "coterie/server/state/search/query/scan.h"

namespace coterie::state::search {

// The keys that the index has still to look at. It visits all slots.
uint64_t keys_waiting(const Keyspace& keys, const Index& index);
// One row with the figures of this keyspace, and the first key that has failed.
Findings figures_of(const Keyspace& keys, const Index& index);
void write_info(const Schema& schema, std::span<const Findings> figures, ReplyBuilder& reply);

}  // namespace coterie::state::search
