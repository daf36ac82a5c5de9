// The delta between two versions of a large value, as the fields of a `patch` entry
// (docs/reference/commands/feed.md#patches). It costs about as much as the change itself, because the versions share
// the rest. The result depends only on their contents, so it is the same on every replica.
#pragma once

#include <cstdint>

#include "coterie/server/state/changes/record_fields.h"
#include "coterie/server/state/data/change_journal.h"

namespace coterie::state {

// `after` is the value that the note's key has now. False: there is no delta, or `fields` would
// exceed `bytes_max` with it; some of it may have been added then.
bool add_patch_fields(RecordFields& fields, const ChangeNote& note, const Value& after,
                      int64_t now_ms, uint64_t bytes_max);

}  // namespace coterie::state
