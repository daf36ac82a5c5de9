// See view_copies.h.
#include "coterie/server/state/changes/view_copies.h"

#include <algorithm>
#include <set>

#include "coterie/server/state/changes/view_figures.h"
#include "coterie/server/state/changes/view_sharing.h"
#include "coterie/server/state/data/feeds.h"

namespace coterie::state {

namespace {

constexpr uint64_t large_value_bytes = 16u << 10;  // a smaller one counts whole once it changes
constexpr int64_t measuring_steps_of_entry = 512, measuring_steps_of_change = 16;
constexpr size_t view_lines_max = 32;  // each costs every write a search

const Record* find_frozen(const Keyspace& keys, uint8_t db, const KeyPlace& place) {
  return keys.find(db, place, INT64_MIN);
}

}  // namespace

// A change copies a page of slots and a leaf of a slot's table, but none of them twice.
uint64_t ViewCopies::Copy::pinned_bytes() const {
  constexpr uint64_t page_bytes = 1'100, pages = 128, bytes_of_key = 16, leaf_bytes = 6'200;
  const uint64_t records = keys.records(line.db);
  const uint64_t tables = records * bytes_of_key + std::min(records, pages) * page_bytes;
  if (pins_all) return keys.footprint().nominal + tables;
  return std::min(value_bytes, keys.footprint().nominal) +
         std::min(changes * (page_bytes + leaf_bytes), tables);
}

void ViewCopies::Copy::queue(std::string_view key) {
  auto found = large_values.find(key);
  if (found == large_values.end()) found = large_values.emplace(key, LargeValue()).first;
  if (!std::exchange(found->second.is_queued, true)) queued.emplace_back(key);
}

const Keyspace* ViewCopies::find(std::string_view id) const {
  const auto found = std::ranges::find(copies_, id, &Copy::id);
  return found == copies_.end() ? nullptr : &found->keys;
}

void ViewCopies::add(const StateData& state, const ViewLease& lease) {
  Copy& copy = copies_.emplace_back();
  copy.id = lease.id;
  copy.user = lease.user;
  copy.line = {lease.db, state.creations.last_swap(lease.db)};
  copy.revision = lease.revision;
  copy.keys = state.keyspace.records_of(lease.db);
  if (state.feeds != nullptr) {
    for (const Feed& feed : state.feeds->all) {
      if (feed.db == lease.db) copy.keys.erase(feed.db, KeyPlace(feed.name), state.now_ms);
    }
  }
  find_newest();
  while (newest_.size() > view_lines_max) drop(0), ++lost_;
}

void ViewCopies::note_new_state() {
  for (const size_t index : newest_) copies_[index].pins_all = true;
}

// The number of the database does not matter, since a swap may have changed it.
void ViewCopies::changing(const KeyPlace& place, const Record* stored) {
  steps_ += measuring_steps_of_change;
  for (const size_t index : newest_) {
    Copy& copy = copies_[index];
    ++copy.changes;
    if (stored == nullptr || copy.pins_all) continue;
    const Record* frozen = find_frozen(copy.keys, copy.line.db, place);
    if (frozen == nullptr) continue;
    const uint64_t bytes = Keyspace::record_bytes(*frozen);
    if (bytes >= large_value_bytes) {
      copy.queue(place.key);
    } else if (frozen == stored) {
      const auto oldest = std::ranges::lower_bound(copies_, frozen->revision, {}, &Copy::revision);
      copy.small_values[oldest == copies_.end() ? copy.revision : oldest->revision] += bytes;
      copy.value_bytes += bytes;
    }
  }
}

void ViewCopies::flushing(uint8_t db) {
  for (const size_t index : newest_) {
    Copy& copy = copies_[index];
    const bool has_moved = state_->creations.last_swap(copy.line.db) != copy.line.last_swap;
    copy.pins_all |= copy.line.db == db || has_moved;
  }
}

auto ViewCopies::neighbour(size_t of, int step) -> Copy* {
  const auto next = static_cast<size_t>(step);  // wraps around, as the index does below 0
  for (size_t index = of + next; index < copies_.size(); index += next) {
    if (copies_[index].line == copies_[of].line) return &copies_[index];
  }
  return nullptr;
}

void ViewCopies::find_newest() {
  newest_.clear();
  for (size_t index = copies_.size(); index-- > 0;) {
    const auto is_newer = [&](size_t other) { return copies_[other].line == copies_[index].line; };
    if (std::ranges::none_of(newest_, is_newer)) newest_.push_back(index);
  }
}

void ViewCopies::drop(size_t index) {
  const Copy& gone = copies_[index];
  if (Copy* heir = neighbour(index, -1)) {
    heir->pins_all |= gone.pins_all;
    heir->changes += gone.changes;
    for (const auto& [oldest, bytes] : gone.small_values) {
      if (oldest > heir->revision) break;
      heir->small_values[oldest] += bytes;
      heir->value_bytes += bytes;
    }
    for (const auto& [key, large] : gone.large_values) {
      if (find_frozen(heir->keys, heir->line.db, KeyPlace(key)) != nullptr) heir->queue(key);
    }
  }
  copies_.erase(copies_.begin() + static_cast<std::ptrdiff_t>(index));
  find_newest();
}

void ViewCopies::measure_queued(const StateData& state) {
  steps_ += measuring_steps_of_entry;
  for (size_t index = 0; index < copies_.size() && steps_ > 0; ++index) {
    Copy& copy = copies_[index];
    if (copy.queued.empty()) continue;
    const Copy* next = neighbour(index, 1);
    const Keyspace& newer = next != nullptr ? next->keys : state.keyspace;
    for (; !copy.queued.empty() && steps_ > 0; copy.queued.pop_front()) {
      const KeyPlace place(copy.queued.front());
      const Record& frozen = *find_frozen(copy.keys, copy.line.db, place);
      const Record* present = find_frozen(newer, copy.line.db, place);
      uint64_t steps = 1;
      const uint64_t bytes = present == nullptr
                                 ? Keyspace::record_bytes(frozen)
                                 : unshared_bytes(frozen.value, present->value, steps);
      steps_ -= static_cast<int64_t>(steps);
      LargeValue& large = copy.large_values.find(place.key)->second;
      copy.value_bytes += bytes - large.pinned_bytes;
      large = {bytes, false};
    }
  }
  steps_ = std::min<int64_t>(steps_, 0);
}

size_t ViewCopies::next_to_lose() const {
  // A view of a database that nobody writes costs little, however old it is.
  const Line line = std::ranges::max_element(copies_, {}, &Copy::pinned_bytes)->line;
  struct Use {
    size_t oldest = 0, copies = 0;
    uint64_t bytes = 0;
  };
  std::map<uint32_t, Use> users;
  for (size_t index = 0; index < copies_.size(); ++index) {
    if (copies_[index].line != line) continue;
    Use& use = users.try_emplace(copies_[index].user, Use{index}).first->second;
    ++use.copies;
    use.bytes += copies_[index].pinned_bytes();
  }
  // A user who pins the most with several views must not cost another user its view. Dropping a
  // single one would free little, because the older copies pin the same values.
  const Use& most =
      std::ranges::max_element(users, {}, [](const auto& one) { return one.second.bytes; })->second;
  if (most.copies > 1) return most.oldest;
  return static_cast<size_t>(std::ranges::find(copies_, line, &Copy::line) - copies_.begin());
}

void ViewCopies::keep_to_limit(uint64_t limit_bytes) {
  for (;; ++lost_) {
    pinned_bytes_ = 0;
    for (const Copy& copy : copies_) pinned_bytes_ += copy.pinned_bytes();
    if (pinned_bytes_ <= limit_bytes) return;
    drop(next_to_lose());
  }
}

void ViewCopies::watch(StateData& state) {
  state_ = &state;
  state.keyspace.watch_by(this);
}

void ViewCopies::settle(uint64_t bytes_max) {
  StateData& state = *std::exchange(state_, nullptr);
  state.keyspace.watch_by(nullptr);
  if (leases_ != state.views) {
    leases_ = state.views;
    std::set<std::string_view> open;
    for (size_t i = 0; leases_ != nullptr && i < leases_->all.size(); ++i)
      open.insert(leases_->all[i].id);
    for (size_t index = 0; index < copies_.size();)
      open.contains(copies_[index].id) ? void(++index) : drop(index);
  }
  measure_queued(state);
  keep_to_limit(std::min(view_memory_limit(state), bytes_max));
}

uint64_t view_memory_limit(const StateData& state) {
  const ClusterSettings& settings = state.settings;
  if (settings.view_memory > 0) return static_cast<uint64_t>(settings.view_memory);
  return settings.memory_ceiling > 0 ? settings.memory_ceiling / 4 : uint64_t{1} << 30;
}

ViewCopies& watch_for_views(StateData& state) {
  std::shared_ptr<ViewCopies>& copies = state.view_copies;
  if (copies == nullptr) copies = std::make_shared<ViewCopies>();
  if (copies.use_count() > 1) copies = std::make_shared<ViewCopies>(*copies);
  copies->watch(state);
  return *copies;
}

ViewFigures view_figures(const StateData& state) {
  ViewFigures figures{.open = state.views != nullptr ? state.views->all.size() : 0,
                      .limit_bytes = view_memory_limit(state)};
  if (state.view_copies == nullptr) return figures;
  figures.copies = state.view_copies->size();
  figures.pinned_bytes = state.view_copies->pinned_bytes();
  figures.lost = state.view_copies->lost();
  return figures;
}

}  // namespace coterie::state
