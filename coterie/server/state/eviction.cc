// See eviction.h.
#include "coterie/server/state/eviction.h"

#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <vector>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/change_journal.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/key_events.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

namespace {

// Keys are chosen so many at a time from one larger sample, which finds better ones than a small
// sample for each.
constexpr uint64_t keys_per_sample = 16;
constexpr int64_t quiet_after_ms = 1'000;
constexpr int64_t before_all_deadlines = INT64_MIN;

// The lowest goes first.
using Worth = std::tuple<int64_t, int64_t, uint64_t>;

Worth worth_of(const StateData& state, const Record& record, Random& random) {
  const EvictionPolicy policy = state.settings.policy();
  const KeyUsage& usage = record.usage;
  if (record.expired(state.now_ms)) return {-1, 0, 0};
  if (goes_by_recency(policy)) return {0, usage.last_ms(), record.revision.value};
  if (goes_by_frequency(policy)) {
    return {usage.frequency(state.now_ms, state.settings.lfu_decay_time), usage.last_ms(),
            record.revision.value};
  }
  return {0, policy == EvictionPolicy::volatile_ttl ? record.deadline_ms() : 0, random.next()};
}

struct Candidate {
  Worth worth;
  uint8_t db;
  const Record* record;
};

// REQUIRES: rank < the sum of evictable_in()
Candidate candidate_at(const StateData& state, uint64_t rank, Random& random) {
  uint8_t db = 0;
  for (; rank >= evictable_in(state, db); ++db) rank -= evictable_in(state, db);
  const Keyspace& keyspace = state.keyspace;
  const Record* record = only_volatile(state.settings.policy()) ? &keyspace.deadlines(db).at(rank)
                                                                : keyspace.at_rank(db, rank);
  return {worth_of(state, *record, random), db, record};
}

// Locked keys are not evicted, and only a write can unlock them.
bool has_locks(const StateData& state) {
  return state.shard != nullptr && state.shard->locks.holds_any();
}

bool may_be_evicted(const StateData& state, const Candidate& candidate) {
  const std::string_view key = candidate.record->key();
  return find_feed(state, candidate.db, key) == nullptr &&
         (state.budget == nullptr || !is_locked(state, KeyPlace(key)));
}

struct Choice {
  std::array<std::vector<std::string_view>, databases> keys;
  std::set<const Record*> records;  // looked up only
  uint64_t key_bytes = 0;
  uint64_t freed_bytes = 0;
};

Choice choose(const StateData& state, uint64_t bytes, Random& random) {
  uint64_t all = 0;
  for (uint8_t db = 0; db < databases; ++db) all += evictable_in(state, db);
  const auto per_key = static_cast<uint64_t>(state.settings.maxmemory_samples);
  const uint64_t draws = std::min(all, keys_per_sample * per_key);
  const size_t keys_max =
      Evictor::keys_max *
      (counted_bytes(state) > eviction_mark_bytes(state) || awaits_eviction(state) ? 8 : 1);
  Choice choice;
  while (true) {
    std::vector<Candidate> sample;
    for (uint64_t i = 0; i < draws; ++i) {
      const Candidate drawn = candidate_at(state, draws == all ? i : random.below(all), random);
      if (!choice.records.contains(drawn.record) && may_be_evicted(state, drawn))
        sample.push_back(drawn);
    }
    if (sample.empty()) return choice;
    std::ranges::stable_sort(sample, {}, &Candidate::worth);
    if (draws < all) sample.resize((sample.size() + per_key - 1) / per_key);
    for (const auto& [worth, db, record] : sample) {
      if (!choice.records.insert(record).second) continue;
      choice.keys[db].push_back(record->key());
      choice.key_bytes += record->key().size();
      choice.freed_bytes +=
          counted_bytes(state, *record) + state.keyspace.footprint_in_indexes(db, *record).heap;
      if (choice.freed_bytes >= bytes || choice.records.size() >= keys_max ||
          choice.key_bytes >= Evictor::key_bytes_max)
        return choice;
    }
  }
}

}  // namespace

bool exceeds_maxmemory(const State& state) {
  return state.settings().maxmemory > 0 &&
         counted_bytes(state.data()) > own_limit_bytes(state.data());
}

std::vector<EvictionSample> sample_for_eviction(const StateData& state, uint64_t seed) {
  constexpr uint64_t samples_max = 32;
  uint64_t all = 0;
  for (uint8_t db = 0; db < databases && state.settings.maxmemory > 0; ++db)
    all += evictable_in(state, db);
  const uint64_t draws = std::min(all, samples_max);
  Random random(seed);
  std::vector<EvictionSample> samples;
  for (uint64_t i = 0; i < draws; ++i) {
    const Candidate drawn = candidate_at(state, draws == all ? i : random.below(all), random);
    if (!may_be_evicted(state, drawn)) continue;
    samples.push_back({std::get<0>(drawn.worth), std::get<1>(drawn.worth), random.next(),
                       counted_bytes(state, *drawn.record) * all / draws});
  }
  return samples;
}

bool Evictor::due(const State& state) const {
  if (state.applied() < decided_at_) return false;
  if (state.data().budget != nullptr) {
    // A decision that has found only locked keys is not repeated until something has changed.
    return bytes_to_evict(state.data()) > 0 && evictable_keys(state.data()) > 0 &&
           (freed_bytes_ > 0 || state.applied() > decided_at_);
  }
  if (!exceeds_maxmemory(state)) return state.settings().out_of_memory;
  return !state.settings().out_of_memory || evictable_keys(state.data()) > 0;
}

uint64_t Evictor::room_bytes(const State& state, uint64_t unapplied_bytes) const {
  const uint64_t mark = eviction_mark_bytes(state.data());
  if (mark == UINT64_MAX) return UINT64_MAX;
  const uint64_t allowed = mark + (state.applied() < decided_at_ ? freed_bytes_ : 0);
  const uint64_t taken = counted_bytes(state.data()) + unapplied_bytes;
  if (taken < allowed) return allowed - taken;
  return unapplied_bytes == 0 && has_locks(state.data()) ? 1 : 0;
}

void Evictor::decide(const State& state, Index index, PayloadBuilder& body) {
  const uint64_t counted = counted_bytes(state.data());
  const uint64_t excess = bytes_to_evict(state.data());
  const Choice choice = excess > 0 ? choose(state.data(), excess, random_) : Choice{};
  const bool too_little = choice.freed_bytes < excess;
  const bool out_of_memory = too_little && choice.records.size() == evictable_keys(state.data());
  const bool behind = too_little && !out_of_memory;
  losing_ = behind && counted >= behind_at_bytes_ && !has_locks(state.data());
  behind_at_bytes_ = behind ? std::min(behind_at_bytes_, counted) : UINT64_MAX;
  decided_at_ = index;
  freed_bytes_ = choice.freed_bytes;
  after_quiet_ = state.now_ms() >= quiet_from_ms_;
  quiet_from_ms_ = state.now_ms() + quiet_after_ms;

  PayloadBuilder commands;
  SectionHeader header;
  for (uint8_t db = 0; db < databases; ++db) {
    if (choice.keys[db].empty()) continue;
    encode_command(commands, number::evict, db, choice.keys[db]);
    ++header.count;
  }
  if (out_of_memory != state.settings().out_of_memory && state.data().budget == nullptr) {
    const std::string_view argument = out_of_memory ? "1" : "0";
    encode_command(commands, number::out_of_memory, 0, {&argument, 1});
    ++header.count;
  }
  encode_section_header(body, header, commands.size());
  body.append(commands.view());
}

void apply_eviction(StateData& state, const CommandView& command, ApplyEffects& effects,
                    ChangeJournal* journal) {
  if (state.settings.maxmemory == 0) return;
  if (command.command() == number::out_of_memory) {
    state.settings.out_of_memory = command.argc() == 1 && command.arg(0) == "1";
    return;
  }
  const EvictionPolicy policy = state.settings.policy();
  if (policy == EvictionPolicy::noeviction || is_standby(state)) return;
  const uint8_t db = command.db();
  for (uint32_t i = 0; i < command.argc(); ++i) {
    const KeyPlace place(command.arg(i));
    const Record* record = state.keyspace.find(db, place, before_all_deadlines);
    if (record == nullptr || find_feed(state, db, place.key) != nullptr) continue;
    if (state.shard != nullptr && is_locked(state, place)) continue;
    const bool spared = only_volatile(policy) && record->deadline_ms() == no_deadline;
    if (spared) continue;
    if (state.budget != nullptr)
      budget_for_write(state).evicted +=
          counted_bytes(state, *record) + state.keyspace.footprint_in_indexes(db, *record).heap;
    const bool was_live = state.keyspace.erase(db, place, state.now_ms);
    if (journal != nullptr) journal->note_loss(db, place.key, was_live ? "evicted" : "expired");
    if (was_live) {
      state.revision = state.revision.next();
      announce_change(state, effects, EventClass::evicted, "evicted", db, place.key);
    } else {
      announce_change(state, effects, EventClass::expired, "expired", db, place.key);
    }
  }
}

bool needs_memory(const CommandDefinition& command, std::span<const std::string_view> args,
                  uint16_t feature_level) {
  const CommandDefinition* inner = &command;
  while (holds_a_command(*inner)) {
    if (args.size() <= arguments_before_nested) return false;
    const auto words = args.subspan(arguments_before_nested);
    inner = command_table().find(words);
    if (inner == nullptr) return false;
    args = words.subspan(inner->name_words);
  }
  // A program of level 7 does not find the later commands. Up to that level, all have counted.
  return (inner->flags & flag_denyoom) != 0 &&
         is_known_at(*inner, std::max<uint16_t>(feature_level, 7));
}

bool needs_memory(const CommandView& request, uint16_t feature_level) {
  const CommandDefinition* command = command_by_number(request.command());
  std::vector<std::string_view> args;
  request.args(args);
  return command != nullptr && needs_memory(*command, args, feature_level);
}

}  // namespace coterie::state
