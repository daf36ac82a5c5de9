// See rewrite_gate.h.
#include "coterie/server/node/tiering/rewrite_gate.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/rewrite_budget.h"

namespace coterie::node {

namespace {
constexpr Duration room_measure_interval = milliseconds(20);
constexpr Duration room_patience = seconds(4);  // longer than the pause between urgent snapshots
constexpr uint64_t entries_sharing_room = 4;    // others may be proposed before this one is applied
constexpr uint64_t plenty_of_value_files = 16;
constexpr double room_part_least = 1.0 / 16;
}  // namespace

void RewriteGate::end_turn(uint64_t share_bytes, double part, Instant now) {
  share_bytes_ = share_bytes;
  part_ = std::max(part, room_part_least);
  const bool is_first_turn = std::exchange(now_, now) == Instant{0};
  if (now - measured_at_ >= room_measure_interval) room_until_.reset();
  if (is_first_turn || !is_short_ || store_.files().appended() != appended_) progress_at_ = now;
  appended_ = store_.files().appended();
}

uint64_t RewriteGate::part_of(uint64_t bytes) const {
  return static_cast<uint64_t>(static_cast<double>(bytes) * part_);
}

uint64_t RewriteGate::room_bytes() {
  if (!room_until_) {
    room_until_ = store_.files().appended() + part_of(store_.room_bytes());
    measured_at_ = now_;
  }
  return state::bytes_above(*room_until_, store_.files().appended());
}

bool RewriteGate::holds(const Entry& next, const state::State& state) {
  is_holding_ = false;
  if (!state.settings().tiering) return false;
  const state::Footprint keys = state.data().keyspace.footprint();
  if (keys.storable <= room_bytes() + options_.overflow_bytes / 4) return is_short_ = false;
  const uint64_t room = room_bytes() + part_of(options_.overflow_bytes / 4);
  if (std::exchange(estimated_, next.index) != next.index) {
    estimate_bytes_ = state::rewritten_bytes(state.data(), next);
    has_complained_ = false;
  }
  if (estimate_bytes_ == 0) return false;
  is_short_ = keys.unstored + estimate_bytes_ > room;
  if (!is_short_ || now_ - progress_at_ < room_patience) return is_holding_ = is_short_;
  const uint64_t most = room + share_bytes_ + options_.overflow_bytes;
  // No leader has limited an older entry, and its values may shrink to nothing. So it gets its chance.
  const uint64_t coming = state.predates(Old::bounded_loads) ? 0 : estimate_bytes_;
  is_holding_ = keys.unstored + coming > most;
  if (!std::exchange(has_complained_, true) && keys.unstored + estimate_bytes_ > most) {
    io_.log(
        world::LogLevel::error,
        fmt::format("entry {} changes more values than the disk and memory have room for: free {} "
                    "MiB on the disk",
                    next.index.value,
                    1 + ((keys.unstored + estimate_bytes_ + options_.file_bytes - room) >> 20)));
  }
  return is_holding_;
}

std::optional<uint64_t> RewriteGate::limit_for_entry(const state::State& state) {
  is_scarce_ = false;
  if (!state.settings().tiering) return std::nullopt;
  const state::Footprint keys = state.data().keyspace.footprint();
  if (keys.storable <= room_bytes() + options_.overflow_bytes / 4) return std::nullopt;
  is_scarce_ = room_bytes() < part_of(plenty_of_value_files * options_.file_bytes);
  // What stays in memory goes into the next snapshot, and would take the room that deletions need.
  const uint64_t room = room_bytes() + part_of(options_.overflow_bytes / 4);
  if (keys.unstored > room && is_short_ && now_ - progress_at_ >= room_patience) return 0;
  // Otherwise at least the largest collection may wait for room.
  return std::max(state::bytes_above(room, keys.unstored) / entries_sharing_room,
                  options_.overflow_bytes / 8);
}

bool RewriteGate::expects_room() const {
  return is_holding_ && now_ - progress_at_ < room_patience;
}

bool RewriteGate::delays_proposals(uint64_t unapplied_entries) const {
  return is_holding_ || (is_scarce_ && unapplied_entries >= entries_sharing_room);
}

}  // namespace coterie::node
