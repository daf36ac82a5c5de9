// See member_changes.h.
#include "coterie/server/node/group/member_changes.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::node {

namespace {

using RaftChange = raft::MembershipChange;
using RaftOutcome = raft::ChangeResult::Outcome;
using MemberOutcome = MemberReply::Outcome;

constexpr Duration member_ask_interval = milliseconds(25);
constexpr Duration member_reply_patience = milliseconds(500);
constexpr const char* request_is_outdated = "the node that was asked has not caught up";

Reply reply_changed(bool changed) { return Payload::copy_of(changed ? ":1\r\n" : ":0\r\n"); }

Response change_in_doubt(const std::string& why) { return Response::unknown(": " + why); }

RaftChange with_roster(RaftChange::Kind kind, NodeId node, const Roster& roster) {
  return {.kind = kind, .node = node, .context = encode_roster(roster)};
}

Result<void> check_address_is_free(const Roster& roster, const MemberChange& change) {
  for (const Seat& seat : roster.seats) {
    if (seat.node == change.node || seat.address != change.address) continue;
    return fail(Fault::invalid,
                fmt::format("{} is the peer address of node {}", seat.address, seat.node));
  }
  return {};
}

// A removed node never serves its replicas again. The node that was asked has them moved first, but only as
// far as it knows the map and sees that node up. 0: each data group keeps a majority of its members.
GroupId group_that_needs(NodeId node, const Roster& roster, const state::ShardMap* map,
                         const raft::Raft& leader) {
  if (map == nullptr || COTERIE_MUTANT("shard-removal-takes-majority")) return {};
  const auto is_up = [&](NodeId member) {
    const auto follower = leader.progress().find(member);
    return member == leader.node() ||
           (follower != leader.progress().end() && follower->second.recently_active);
  };
  for (const state::GroupRecord& group : map->groups) {
    if (std::ranges::count(group.members, node) == 0 && group.witness != node) continue;
    // Members that the plan has no place for do not count: the group may have dropped them already.
    int lost = 0, staying = 0;
    for (const NodeId member : group.members) {
      // Nothing is moved before a witness leaves, so the others must be able to do without it.
      if (member == node || roster.find(member) == nullptr ||
          (group.witness == node && !is_up(member))) {
        ++lost;
      } else if (std::ranges::count(group.nodes, member) > 0) {
        ++staying;
      }
    }
    if (group.witness == node || (group.witness && roster.find(group.witness) == nullptr)) {
      ++lost;
    } else if (group.witness && group.takes_witness() && is_up(group.witness)) {
      ++staying;
    }
    if (staying <= lost) return group.id;
  }
  return {};
}

}  // namespace

// The node that was asked -------------------------------------------------------------------------

void MemberChanges::ask(Ticket ticket, const MemberChange& change) {
  const Instant now = io_.now().monotonic;
  open_.emplace(ticket, Open{change, now, now, now, replica_.freshness().next_round});
  io_.want_turn();
}

void MemberChanges::end_turn() {
  if (open_.empty()) return;
  const Instant now = io_.now().monotonic;
  for (auto at = open_.begin(); at != open_.end();)
    at = drive(at->first, at->second, now) ? open_.erase(at) : std::next(at);
}

bool MemberChanges::drive(Ticket ticket, Open& open, Instant now) {
  const auto answer = [&](Response reply) {
    answers_.emplace_back(ticket, std::move(reply));
    return true;
  };
  const MemberChange& change = open.change;
  if (members_.removed() && change.kind == MemberChange::Kind::remove &&
      change.node == options_.node)
    return answer(reply_changed(true));
  const NodeId leader = replica_.raft().leader();
  if (leader) open.leader_seen_at = now;
  const bool late = now - open.asked_at >= options_.request_timeout || members_.removed();
  if (now >= open.ask_at) {
    open.ask_at = now + member_ask_interval;
    if (leader && !open.conclusion && !late) send_copy(ticket, open, leader, now);
  }
  if (may_be_outdated(open)) open.conclusion.reset();
  const bool in_doubt = open.unanswered > 0;
  const bool awaits_replies =
      in_doubt && now - open.sent_at < member_reply_patience && !members_.removed();
  if (open.conclusion && open.conclusion->outcome == MemberOutcome::refused) {
    const std::string& why = open.conclusion->reason;
    return !awaits_replies &&
           answer(in_doubt || (open.changed && open.sent) ? change_in_doubt(why)
                                                          : Response(reply_error("ERR " + why)));
  }
  if (open.conclusion) {
    // A LIST that follows at this node should show the change.
    const bool known_here = members_.committed().version >= open.conclusion->version;
    return (known_here || late) && answer(reply_changed(open.changed));
  }
  const bool leaderless = now - open.leader_seen_at >= options_.election_patience;
  if (!leaderless && (!late || awaits_replies)) return false;
  const std::string why = leaderless || open.reason.empty()
                              ? "no majority, and the members cannot be changed without one"
                              : open.reason;
  if (!leaderless && !open.changed && !in_doubt && !open.reason.empty())
    return answer(reply_error("TRYAGAIN " + why));
  return answer(open.sent ? change_in_doubt(why)
                          : Response(reply_error("CLUSTERDOWN not executed: " + why)));
}

// A leader that has been replaced without knowing it may find nothing to do in its old roster.
bool MemberChanges::may_be_outdated(const Open& open) {
  if (!open.conclusion || open.conclusion->outcome != MemberOutcome::done || open.changed)
    return false;
  members_.follow(replica_.raft());
  return replica_.freshness().applied_round < open.round ||
         members_.committed().version > open.conclusion->version;
}

void MemberChanges::send_copy(Ticket ticket, Open& open, NodeId leader, Instant now) {
  const MemberRequest request{only_group, ticket, open.asked_at.ns,
                              open.accepted_at.value_or(members_.committed().version), open.change};
  open.sent = !open.change.dry_run;
  if (leader == options_.node) return take_reply(open, decide(request));
  if (open.sent) ++open.unanswered;
  open.sent_at = now;
  io_.send(leader, encode_frame(NodeMessage{request}));
}

void MemberChanges::on_reply(const MemberReply& reply) {
  const auto found = open_.find(reply.number);
  // An earlier process of this node has used the same numbers.
  if (found == open_.end() || found->second.asked_at.ns != reply.asked_ns) return;
  Open& open = found->second;
  open.unanswered = std::max(open.unanswered - 1, 0);
  if (open.conclusion && open.conclusion->outcome == MemberOutcome::refused)
    open.conclusion.reset();
  if (!open.conclusion) take_reply(open, reply);
}

void MemberChanges::take_reply(Open& open, const MemberReply& reply) {
  const bool accepted = reply.outcome == MemberOutcome::accepted;
  open.changed |= accepted;
  if (accepted && open.change.kind != MemberChange::Kind::promote) open.accepted_at = reply.version;
  if (open.accepted_at && reply.version > *open.accepted_at &&
      reply.reason == request_is_outdated) {
    open.conclusion = reply;
    open.conclusion->outcome = MemberOutcome::refused;
    open.conclusion->reason =
        "another change of the members has overtaken it: see `coterie member list`";
  } else if (reply.outcome == MemberOutcome::wait || (accepted && !open.change.dry_run)) {
    open.reason = reply.reason;
  } else {
    open.conclusion = reply;
  }
}

Instant MemberChanges::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [ticket, open] : open_) next = std::min(next, open.ask_at);
  return next;
}

void MemberChanges::take_answers(std::vector<std::pair<Ticket, Response>>& answers) {
  for (auto& answer : answers_) answers.push_back(std::move(answer));
  answers_.clear();
}

// The leader --------------------------------------------------------------------------------------

void MemberChanges::on_request(NodeId from, const MemberRequest& request) {
  io_.send(from, encode_frame(NodeMessage{decide(request)}));
}

MemberReply MemberChanges::decide(const MemberRequest& request) {
  members_.follow(replica_.raft());
  const auto reply = [&](MemberOutcome outcome, std::string reason) {
    return MemberReply{request.number, request.asked_ns, outcome, members_.committed().version,
                       std::move(reason)};
  };
  const raft::Raft& raft = replica_.raft();
  // Once Raft would take a change, the roster in the log is the committed one.
  raft::ChangeResult conclusion = raft.check_change({}, io_.now());
  if (conclusion.outcome != RaftOutcome::unchanged)
    return reply(MemberOutcome::wait, conclusion.reason);
  if (!replica_.state().has(Feature::baseline))
    return reply(MemberOutcome::wait, "the leader has not applied its log yet");
  const Result<Plan> planned = plan(request.change);
  if (!planned) return reply(MemberOutcome::refused, planned.error().message);
  if (!*planned) return reply(MemberOutcome::done, {});
  if (request.version != members_.committed().version && !COTERIE_MUTANT("late-member-request"))
    return reply(MemberOutcome::wait, request_is_outdated);
  const auto backlog = backlog_until_.find(request.change.node);
  if (request.change.kind == MemberChange::Kind::remove && backlog != backlog_until_.end() &&
      io_.now().monotonic < backlog->second) {
    return reply(MemberOutcome::wait,
                 fmt::format("node {0} has writes of EVENTUAL that are not applied yet, and would "
                             "be lost: run `coterie drain {0}` first",
                             request.change.node));
  }
  if (request.change.kind == MemberChange::Kind::remove) {
    const state::ShardMap* map = state::shard_map(replica_.state().data());
    if (const GroupId group = group_that_needs(request.change.node, next_roster(), map, raft)) {
      const bool is_witness = map->find(group)->witness == request.change.node;
      return reply(
          MemberOutcome::wait,
          fmt::format(
              "group {} would have no majority without node {}: {} first, see `coterie shard list`",
              group, request.change.node,
              is_witness ? "start or replace its other nodes" : "its replica must move"));
    }
  }
  conclusion = raft.check_change(**planned, io_.now());
  if (!request.change.dry_run) {
    if (request.change.kind == MemberChange::Kind::remove &&
        conclusion.outcome == RaftOutcome::accepted &&
        !options_.is_ready_to_leave(request.change.node)) {
      return reply(MemberOutcome::wait,
                   fmt::format("node {} has not confirmed yet that its EVENTUAL writes are applied",
                               request.change.node));
    }
    conclusion = replica_.change_membership(**planned);
  }
  if (conclusion.outcome == RaftOutcome::accepted)
    return reply(MemberOutcome::accepted, "the change is not committed yet");
  const bool refused = conclusion.outcome == RaftOutcome::refused;
  return reply(refused ? MemberOutcome::refused : MemberOutcome::wait, conclusion.reason);
}

// Raft's members get a seat if they have none, which is how the first roster is made.
Roster MemberChanges::next_roster() const {
  const raft::Membership& membership = replica_.raft().membership();
  Roster next = roster_in(membership.context, options_.cluster);
  next.cluster = options_.cluster;
  ++next.version;
  for (const raft::Member& member : membership.members) {
    if (next.find(member.node) != nullptr) continue;
    const auto named = members_.named().find(member.node);
    const std::string address = named == members_.named().end() ? "" : named->second;
    const auto stated = stated_.find(member.node);
    next.add(
        {member.node, address, stated == stated_.end() ? "" : stated->second, member.read_replica});
    next.find(member.node)->generation = 0;  // its directory exists already
  }
  return next;
}

Result<MemberChanges::Plan> MemberChanges::plan(const MemberChange& change) {
  using enum MemberChange::Kind;
  if (!change.node || change.node.value > node_id_max)
    return fail(Fault::invalid, fmt::format("a node is a number from 1 to {}", node_id_max));
  if (has_addresses() && (change.kind == add || change.kind == update))
    COTERIE_CHECK(check_peer_address(change.address));
  Roster next = next_roster();
  if (change.kind == add) return plan_add(change, std::move(next));
  Seat* seat = next.find(change.node);
  if (change.kind == remove && next.was_removed(change.node)) return Plan();
  if (seat == nullptr && (change.kind != remove || !members_.named().contains(change.node))) {
    return fail(Fault::invalid,
                fmt::format("node {} is not a member: see `coterie member list`", change.node));
  }
  if (change.kind == remove) {
    next.remove(change.node);
    return Plan(with_roster(RaftChange::Kind::remove, change.node, next));
  }
  if (change.kind == promote) {
    const raft::Member* member = replica_.raft().membership().find(change.node);
    if (member != nullptr && (member->voter || member->standby)) return Plan();
    seat->read_replica = false;
    return Plan(with_roster(RaftChange::Kind::promote, change.node, next));
  }
  if (change.kind != update || !has_addresses())
    return fail(Fault::invalid, "the leader does not know this change");
  if (seat->address == change.address && next.version > 1) return Plan();
  COTERIE_CHECK(check_address_is_free(next, change));
  // Without a stated address this node listens at that of its seat, and stops if it cannot.
  if (change.node == options_.node && options_.peer_address.empty() && !change.dry_run) {
    if (const Result<void> opened = io_.links()->listen_at(change.address); !opened) {
      return fail(Fault::invalid, fmt::format("node {} cannot listen for peers at {}: {}",
                                              change.node, change.address, opened.error().message));
    }
  }
  seat->address = change.address;
  return Plan(with_roster(RaftChange::Kind::set_context, {}, next));
}

Result<MemberChanges::Plan> MemberChanges::plan_add(const MemberChange& change, Roster next) {
  const auto refuse = [](std::string why) { return fail(Fault::invalid, std::move(why)); };
  if (const Seat* seat = next.find(change.node)) {
    if (has_addresses() && seat->address != change.address) {
      return refuse(
          fmt::format("node {} is already a member{}{}: choose another id, or use `coterie member "
                      "update` if it "
                      "has moved",
                      change.node, seat->address.empty() ? "" : ", at ", seat->address));
    }
    if (change.witness != (replica_.raft().membership().witness() == change.node)) {
      return refuse(fmt::format("node {} is already a member, and is {}a witness: remove it first",
                                change.node, change.witness ? "not " : ""));
    }
    if (seat->read_replica == change.read_replica) return Plan();
    return refuse(fmt::format("node {} is already {}", change.node,
                              seat->read_replica
                                  ? "a read replica: `coterie member promote` lets it vote"
                                  : "a member, and not a read replica: remove it first"));
  }
  if (next.seats.size() >= seats_max)
    return refuse(fmt::format("a cluster has {} members at most: remove one first", seats_max));
  if (has_addresses()) {
    if (Seat* own = next.find(options_.node); own != nullptr && options_.peer_address.empty())
      COTERIE_CHECK(open_peer_port(change, *own));
    COTERIE_CHECK(check_address_is_free(next, change));
  }
  next.add({change.node, change.address, "", change.read_replica});
  using enum RaftChange::Kind;
  if (change.witness) return Plan(with_roster(add_witness, change.node, next));
  return Plan(with_roster(change.read_replica ? add_read_replica : add_learner, change.node, next));
}

// A node that was started alone has not listened for peers so far.
Result<void> MemberChanges::open_peer_port(const MemberChange& change, Seat& own) {
  const auto refuse = [&](std::string_view why) {
    return fail(Fault::invalid,
                fmt::format("node {} {}: restart it with --peer-listen HOST:PORT, an address at "
                            "which the new node can reach it",
                            options_.node, why));
  };
  if (own.address.empty()) own.address = options_.default_peer_address;
  if (own.address.empty()) return refuse("listens for no peers");
  if (is_on_loopback(own.address) && !is_on_loopback(change.address))
    return refuse(fmt::format("can be reached only from its own machine, at {}", own.address));
  if (change.dry_run) return {};
  const Result<void> opened = io_.links()->listen_at(own.address);
  if (opened) return {};
  return refuse(fmt::format("cannot listen for peers ({})", opened.error().message));
}

void MemberChanges::tend(const Hello& hello) {
  const Instant now = io_.now().monotonic;
  std::erase_if(backlog_until_,
                [&](const auto& one) { return one.first == hello.node || one.second <= now; });
  if (hello.eventual_commands > 0) backlog_until_[hello.node] = now + options_.election_patience;
  const bool states = !hello.peer_address.empty() && check_peer_address(hello.peer_address);
  members_.follow(replica_.raft());
  const Roster& roster = members_.committed();
  if (roster.version == 0 && states) stated_[hello.node] = hello.peer_address;
  if (replica_.raft().role() != raft::Role::leader) return;
  if (hello.witness && replica_.raft().membership().find(hello.node) == nullptr)
    return add_named_witness(hello.node);
  if (roster.version == 0) return;
  if (const Seat* seat = roster.find(hello.node)) {
    if (!has_addresses()) return;
    // A node that states no address listens at that of its seat.
    const std::string& unstated = seat->stated.empty() ? seat->address : seat->stated;
    const std::string& stated = states ? hello.peer_address : unstated;
    if (seat->generation == hello.generation && stated != seat->stated) record(hello.node, stated);
    return;
  }
  const auto named = members_.named().find(hello.node);
  if (named == members_.named().end() || hello.witness || roster.was_removed(hello.node) ||
      roster.seats.size() >= seats_max)
    return;
  Roster next = next_roster();
  if (next.find(hello.node) == nullptr) next.add({hello.node, named->second});
  if (next.version == roster.version + 1)
    replica_.change_membership(with_roster(RaftChange::Kind::add_learner, hello.node, next));
}

// Unlike a node with data, a witness is never taken in without a place, so it gets one even if the
// cluster has no roster yet. A restored cluster has none.
void MemberChanges::add_named_witness(NodeId node) {
  const auto named = members_.named().find(node);
  if (named == members_.named().end() || members_.committed().was_removed(node)) return;
  const MemberChange change{
      .kind = MemberChange::Kind::add, .node = node, .address = named->second, .witness = true};
  const MemberReply reply = decide({only_group, 0, 0, members_.committed().version, change});
  if (reply.outcome != MemberOutcome::refused ||
      std::exchange(witness_refusals_[node], reply.reason) == reply.reason)
    return;
  io_.log(world::LogLevel::warning,
          fmt::format("node {} waits to be added as a witness: {}", node, reply.reason));
}

// A node's address is taken over only when its own word changes. So a node that is still started
// with its old flags does not undo `coterie member update`, and a new node behind NAT keeps the
// address with which it was added.
void MemberChanges::record(NodeId node, const std::string& stated) {
  Roster next = next_roster();
  if (next.version != members_.committed().version + 1) return;  // a change is under way
  // A leader that has been replaced may have heard of another roster with the version of its own.
  Seat* seat = next.find(node);
  if (seat == nullptr) return;
  if (!seat->stated.empty() || seat->address.empty()) seat->address = stated;
  seat->stated = stated;
  replica_.change_membership(with_roster(RaftChange::Kind::set_context, {}, next));
}

}  // namespace coterie::node
