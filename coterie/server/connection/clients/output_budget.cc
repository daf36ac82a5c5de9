// See output_budget.h.
#include "coterie/server/connection/clients/output_budget.h"

#include <algorithm>

namespace coterie::server {

void OutputBudget::begin_turn(uint64_t bytes_max, node::MemoryPressure pressure, Instant now) {
  constexpr uint64_t tight_bytes_max = 256u << 20;  // well below the limit of a single client
  now_ = now;
  bound_ = pressure == node::MemoryPressure::critical ? limits_.total_bytes_max / 4 : bytes_max;
  tight_above_ = std::min(under_pressure(limits_.total_bytes_max / 2, pressure), tight_bytes_max);
}

OutputBudget::Need OutputBudget::need_of(const Backlog& client) const {
  if (!tight()) return Need::nothing;
  const bool behind = client.unread_bytes + client.expected_bytes > limits_.free_bytes;
  const Duration patience = client.cannot_write ? limits_.standstill_max : limits_.pause_max;
  const bool may_read_on = client.unread_bytes == 0 || now_ - client.read_at < patience;
  if (behind && may_read_on) return Need::own_reading;
  if (full()) return Need::room;
  if (!behind && client.usual_reply_bytes <= limits_.free_bytes) return Need::nothing;
  const uint64_t wanted = std::min(client.usual_reply_bytes, bound_ / 2);
  return all_.held_bytes + all_.expected_bytes + wanted > bound_ ? Need::room : Need::nothing;
}

bool OutputBudget::has_stopped_reading(const Backlog& client) const {
  return client.unread_bytes > limits_.free_bytes &&
         now_ - client.read_at >= limits_.standstill_max;
}

bool OutputBudget::is_stuck(bool lacks_room) {
  if (!full() && (!lacks_room || all_.expected_bytes > limits_.window_bytes)) {
    jammed_since_.reset();
    return false;
  }
  if (!jammed_since_) {
    jammed_since_ = now_;
    held_at_jam_ = std::max(all_.held_bytes, bound_);
  }
  // Messages and the replies from the log come although nothing new is started.
  const bool keeps_growing = all_.held_bytes > held_at_jam_ + limits_.total_bytes_max / 2;
  if (!keeps_growing && now_ - *jammed_since_ < limits_.standstill_max) return false;
  jammed_since_.reset();
  return true;
}

}  // namespace coterie::server
