// See apply_pace.h.
#include "coterie/server/node/frozen/apply_pace.h"

#include <algorithm>
#include <utility>

namespace coterie::node {

namespace {
constexpr int64_t saved_credit_bytes_max = 1 << 20;
}  // namespace

ApplyPace::Handle ApplyPace::add_copy() {
  Handle copy = std::make_shared<Copy>();
  copies_.push_back(copy);
  return copy;
}

bool ApplyPace::has_copies() const {
  return std::ranges::any_of(copies_, [](const auto& copy) { return !copy.expired(); });
}

void ApplyPace::observe(MemoryPressure pressure, Instant now) {
  const Duration passed = std::min(now - std::exchange(now_, now), longest_wait);
  pressure_ = pressure;
  std::erase_if(copies_, [](const auto& copy) { return copy.expired(); });
  for (const auto& copy : copies_) {
    int64_t& credit = copy.lock()->credit_bytes_;
    credit = std::min(credit + passed.ns * least_bytes_a_millisecond / milliseconds(1).ns,
                      saved_credit_bytes_max);
  }
}

bool ApplyPace::allows_entry() const {
  if (pressure_ == MemoryPressure::none || now_ - waiting_since_ >= longest_wait) return true;
  const bool waits = pressure_ == MemoryPressure::critical;
  return std::ranges::all_of(copies_, [waits](const auto& one) {
    const Handle copy = one.lock();
    return copy == nullptr || (!waits && copy->credit_bytes_ >= 0);
  });
}

void ApplyPace::applied(uint64_t entry_bytes) {
  waiting_since_ = now_;
  if (pressure_ == MemoryPressure::none) return;
  for (const auto& one : copies_) {
    if (const Handle copy = one.lock()) copy->credit_bytes_ -= static_cast<int64_t>(entry_bytes);
  }
}

}  // namespace coterie::node
