// See budget_ledger.h.
#include "coterie/server/shard/speculation/budget_ledger.h"

#include <algorithm>
#include <set>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::shard {

namespace {

uint64_t not_below_zero(int64_t bytes) {
  return static_cast<uint64_t>(std::max<int64_t>(bytes, 0));
}

// It finds the quotas of a key, but counts nothing, because its pass never begins.
std::shared_ptr<state::PrefixMeter> idle_meter(const state::Quotas& quotas) {
  std::vector<state::PrefixMeter::Prefix> prefixes;
  for (const state::Quota& quota : quotas.all) {
    if (!quota.prefix.empty() && (prefixes.empty() || prefixes.back().text != quota.prefix))
      prefixes.push_back({quota.prefix});
  }
  if (prefixes.empty()) return nullptr;
  return std::make_shared<state::PrefixMeter>(std::move(prefixes), state::PrefixMeter::Pass{});
}

}  // namespace

BudgetLedger::BudgetLedger(state::StateData& scratch, const state::StateData& control,
                           const KnownBudget& known)
    : scratch_(scratch), known_(known) {
  scratch.settings.maxmemory = control.settings.maxmemory;
  if (known.limits.ceiling > 0) scratch.settings.memory_ceiling = known.limits.ceiling;
  // The few keys here say nothing about what the groups can evict.
  if (!known.limits.can_evict)
    scratch.settings.maxmemory_policy = static_cast<int64_t>(state::EvictionPolicy::noeviction);
  if (!state::is_standby(control)) scratch.quotas = control.quotas;  // its primary has checked them
  scratch.budget = std::make_shared<state::GroupBudget>();
  scratch.budget->shares.evictable_elsewhere = known.limits.can_evict;
  if (scratch.quotas != nullptr) {
    scratch.keyspace.set_meter(idle_meter(*scratch.quotas));
    std::vector<state::QuotaShare>& shares = scratch.budget->shares.quotas;
    shares.reserve(scratch.quotas->all.size());
    for (const state::Quota& quota : scratch.quotas->all) shares.push_back({quota.name});
    std::ranges::sort(shares, {}, &state::QuotaShare::name);
  }
  check_.emplace(scratch,
                 state::BudgetCheck::Options{.usage_polled = known.usage_polled, .on_copy = true});
  update();
}

void BudgetLedger::update(uint64_t budget) {
  const state::BudgetOffer& limits = known_.limits;
  state::BudgetShares& shares = scratch_.budget->shares;
  const int64_t change = total_.bytes - static_cast<int64_t>(state::counted_bytes(scratch_));
  shares.memory.elsewhere = not_below_zero(limits.used.bytes + change);
  shares.node = {limits.node_limit,
                 not_below_zero(static_cast<int64_t>(limits.node_used) + change)};
  check_->rebase(budget, total_.bytes);
  if (scratch_.quotas == nullptr) return;
  for (const state::Quota& quota : scratch_.quotas->all) {
    const uint64_t used =
        not_below_zero(limits.used.of_quota(quota.name) + total_.of_quota(quota.name));
    std::ranges::lower_bound(shares.quotas, quota.name, {}, &state::QuotaShare::name)
        ->share.elsewhere =
        state::bytes_above(used, quota.prefix.empty() ? used_bytes(scratch_, quota) : 0);
  }
}

uint64_t BudgetLedger::local_budget(std::span<const std::string_view> args) const {
  uint64_t bytes = 1'024;
  for (const std::string_view arg : args) bytes += 2 * arg.size();
  return bytes +
         state::bytes_above(state::working_bytes(scratch_) / 4, not_below_zero(total_.bytes));
}

// A word of a few bytes can take a few hundred. No key of the largest size here is too large for an index.
bool BudgetLedger::overlooks_indexing(uint64_t bytes) {
  constexpr uint64_t growth_of_a_byte = 48, bytes_of_command_max = 60'000;
  if (bytes == 0) return true;
  if (bytes > bytes_of_command_max ||
      (overlooked_bytes_ + bytes) * growth_of_a_byte > state::working_bytes(scratch_) / 4)
    return false;
  overlooked_bytes_ += bytes;
  return true;
}

state::BudgetUse BudgetLedger::use_of(uint8_t db, std::string_view key, int64_t bytes) const {
  state::BudgetUse use{bytes};
  if (scratch_.quotas == nullptr) return use;
  scratch_.quotas->each_of_key(scratch_.keyspace, db, key, [&](const state::Quota& quota) {
    use.add_to_quota(quota.name, bytes);
  });
  return use;
}

state::BudgetUse BudgetLedger::use_of(std::span<const std::string_view> keys) const {
  state::BudgetUse use;
  for (const std::string_view key : std::set<std::string_view>(keys.begin(), keys.end())) {
    const state::KeyPlace place(key);
    for (uint8_t db = 0; db < state::databases; ++db) {
      if (scratch_.keyspace.records(db) == 0) continue;
      if (const state::Record* record = scratch_.keyspace.find(db, place, INT64_MIN)) {
        const uint64_t bytes = charged_bytes(scratch_, state::Keyspace::footprint_of(*record));
        use.add(use_of(db, key, static_cast<int64_t>(bytes)));
      }
    }
  }
  return use;
}

bool BudgetLedger::add(size_t steps, GroupId group, state::BudgetUse growth) {
  total_.add(growth);
  by_group_[group].add(growth);
  entries_.push_back({steps, group, std::move(growth)});
  update();
  if (not_below_zero(by_group_[group].bytes) <= known_.budget_in(group)) return true;
  want(group, 0);
  return false;
}

void BudgetLedger::keep(size_t steps) {
  for (; !entries_.empty() && entries_.back().steps > steps; entries_.pop_back()) {
    total_.add(entries_.back().growth, -1);
    by_group_[entries_.back().group].add(entries_.back().growth, -1);
  }
  update();
}

// The rest of the pass is not known, so each group is asked for twice its growth, within the limit.
void BudgetLedger::want(GroupId group, uint64_t bytes) {
  const uint64_t limit = state::own_limit_bytes(scratch_);
  const uint64_t left =
      limit == 0 ? UINT64_MAX : state::bytes_above(limit, counted_bytes(scratch_) + bytes);
  for (const auto& [id, growth] : by_group_) {
    state::BudgetUse& wanted = wanted_[id] = growth.gains();
    wanted.bytes += static_cast<int64_t>(
        std::min<uint64_t>(not_below_zero(growth.bytes), left / 2 / by_group_.size()));
  }
  int64_t& wanted = wanted_[group].bytes;
  wanted =
      std::max(wanted + static_cast<int64_t>(bytes), static_cast<int64_t>(known_.budget_in(group)));
}

std::optional<BudgetNeed> BudgetLedger::need() const {
  if (!wanted_.empty()) return BudgetNeed{.reserve = wanted_};
  if (check_->in_doubt()) return BudgetNeed{.usage_poll = true};
  if (std::ranges::all_of(by_group_,
                          [&](const auto& one) { return known_.covers(one.first, one.second); }))
    return std::nullopt;
  return BudgetNeed{.reserve = by_group_};
}

}  // namespace coterie::shard
