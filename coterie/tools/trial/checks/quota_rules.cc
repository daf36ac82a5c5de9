// See quota_rules.h.
#include "coterie/tools/trial/checks/quota_rules.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"

namespace coterie::trial {

namespace {

bool is_under_quota(const state::Quota& quota, size_t db, std::string_view key) {
  return (!quota.db || *quota.db == db) && key.substr(0, quota.prefix.size()) == quota.prefix;
}

std::vector<uint64_t> recount_quotas(const state::StateData& data) {
  const std::vector<state::Quota>& quotas = data.quotas->all;
  std::vector<state::Footprint> sums(quotas.size());
  for (uint8_t db = 0; db < state::databases; ++db) {
    for (uint64_t rank = 0; const state::Record* record = data.keyspace.at_rank(db, rank); ++rank) {
      for (size_t i = 0; i < quotas.size(); ++i) {
        if (is_under_quota(quotas[i], db, record->key()))
          sums[i] += state::Keyspace::footprint_of(*record) +
                     data.keyspace.footprint_in_indexes(db, *record);
      }
    }
  }
  std::vector<uint64_t> charged;
  charged.reserve(sums.size());
  for (const state::Footprint sum : sums) charged.push_back(state::charged_bytes(data, sum));
  return charged;
}

// Others add only a deadline, a consumer or a longer name.
bool adds_to_quota(const QuotaCase& executed, const state::Quota& quota) {
  const workload::model::Command& command = executed.command;
  const bool moves = command.name == "move" || command.name == "smove" ||
                     command.name == "rename" || command.name == "renamenx";
  return executed.may_add_data || (moves && !is_under_quota(quota, command.db, command.args.at(0)));
}

}  // namespace

std::optional<std::string> miscounted_quota(const state::State& state, bool at_rest) {
  const state::StateData& data = state.data();
  if (data.quotas == nullptr) return {};
  const std::vector<uint64_t> said = quota_use(state), found = recount_quotas(data);
  for (size_t i = 0; i < said.size(); ++i) {
    const state::Quota& quota = data.quotas->all[i];
    const bool counted = state::is_counted(data.keyspace, quota);
    if (at_rest && !counted)
      return fmt::format("the keys of quota {} are never counted", quota.name);
    if (said[i] > found[i] || (counted && said[i] < found[i])) {
      return fmt::format("quota {} is said to use {} bytes, but its keys take {}", quota.name,
                         said[i], found[i]);
    }
  }
  return {};
}

std::vector<uint64_t> quota_use(const state::State& state) {
  std::vector<uint64_t> use;
  if (state.data().quotas == nullptr) return use;
  use.reserve(state.data().quotas->all.size());
  for (const state::Quota& quota : state.data().quotas->all)
    use.push_back(state::used_bytes(state.data(), quota));
  return use;
}

std::optional<std::string> broken_quota(const state::State& state, const QuotaCase& executed) {
  const std::vector<uint64_t> use = quota_use(state);
  for (size_t i = 0; i < use.size(); ++i) {
    const state::Quota& quota = state.data().quotas->all[i];
    const uint64_t before = executed.use_before.at(i), limit = quota.bytes_max;
    const uint64_t allowance = executed.has_allowance ? std::max<uint64_t>(limit / 4, 65'536) : 0;
    const auto& budget = state.data().budget;
    const uint64_t beside = budget == nullptr
                                ? 0
                                : share_of_quota(budget->shares, quota.name).elsewhere +
                                      static_cast<uint64_t>(budget->reserved.of_quota(quota.name));
    const bool exceeded = before + beside > limit + allowance;
    const bool wrong = executed.command.name == "swapdb"
                           ? use[i] > limit
                           : exceeded && adds_to_quota(executed, quota);
    if (use[i] > before && wrong) {
      return fmt::format("{} takes quota {} from {} to {} bytes, although its limit is {}",
                         describe(executed.command), quota.name, before, use[i], limit);
    }
    if (!exceeded && executed.reply.is_error() &&
        executed.reply.text.contains(fmt::format("> the quota '{}'", quota.name))) {
      return fmt::format("{} is refused although quota {} uses {} of {} bytes",
                         describe(executed.command), quota.name, before, limit);
    }
  }
  return {};
}

}  // namespace coterie::trial
