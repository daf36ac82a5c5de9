// See controller.h.
#include "coterie/server/shard/placement/controller.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/replica/long_work.h"
#include "coterie/server/shard/placement/planner.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/shard/router/group_reply.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {
constexpr Duration controller_interval = milliseconds(500);
constexpr Duration controller_delay = milliseconds(20);  // after a change of the map
// A group is given up after the first if a founder has been down so long, and else after the second.
constexpr Duration founder_patience = seconds(10);
constexpr Duration founding_patience = seconds(120);
// A retired group still has the replies that are on their way to other nodes.
constexpr Duration retired_farewell = seconds(1);
}  // namespace

Controller::Controller(Groups& groups, Options options)
    : groups_(groups), options_(std::move(options)) {}

Controller::~Controller() {
  if (storing_ != 0) groups_.cancel(storing_);
  for (const auto& [group, retirement] : retirements_) {
    if (retirement.call != 0) groups_.cancel(retirement.call);
  }
}

Duration Controller::scaled(Duration usual) const {
  return node::in_proportion(usual, options_.election_timeout);
}

void Controller::turn() {
  const state::ShardMap* map = groups_.map();
  if (map == nullptr) return;
  const Instant now = groups_.now().monotonic;
  if (std::exchange(seen_version_, map->version) != map->version)
    look_at_ = std::min(look_at_, now + controller_delay);
  // After long work of this node, its peers seem silent until it has read what they have sent.
  const Duration work = groups_.busy_time(groups_.self());
  if (work - std::exchange(own_work_, work) > controller_interval)
    look_at_ = now + controller_delay;
  if (now < look_at_) return;
  look_at_ = now + controller_interval;
  if (groups_.leader(state::control_group) != groups_.self()) {
    down_since_.clear();
    unfounded_since_.clear();
    logged_problems_.clear();
  } else if (storing_ == 0) {
    if (const state::ShardMap* applied = applied_map(groups_)) look(*applied, now);
  }
}

void Controller::look(const state::ShardMap& map, Instant now) {
  if (map.awaits_repair(state::control_group)) return;  // the map may be out of date
  const ClusterFacts facts = options_.facts();
  Repairs repairs = plan_repairs(map, facts, find_overdue(map, facts, now));
  for (const std::string& problem : repairs.problems) {
    if (std::ranges::count(logged_problems_, problem) == 0) options_.log(problem);
  }
  logged_problems_ = std::move(repairs.problems);
  std::erase_if(retirements_,
                [&](const auto& one) { return one.second.call == 0 && !map.find(one.first); });
  for (const state::GroupRecord& group : map.groups) {
    if (!is_emptied(map, group) || !may_drop(group, now)) continue;
    std::erase_if(repairs.map.groups, [&](const auto& one) { return one.id == group.id; });
    repairs.notes.push_back(fmt::format("group {} is empty, and is dropped", group.id));
  }
  if (repairs.map == map) return;
  ++repairs.map.version;
  storing_ = send_operation(groups_, state::control_group, state::SetMap{std::move(repairs.map)},
                            [this, notes = std::move(repairs.notes)](const Response& reply) {
                              storing_ = 0;
                              look_at_ = groups_.now().monotonic + controller_delay;
                              if (GroupReply<uint64_t>(reply).answer != 1u) return;
                              for (const std::string& note : notes) options_.log(note);
                            });
}

Overdue Controller::find_overdue(const state::ShardMap& map, const ClusterFacts& facts,
                                 Instant now) {
  Overdue overdue;
  const auto down_before = std::exchange(down_since_, {});
  for (const NodeFacts& node : facts.nodes) {
    if (node.up) continue;
    down_since_[node.id] = down_before.contains(node.id) ? down_before.at(node.id) : now;
    // A drained node is down for maintenance.
    if (map.replace_after_seconds != 0 && !node.drained &&
        now - down_since_[node.id] >= seconds(map.replace_after_seconds))
      overdue.nodes.insert(node.id);
  }
  const auto is_lost = [&](NodeId node) {
    return facts.find(node) == nullptr ||
           (down_since_.contains(node) && now - down_since_.at(node) >= scaled(founder_patience));
  };
  const auto unfounded_before = std::exchange(unfounded_since_, {});
  for (const state::GroupRecord& group : map.groups) {
    if (group.id == state::control_group || group.identity) continue;
    const Instant since = unfounded_before.contains(group.id) ? unfounded_before.at(group.id) : now;
    unfounded_since_[group.id] = since;
    if (now - since >= scaled(founding_patience) || std::ranges::any_of(group.founders, is_lost))
      overdue.groups.insert(group.id);
  }
  return overdue;
}

// Only the group's own log can tell that no transaction is left there, and that none will begin.
bool Controller::may_drop(const state::GroupRecord& group, Instant now) {
  if (!group.identity) return true;
  Retirement& retirement = retirements_[group.id];
  if (retirement.call == 0 && retirement.drop_at == Instant::never()) {
    retirement.call = send_operation(
        groups_, group.id, state::Retire{group.id}, [this, &retirement](const Response& reply) {
          retirement.call = 0;
          if (GroupReply<uint64_t>(reply).answer == 1u)
            retirement.drop_at = groups_.now().monotonic + scaled(retired_farewell);
        });
  }
  return now >= retirement.drop_at;
}

}  // namespace coterie::shard
