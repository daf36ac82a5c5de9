// See governor.h.
#include "coterie/server/node/memory/governor.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/containers/reclaim.h"

namespace coterie::node {

namespace {

// For what other threads allocate, and for what is freed. Growth is noticed by the turnover.
constexpr Duration usual_look_interval = milliseconds(100), short_look_interval = milliseconds(10);
constexpr Duration time_between_pressure_warnings = seconds(60);
constexpr int reclaiming_steps_of_a_look = 16;
constexpr uint64_t harmless_hole_bytes = 96u << 20;

}  // namespace

void Governor::turn() {
  if (allocator_.limit_bytes() != gauge_.limit()) follow_limit();
  const Instant now = world_.now().monotonic;
  const bool is_short = pressure() != MemoryPressure::none;
  if (now - looked_at_ >= (is_short ? short_look_interval : usual_look_interval) ||
      allocator_.turnover_bytes() >= look_at_turnover_)
    look(now);
  const size_t pieces = pace_.take_step(pressure(), now);
  if (pieces == 0 || !defragment(pieces)) return;
  ++passes_;
  pace_.end_pass(measure_without_garbage(), now);
}

// Without pressure, the turns that a node has anyway are enough.
Instant Governor::next_deadline() const {
  if (pressure() == MemoryPressure::none) return pace_.next_step();
  return std::min(pace_.next_step(), looked_at_ + usual_look_interval);
}

void Governor::add_to(MemoryUse& use) const {
  use.pressure = pressure();
  use.defragmenting = pace_.in_pass();
  use.defragmentation_passes = passes_;
}

void Governor::follow_limit() {
  gauge_ = PressureGauge(allocator_.limit_bytes());
  look_at_turnover_ = 0;
  for (const auto& [id, group] : groups_)
    group->set_ceiling_of_node(plan_memory(gauge_.limit()).announced);
}

void Governor::look(Instant now) {
  const HeapUse use = use_ = measure_without_garbage();
  immovable_bytes_ = std::min(immovable_bytes_, use.scattered);
  room_at_look_ = room_for_data();
  is_recovery_due_ = is_short_of(0);
  if (gauge_.observe(use.taken) == MemoryPressure::critical) warn(use, now);
  for (const auto& [id, group] : groups_) group->obey(SetPressure{pressure()});
  pace_.observe(use, gauge_, now);
  decide_on_huge_pages(use);
  looked_at_ = now;
  const uint64_t room = gauge_.high_mark() - std::min(gauge_.high_mark(), use.taken);
  look_at_turnover_ = allocator_.turnover_bytes() + std::max(room, gauge_.notch()) / 4;
}

// Garbage and unused pages cost nobody anything, so they go before anyone hears of pressure.
HeapUse Governor::measure_without_garbage() {
  HeapUse use = allocator_.measure();
  if (use.taken + gauge_.notch() < gauge_.high_mark()) return use;
  if (state::reclaim_backlog() > 0) {
    for (int step = 0; step < reclaiming_steps_of_a_look; ++step) state::reclaim_some();
    if (use.taken >= gauge_.critical_mark()) state::reclaim_all();
    use = allocator_.measure();
  }
  if (use.unused < gauge_.notch()) return use;
  allocator_.return_unused();
  return allocator_.measure();
}

// The kernel makes huge pages by filling the holes in a heap, which would undo defragmentation.
void Governor::decide_on_huge_pages(const HeapUse& use) {
  taken_peak_ = std::max(taken_peak_, use.taken);
  const bool has_holes = taken_peak_ - use.taken > std::max(use.taken / 8, harmless_hole_bytes);
  const bool was_near_limit = taken_peak_ + 2 * gauge_.notch() >= gauge_.high_mark();
  allocator_.allow_huge_pages(!was_near_limit && !(has_holes && passes_ > 0));
}

void Governor::warn(const HeapUse& use, Instant now) {
  if (now < warn_at_) return;
  warn_at_ = now + time_between_pressure_warnings;
  world_.log(
      world::LogLevel::warning,
      fmt::format("memory is short: the process takes {} of {} MiB, so it slows writes down, "
                  "and may drop copies of the data and large clients. If this recurs, give "
                  "the node more memory or lower maxmemory",
                  use.taken >> 20, allocator_.limit_bytes() >> 20));
}

bool Governor::defragment(size_t pieces) {
  auto group = groups_.lower_bound(group_in_pass_);
  if (group != groups_.end()) {
    group_in_pass_ = group->first;
    if (group->second->summary().has_keys && !group->second->defragment_step(allocator_, pieces))
      return false;
    ++group;
  }
  const bool ended = group == groups_.end();
  group_in_pass_ = ended ? GroupId() : group->first;
  return ended;
}

}  // namespace coterie::node
