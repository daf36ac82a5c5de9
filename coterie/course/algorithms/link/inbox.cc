// See inbox.h.
#include "coterie/course/algorithms/link/inbox.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"

namespace coterie::link {

Inbox::Inbox(const Options& options)
    : room_(options.receive_buffer_max), keeps_early_(options.mode == Mode::selective_repeat) {
  COTERIE_ASSERT(room_ > 0);
}

Inbox::Arrival Inbox::take(uint64_t sequence, Payload&& payload, std::vector<Payload>& delivered) {
  if (sequence <= arrived_ || early_.contains(sequence)) return Arrival::again;
  if (sequence > arrived_ + 1) {
    if (!keeps_early_ || sequence > arrived_ + room_) return Arrival::no_room;
    early_.emplace(sequence, std::move(payload));
    note_early(sequence);
    return Arrival::early;
  }
  delivered.push_back(std::move(payload));
  ++arrived_;
  while (auto next = early_.extract(arrived_ + 1)) {
    delivered.push_back(std::move(next.mapped()));
    ++arrived_;
  }
  std::erase_if(ranges_, [&](const Range& range) { return range.last <= arrived_; });
  return Arrival::in_order;
}

void Inbox::note_early(uint64_t sequence) {
  Range range{sequence, sequence};
  std::erase_if(ranges_, [&](const Range& other) {
    const bool just_before = other.last + 1 == sequence;
    const bool just_after = other.first == sequence + 1;
    if (just_before) range.first = other.first;
    if (just_after) range.last = other.last;
    return just_before || just_after;
  });
  ranges_.insert(ranges_.begin(), range);
}

void Inbox::acknowledge(Segment& segment) const {
  segment.arrived = arrived_;
  segment.accepts = arrived_ + room_;
  const size_t told = std::min(ranges_.size(), ranges_max);
  segment.beyond.assign(ranges_.begin(), ranges_.begin() + static_cast<std::ptrdiff_t>(told));
}

}  // namespace coterie::link
