// See group_budget.h.
#include "coterie/server/state/data/group_budget.h"

#include <algorithm>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"

namespace coterie::state {

namespace {

template <class ByName>
auto place_of_quota(ByName& all, std::string_view name) {
  return std::partition_point(all.begin(), all.end(),
                              [&](const auto& one) { return name.compare(one.name) > 0; });
}

uint64_t reserved_of_quota(const StateData& state, const Quota& quota) {
  return state.budget == nullptr
             ? 0
             : static_cast<uint64_t>(state.budget->reserved.of_quota(quota.name));
}

}  // namespace

int64_t BudgetUse::of_quota(std::string_view name) const {
  const auto found = place_of_quota(quotas, name);
  return found != quotas.end() && found->name == name ? found->bytes : 0;
}

void BudgetUse::add_to_quota(std::string_view name, int64_t more) {
  if (more == 0) return;
  auto found = place_of_quota(quotas, name);
  if (found == quotas.end() || found->name != name)
    found = quotas.insert(found, QuotaBytes{std::string(name)});
  found->bytes += more;
  if (found->bytes == 0) quotas.erase(found);
}

void BudgetUse::add(const BudgetUse& other, int64_t times) {
  bytes += other.bytes * times;
  // From the end, where erasing is cheap: most quotas cancel out in a difference.
  for (auto one = other.quotas.rbegin(); one != other.quotas.rend(); ++one)
    add_to_quota(one->name, one->bytes * times);
}

BudgetUse BudgetUse::gains() const {
  constexpr int64_t bytes_max = int64_t{1} << 44;  // so that no sum overflows
  BudgetUse gained{std::clamp<int64_t>(bytes, 0, bytes_max)};
  for (const QuotaBytes& one : quotas)
    gained.add_to_quota(one.name, std::clamp<int64_t>(one.bytes, 0, bytes_max));
  return gained;
}

BudgetUse budget_use(const StateData& state) {
  BudgetUse use{static_cast<int64_t>(counted_bytes(state))};
  if (state.quotas == nullptr) return use;
  for (const Quota& quota : state.quotas->all)
    use.add_to_quota(quota.name, static_cast<int64_t>(used_bytes(state, quota)));
  return use;
}

BudgetUse growth_since(const BudgetUse& before, const StateData& state) {
  BudgetUse growth = budget_use(state);
  growth.add(before, -1);
  return growth;
}

uint64_t own_bytes(const StateData& state) {
  return counted_bytes(state) +
         (state.budget == nullptr ? 0 : static_cast<uint64_t>(state.budget->reserved.bytes));
}

uint64_t own_bytes(const StateData& state, const Quota& quota) {
  return used_bytes(state, quota) + reserved_of_quota(state, quota);
}

BudgetShare share_of_quota(const BudgetShares& shares, std::string_view name) {
  const auto found = place_of_quota(shares.quotas, name);
  return found != shares.quotas.end() && found->name == name ? found->share : BudgetShare();
}

uint64_t bytes_beside(const StateData& state, const Quota& quota) {
  if (state.budget == nullptr) return 0;
  return reserved_of_quota(state, quota) +
         share_of_quota(state.budget->shares, quota.name).elsewhere;
}

GroupBudget& budget_for_write(StateData& state) {
  if (state.budget.use_count() > 1) state.budget = std::make_shared<GroupBudget>(*state.budget);
  return *state.budget;
}

}  // namespace coterie::state
