// See memory_rules.h.
#include "coterie/tools/trial/checks/memory_rules.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/search/index.h"
#include "coterie/tools/trial/plan/plan_witness.h"

namespace coterie::trial {

namespace {

constexpr uint64_t mebibyte = 1u << 20;

uint64_t used_bytes(const state::State& state) {
  const uint64_t on_disk = state.settings().maxmemory == 0 ? state::tiered_bytes(state.data()) : 0;
  // Without the keys of arriving slots, which count in the group that still owns them.
  const uint64_t keys = state.data().keyspace.footprint().at(state.data().feature_level) +
                        state.data().keyspace.dictionary_bytes();
  const uint64_t own = 1'024 + keys - std::max(on_disk, state::credit_bytes(state.data()));
  const auto& budget = state.data().budget;
  if (budget == nullptr) return own;
  return own + static_cast<uint64_t>(budget->reserved.bytes) +
         (state.settings().maxmemory > 0 ? budget->shares.memory : budget->shares.node).elsewhere;
}

uint64_t limit_bytes(const state::State& state) {
  const state::ClusterSettings& settings = state.settings();
  if (settings.maxmemory > 0) return static_cast<uint64_t>(settings.maxmemory);
  if (const auto& budget = state.data().budget; budget != nullptr && budget->shares.node.limit > 0)
    return budget->shares.node.limit;
  return settings.memory_ceiling > 0 ? settings.memory_ceiling : UINT64_MAX / 2;
}

}  // namespace

uint64_t planned_ceiling(const Plan& plan, NodeId node) {
  return plan.has_client(workload::Kind::memory)
             ? (8 + (plan.seed + node.value) % plan.nodes) * mebibyte
             : plan.knobs.ceiling_kib << 10;
}

std::optional<std::string> wrong_ceiling(const Plan& plan, const std::vector<NodeId>& voters,
                                         const state::State& state) {
  uint64_t smallest = UINT64_MAX;
  for (NodeId node : without_witness(plan, voters))
    smallest = std::min(smallest, planned_ceiling(plan, node));
  if (state.settings().memory_ceiling == smallest) return {};
  return fmt::format("the cluster's memory ceiling is {} bytes, but its smallest voter's is {}",
                     state.settings().memory_ceiling, smallest);
}

std::optional<std::string> miscounted_memory(const state::State& state) {
  const state::Keyspace& keys = state.data().keyspace;
  state::Footprint all;
  for (uint8_t db = 0; db < state::databases; ++db) {
    state::Footprint of_database;
    for (uint16_t slot = 0; slot < state::slots && keys.records(db) > 0;
         slot = keys.next_used_slot(db, slot)) {
      state::Footprint of_slot;
      keys.visit_slot(db, slot, 0, [&](const state::Record& record) {
        return of_slot +=
               state::Keyspace::footprint_of(record) + keys.footprint_in_indexes(db, record),
               true;
      });
      if (!(of_slot - keys.footprint(db, slot)).is_zero())
        return fmt::format("the estimate of slot {} is not the sum of its keys", slot);
      of_database += of_slot;
    }
    if (of_database != keys.footprint(db))
      return fmt::format("the estimate of database {} is not the sum of its slots", db);
    all += of_database;
  }
  if (!(all - keys.footprint()).is_zero())
    return "the estimate of memory is not the sum of the databases";
  return {};
}

std::optional<std::string> misindexed(const state::State& state) {
  const state::Keyspace& keys = state.data().keyspace;
  const uint64_t ceiling = state.settings().memory_ceiling;
  if (ceiling > 0 && keys.dictionary_bytes() > ceiling + ceiling / 4)
    return fmt::format("the words of indexes take {} bytes, and the ceiling is {}",
                       keys.dictionary_bytes(), ceiling);
  for (const auto& index : keys.indexes()) {
    for (uint16_t slot = 0; slot < state::slots; slot = keys.next_used_slot(0, slot)) {
      const state::Keyspace::SlotTable* table = keys.slot_table(0, slot);
      for (uint64_t rank = 0; table != nullptr && rank < table->size(); ++rank) {
        const state::Record& record = **table->at(rank);
        const bool waits = index->backlog.has(slot, table->place_at(rank));
        if (index->is_about(record) && waits == (index->postings.find(record.key()) != nullptr))
          return fmt::format("{} is {} the backlog of {}", record.key(),
                             waits ? "both indexed and in" : "neither indexed nor in",
                             index->schema->name());
      }
    }
  }
  return {};
}

std::optional<std::string> eviction_stands_still(const state::State& state) {
  const std::string_view policy = state::policy_name(state.settings().policy());
  uint64_t evictable = 0;
  for (uint8_t db = 0; db < state::databases && policy != "noeviction"; ++db)
    evictable += policy.starts_with("volatile") ? state.expiring_in(db) : state.keys_in(db);
  if (const auto& feeds = state.data().feeds; feeds != nullptr && policy.starts_with("allkeys"))
    evictable -= feeds->all.size();
  if (state.settings().maxmemory == 0 || used_bytes(state) <= limit_bytes(state) || evictable == 0)
    return {};
  return fmt::format("the data stay above maxmemory although {} keys could be evicted", evictable);
}

// While keys can be evicted, commands go on above the limit. ONCE and FENCE are judged by the
// command that they hold.
std::optional<std::string> wrongly_admitted(const state::State& state,
                                            const state::CommandDefinition& command,
                                            bool in_transaction) {
  if ((command.flags & state::flag_denyoom) == 0 || command.run == nullptr ||
      state.predates(Old::memory_limits) ||
      state.settings().policy() != state::EvictionPolicy::noeviction)
    return {};
  const uint64_t limit = limit_bytes(state);
  const uint64_t allowance = in_transaction ? std::max(limit / 4, mebibyte) : 0;
  if (used_bytes(state) <= limit + allowance) return {};
  return fmt::format("{} is executed{} although {} bytes are used and the limit is {}",
                     command.name, in_transaction ? " in a transaction" : "", used_bytes(state),
                     limit);
}

std::optional<std::string> wrongly_refused(const state::State& state, std::string_view reply) {
  // A script that was undone has given back what it took. Quotas have their own rules.
  if (!reply.starts_with("-OOM command not allowed") || reply.contains("undone") ||
      reply.contains("the quota") || state.predates(Old::memory_limits) ||
      used_bytes(state) + state::counted_table_bytes(state.data()) > limit_bytes(state))
    return {};
  return fmt::format("a command is answered {:.120} although {} bytes are used and the limit is {}",
                     reply.substr(0, reply.find('\r')), used_bytes(state), limit_bytes(state));
}

}  // namespace coterie::trial
