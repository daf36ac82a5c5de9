// See work_scan.h.
#include "coterie/server/monitor/work_scan.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "coterie/server/monitor/recipe_keys.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::monitor {

namespace {

constexpr uint64_t keys_per_scan = 100;
constexpr size_t cold_objects_max = 64;         // that are fetched together
constexpr size_t found_key_bytes_max = 16'384;  // an object with a longer key is unread
constexpr size_t awaited_services_max = 10'000;

// Log time stands still while nothing is written, but delays and leases end all the same.
int64_t scan_time_ms(const state::State& replica, WallTime now) {
  return std::max(now.ms, replica.now_ms());
}

bool uses_recipes(const state::State& replica) {
  for (size_t kind = 0; kind < work_kinds; ++kind) {
    if (is_in_use(static_cast<WorkKind>(kind), replica)) return true;
  }
  return false;
}

}  // namespace

void WorkScan::step(const Replicas& replicas, Now now) {
  if (!std::exchange(is_walking_, true)) {
    walk_.began = now;
    is_outdated_ = is_outdated_ || now.monotonic - ended_ > outdated_after;
  }
  uint64_t spent = read_cold(replicas, now.wall);
  if (!walk_.cold.empty()) return;
  while (spent < cost_per_step && walk_.cold.size() < cold_objects_max) {
    if (!walk_.found.empty()) {
      spent += read(walk_.found.front(), replicas, now.wall, nullptr);
      walk_.found.pop_front();
      continue;
    }
    const auto next = replicas.lower_bound(walk_.group);
    if (next == replicas.end()) {
      if (!walk_.cold.empty()) break;
      last_ = std::exchange(walk_, {});
      is_walking_ = is_outdated_ = false;
      ended_ = now.monotonic;
      return;
    }
    const auto [counted, is_new] = walk_.groups.try_emplace(next->first);
    if (is_new) {
      walk_.group = next->first;
      walk_.cursor = walk_.db = 0;
    }
    if (!next->second.is_current) counted->second.figures.is_current = false;
    const state::State& replica = *next->second.state;
    if (walk_.db > state::databases || !uses_recipes(replica)) {
      ++walk_.group;
      continue;
    }
    spent += walk_.db < state::databases ? find_keys(replica) : find_watchers(replica);
    if (walk_.cursor == 0) ++walk_.db;
  }
  read_cold(replicas, now.wall);  // which begins to fetch them
}

uint64_t WorkScan::find_keys(const state::State& replica) {
  uint64_t cost = 0;
  const auto visit = [&](const state::Record& record) {
    const std::string_view key = record.key();
    ++cost;
    const std::optional<RecipeKey> sign = recipe_key(key.substr(0, found_key_bytes_max + 1));
    if (key.starts_with("coterie:")) cost += std::min(key.size(), found_key_bytes_max) / 256;
    if (!sign || !is_in_use(sign->kind, replica)) return;
    if (key.size() > found_key_bytes_max) {
      ++walk_.groups[walk_.group].figures.sums.unread;
    } else {
      walk_.found.push_back({walk_.group, walk_.db, std::string(key)});
    }
  };
  const state::Keyspace& keys = replica.data().keyspace;
  // Expired keys are visited too, so that they count towards the step.
  walk_.cursor = keys.records(walk_.db) == 0
                     ? 0
                     : keys.scan(walk_.db, walk_.cursor, keys_per_scan, INT64_MIN, visit);
  return cost;
}

uint64_t WorkScan::find_watchers(const state::State& replica) {
  const state::Waiters& waiters = replica.data().waiters;
  const uint64_t first = std::exchange(walk_.cursor, 0);
  if (first >= waiters.size() || !is_in_use(WorkKind::service, replica)) return 0;
  uint64_t seen = 0;
  waiters.visit(first, [&](const state::Waiter& waiter) {
    const std::string_view key = waiter.keys.size() == 1 ? waiter.keys[0].view() : "";
    std::optional<WorkItem> service =
        key.size() > found_key_bytes_max ? std::nullopt : awaited_service(replica, waiter.db, key);
    if (service && walk_.awaited.size() < awaited_services_max &&
        walk_.awaited.insert(hash_of(key, waiter.db)).second) {
      service->db = waiter.db;
      service->group = walk_.group;
      count(*service);
    }
    return ++seen < keys_per_scan;
  });
  if (first + seen < waiters.size()) walk_.cursor = first + seen;
  return 2 * seen;
}

uint64_t WorkScan::read(const Found& found, const Replicas& replicas, WallTime now,
                        state::WantedValues* wanted) {
  const auto replica = replicas.find(found.group);
  const std::optional<RecipeKey> key = recipe_key(found.key);
  if (replica == replicas.end() || !key) return 1;
  const int64_t now_ms = scan_time_ms(*replica->second.state, now);
  ResidentKeys keys(*replica->second.state, found.db, key->base, wanted);
  std::optional<WorkItem> item = read_object(*key, keys, now_ms);
  if (keys.is_cold()) {
    walk_.cold.push_back(found);
  } else if (item) {
    item->db = found.db;
    item->group = found.group;
    if (item->kind == WorkKind::queue && item->time_ms != 0) note_progress(*item, now_ms);
    count(*item);
  }
  return keys.cost();
}

// One value may name the next that is needed, so an object can take several rounds.
uint64_t WorkScan::read_cold(const Replicas& replicas, WallTime now) {
  const std::deque<Found> cold = std::exchange(walk_.cold, {});
  state::WantedValues wanted;
  uint64_t spent = 0;
  for (const Found& one : cold) {
    if (spent < cost_per_step) {
      spent += read(one, replicas, now, &wanted);
    } else {
      walk_.cold.push_back(one);
    }
  }
  walk_.cold_steps = cold.empty() || walk_.cold.size() < cold.size() ? 0 : walk_.cold_steps + 1;
  if (walk_.cold_steps > cold_steps_max) {  // they are damaged, or too large for the cache
    for (const Found& one : walk_.cold) ++walk_.groups[one.group].figures.sums.unread;
    walk_.cold.clear();
  }
  if (walk_.cold.empty()) wanted.clear();
  wanted.fetch();
  fetching_ = std::move(wanted);
  return spent;
}

// A worker that keeps no results leaves no trace between two jobs, except that the oldest job is gone.
void WorkScan::note_progress(WorkItem& queue, int64_t now_ms) const {
  for (const WorkItem& before : last_.named[static_cast<size_t>(WorkKind::queue)]) {
    if (before.db != queue.db || before.name != queue.name) continue;
    const bool has_moved = before.time_ms != 0 && queue.time_ms > before.time_ms;
    queue.worked_ms =
        std::max({queue.worked_ms, before.worked_ms, has_moved ? last_.began.wall.ms : 0});
    return judge_attendance(queue, now_ms);
  }
}

void WorkScan::count(const WorkItem& item) {
  Counted& counted = walk_.groups[item.group];
  counted.figures.sums.add(item.figures);
  counted.slots.set(state::key_slot(item.key()));
  if (std::max(item.name.size(), item.schedule.size()) > work_name_bytes_max) return;
  keep_ranked(walk_.named[static_cast<size_t>(item.kind)], item);
  if (item.kind == WorkKind::queue) keep_ranked(walk_.longest_queues, item, is_longer_queue);
}

std::vector<GroupWork> WorkScan::report(const Replicas& replicas, Instant now) const {
  const bool is_outdated = is_outdated_ || (!is_walking_ && now - ended_ > outdated_after);
  std::vector<GroupWork> all;
  for (const auto& [group, replica] : replicas) {
    if (!replica.is_current) continue;
    GroupWork& work = all.emplace_back(GroupWork{.group = group, .is_leader = replica.is_leader});
    const auto counted = last_.groups.find(group);
    if (is_outdated || counted == last_.groups.end() || !counted->second.figures.is_current)
      continue;
    work.is_counted = true;
    work.age_ms = (now - last_.began.monotonic).ms();
    work.sums = counted->second.figures.sums;
    if (counted->second.slots.any()) work.slots = state::ranges_of(counted->second.slots);
    for (const std::vector<WorkItem>& items : last_.named) {
      for (const WorkItem& item : items) {
        if (item.group == group) work.items.push_back(item);
      }
    }
  }
  return all;
}

WorkMetrics WorkScan::metrics(const Replicas& replicas, WallTime now) const {
  WorkMetrics all;
  for (const auto& [group, counted] : last_.groups) {
    if (const auto replica = replicas.find(group); replica != replicas.end())
      all.groups[group] = {counted.figures.sums,
                           counted.figures.is_current && replica->second.is_current};
  }
  std::set<std::pair<uint8_t, std::string_view>> named;  // one that has moved was met twice
  for (const WorkItem& before : last_.longest_queues) {
    if (!replicas.contains(before.group)) continue;
    const state::State& replica = *replicas.at(before.group).state;
    ResidentKeys keys(replica, before.db, before.key());
    const std::optional<WorkItem> queue = read_queue(before.name, keys, scan_time_ms(replica, now));
    if (!queue || !named.emplace(before.db, before.name).second) continue;
    WorkItem& listed = all.longest_queues.emplace_back(before);
    if (!keys.is_cold()) listed.figures = queue->figures;
  }
  return all;
}

}  // namespace coterie::monitor
