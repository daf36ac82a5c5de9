// See entry_guard.h.
#include "coterie/server/node/tiering/entry_guard.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/needed_values.h"

namespace coterie::node {

namespace {

constexpr int64_t lost_value_step_ms = 100;
constexpr uint64_t listed_bytes_max = 256u << 10;
constexpr uint64_t entry_bytes_per_listed_hash = 32;  // so that expiry keeps up with writers

void fetch_named_values(const state::State& state, std::string_view blocks,
                        state::WantedValues& wanted) {
  std::vector<std::string_view> args;
  (void)state::each_section(blocks, [&](const state::SectionView& block) {
    block.each([&](uint64_t, const state::CommandView& request) {
      state::want_values(state.data(), request, wanted, args);
    });
  });
  wanted.fetch();
}

// Calls visit(db, record) until that returns false.
template <class Visit>
void visit_due_hashes(const state::Keyspace& keys, int64_t time_ms, const Visit& visit) {
  for (uint8_t db = 0; db < state::databases; ++db) {
    const auto indexes = keys.due_indexes(db);
    for (const state::DeadlineIndex* hashes : {indexes[2], indexes[1]}) {
      if (hashes->empty()) continue;
      for (auto due = hashes->first_from(INT64_MIN, {}); due && due->deadline_ms <= time_ms;
           due = hashes->first_from(due->deadline_ms, std::string(due->record->key()) + '\0')) {
        if (!visit(db, *due->record)) return;
      }
    }
  }
}

Entry with_first_command(Entry entry, uint16_t command, const std::vector<std::string>& args) {
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_leader_section(body, command,
                               std::vector<std::string_view>(args.begin(), args.end()));
  body.append(entry.body().view());
  entry.kind = EntryKind::commands;
  return seal_entry(entry, body);
}

}  // namespace

bool EntryGuard::is_on_duty(const state::State& state) const {
  return store_.values()->has_no_peers && !store_.values()->are_all_cached() &&
         !state.keys_dropped() && !state.predates(Old::lost_values);
}

void EntryGuard::expect(const state::State& state, const Payload& blocks) {
  if (!is_on_duty(state)) return;
  expected_.push_back({blocks});
  expected_bytes_ += blocks.size();
}

uint64_t EntryGuard::room_bytes(const state::State& state, Index last, uint64_t queued_bytes) {
  const bool is_next = state.applied() >= last;
  while (is_next && !expected_.empty() &&
         expected_bytes_ - expected_.front().blocks.size() >= queued_bytes) {
    expected_bytes_ -= expected_.front().blocks.size();
    expected_.pop_front();
  }
  if (!is_on_duty(state)) return UINT64_MAX;
  uint64_t held_bytes = 0, waiting_bytes = 0;
  for (auto& [blocks, values] : expected_) {
    if (held_bytes < store_.values()->read_ahead_bytes && (!values || values->take_second_look()))
      fetch_named_values(state, blocks.view(), values ? *values : values.emplace());
    if (values) held_bytes += values->bytes();
    // A damaged value never comes.
    const bool is_ready = values && (values->are_ready() || !store_.damaged().empty());
    if (waiting_bytes > 0 || !is_ready) waiting_bytes += blocks.size();
  }
  if (!is_next) return 0;  // an entry can be tried only on the state that it will meet
  return waiting_bytes == 0 ? UINT64_MAX : queued_bytes - std::min(queued_bytes, waiting_bytes);
}

auto EntryGuard::stopped_steps(const state::State& state, const Entry& entry)
    -> std::optional<std::vector<std::string>> {
  if (!is_on_duty(state)) return std::nullopt;
  const bool always_uses_values = state::uses_values_in_any_entry(state.data());
  std::vector<uint64_t> steps;
  if (entry.index == state.applied().next()) {
    if (always_uses_values || state::may_use_cold_values(state.data(), entry)) {
      ++tries_;
      steps = state.steps_meeting_lost_values(entry);
    }
  } else if (always_uses_values && level_has(entry.feature_level, Feature::lone_lost_values)) {
    // Expiry needs only the ends of feeds, which the entry before has just read.
    if (state::is_indexing(state.data())) steps = {state::EntrySteps::indexing_step};
    if (!store_.damaged().empty()) steps.push_back(state::EntrySteps::expiry_step);
  }
  // Even an empty list tells the replica not to wait for the values that the requests name.
  if (steps.empty() && store_.damaged().empty()) return std::nullopt;
  std::vector<std::string> listed;
  listed.reserve(steps.size());
  for (const uint64_t step : steps) listed.push_back(std::to_string(step));
  return listed;
}

auto EntryGuard::readable_hashes(const state::State& state, const Entry& entry)
    -> std::optional<std::vector<std::string>> {
  const int64_t time_ms = std::max(state.now_ms(), entry.stamp_ms);
  const state::Keyspace& keys = state.data().keyspace;
  if (keys.next_deadline_ms() > time_ms) return std::nullopt;
  std::vector<std::string> listed;
  uint64_t left = state::Limits::expired_fields_removed_per_entry_max +
                  entry.bytes.size() / entry_bytes_per_listed_hash;
  uint64_t bytes = 0;
  const bool can_be_tried = entry.index == state.applied().next() || !is_on_duty(state);
  bool is_any_lost = false, is_any_cold = false;
  visit_due_hashes(keys, time_ms, [&](uint8_t db, const state::Record& hash) {
    if (hash.value.is_stored() && !hash.expired(time_ms)) {
      state::StoredValue& value = hash.value.stored();
      if (value.is_missing) return is_any_lost = true;
      expiring_.add(value);
      is_any_cold |= !value.is_cached();
      if (!value.is_cached()) return --left > 0;
    }
    if (hash.value.has_stored_leaves() && !hash.expired(time_ms) && !store_.damaged().empty() &&
        state::has_missing_content(hash.value))
      return is_any_lost = true;
    // Only a try tells which blocks it reads.
    if (hash.value.has_stored_leaves() && !hash.expired(time_ms) && !can_be_tried)
      return is_any_cold = true;
    listed.push_back(std::to_string(db));
    bytes += listed.emplace_back(hash.key()).size();
    return --left > 0 && bytes < listed_bytes_max;
  });
  if (is_any_cold) {
    expiring_.fetch();
  } else {
    expiring_.clear();
  }
  are_due_hashes_lost_ = is_any_lost && !is_any_cold && listed.empty();
  if (!is_any_cold && store_.damaged().empty()) return std::nullopt;
  return listed;
}

Entry EntryGuard::amend(const state::State& state, Entry entry, bool is_only_voter) {
  are_due_hashes_lost_ = false;
  const state::WantedValues still_fetching = std::move(expiring_);
  if (!is_only_voter || store_.values()->are_all_cached() || state.keys_dropped() ||
      entry.kind == EntryKind::level_raised)
    return entry;
  if (state.settings().tiering) {
    if (const auto hashes = readable_hashes(state, entry))
      entry = with_first_command(entry, state::expire_hashes_number, *hashes);
  }
  const auto steps = stopped_steps(state, entry);
  return steps ? with_first_command(entry, state::stop_calls_number, *steps) : entry;
}

bool EntryGuard::holds_up_indexing(const state::State& state) const {
  return !store_.damaged().empty() && state::is_indexing_held_up(state.data());
}

int64_t EntryGuard::next_deadline_ms(const state::State& state) const {
  if (holds_up_indexing(state)) return state.now_ms() + lost_value_step_ms;
  const int64_t due_ms = state.next_deadline_ms();
  if (!are_due_hashes_lost_ || due_ms > state.now_ms()) return due_ms;
  const state::Keyspace& keys = state.data().keyspace;
  if (state::is_counting(keys) || state::is_indexing(state.data())) return due_ms;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keys.due_indexes(db).front()->passed(state.now_ms()) > 0) return due_ms;
  }
  return state.now_ms() + lost_value_step_ms;  // the hash hides later deadlines
}

}  // namespace coterie::node
