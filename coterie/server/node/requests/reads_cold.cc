// See reads.h. A read that needs values from the disk steps aside until they are fetched, and is then
// served from the state of that moment. The later reads of its connection wait behind it. So does a read
// of an overdue key, until that has expired.
#include <algorithm>
#include <utility>

#include "coterie/server/node/messages/tiering_status.h"
#include "coterie/server/node/requests/overdue_keys.h"
#include "coterie/server/node/requests/reads.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/needed_values.h"

namespace coterie::node {

namespace {
constexpr size_t fetching_reads_max = 256;
}  // namespace

OverdueUse Reads::overdue_use(const Read& read, const state::State& state, int64_t time_ms) {
  if (time_ms == 0 || !read.wanted) return OverdueUse::none;
  const auto command = state::CommandView::trusted(read.command.view());
  if (read.stale && is_watch(command)) return OverdueUse::none;
  return use_of_overdue_keys(state, command, time_ms, args_);
}

bool Reads::steps_aside(Read& read, const state::State& state) {
  const bool awaits = overdue_use(read, state, overdue_.time_ms) != OverdueUse::none;
  const auto& values = state.data().stored_values;
  if (!read.wanted || (!awaits && cold_.empty() && (values == nullptr || values->are_all_cached())))
    return false;
  if (!cold_connections_.contains(read.connection)) {
    wanted_.clear();
    state::want_values(state.data(), state::CommandView::trusted(read.command.view()), wanted_,
                       args_);
    if (!awaits && wanted_.are_ready()) return false;
  }
  ++cold_connections_[read.connection];
  cold_.emplace_hint(cold_.end(), read.ticket,
                     ColdRead{.read = read, .overdue_ms = overdue_.time_ms});
  read.wanted = false;
  return true;
}

auto Reads::remove_cold(ColdReads::iterator cold) -> ColdReads::iterator {
  const auto connection = cold_connections_.find(cold->second.read.connection);
  if (--connection->second == 0) cold_connections_.erase(connection);
  return cold_.erase(cold);
}

void Reads::serve_cold(const state::State& state, size_t reply_bytes_max) {
  std::vector<uint64_t> waiting_connections;
  const auto& stored = state.data().stored_values;
  const uint64_t held_bytes_max =
      stored != nullptr ? stored->read_ahead_bytes : state::StoredValues::read_ahead_bytes_max;
  uint64_t held_bytes = 0, reply_bytes = 0;
  for (auto at = cold_.begin(); at != cold_.end();) {
    if (waiting_connections.size() == fetching_reads_max || held_bytes >= held_bytes_max) return;
    if (reply_bytes >= reply_bytes_max) {
      more_to_serve_ = true;
      return;
    }
    auto& [read, values, is_fetching, overdue_ms] = at->second;
    if (!std::exchange(is_fetching, true) || values.take_second_look()) {
      state::want_values(state.data(), state::CommandView::trusted(read.command.view()), values,
                         args_);
      values.fetch();
    }
    const OverdueUse use = overdue_use(read, state, std::min(overdue_ms, overdue_.time_ms));
    // A stale read must not depend on the log. As on a replica of Redis, it just misses such keys.
    // So does a scan while an import keeps expired keys, for then log time moves only in steps.
    const bool misses =
        read.stale || (use == OverdueUse::names && state::import_holds_expiry(state.data()));
    const bool awaits = use != OverdueUse::none && !misses && overdue_.refusal.empty();
    if (values.are_beyond_repair()) {
      refuse(read, damaged_value_error);
    } else if (use == OverdueUse::contents && !read.stale && !awaits) {
      refuse(read, overdue_.refusal);
    } else if (!awaits && values.are_ready() &&
               std::ranges::count(waiting_connections, read.connection) == 0) {
      reply_bytes += use == OverdueUse::none
                         ? serve_one(read, state)
                         : serve_one(read, without_overdue_keys(state, overdue_.time_ms));
    } else {
      waiting_connections.push_back(read.connection);
      held_bytes += values.bytes();
      ++at;
      continue;
    }
    at = remove_cold(at);
  }
}

void Reads::refuse_cold(Instant due_by, std::string_view error) {
  while (!cold_.empty() && cold_.begin()->second.read.deadline <= due_by) {
    refuse(cold_.begin()->second.read, error);
    remove_cold(cold_.begin());
  }
}

}  // namespace coterie::node
