// See promises.h: what replicas promise to each other. What nodes promise to clients is in
// promises_to_clients.cc.
#include "coterie/tools/trial/cluster/promises.h"

#include <algorithm>
#include <variant>

namespace coterie::trial {

const raft::Raft* Promises::machine_at(NodeId node) const {
  const node::Replica* replica = replica_at(simulation_, node, group_);
  return replica == nullptr ? nullptr : &replica->raft();
}

void Promises::said(NodeId from, const raft::Message& message) {
  const raft::Raft* machine = machine_at(from);
  if (auto vote = votes_.said(message); !vote) broken("{}", vote.error().message);
  speaks_in_term(message, machine);
  // A message that waited may be of a term whose entries have gone since.
  if (machine == nullptr || message.term != machine->term()) return;
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  if (reply != nullptr && reply->accepted && !reply->damaged)
    acknowledges(message, *reply, *machine);
  const auto* snapshot = std::get_if<raft::SnapshotReply>(&message.body);
  if (snapshot != nullptr && snapshot->installed) needs_no_snapshot(snapshot->index, *machine);
}

// Pre-votes ask and answer about a term that nobody is in yet.
void Promises::speaks_in_term(const raft::Message& message, const raft::Raft* machine) {
  const auto* request = std::get_if<raft::VoteRequest>(&message.body);
  const auto* reply = std::get_if<raft::VoteReply>(&message.body);
  if ((request != nullptr && request->pre_vote) || (reply != nullptr && reply->pre_vote)) return;
  const HardState kept = stored_.hard_state(message.from).value_or(HardState());
  if (kept.term < message.term) {
    return broken("node {} speaks in term {}, and its disk knows of term {} only",
                  message.from_node, message.term, kept.term);
  }
  const bool votes = request != nullptr || (reply != nullptr && reply->granted);
  if (!votes) return;
  const ReplicaId candidate = request != nullptr ? message.from : message.to;
  if (kept.term == message.term && kept.vote != candidate) {
    return broken("node {} votes in term {}, and its disk does not know for whom",
                  message.from_node, message.term);
  }
  vouches(message.from, message.from_node);
  if (reply != nullptr && machine != nullptr) votes_for(message, *machine);
}

// By its vote, and when it says that its log is repaired, a replica vouches for what it has
// acknowledged: whatever happened to its disk meanwhile, what was committed with its help is there.
void Promises::vouches(const ReplicaId& replica, NodeId node) {
  const auto at = acknowledged_.find(replica);
  if (at == acknowledged_.end()) return;
  Acknowledged& known = at->second;
  while (!known.open.empty() && known.open.front().index <= committed_) {
    const Place place = known.open.front();
    known.open.pop_front();
    if (invariants_.committed_term(place.index) == place.term) known.committed = place;
  }
  const Place place = known.committed;
  if (place.index && !stored_.holds(replica, place.index, place.term)) {
    broken("node {} takes part without entry {} of term {}, which it acknowledged", node,
           place.index, place.term);
  }
}

// Or it might lead without (Ongaro & Ousterhout 2014, section 5.4.3). For one vote that is certain
// only of an entry that its own leader has committed: others may be missing from a log that no
// majority elects. A vote that waited for the disk may be overtaken by entries of another leader.
void Promises::votes_for(const raft::Message& message, const raft::Raft& voter) {
  const raft::Raft* candidate = machine_at(message.to_node);
  if (voter.leader() || candidate == nullptr || candidate->replica() != message.to ||
      candidate->role() != raft::Role::candidate || candidate->term() != message.term)
    return;
  const Index index = std::min(voter.last_index(), committed_);
  const Term term = invariants_.committed_term(index);
  if (index <= candidate->snapshot().index || voter.term_at(index) != term ||
      std::prev(counted_in_.upper_bound(index))->second != term ||
      candidate->term_at(index) == term)
    return;
  broken("node {} votes for node {}, whose log lacks entry {} of term {}, which is committed",
         message.from_node, message.to_node, index, term);
}

void Promises::acknowledges(const raft::Message& message, const raft::AppendReply& reply,
                            const raft::Raft& machine) {
  if (reply.durable > machine.last_index() || !reply.durable) return;
  const Place place{reply.durable, machine.term_at(reply.durable)};
  if (place.term && !stored_.holds(message.from, place.index, place.term)) {
    return broken("node {} acknowledges entry {} of term {}, which is not on its disk",
                  message.from_node, place.index, place.term);
  }
  const raft::Raft* leader = machine_at(message.to_node);
  const bool leads = leader != nullptr && leader->replica() == message.to &&
                     leader->role() == raft::Role::leader && leader->term() == message.term;
  if (leads && place.term && place.index >= leader->first_stored() &&
      leader->term_at(place.index) != place.term) {
    return broken("node {} acknowledges entry {} to node {}, and has another one there than it",
                  message.from_node, place.index, message.to_node);
  }
  Acknowledged& known = acknowledged_[message.from];
  if (message.term == known.said_in && place.index <= known.newest.index) return;
  known.incarnation = machine.incarnation();
  known.said_in = message.term;
  known.newest = place;
  while (!known.open.empty() && known.open.back().index >= place.index) known.open.pop_back();
  known.open.push_back(place);
}

void Promises::needs_no_snapshot(Index index, const raft::Raft& machine) {
  if (index <= machine.snapshot().index ||
      machine.term_at(index) == invariants_.committed_term(index))
    return;
  broken("node {} needs no snapshot up to {}, it says, and has another entry there", machine.node(),
         index);
}

void Promises::observe(const std::vector<const raft::Raft*>& machines) {
  for (const raft::Raft* machine : machines) {
    look_at_acknowledged(*machine);
    if (machine->role() == raft::Role::leader) look_at_leader(*machine);
    look_at_members(*machine);
    look_at_commit(*machine);
    Index& seen = snapshots_[machine->replica()];
    if (std::exchange(seen, machine->snapshot().index) != machine->snapshot().index) {
      look_at_snapshot(machine->node(), machine->snapshot());
      if (machine->is_witness()) look_at_witness(*machine);
    }
    if (!machine->is_witness()) look_at_state(*machine);
    for (const raft::SnapshotPoint& made : stored_.take_snapshots(machine->replica()))
      look_at_snapshot(machine->node(), made);
  }
  if (const NodeId node = stored_.without_log())
    broken("were node {} to start now, it would find no log, though it has had one", node);
}

// What it held when it crashed it must hold when it is back, and what a leader was told in its own
// term stays.
void Promises::look_at_acknowledged(const raft::Raft& machine) {
  const auto at = acknowledged_.find(machine.replica());
  if (at == acknowledged_.end()) return;
  Acknowledged& known = at->second;
  const bool damaged = machine.hard_state().damaged;
  if (std::exchange(known.damaged, damaged) && !damaged) vouches(machine.replica(), machine.node());
  const Place place = known.newest;
  if (!place.index) return;
  const bool held =
      place.index <= machine.snapshot().index ||
      (place.index <= machine.last_index() && machine.term_at(place.index) == place.term);
  const bool restarted = known.incarnation != machine.incarnation();
  if (held) {
    known.incarnation = machine.incarnation();
    if (!damaged && !stored_.holds(machine.replica(), place.index, place.term)) {
      broken("node {} acknowledged entry {} of term {}, and its disk does not hold it any more",
             machine.node(), place.index, place.term);
    }
    return;
  }
  // To a newer leader a machine may give up entries: the invariants of Raft watch over that.
  const bool for_another = !restarted && machine.term() != known.said_in;
  if (!for_another && !damaged) {
    broken("node {} acknowledged entry {} of term {} and lost it{}", machine.node(), place.index,
           place.term, restarted ? " when it died" : "");
  }
  known.newest = {};
}

void Promises::look_at_members(const raft::Raft& machine) {
  const Index index = machine.membership_index();
  if (index <= machine.snapshot().index) return;
  const Entry* entry = machine.entry_at(index);
  if (index > machine.last_index() || (entry != nullptr && entry->kind != EntryKind::membership))
    broken("node {} takes its members from entry {}, which has none", machine.node(), index);
}

void Promises::look_at_leader(const raft::Raft& machine) {
  const Place now{machine.membership_index(), machine.term()};
  if (now.term < led_.term || (now.term == led_.term && now.index == led_.index)) return;
  const bool is_new = std::exchange(led_, now).term != now.term;
  const raft::Membership& members = machine.membership();
  size_t votes = 0, heard = 0;
  for (const raft::Member& member : members.members) {
    if (!member.voter) continue;
    const HardState kept = stored_.hard_state(member.replica).value_or(HardState());
    if (kept.term > now.term || (kept.term == now.term && kept.vote == machine.replica())) ++votes;
    const auto peer = machine.progress().find(member.node);
    if (peer == machine.progress().end() || (peer->second.recently_active && peer->second.match))
      ++heard;
  }
  if (is_new && votes < members.majority())
    broken("node {} leads term {} with {} of {} votes", machine.node(), now.term, votes,
           members.voters());
  const raft::Membership& before = machine.membership_at(machine.commit());
  if (!is_new && members.removed != before.removed && members.voters() < before.voters() &&
      heard < members.majority())
    broken("node {} removes a voter, and hears only {} of the remaining {}", machine.node(), heard,
           members.voters());
}

// Whoever counts an entry first is its leader; an answer to a client stands on no more than that.
void Promises::look_at_commit(const raft::Raft& machine) {
  if (machine.commit() <= committed_) return;
  if (members_.empty()) members_[Index()] = machine.membership_at(machine.snapshot().index);
  for (Index i = committed_.next(); i <= machine.commit(); i = i.next()) {
    if (i >= machine.snapshot().index && machine.membership_at(i) != members_.rbegin()->second)
      members_[i] = machine.membership_at(i);
  }
  const bool another = counted_in_.empty() || counted_in_.rbegin()->second != machine.term();
  if (another) counted_in_[committed_.next()] = machine.term();
  committed_ = machine.commit();
  const Place place{committed_, machine.term_at(committed_)};
  // The leader may have changed the members since it counted.
  if (on_majority(machine.membership(), place) ||
      on_majority(machine.membership_at(committed_), place))
    return;
  broken("node {} counts entry {} of term {} as committed, which is not on the disks of a majority",
         machine.node(), place.index, place.term);
}

// A replica whose log was damaged since it acknowledged the entry counts on: it does not vote until
// it has the entry again.
bool Promises::on_majority(const raft::Membership& members, Place place) const {
  size_t count = 0;
  for (const raft::Member& member : members.members) {
    const auto kept = stored_.hard_state(member.replica);
    const bool holds = stored_.holds(member.replica, place.index, place.term);
    count += member.voter && (holds || (kept && kept->damaged)) ? 1 : 0;
  }
  return count >= members.majority();
}

// A witness cannot pass on what its snapshot covers. So each majority must include a node with data
// whose disk has all of that.
void Promises::look_at_witness(const raft::Raft& machine) {
  const raft::SnapshotPoint& point = machine.snapshot();
  const raft::Membership& members = members_.empty() ? point.membership : members_.rbegin()->second;
  size_t lacking = 0;
  for (const raft::Member& member : members.members) {
    const auto kept = stored_.hard_state(member.replica);
    const bool holds =
        stored_.holds(member.replica, point.index, point.term) || (kept && kept->damaged);
    if (member.voter && !member.witness && !holds) ++lacking;
  }
  if (lacking > 0 && lacking + 1 >= members.majority())
    broken("the witness has given up entry {}, and would form a majority with nodes that lack it",
           point.index);
}

void Promises::look_at_snapshot(NodeId node, const raft::SnapshotPoint& point) {
  if (!point.index || point.index > committed_) return;
  const auto since = std::prev(members_.upper_bound(point.index));
  if (point.term == invariants_.committed_term(point.index) && point.membership == since->second)
    return;
  broken("node {} has a snapshot at {} with other members, or of another term, than were there",
         node, point.index);
}

}  // namespace coterie::trial
