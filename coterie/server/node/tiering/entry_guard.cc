// See entry_guard.h.
#include "coterie/server/node/tiering/entry_guard.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/format/leader_block.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/staging.h"

namespace coterie::node {

namespace {

constexpr int script_nesting_max = 2;  // a transaction within a routed request
constexpr int64_t lost_hash_step_ms = 100;
constexpr uint64_t listed_bytes_max = 256u << 10;
constexpr uint64_t entry_bytes_per_listed_hash = 32;  // so that expiry keeps up with writers

// `words` is room for the work.
bool runs_a_script(const state::CommandView& request, std::vector<std::string_view>& words,
                   int depth = 0) {
  const uint16_t number = request.command();
  if (number == state::number::exec || number == state::number::routed ||
      number == state::number::staging) {
    if (request.argc() != 2 || depth == script_nesting_max) return false;
    for (std::string_view rest = request.arg(1); !rest.empty();) {
      const auto inner = state::CommandView::check(rest);
      if (!inner) break;
      if (runs_a_script(*inner, words, depth + 1)) return true;
      rest.remove_prefix(inner->size_bytes());
    }
    return false;
  }
  const state::CommandDefinition* command = state::command_by_number(number);
  if (command != nullptr && command->nested_at != 0) {
    request.args(words);
    words.insert(words.begin(), command->name);
    command = state::innermost_request(state::command_table(), {command, words}).command;
  }
  return command != nullptr && command->reach == state::Reach::script;
}

template <class Visit>
void visit_requests_with_scripts(std::string_view blocks, const Visit& visit) {
  std::vector<std::string_view> words;
  (void)state::each_block(blocks, [&](const state::BlockView& block) {
    block.each([&](uint64_t, const state::CommandView& request) {
      if (runs_a_script(request, words)) visit(request);
    });
  });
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
  state::encode_leader_block(body, command,
                             std::vector<std::string_view>(args.begin(), args.end()));
  body.append(entry.body().view());
  entry.kind = EntryKind::commands;
  return seal_entry(entry, body);
}

}  // namespace

bool EntryGuard::guards_scripts(const state::State& state) const {
  return store_.values()->has_no_peers && !store_.values()->empty() && !state.keys_dropped() &&
         state.has(Feature::lost_values);
}

void EntryGuard::expect(const state::State& state, std::string_view blocks) {
  if (!guards_scripts(state) || store_.values()->are_all_cached()) return;
  std::vector<std::string_view> args;
  visit_requests_with_scripts(blocks, [&](const state::CommandView& request) {
    state::want_values(state.data(), request, declared_, args);
  });
  declared_.fetch();
}

bool EntryGuard::delays_requests(const state::State& state, Index last) {
  if (!guards_scripts(state)) return false;
  // An entry can be tried only on the state that it will meet.
  return store_.damaged().empty() ? !declared_.are_ready() : state.applied() < last;
}

void EntryGuard::end_turn() {
  if (!store_.damaged().empty() || declared_.are_ready()) declared_.clear();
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
    listed.push_back(std::to_string(db));
    bytes += listed.emplace_back(hash.key()).size();
    return --left > 0 && bytes < listed_bytes_max;
  });
  is_any_cold ? expiring_.fetch() : expiring_.clear();
  are_due_hashes_lost_ = is_any_lost && !is_any_cold && listed.empty();
  if (!is_any_cold && store_.damaged().empty()) return std::nullopt;
  return listed;
}

Entry EntryGuard::amend(const state::State& state, Entry entry, bool is_only_voter) {
  are_due_hashes_lost_ = false;
  const state::WantedValues still_fetching = std::move(expiring_);
  if (!is_only_voter || store_.values()->are_all_cached() || state.keys_dropped() ||
      entry.kind == EntryKind::level_raised ||
      !level_has(entry.feature_level, Feature::lost_values))
    return entry;
  if (state.settings().tiering) {
    if (const auto hashes = readable_hashes(state, entry))
      entry = with_first_command(entry, state::expire_hashes_number, *hashes);
  }
  bool is_tried = false;
  if (guards_scripts(state) && !store_.damaged().empty() && entry.index == state.applied().next())
    visit_requests_with_scripts(entry.body().view(), [&](const auto&) { is_tried = true; });
  if (!is_tried) return entry;
  const std::vector<uint64_t> stopped = state.calls_meeting_lost_values(entry);
  std::vector<std::string> calls;
  calls.reserve(stopped.size());
  for (const uint64_t call : stopped) calls.push_back(std::to_string(call));
  return with_first_command(entry, state::stop_calls_number, calls);
}

int64_t EntryGuard::next_deadline_ms(const state::State& state) const {
  const int64_t due_ms = state.next_deadline_ms();
  if (!are_due_hashes_lost_ || due_ms > state.now_ms()) return due_ms;
  const state::Keyspace& keys = state.data().keyspace;
  if (state::is_counting(keys) || state::is_indexing(state.data())) return due_ms;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keys.due_indexes(db).front()->passed(state.now_ms()) > 0) return due_ms;
  }
  return state.now_ms() + lost_hash_step_ms;  // the hash hides later deadlines
}

}  // namespace coterie::node
