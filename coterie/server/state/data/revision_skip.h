// Revisions are the fencing tokens of SET ... TOKEN, so they must never repeat, not even when the
// end of the log is lost: after a restore from a backup, or a crash without fsync. Nothing on disk
// can tell how many revisions the lost entries used, but the clock can bound it. An internal
// command therefore raises the revision to a floor that grows with time faster than any cluster
// counts (docs/decisions/0033-revisions-after-a-loss.md).
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

// Args: the floor (decimal). In a block of session 0
inline constexpr uint16_t skip_revisions_number = 14;

// 4,096 revisions for each millisecond since 2020. None: the time is not within 2020 to 2088, where
// the floor leaves ample room below 2^53, so that a token is exact in a double.
std::optional<Revision> revision_floor_at(int64_t time_ms);
// The earliest time whose floor is not below `revision`.
int64_t time_of_revision_floor(Revision revision);

// Appends a block with the command to the body of an entry.
void encode_revision_skip(Revision floor, PayloadBuilder& body);
// Whether the entry begins with that command.
bool is_revision_skip(const Entry& entry);
// Never lowers `revision`. A malformed command does nothing.
void apply_revision_skip(const CommandView& command, Revision& revision);
// The same for its argument. False: that is malformed.
bool raise_revision(std::string_view floor_text, Revision& revision);

}  // namespace coterie::state
