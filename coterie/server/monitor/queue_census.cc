// See queue_census.h. client/functions/lua/queue_core.lua describes the keys.
#include "coterie/server/monitor/queue_census.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"

namespace coterie::monitor {

namespace {

constexpr std::string_view queue_key_prefix = "coterie:queue:{";
// A queue exists while it has one of these keys. A walk counts it at the first that it has.
constexpr std::array<std::string_view, 4> queue_signs{":jobs", ":done", "", ":schedules"};

struct StoredQueue {
  const state::State& replica;
  uint8_t db;
  std::string_view name;

  const state::Record* find(std::string_view ending) const {
    const std::string key = fmt::format("{}{}}}{}", queue_key_prefix, name, ending);
    return replica.data().keyspace.find(db, state::KeyPlace(key), replica.now_ms());
  }

  std::optional<std::string_view> first_sign() const {
    for (const std::string_view ending : queue_signs) {
      if (find(ending) != nullptr) return ending;
    }
    return {};
  }

  uint64_t members(std::string_view ending, int64_t highest_score = INT64_MAX) const {
    const state::Record* record = find(ending);
    if (record == nullptr || !record->value.is(state::ValueType::sorted_set)) return 0;
    return record->value.sorted_set().rank_of_score(static_cast<double>(highest_score), true);
  }

  // Log time stands still while nothing is written, but delays end all the same.
  JobCounts jobs(WallTime now) const {
    const uint64_t due = members(":delayed", std::max(now.ms, replica.now_ms()));
    return {members(":waiting") + members(":suspects") + due, members(":delayed") - due,
            members(":blocked"), members(":running"), members(":dead")};
  }
};

}  // namespace

void QueueCensus::step(const States& states, WallTime now) {
  is_walking_ = true;
  for (uint64_t spent = 0; spent < keys_per_step;) {
    const auto next = states.lower_bound(walk_.group);
    if (next == states.end()) {
      last_ = std::exchange(walk_, {});
      is_walking_ = false;
      return;
    }
    if (walk_.sums.try_emplace(next->first).second) {
      walk_.group = next->first;
      walk_.cursor = walk_.db = 0;
    }
    const state::State& replica = *next->second;
    // Where nobody uses queues, their library is not loaded.
    if (walk_.db == state::databases ||
        replica.data().libraries.find("coterie_queue_v1") == nullptr) {
      ++walk_.group;
      continue;
    }
    const auto visit = [&](const state::Record& record) {
      ++spent;
      if (!record.key().starts_with(queue_key_prefix)) return;
      spent += 4 + record.key().size() / 64;
      note(replica, record.key().substr(queue_key_prefix.size()), now);
    };
    // Expired keys are visited too, so that they count towards the step.
    walk_.cursor = replica.data().keyspace.scan(walk_.db, walk_.cursor, 100, INT64_MIN, visit);
    if (walk_.cursor == 0) ++walk_.db;
  }
}

// `key` is without the prefix.
void QueueCensus::note(const state::State& state, std::string_view key, WallTime now) {
  const size_t end = key.find('}');
  if (end == 0 || end == key.npos) return;
  const StoredQueue queue{state, walk_.db, key.substr(0, end)};
  const std::string_view ending = key.substr(end + 1);
  if (std::ranges::count(queue_signs, ending) == 0 || queue.first_sign() != ending) return;
  const JobCounts jobs = queue.jobs(now);
  QueueFigures::Sum& sum = walk_.sums[walk_.group];
  ++sum.queues;
  int64_t length = 0;
  for (size_t i = 0; i < jobs.size(); ++i) {
    sum.jobs[i] += jobs[i];
    length += static_cast<int64_t>(jobs[i]);
  }
  if (queue.name.size() > name_bytes_max) return;
  walk_.longest[{-length, {queue.db, std::string(queue.name)}}] = walk_.group;
  if (walk_.longest.size() > named_max) walk_.longest.erase(std::prev(walk_.longest.end()));
}

QueueFigures QueueCensus::figures(const States& states, WallTime now, bool with_names) const {
  QueueFigures figures{.sums = last_.sums};
  std::erase_if(figures.sums, [&](const auto& sum) { return !states.contains(sum.first); });
  if (!with_names) return figures;
  for (const auto& [rank, group] : last_.longest) {
    if (!states.contains(group)) continue;
    const QueueFigures::Id& id = rank.second;
    const StoredQueue queue{*states.at(group), id.first, id.second};
    if (queue.first_sign()) figures.longest[id] = queue.jobs(now);
  }
  return figures;
}

}  // namespace coterie::monitor
