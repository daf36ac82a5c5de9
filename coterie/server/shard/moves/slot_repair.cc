// See slot_repair.h.
#include "coterie/server/shard/moves/slot_repair.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr Duration repair_look_interval = milliseconds(100);
constexpr unsigned repair_doublings_max = 7;
constexpr int64_t patiences_to_report_groups = 3;

bool asks_for_repair(const state::GroupRecord& group) {
  return group.repair != state::GroupRecord::Repair::none;
}

bool may_own_slots(const state::GroupRecord& group) {
  return group.id == state::control_group || group.identity;
}

}  // namespace

SlotRepair::~SlotRepair() {
  if (call_ != 0) groups_.cancel(call_);
}

void SlotRepair::turn(Instant now) {
  if (now >= give_up_at_) give_up();
  if (now < look_at_ || attempt_ || call_ != 0) return;
  look_at_ = now + repair_look_interval;
  const state::ShardMap* map = applied_map(groups_);
  if (map == nullptr || groups_.leader(state::control_group) != groups_.self() ||
      std::ranges::none_of(map->groups, asks_for_repair)) {
    all_groups_known_at_ = Instant::never();
    return;
  }
  Circumstances present = circumstances(*map, now);
  if (present.asked.empty() || present == tried_) return;
  tried_ = std::move(present);
  std::map<GroupId, state::Lock> locks{{state::control_group, {}}};
  for (const GroupId group : tried_.asked) {
    if (!retired_.contains(group)) locks[group].all = true;
  }
  // Clients wait for these locks, and one of them may wait for a group that is down.
  give_up_at_ = now + options_.patience * (1 + std::ssize(locks) / 8) +
                groups_.slow_sync() * (syncs_of_a_commit * std::ssize(locks));
  attempt_.emplace(coordinator_, state::control_group, options_.patience);
  attempt_->lock(std::move(locks), Waiting::in_order,
                 [this](const Attempt::LockResult& result) { on_locked(result); });
}

// While a group is down only those are asked that await a repair, since most need no other group for it.
SlotRepair::Circumstances SlotRepair::circumstances(const state::ShardMap& map, Instant now) {
  // A recovered control group may have lost whole groups. Their nodes report them when they join it.
  const Instant soonest = now + options_.patience * patiences_to_report_groups;
  all_groups_known_at_ =
      options_.all_nodes_are_up() ? std::min(all_groups_known_at_, soonest) : Instant::never();
  const bool map_is_old = map.awaits_repair(state::control_group);
  Circumstances present{map.version, {}, !map_is_old || now >= all_groups_known_at_};
  const bool all_answer = std::ranges::all_of(map.groups, [&](const state::GroupRecord& group) {
    return !may_own_slots(group) || groups_.leader(group.id);
  });
  bool has_work = false;
  for (const state::GroupRecord& group : map.groups) {
    if (!groups_.leader(group.id)) continue;
    if (all_answer || asks_for_repair(group)) present.asked.insert(group.id);
    has_work = has_work || asks_for_repair(group);
  }
  return has_work ? present : Circumstances();
}

void SlotRepair::on_locked(const Attempt::LockResult& result) {
  COTERIE_ASSERT(attempt_ && call_ == 0);
  if (result.outcome == state::Locked::Outcome::moved) retired_.insert(result.refused_by);
  if (!result.error.empty() || result.outcome != state::Locked::Outcome::granted) return give_up();
  SlotsByGroup owned;
  for (const GroupId group : tried_.asked) {
    owned[group] = retired_.contains(group) ? state::SlotSet()
                                            : state::slot_set_of(result.granted.at(group).owned);
  }
  // This node may have lost the lead, and its map must have every handover that the groups have.
  call_ = catch_up_with(groups_, state::control_group, [this, owned](const Response& reply) {
    call_ = 0;
    if (is_error(reply)) {
      give_up();
    } else {
      commit(owned);
    }
  });
}

void SlotRepair::commit(const SlotsByGroup& owned) {
  COTERIE_ASSERT(attempt_ && call_ == 0);
  give_up_at_ = Instant::never();
  state::ShardMap map = *applied_map(groups_);
  bool is_complete = std::ranges::all_of(map.groups, [&](const state::GroupRecord& group) {
    return !may_own_slots(group) || owned.contains(group.id);
  });
  state::SlotSet held;
  for (const auto& [group, slots] : owned) held |= slots;
  is_complete = is_complete && (held.all() || tried_.knows_all_groups);
  RepairPlan plan = plan_slot_repair(map, owned, is_complete);
  const state::StateData& control = groups_.catalog()->data();
  const Payload feed_rules = state::encode_feed_rules(control, control.shard->feeds_version);
  const uint64_t data_groups = map.groups.size() - 1;
  std::map<GroupId, std::vector<state::Step>> parts;
  std::set<GroupId> repaired;
  for (const auto& [group, slots] : plan.gives_up)
    parts[group].emplace_back(state::GiveUpStep{state::ranges_of(slots), data_groups});
  for (const auto& [group, slots] : owned) {
    if (!plan.undecided.contains(group) && (is_complete || group != state::control_group))
      repaired.insert(group);
    // Even without slots to claim, because it may have missed a change of the feeds.
    state::AdoptStep step{.feed_rules = feed_rules, .data_groups = data_groups};
    if (plan.claims.contains(group)) step.claimed = state::ranges_of(plan.claims.at(group));
    if (!step.claimed.empty() || (group != state::control_group && map.awaits_repair(group)))
      parts[group].emplace_back(std::move(step));
  }
  for (const auto& [group, slots] : plan.reassigned) {
    parts[state::control_group].emplace_back(state::ReassignStep{state::ranges_of(slots), group});
    map.reassign(slots, group);
  }
  attempt_->commit(std::move(parts), [this, plan, map, repaired](Attempt::Fate fate, const Reply&) {
    if (fate != Attempt::Fate::committed) return give_up();
    failures_ = 0;
    report(plan);
    mark_repaired(map, repaired);
    attempt_.reset();
  });
}

void SlotRepair::report(const RepairPlan& plan) const {
  const auto tell = [&](const SlotsByGroup& changes, std::string_view what) {
    for (const auto& [group, slots] : changes) {
      options_.warn(fmt::format("repair: group {} {}: {}", group, what,
                                readable(state::slot_ranges_text(state::ranges_of(slots)), 1'000)));
    }
  };
  tell(plan.gives_up, "drops its old copy of slots that have moved");
  tell(plan.claims, "takes slots that no group has, and whose keys may be lost");
  tell(plan.reassigned, "becomes the owner of slots that the map gave to another group");
}

// A record that has changed meanwhile may ask for a further repair.
void SlotRepair::mark_repaired(const state::ShardMap& expected, const std::set<GroupId>& repaired) {
  using enum state::GroupRecord::Repair;
  state::ShardMap next = *applied_map(groups_);
  for (state::GroupRecord& group : next.groups) {
    const state::GroupRecord* checked = expected.find(group.id);
    if (checked == nullptr || checked->identity != group.identity || checked->slots != group.slots)
      continue;
    if (repaired.contains(group.id)) group.repair = none;
    // The control group may only have lost the news that this one was founded.
    if (!may_own_slots(group) && expected.awaits_repair(group.id)) group.repair = heir;
  }
  if (next == *applied_map(groups_)) return;
  ++next.version;
  call_ = send_operation(groups_, state::control_group, state::SetMap{std::move(next)},
                         [this](const Reply& /*reply*/) {
                           call_ = 0;
                           tried_ = {};
                         });
}

void SlotRepair::give_up() {
  if (call_ != 0) groups_.cancel(std::exchange(call_, 0));
  attempt_.reset();
  tried_ = {};
  give_up_at_ = Instant::never();
  failures_ = std::min(failures_ + 1, repair_doublings_max);
  look_at_ = groups_.now().monotonic + repair_look_interval * (int64_t{1} << failures_);
}

}  // namespace coterie::shard
