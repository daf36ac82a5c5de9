// See handover.h.
#include "coterie/server/shard/moves/handover.h"

#include <algorithm>
#include <memory>
#include <string>

namespace coterie::shard {

namespace {

constexpr uint64_t handover_names = 16;

std::string handover_name(uint64_t number) {
  return "handover " + std::to_string(number % handover_names);
}

}  // namespace

std::map<GroupId, state::Lock> locks_of_handover(const BatchPlan& plan, const state::ShardMap& map,
                                                 uint64_t import) {
  std::map<GroupId, state::Lock> locks;
  locks[state::control_group];
  locks[plan.to].import = import;
  if (!plan.rehash) {
    locks[plan.from].slots = state::ranges_of(plan.slots);
    for (auto& [group, lock] : locks) lock.names = {handover_name(plan.from.value)};
    return locks;
  }
  locks[plan.to].slots = state::ranges_of(plan.slots);
  locks[plan.from].slots =
      state::ranges_of(plan.from == plan.to ? plan.rehash->from | plan.slots : plan.rehash->from);
  locks[plan.from].all = !plan.work;
  for (const state::GroupRecord& group : map.groups) {
    if (!group.slots.empty()) locks[group.id];
  }
  for (auto& [group, lock] : locks) {
    for (uint64_t number = 0; number < handover_names; ++number)
      lock.names.push_back(handover_name(number));
  }
  return locks;
}

std::map<GroupId, std::vector<state::Step>> steps_of_handover(const BatchPlan& plan,
                                                              const state::ShardMap& map,
                                                              uint64_t import) {
  const state::SlotRanges ranges = state::ranges_of(plan.slots);
  std::map<GroupId, std::vector<state::Step>> parts;
  const uint64_t data_groups = map.groups.size() - 1;
  parts[plan.from].emplace_back(state::GiveUpStep{ranges, data_groups});
  parts[plan.to].emplace_back(state::AdoptStep{.import = import, .data_groups = data_groups});
  parts[state::control_group].emplace_back(state::ReassignStep{ranges, plan.to});
  return parts;
}

bool may_rehash(const BatchPlan& plan, const std::map<GroupId, state::Locked>& granted,
                const state::StateData& control) {
  const uint64_t planned = state::version_of(plan.rules) + 1;  // as Locked::prefix_rules counts
  const auto has_other_rules = [&](const auto& one) {
    const uint64_t own = one.second.prefix_rules;
    return plan.work ? own != planned : own == 0 || own > planned;
  };
  const auto is_left_out = [&](const state::GroupRecord& group) {
    return !group.slots.empty() && !granted.contains(group.id);
  };
  if (std::ranges::any_of(granted, has_other_rules) ||
      std::ranges::any_of(state::shard_map(control)->groups, is_left_out))
    return false;
  if (plan.work) return std::ranges::count(state::prefix_work(control), *plan.work) > 0;
  // A replica that only lags looks like one that has missed steps.
  return std::ranges::any_of(granted,
                             [&](const auto& one) { return one.second.prefix_rules < planned; });
}

std::map<GroupId, std::vector<state::Step>> steps_of_rehash(const BatchPlan& plan,
                                                            const std::vector<GroupId>& locked,
                                                            uint64_t import, uint64_t keys) {
  const state::Rehash& rehash = *plan.rehash;
  const auto rules = std::make_shared<state::PrefixRules>(*rehash.rules);
  rules->scan_epoch += keys > 0 ? 1 : 0;
  const Payload encoded = state::encode_prefix_rules(rules);
  std::map<GroupId, std::vector<state::Step>> parts;
  for (const GroupId group : locked) {
    state::RehashStep step{encoded};
    if (group == plan.from)
      step = {encoded, rehash.prefix, state::ranges_of(rehash.from), rehash.low, rehash.high};
    if (group == plan.to) step.import = import;
    parts[group].emplace_back(std::move(step));
  }
  return parts;
}

}  // namespace coterie::shard
