// See budget_report.h.
#include "coterie/server/state/sharding/budget_report.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/sharding/slot_import.h"

namespace coterie::state {

namespace {

// The request that has made a claim may never come back.
constexpr int64_t claim_lifetime_ms = 5'000;

struct StoredReservation {
  TransactionId id;
  Reservation reservation;
};

struct StoredBudget {
  GroupBudget budget;
  ExpirySweep sweep;
  std::vector<StoredReservation> reservations = {};
};

Payload stored_budget(const StateData& state) {
  StoredBudget stored{*state.budget, state.shard->sweep};
  stored.reservations.reserve(state.shard->reservations.size());
  for (const auto& [id, one] : state.shard->reservations) stored.reservations.push_back({id, one});
  return to_wire(stored);
}

}  // namespace

const QuotaReport* BudgetReport::quota(std::string_view name) const {
  const auto found = std::partition_point(
      quotas.begin(), quotas.end(), [&](const auto& one) { return name.compare(one.name) > 0; });
  return found != quotas.end() && found->name == name ? &*found : nullptr;
}

BudgetReport report_budget(const StateData& state) {
  BudgetReport report{.applied = state.applied.value,
                      .budget = *state.budget,
                      .maxmemory = static_cast<uint64_t>(state.settings.maxmemory),
                      .ceiling = state.settings.memory_ceiling,
                      .working = working_bytes(state),
                      .own = own_bytes(state),
                      .credit = credit_bytes(state),
                      .arriving = arriving_bytes(state),
                      .evictable = state.settings.maxmemory > 0 && evictable_keys(state) > 0,
                      .has_two_limits = has_two_limits(state),
                      .beside_ceiling = bytes_beside_ceiling(state)};
  if (state.quotas == nullptr) return report;
  report.quotas.reserve(state.quotas->all.size());
  for (const Quota& quota : state.quotas->all) {
    const uint64_t used = used_bytes(state, quota), own = own_bytes(state, quota);
    report.quotas.push_back(
        {quota.name, quota.bytes_max, own, own - used,
         footprint_of(state.keyspace, quota).heap_at(state.feature_level) - used,
         is_counted(state.keyspace, quota)});
  }
  std::ranges::sort(report.quotas, {}, &QuotaReport::name);
  return report;
}

Payload encode(const BudgetReport& report) {
  PayloadBuilder out(512);
  out.push('@');
  wire::encode(out, report);
  return out.take();
}

std::optional<BudgetReport> decode_budget_report(const Payload& bytes) {
  if (!is_shard_answer(bytes)) return std::nullopt;
  Result<BudgetReport> report = from_wire<BudgetReport>(bytes.slice(1, bytes.size() - 1));
  if (!report || report->working == 0) return std::nullopt;  // another kind of answer
  return *std::move(report);
}

Reply set_shares(StateData& state, const BudgetShares& shares) {
  if (state.budget == nullptr || shares.based_on < state.budget->shares.based_on ||
      shares.based_on > state.applied.value)
    return reply_integer(0);
  GroupBudget& budget = budget_for_write(state);
  budget.shares = shares;
  if (!state.has(Feature::bounded_outboxes)) budget.shares.groups_on_node = 0;
  if (state.steady_ms() - claim_lifetime_ms > budget.claimed_at_ms) budget.end_claim();
  // Other groups have been free to take the room of a claim that has ended since the usage poll.
  if (shares.claims_ended != budget.claims_ended)
    budget.shares.claim_seen = budget.shares.claim_granted = 0;
  return reply_integer(1);
}

void write_budget(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.budget == nullptr || state.shard == nullptr) return;
  frame.begin(snapshot::FrameKind::budget);
  frame.put_bytes(stored_budget(state).view());
  frame.end();
}

bool read_budget(StateData& state, snapshot::FrameReader& in) {
  auto stored = from_wire<StoredBudget>(Payload::copy_of(in.get_bytes()));
  if (!stored || state.shard == nullptr || state.budget != nullptr) return false;
  state.budget = std::make_shared<GroupBudget>(std::move(stored->budget));
  state.shard->sweep = std::move(stored->sweep);
  for (StoredReservation& one : stored->reservations)
    state.shard->reservations[one.id] = std::move(one.reservation);
  return true;
}

void add_budget_to(Digest& digest, const StateData& state) {
  if (state.budget != nullptr) digest.add(stored_budget(state).view());
}

}  // namespace coterie::state
