// See reconciler.h.
#include "coterie/server/shard/groups/reconciler.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

namespace {
constexpr Duration usual_change_pause = milliseconds(200);
constexpr Duration usual_hand_over_pause = milliseconds(500);
constexpr Duration usual_fit_time = milliseconds(500);  // before a node asks to lead
constexpr Duration usual_fit_within = seconds(1);       // a fit replica was up to date so lately
constexpr Duration usual_calm_time = seconds(30);  // without asking: the pauses are short again
constexpr Duration usual_predecessor_patience = seconds(3);  // for its leader to be heard
constexpr unsigned ask_doublings_max = 5;
constexpr unsigned looks_between_quiescent = 5;
constexpr Duration record_retry_interval = seconds(1);  // after an error

bool is_among(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

// The operator's rate is for planned moves. A group that has lost a copy gets it back at full speed.
uint64_t copy_rate_of(const state::ShardMap& map, const DataGroup& own) {
  if (map.cause.empty()) return 0;
  const bool lacks_a_voter = std::ranges::any_of(own.membership().followers, [](const auto& one) {
    return one.second.votes && !one.second.answers;
  });
  return lacks_a_voter ? 0 : map.move_bytes_per_second;
}

bool could_lead(const node::MembershipReport& members, NodeId node) {
  const auto follower = members.followers.find(node);
  return follower != members.followers.end() && follower->second.could_lead;
}
}  // namespace

Reconciler::Reconciler(Groups& groups, Transport& transport, const node::ControlGroup& control,
                       const Replicas& replicas)
    : groups_(groups), transport_(transport), control_(control), replicas_(replicas) {}

Duration Reconciler::scaled(Duration usual) const {
  return node::in_proportion(usual, control_.election_timeout());
}

void Reconciler::look(const state::ShardMap& map, bool fresh, bool stopping, Instant now) {
  std::erase_if(duties_, [&](const auto& one) { return replicas_.find(one.first) == nullptr; });
  const bool should_follow = stopping || control_.drain_grace().has_value();
  if (std::exchange(map_version_, map.version) != map.version) looks_ = 0;
  skips_quiescent_ = looks_++ % looks_between_quiescent != 0 && !should_follow;
  for (const state::GroupRecord& record : map.groups) {
    DataGroup* own = replicas_.find(record.id);
    if (own == nullptr || (skips_quiescent_ && own->is_quiescent_untouched())) continue;
    if (!record.identity || own->cluster() != record.identity) continue;
    Duty& duty = duties_[record.id];
    own->obey(node::AvoidLeading{should_follow});
    if (own->serves()) {
      duty.fit_since.reset();
      own->obey(node::LimitCopyRate{copy_rate_of(map, *own)});
      const bool leaves = fresh && !stopping && change_members(record, *own, duty, now);
      const auto is_faster = [this](NodeId node) {
        return control_.gives_way(groups_.self(), node);
      };
      if (leaves || should_follow) {
        hand_over(record, *own, duty, now, [](NodeId /*node*/) { return true; });
      } else if (std::ranges::any_of(record.members, is_faster) && now >= duty.give_way_at) {
        duty.give_way_at = now + scaled(usual_calm_time) / 2;
        hand_over(record, *own, duty, now, is_faster);
      }
    } else if (fresh && !should_follow && control_.drain_reason().empty()) {
      ask_to_lead(record, *own, duty, now);
    }
  }
  if (fresh && !stopping) return record_members(now);
  for (auto& [group, duty] : duties_) duty.replace_at = Instant::never();  // it may be cut off
}

bool Reconciler::change_members(const state::GroupRecord& record, DataGroup& own, Duty& duty,
                                Instant now) {
  using enum node::MemberChange::Kind;
  const node::MembershipReport members = own.membership();
  if (record.nodes.empty() || !members.is_settled || now < duty.change_at || own.changes_members())
    return false;
  const NodeId witness = record.takes_witness() ? control_.witness() : NodeId();
  const auto ask = [&](node::MemberChange::Kind kind, NodeId node) {
    duty.change_at = now + scaled(usual_change_pause);
    own.touch();
    own.change_members({.kind = kind, .node = node, .witness = kind == add && node == witness});
    return false;
  };
  const raft::Membership& membership = members.newest;
  std::vector<NodeId> surplus;  // voters; those that do not answer come first
  for (const raft::Member& member : membership.members) {
    const bool stays =
        member.witness ? member.node == witness : is_among(record.nodes, member.node);
    if (stays || member.node == groups_.self()) continue;
    // One that has left the cluster never votes again, and would only raise the majority.
    const bool has_left =
        control_.roster().version > 0 && control_.roster().find(member.node) == nullptr;
    if (!member.voter || has_left) return ask(remove, member.node);
    const bool answers = members.followers.at(member.node).answers;
    surplus.insert(answers ? surplus.end() : surplus.begin(), member.node);
  }
  bool all_vote = true;
  for (const NodeId node : record.nodes) {
    const raft::Member* member = membership.find(node);
    if (member == nullptr) return ask(add, node);
    all_vote = all_vote && member->voter;
  }
  if (!all_vote && !COTERIE_MUTANT("shard-replica-removed-before-successor-votes")) return false;
  if (!surplus.empty()) {
    COTERIE_COVERAGE_MARK("placement: a voter is removed once its successor votes");
    return ask(remove, surplus.front());
  }
  if (witness && !membership.witness()) {
    COTERIE_COVERAGE_MARK("placement: a data group gets a witness");
    return ask(add, witness);
  }
  return !is_among(record.nodes, groups_.self());
}

// The followers take turns, because the first may be stopping as well.
void Reconciler::hand_over(const state::GroupRecord& record, DataGroup& own, Duty& duty,
                           Instant now, const std::function<bool(NodeId)>& may_inherit) {
  const node::MembershipReport members = own.membership();
  if (now < duty.hand_over_at || members.hands_over) return;
  std::vector<NodeId> heirs;
  for (const auto* nodes : {&record.nodes, &record.members}) {
    for (const NodeId node : *nodes) {
      if (could_lead(members, node) && may_inherit(node) && !control_.is_drained(node) &&
          !is_among(heirs, node))
        heirs.push_back(node);
    }
  }
  if (heirs.empty()) return;
  if (duty.hand_overs > 0 && now - duty.hand_over_at > scaled(usual_calm_time)) duty.hand_overs = 0;
  duty.hand_over_at = now + scaled(usual_hand_over_pause);
  own.touch();
  if (!is_among(record.nodes, groups_.self()))
    COTERIE_COVERAGE_MARK("placement: a leader hands over in order to leave its group");
  own.transfer_leadership(heirs[duty.hand_overs++ % heirs.size()]);
}

// Each request doubles the pause before the next, so a node that cannot keep the leadership does not
// disturb the group again and again.
void Reconciler::ask_to_lead(const state::GroupRecord& record, const DataGroup& own, Duty& duty,
                             Instant now) {
  const std::optional<Now> complete_at = own.freshness().complete_at;
  const bool is_fit = !record.nodes.empty() && record.nodes.front() == groups_.self() &&
                      complete_at && now - complete_at->monotonic <= scaled(usual_fit_within) &&
                      own.consensus().may_vote && !own.disk_is_full() && !own.has_diverged();
  // On slow disks, a hand-over would stop the group for many seconds.
  if (!is_fit || groups_.slow_sync() > control_.options().replica.raft.tolerated_silence)
    return duty.fit_since.reset();
  if (!duty.fit_since) duty.fit_since = now;
  const NodeId leader = own.leader();
  if (now - *duty.fit_since < scaled(usual_fit_time) || now < duty.ask_at || !leader) return;
  if (now - duty.ask_at > scaled(usual_calm_time)) duty.asked = 0;
  duty.ask_at = now + scaled(usual_hand_over_pause) *
                          (int64_t{1} << std::min(duty.asked++, ask_doublings_max));
  transport_.post(leader, record.id, record.identity, WantsToLead{});
}

void Reconciler::on_wants_to_lead(NodeId from, GroupId group, const state::ShardMap& map) {
  const state::GroupRecord* record = map.find(group);
  DataGroup* own = replicas_.find(group);
  if (record == nullptr || record->nodes.empty() || record->nodes.front() != from ||
      own == nullptr || !own->serves() || control_.is_drained(from) ||
      control_.gives_way(from, groups_.self()))
    return;
  const node::MembershipReport members = own->membership();
  if (members.hands_over || !could_lead(members, from)) return;
  own->touch();
  own->transfer_leadership(from);
}

// They come back without slots. The repair finds out which they own.
void Reconciler::note_forgotten_groups(const state::ShardMap& before,
                                       const state::ShardMap& after) {
  std::erase_if(forgotten_, [&](const auto& one) { return one.first <= after.last_group; });
  if (COTERIE_MUTANT("shard-forgotten-group-stays-out")) return;
  for (const state::GroupRecord& known : before.groups) {
    if (known.id <= after.last_group) continue;
    state::GroupRecord& record = forgotten_[known.id] = known;
    record.slots = record.planned = {};
    record.repair = state::GroupRecord::Repair::heir;
  }
}

// Recording a successor deletes all other replicas, so a recovery by mistake must not get so far. One that
// has further voters was recorded before, by a control group that has lost that entry.
bool Reconciler::may_replace(const state::GroupRecord& record, DataGroup& own, Instant now) {
  if (!own.replaces(record.identity)) return false;
  if (own.membership().newest.voters() > 1 || COTERIE_MUTANT("shard-needless-recovery-takes-over"))
    return true;
  // A leader that has just lost its majority still counts as one for a while.
  Duty& duty = duties_[record.id];
  if (!groups_.leader(record.id)) {
    duty.replace_at = std::min(duty.replace_at, now + scaled(usual_predecessor_patience));
    return now >= duty.replace_at;
  }
  duty.replace_at = Instant::never();
  duty.yield_at = std::min(duty.yield_at, now + scaled(usual_predecessor_patience) * 2);
  if (now >= duty.yield_at) {
    own.stop_as_misplaced(
        "this replica was recovered, but its group still has a majority: delete these files, and "
        "start the node again");
  }
  return false;
}

// It changes the control group's own map, because the node's copy lacks the pins. If another node was
// quicker, the next look finds the newer map.
void Reconciler::record_members(Instant now) {
  const state::ShardMap* map = state::shard_map(control_.catalog()->data());
  if (recording_ || now < record_at_ || map == nullptr) return;
  std::optional<state::ShardMap> next;
  for (const auto& [group, own] : replicas_.all()) {
    if (skips_quiescent_ && own->is_quiescent_untouched()) continue;
    const state::GroupRecord* record = map->find(group);
    if (record == nullptr || !own->serves()) continue;
    const bool is_successor = record->identity && record->identity != own->cluster();
    if (is_successor && !may_replace(*record, *own, now)) continue;
    const node::MembershipReport members = own->membership();
    if (record->identity == own->cluster() && record->members == members.committed_voters &&
        record->witness == members.committed_witness)
      continue;
    if (!next) next = *map;
    next->find(group)->identity = own->cluster();
    next->find(group)->members = members.committed_voters;
    next->find(group)->witness = members.committed_witness;
    if (is_successor && !COTERIE_MUTANT("shard-recovery-without-repair"))
      next->find(group)->repair = state::GroupRecord::Repair::recovered;
  }
  for (const auto& [group, record] : forgotten_) {
    if (!next) next = *map;
    next->groups.push_back(record);
    next->last_group = group;
  }
  if (!next) return;
  ++next->version;
  recording_ = true;
  const Payload operation = state::encode(state::Operation{state::SetMap{*std::move(next)}});
  const std::string_view args[] = {operation.view()};
  groups_.write(state::control_group, *state::command_by_number(state::number::shard_operation),
                args, [this](const Reply& reply) {
                  recording_ = false;
                  if (is_error(reply)) record_at_ = groups_.now().monotonic + record_retry_interval;
                });
}

}  // namespace coterie::shard
