// See placement.h.
#include "coterie/server/shard/placement/placement.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/shard/placement/lost_group.h"
#include "coterie/server/shard/placement/planner.h"
#include "coterie/server/shard/placement/slot_balance.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/shard/router/group_reply.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

namespace {

constexpr Duration leader_silent_after = seconds(3);
// A node that has just started has heard all peers and all groups by then.
constexpr Duration facts_patience = seconds(2);
constexpr Duration facts_interval = milliseconds(50);

std::string groups_text(const std::vector<GroupId>& groups) {
  return fmt::format("group{} {}", groups.size() == 1 ? "" : "s", fmt::join(groups, ", "));
}

Reply plan_reply(const state::ShardMap& map, const state::ShardMap& next, const ClusterFacts& facts,
                 const node::ShardChange& change) {
  if (change.kind == node::ShardChange::Kind::vacate && change.dry_run) return reply_integer(1);
  if (change.kind == node::ShardChange::Kind::vacate) {
    return reply_error(fmt::format(
        "TRYAGAIN node {} still holds replicas of {}, which are being moved to other nodes",
        change.node, groups_text(groups_on(map, change.node))));
  }
  ReplyBuilder reply;
  reply.bulk(plan_json(map, next, facts, change));
  return reply.take();
}
}  // namespace

Placement::Placement(world::World& world, node::Tickets& tickets, const node::ControlGroup& control,
                     Groups& groups, const GroupStatuses& statuses, const Options& options)
    : world_(world),
      tickets_(tickets),
      control_(control),
      groups_(groups),
      statuses_(statuses),
      options_(options),
      controller_(groups,
                  {[this] { return facts(); },
                   [this](std::string_view line) { world_.log(world::LogLevel::info, line); },
                   options.election_timeout}) {}

Placement::~Placement() {
  for (const auto& [ticket, request] : requests_) {
    if (request.call != 0) groups_.cancel(request.call);
  }
}

node::GroupStatus Placement::group_status(GroupId group) const {
  node::GroupStatus status;
  if (const node::StateSnapshot own =
          group == state::control_group ? control_.snapshot() : nullptr) {
    status = {.leader = control_.leader(),
              .term = own->applied_term(),
              .applied = own->applied(),
              .keys = own->keys(),
              .bytes = own->memory_bytes()};
    for (uint8_t db = 0; db < state::databases; ++db)
      status.databases.push_back({own->keys_in(db), own->expiring_in(db)});
  } else if (const HeardStatus* heard = statuses_.status_of(group)) {
    status = heard->status;
    const Duration patience = node::in_proportion(leader_silent_after, options_.election_timeout);
    if (groups_.now().monotonic - heard->heard_at >= patience && !groups_.leader(group))
      status.leader = {};
  }
  const state::GroupRecord* record = map() != nullptr ? map()->find(group) : nullptr;
  if (status.leader || group == state::control_group || record == nullptr) return status;
  // What the last leader said about nodes may be long out of date, and it did not name itself.
  status.disks_full = false;
  std::set<NodeId> members(record->members.begin(), record->members.end());
  members.insert(status.voters.begin(), status.voters.end());
  members.insert(status.learners.begin(), status.learners.end());
  status.unreachable.clear();
  for (const NodeId member : members) {
    if (!control_.reaches(member)) status.unreachable.push_back(member);
  }
  return status;
}

ClusterFacts Placement::facts() const {
  const node::NodeStatus status = control_.status();
  ClusterFacts facts{.preferred_zone = status.preferred_zone, .witness = control_.witness()};
  facts.nodes.reserve(status.members.size());
  for (const node::MemberStatus& member : status.members) {
    facts.nodes.push_back(
        {.id = member.node,
         .zone = member.zone,
         .machine = member.peer_address.substr(0, member.peer_address.rfind(':')),
         .up = member.connected && !member.silent && !member.awaited && !member.diverged,
         .drained = member.draining,
         .read_replica = member.read_replica || member.witness,
         .memory_ceiling = control_.memory_ceiling_of(member.node),
         .witness = member.witness});
  }
  if (const node::StateSnapshot own = control_.snapshot()) {
    facts.bytes[state::control_group] = own->memory_bytes() - state::tiered_bytes(own->data());
    facts.large_slots[state::control_group] = large_slots_of(*own);
    const state::StateData& data = own->data();
    facts.groups_of_node_max =
        4 * state::working_bytes(data) /
        (data.subscribers.memory_bytes() + state::copied_prefix_bytes(data) + 1);
  }
  for (size_t i = 1; map() != nullptr && i < map()->groups.size(); ++i) {
    const GroupId group = map()->groups[i].id;
    if (const HeardStatus* heard = statuses_.status_of(group)) {
      facts.bytes[group] =
          heard->status.bytes - std::min(heard->status.bytes, heard->status.tiered_bytes);
      facts.large_slots[group] = heard->status.large_slots;
    }
  }
  return facts;
}

// Only the controller knows for how long a node has been down, so this names what it will meet.
node::ShardWork Placement::work() const {
  if (map() == nullptr) return {};
  const ClusterFacts known = facts();
  node::ShardWork work{pending_work(*map(), known)};
  if (const node::Catalog* own = control_.catalog()) {
    for (const state::PrefixWork& one : state::prefix_work(own->data())) {
      work.pending.push_back(fmt::format("the keys with the prefix '{}' are moving to {}",
                                         readable(one.prefix),
                                         one.adds ? "one slot" : "their own slots"));
    }
  }
  if (work.pending.empty() && !map()->cause.empty())
    work.pending.emplace_back("the control group is recording that the work is done");
  Overdue overdue;
  for (const NodeFacts& node : known.nodes) {
    const std::vector<GroupId> groups =
        node.up ? std::vector<GroupId>() : groups_on(*map(), node.id);
    if (groups.empty()) continue;
    work.problems.push_back(
        fmt::format("node {} is down, and has replicas of {}", node.id, groups_text(groups)));
    if (map()->replace_after_seconds != 0 && !node.drained) overdue.nodes.insert(node.id);
  }
  const std::vector<std::string> lasting = plan_repairs(*map(), known, overdue).problems;
  work.problems.insert(work.problems.end(), lasting.begin(), lasting.end());
  work.moves = options_.move_reports();
  for (const node::MoveReport& move : work.moves) {
    if (move.error.empty()) continue;
    work.problems.push_back(fmt::format("slots cannot move from group {} to group {} yet: {}",
                                        move.from, move.to, readable(move.error, 500)));
  }
  return work;
}

node::Ticket Placement::change(const node::ShardChange& change) {
  if (!control_.is_enrolled()) return 0;
  const node::Ticket ticket = tickets_.take();
  requests_.emplace(ticket, Request{change, groups_.now().monotonic});
  store(ticket, {}, {});  // it is refused, and then this node knows the newest map
  world_.want_turn();
  return ticket;
}

// A node that is down hands nothing over. The controller replaces it when it has left.
node::Ticket Placement::vacate(NodeId node, bool dry_run) {
  if (map() == nullptr) return 0;
  const ClusterFacts known = facts();
  const auto needs_node = [&](GroupId id) {
    const state::GroupRecord& group = *map()->find(id);
    return known.is_up(node) || (group.identity && !has_majority(group, known));
  };
  if (known.find(node) == nullptr || std::ranges::none_of(groups_on(*map(), node), needs_node))
    return 0;
  return change({.kind = node::ShardChange::Kind::vacate,
                 .node = node,
                 .dry_run = dry_run,
                 .words = fmt::format("member remove {}", node)});
}

void Placement::store(node::Ticket ticket, state::ShardMap next, Reply success) {
  const auto done = [this, ticket, success](Response reply) {
    Request& request = requests_.at(ticket);
    request.call = 0;
    if (success.empty() && reply.failure() == Failure::unknown)
      return answer(ticket,
                    reply_error("CLUSTERDOWN not executed: the control group does not answer"));
    if (is_error(reply)) return answer(ticket, std::move(reply));
    if (GroupReply<uint64_t>(reply).answer == 1u) return answer(ticket, success);
    request.plan_at = groups_.now().monotonic;
    world_.want_turn();
  };
  requests_.at(ticket).call =
      send_operation(groups_, state::control_group, state::SetMap{std::move(next)}, done);
}

bool Placement::knows_all_sizes(const state::ShardMap& map, Instant since) const {
  return std::ranges::all_of(map.groups, [&](const state::GroupRecord& group) {
    if (!group.identity || group.slots.empty()) return true;
    const HeardStatus* heard = statuses_.status_of(group.id);
    return heard != nullptr && heard->heard_at >= since;
  });
}

void Placement::plan(node::Ticket ticket, Request& request) {
  const Instant now = groups_.now().monotonic;
  request.plan_at = Instant::never();
  if (now - request.asked_at >=
      options_.request_timeout + facts_patience + groups_.slow_sync() * syncs_of_a_request)
    return answer(ticket, reply_error("TRYAGAIN not executed: the shard map keeps changing"));
  using enum node::ShardChange::Kind;
  if (request.change.kind == add_prefix || request.change.kind == drop_prefix)
    return change_prefix(ticket, request);
  const state::ShardMap* applied = applied_map(groups_);
  const state::ShardMap current = applied == nullptr ? state::unsharded_map() : *applied;
  ClusterFacts known = facts();
  // Sizes from before the last handover would have a rebalance move the same data once more.
  double bytes = 0;
  for (const auto& [group, own] : known.bytes) bytes += static_cast<double>(own);
  const bool weighs =
      request.change.kind == rebalance && current.moves.empty() && bytes >= weighed_bytes_min / 4;
  const bool spreads = request.change.kind == add || request.change.kind == rebalance;
  const bool knows_all = knows_all_sizes(current, weighs ? map_changed_at_ : Instant{INT64_MIN}) &&
                         (!spreads || std::ranges::all_of(known.nodes, &NodeFacts::up));
  if (!knows_all && now - request.asked_at < facts_patience) {
    request.plan_at = now + facts_interval;
    return;
  }
  if (request.change.kind == rebalance) known.loads = loads();
  Result<state::ShardMap> next =
      request.change.accepts_loss
          ? plan_loss_of_group(current, known, request.change,
                               bool{group_status(request.change.group).leader})
          : plan_change(current, known, request.change);
  if (!next) return answer(ticket, reply_error("ERR " + next.error().message));
  const bool changes = *next != current;
  next->version += changes ? 1 : 0;
  Reply success = plan_reply(current, *next, known, request.change);
  if (!changes || request.change.dry_run) return answer(ticket, std::move(success));
  store(ticket, *std::move(next), std::move(success));
}

void Placement::change_prefix(node::Ticket ticket, Request& request) {
  const node::Catalog* own = control_.catalog();
  const auto answer_with_plan = [this, ticket, dry_run = request.change.dry_run](bool changed) {
    ReplyBuilder reply;
    reply.bulk(fmt::format(
        R"({{"changed":{},"dry_run":{},"version":{},"groups":[],"moves":[],"planned":[],"reasons":[]}})",
        changed, dry_run, applied_map(groups_) != nullptr ? applied_map(groups_)->version : 0));
    answer(ticket, reply.take());
  };
  const bool adds = request.change.kind == node::ShardChange::Kind::add_prefix;
  const auto wanted = state::prefixes_after(own->data(), adds, request.change.tag);
  if (!wanted) return answer(ticket, reply_error("ERR " + wanted.error().message));
  if (request.change.dry_run)
    return answer_with_plan(*wanted != state::wanted_prefixes(own->data()));
  const std::string_view args[] = {adds ? "add" : "drop", request.change.tag};
  request.call =
      groups_.write(state::control_group, *state::command_by_number(state::change_prefixes_number),
                    args, [this, ticket, answer_with_plan](Response reply) {
                      if (is_error(reply)) return answer(ticket, std::move(reply));
                      answer_with_plan(GroupReply<uint64_t>(reply).answer == 1u);
                    });
}

void Placement::answer(node::Ticket ticket, Response reply) {
  requests_.erase(ticket);
  answers_.emplace_back(ticket, std::move(reply));
  world_.want_turn();
}

void Placement::turn() {
  controller_.turn();
  if (map() != nullptr && std::exchange(map_version_, map()->version) != map()->version)
    map_changed_at_ = groups_.now().monotonic;
  for (auto at = requests_.begin(); at != requests_.end();) {
    auto& [ticket, request] = *at++;
    if (request.plan_at <= groups_.now().monotonic) plan(ticket, request);
  }
}

Instant Placement::next_deadline() const {
  Instant next = controller_.next_deadline();
  for (const auto& [ticket, request] : requests_) next = std::min(next, request.plan_at);
  return next;
}

}  // namespace coterie::shard
