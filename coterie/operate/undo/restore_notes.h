// A key that a restore has brought back, and that a client has deleted again, looks as the mistake left it. So
// that no later run brings it back a second time, each transaction of a restore adds a note of its keys to a list
// in their database (docs/formats/backup.md#the-notes-of-restores). The note also tells whether a transaction has run
// whose reply was lost.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include <boost/unordered/unordered_flat_set.hpp>

#include "coterie/operate/undo/plan.h"

namespace coterie::undo {

// The marks (PlannedKey::mark) of all keys that restores have written. Errors as those of a LiveCluster.
Result<boost::unordered_flat_set<uint64_t>> read_restore_notes(LiveCluster& cluster);

// These three are for an attempt of LiveCluster::retry(). No two notes are equal.
std::string make_note(LiveCluster& cluster, std::span<PlannedKey* const> keys);
Result<void> add_note(const std::string& note, Transaction& transaction);
Result<bool> has_note(LiveCluster& cluster, const std::string& note);

}  // namespace coterie::undo
