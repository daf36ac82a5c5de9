// The leases of the open views (docs/data/views.md). They are replicated, and say which views exist. The
// data of a view are each node's own: changes/view_copies.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/base/ids.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

struct StateData;

struct ViewLease {
  // These numbers are format.
  static constexpr int64_t ttl_ms_least = 100, ttl_ms_usual = 60'000, ttl_ms_max = 86'400'000;

  std::string id;  // see new_view_id()
  uint32_t user = 0;
  uint8_t db = 0;
  Revision revision;
  int64_t time_ms = 0;  // of the opening: keys expire by it
  int64_t ttl_ms = ttl_ms_usual;
  int64_t deadline_ms = 0;
  std::string position;               // of the feed; empty: there is none
  std::vector<std::string> prefixes;  // none: all keys

  bool covers(std::string_view key) const;
  uint64_t prefix_bytes() const;
};

// Never changed where it is shared: a change replaces the whole object.
class ViewLeases {
 public:
  // These numbers are format. One user gets a quarter of each.
  static constexpr size_t views_max = 1'024;
  static constexpr uint64_t prefix_bytes_max = 1u << 20;  // of all views

  std::vector<ViewLease> all;  // in the order of their opening; one at least
  int64_t next_deadline_ms = 0;
};

// "INDEX-CHANCE". Indexes repeat after a restore, but `chance` also depends on the log time, which does not.
std::string new_view_id(Index index, uint64_t chance);
// Whether the view, if there is one, is opened by an entry that this state has not applied.
bool is_view_ahead(const StateData& state, std::string_view id);

const ViewLease* find_view(const StateData& state, std::string_view id);  // nullptr: there is none
bool has_room_for_view(const StateData& state, const ViewLease& lease);
// Adds the lease, or replaces the one with its id.
void store_view(StateData& state, ViewLease lease);
void remove_view(StateData& state, std::string_view id);
void remove_expired_views(StateData& state);

void add_views_to(Digest& digest, const StateData& state);
void write_views(const StateData& state, snapshot::FrameWriter& frame);  // a frame, or nothing
bool read_views(StateData& state, snapshot::FrameReader& in);  // false: the frame is malformed

}  // namespace coterie::state
