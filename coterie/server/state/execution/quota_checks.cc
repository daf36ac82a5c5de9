// See quota_checks.h.
#include "coterie/server/state/execution/quota_checks.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using QuotaArgs = std::span<const std::string_view>;

uint64_t with_allowance(const Quota& quota) {
  constexpr uint64_t allowance_least = 64u << 10;
  return quota.bytes_max + std::max(quota.bytes_max / 4, allowance_least);
}

std::string quota_exceeded_error(const Quota& quota) {
  return fmt::format(
      "OOM command not allowed when used memory > the quota '{}' of {} bytes. Delete keys, or "
      "raise "
      "the quota",
      quota.name, quota.bytes_max);
}

std::string quota_outgrown_error(const Quota& quota) {
  return fmt::format("OOM the command needs more memory than is left of the quota '{}' of {} bytes",
                     quota.name, quota.bytes_max);
}

std::string refusal_by_use(const Quota& quota, uint64_t used, QuotaMargin margin) {
  const uint64_t most = margin == QuotaMargin::none ? quota.bytes_max : with_allowance(quota);
  return used > most ? quota_exceeded_error(quota) : std::string();
}

std::string refusal_by_growth(const Quota& quota, uint64_t used, uint64_t bytes) {
  const uint64_t most = with_allowance(quota);
  return bytes > most - std::min(most, used) ? quota_outgrown_error(quota) : std::string();
}

// In a sharded cluster a decision may have to wait for news of the other groups.
std::string checked_refusal(const StateData& state, const Quota& quota, std::string error,
                            uint64_t bytes, QuotaMargin margin) {
  const bool waits =
      state.budget_check != nullptr &&
      !state.budget_check->allows_use_of(quota, error.empty(), bytes, margin != QuotaMargin::none);
  return waits && error.empty() ? quota_outgrown_error(quota) : std::move(error);
}

// The first error that judge(quota, used bytes) gives for a quota of the key.
template <class Judge>
std::string refusal_of_key(const StateData& state, uint8_t db, std::string_view key, Judge judge) {
  std::string error;
  state.quotas->each_of_key(state.keyspace, db, key, [&](const Quota& quota) {
    if (error.empty()) error = judge(quota, used_bytes(state, quota) + bytes_beside(state, quota));
  });
  return error;
}

std::optional<uint8_t> database_named(std::string_view text) {
  const auto db = parse_integer(text);
  if (!db || *db < 0 || *db >= databases) return {};
  return static_cast<uint8_t>(*db);
}

// The same for the keys that a command adds to.
template <class Judge>
std::string refusal_of_keys(const StateData& state, const CommandDefinition& command, uint8_t db,
                            QuotaArgs args, Judge judge) {
  RequestKeys found = keys_of_request(command, args);
  if (command.keys.size() > 1 && (command.keys[0].flags & key_delete) != 0)
    found.keys[0] = {};  // the source of LMOVE and the like
  db = database_added_to(command, db, args);
  // XREADGROUP and PFDEBUG add to the keys that they are said to read.
  const bool adds_by_reading =
      command.has(flag_needs_streams) ||
      (command.quota == QuotaUse::read_keys && !state.predates(Old::quota_of_read_keys));
  for (const ArgumentRun& run : found.keys) {
    if (run.needed == acl::Access::read && !adds_by_reading) continue;
    for (size_t i = 0; i < run.count; ++i) {
      std::string error = refusal_of_key(state, db, args[run.first + i * run.step], judge);
      if (!error.empty()) return error;
    }
  }
  return {};
}

// A quota stays with the number of its database.
std::string refusal_of_swap(const StateData& state, QuotaArgs args) {
  const auto first = database_named(args[0]), second = database_named(args[1]);
  if (!first || !second) return {};
  for (const Quota& quota : state.quotas->all) {
    if (quota.db != first && quota.db != second) continue;
    const uint64_t after = used_bytes(state, quota, quota.db == first ? *second : *first);
    if (after > std::max(quota.bytes_max, used_bytes(state, quota)))
      return quota_outgrown_error(quota);
  }
  return {};
}

}  // namespace

std::string quota_refusal(const StateData& state, const CommandDefinition& command, uint8_t db,
                          QuotaArgs args, QuotaMargin margin) {
  if (!arity_fits(command, args.size() + command.name_words, state.feature_level)) return {};
  if (command.has(flag_denyoom)) {
    // The arguments may replace as much as they add, so they are not added to what is used.
    uint64_t bytes = 0;
    for (const std::string_view arg : args) bytes += arg.size();
    return refusal_of_keys(state, command, db, args, [&](const Quota& quota, uint64_t used) {
      std::string error = refusal_by_use(quota, used, margin);
      if (error.empty()) error = refusal_by_growth(quota, 0, bytes);
      return checked_refusal(state, quota, std::move(error), 0, margin);
    });
  }
  if (command.quota == QuotaUse::written_keys || command.quota == QuotaUse::read_keys) return {};
  if (command.quota == QuotaUse::swapped_databases) return refusal_of_swap(state, args);
  const Record* record = state.keyspace.find(db, KeyPlace(args[0]), state.now_ms);
  if (record == nullptr) return {};
  return quota_refusal_of_move(state, command, db, args,
                               charged_bytes(state, Keyspace::footprint_of(*record)), margin);
}

uint8_t database_added_to(const CommandDefinition& command, uint8_t db, QuotaArgs args) {
  for (size_t i = 2; command.has(trait_names_database) && i + 1 < args.size(); ++i) {
    if (same_word(args[i], "db")) db = database_named(args[++i]).value_or(db);
  }
  return db;
}

// Redis does not count the commands that move data among those that need memory. They do for a
// quota that covers the destination and not the source.
std::string quota_refusal_of_move(const StateData& state, const CommandDefinition& command,
                                  uint8_t db, QuotaArgs args, uint64_t source_bytes,
                                  QuotaMargin margin) {
  const bool same_key = command.quota == QuotaUse::moved_key;
  const std::optional<uint8_t> to_db = same_key ? database_named(args[1]) : db;
  if (!to_db) return {};
  const uint64_t bytes = command.quota == QuotaUse::moved_member ? args[2].size() : source_bytes;
  return refusal_of_key(state, *to_db, args[same_key ? 0 : 1],
                        [&](const Quota& quota, uint64_t used) {
                          if (quota.covers(db, args[0])) return std::string();
                          std::string error = refusal_by_use(quota, used, margin);
                          if (error.empty()) error = refusal_by_growth(quota, used, bytes);
                          return checked_refusal(state, quota, std::move(error), 0, margin);
                        });
}

std::string quota_refusal_of_swap(const StateData& state, const BudgetUse& growth) {
  for (const Quota& quota : state.quotas->all) {
    const int64_t bytes = growth.of_quota(quota.name);
    const uint64_t used = used_bytes(state, quota) + bytes_beside(state, quota);
    if (bytes > 0 && used + static_cast<uint64_t>(bytes) > quota.bytes_max)
      return checked_refusal(state, quota, quota_outgrown_error(quota), 0, QuotaMargin::none);
  }
  return {};
}

std::string quota_refusal_of_growth(const StateData& state, const CommandDefinition& command,
                                    uint8_t db, QuotaArgs args, uint64_t bytes) {
  return refusal_of_keys(state, command, db, args, [&](const Quota& quota, uint64_t used) {
    return checked_refusal(state, quota, refusal_by_growth(quota, used, bytes), bytes,
                           QuotaMargin::allowance);
  });
}

}  // namespace coterie::state
