// A stream: entries with rising ids, the groups that read them, and the producers that added them
// (https://redis.io/docs/latest/develop/data-types/streams/). A copy takes constant time.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/server/state/values/stream_entries.h"
#include "coterie/server/state/values/stream_group.h"
#include "coterie/server/state/values/stream_producers.h"

namespace coterie::state {

struct Stream {
  StreamEntries entries;
  StreamGroups groups;
  StreamProducers producers;
  StreamId last_id;            // no entry is above it, and the next one must be
  StreamId highest_deleted;    // by XDEL, not by trimming
  uint64_t entries_added = 0;  // ever

  StreamId first_id() const;  // 0-0: there are no entries
  // Whether XDEL may have left a gap between the entries, at this id or above.
  bool has_gap_from(StreamId id) const;
  // How many entries were ever added up to this id. Known only at the ends of the stream.
  std::optional<uint64_t> entries_up_to(StreamId id) const;
  // How many entries the group has yet to read. None: not known.
  std::optional<uint64_t> lag(const StreamGroup& group) const;
};

}  // namespace coterie::state
