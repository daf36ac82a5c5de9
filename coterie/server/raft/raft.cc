// See raft.h.
#include "coterie/server/raft/raft.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::raft {

namespace {

MembershipLog bootstrap(const SnapshotPoint& snapshot) {
  return MembershipLog(snapshot.index, snapshot.membership);
}

// The entries behind the first one stay in `entries`; of the first, only index and term are kept:
// it is the base.
LogMemory recovered_log(const SnapshotPoint& snapshot, std::vector<Entry>& entries) {
  if (!agrees(snapshot, entries)) {
    COTERIE_COVERAGE_MARK("recovered log disagrees with its snapshot");
    entries.clear();
  }
  if (entries.empty() || entries.front().index > snapshot.index) {
    return LogMemory(snapshot.index, snapshot.term);
  }
  LogMemory log(entries.front().index, entries.front().term);
  entries.erase(entries.begin());
  return log;
}

// The part before recovered.entries. Its base is chosen as above.
LogMemory unloaded_log(const Recovered& recovered) {
  const SnapshotPoint& snapshot = recovered.snapshot;
  const std::map<Index, Term>& terms = recovered.unloaded_terms;
  auto run = terms.begin();
  LogMemory log = run->first > snapshot.index ? LogMemory(snapshot.index, snapshot.term)
                                              : LogMemory(run->first, run->second);
  while (run != terms.end()) {
    const Term term = run->second;
    const Index end = ++run == terms.end() ? recovered.entries.front().index : run->first;
    log.append_unloaded(end.previous(), term);
  }
  return log;
}

}  // namespace

bool agrees(const SnapshotPoint& snapshot, const std::vector<Entry>& entries) {
  if (entries.empty()) return true;
  const Index first = entries.front().index;
  if (first > snapshot.index) return first == snapshot.index.next();
  const uint64_t at = snapshot.index.value - first.value;
  return at < entries.size() && entries[at].term == snapshot.term;
}

Raft::Raft(const Options& options, Recovered recovered, Now now)
    : options_(options),
      random_(options.seed),
      hard_state_(recovered.hard_state),
      log_(recovered.unloaded_terms.empty() ? recovered_log(recovered.snapshot, recovered.entries)
                                            : unloaded_log(recovered)),
      snapshot_(recovered.snapshot),
      memberships_(bootstrap(recovered.snapshot)),
      commit_(recovered.snapshot.index),
      emitted_(recovered.snapshot.index) {
  COTERIE_ASSERT(options.node && options.replica);
  COTERIE_ASSERT(options.heartbeat_interval.ns > 0);
  COTERIE_ASSERT(options.heartbeat_interval * 2 < options.election_timeout_min);
  COTERIE_ASSERT(options.election_timeout_min < options.election_timeout_max);
  COTERIE_ASSERT(options.in_flight_messages_max > 0 && options.snapshot_chunks_max > 0);
  const auto note_membership = [this](const Entry& entry) {
    if (entry.kind == EntryKind::membership && entry.index > snapshot_.index) {
      Result<Membership> membership = Membership::from_entry(entry);
      COTERIE_ASSERT(membership.has_value());  // a leader has proposed it, and its CRC is right
      memberships_.append(entry.index, *std::move(membership));
    }
  };
  for (const Entry& entry : recovered.unloaded_memberships) note_membership(entry);
  for (Entry& entry : recovered.entries) {
    note_membership(entry);
    log_.append(std::move(entry));
  }
  if (hard_state_.term < log_.last_term()) {
    // A snapshot became durable before the term it was sent in: nothing was said in that term.
    change_hard_state({log_.last_term(), ReplicaId(), hard_state_.damaged});
  }
  durable_index_ = log_.last();
  incarnation_ = random_.next() | 1;
  // Replies to an earlier incarnation's requests match none of ours
  last_read_request_ = random_.next() >> 8;
  const Member* self = membership().find(options_.replica);
  if (self != nullptr && self->voter && membership().voters() == 1) {
    election_deadline_ = now.monotonic;  // nobody else could lead
  } else {
    const Duration head_start = is_witness() ? options_.election_timeout_max : Duration();
    expect_leader_until(now.monotonic + head_start, options_.election_timeout_min,
                        options_.election_timeout_max);
  }
}

void Raft::recall_commit(Index index) {
  COTERIE_ASSERT(index <= log_.last());
  commit_ = std::max(commit_, index);
}

void Raft::step(Input&& input, Now now, Effects& out) {
  Turn turn{now, out};
  std::visit([&](auto&& one) { on(std::move(one), turn); }, std::move(input));
}

void Raft::flush(Now now, Effects& out) {
  Turn turn{now, out};
  if (leads()) {
    flush_leader(turn);
  } else {
    flush_follower(turn);
  }
  emit_committed(turn);
}

void Raft::flush_leader(Turn& turn) {
  advance_commit();
  if (!early_committers_.empty()) {
    confirm_rounds(turn);
    std::erase_if(early_committers_,
                  [this](const auto& one) { return one.second.up_to <= commit_; });
  }
  propose_healing();
  tend_membership(turn);
  form_write(turn);
  start_round(turn);
  for (auto& [node, peer] : progress_) {
    replicate_to(peer, turn);
    if (peer.round_wanted) send_heartbeat(peer, turn);
  }
  if (is_witness()) hand_over_to_data(turn);
  drive_transfer(turn);
}

void Raft::flush_follower(Turn& turn) {
  heal_if_covered(turn);
  form_write(turn);
  acknowledge(turn);
  commit_early(turn);
  ask_leader(turn);
}

Instant Raft::next_deadline() const {
  if (!leads()) return quiescent_ ? ask_again_at_ : std::min(election_deadline_, ask_again_at_);
  Instant next = omits_heartbeats() ? Instant::never() : std::min(heartbeat_at_, round_late_at_);
  for (const auto& [node, peer] : progress_)
    next = std::min(next, peer.paced_until != Instant::never() ? peer.paced_until : peer.notice_at);
  return next;
}

void Raft::on(Tick&&, Turn& turn) {
  const Instant now = turn.now.monotonic;
  if (leads()) {
    if (now >= heartbeat_at_ && !omits_heartbeats()) heartbeat(turn);
    if (leads() && now >= round_late_at_) ask_everyone();
    return;
  }
  if (now >= election_deadline_ && !quiescent_) election_timeout(turn);
  if (now >= ask_again_at_ && leader_.node && !reads_asked_.empty()) {
    COTERIE_COVERAGE_MARK("read index asked for again");
    ask_again_at_ = now + options_.heartbeat_interval * 2;
    send(leader_, term(),
         ReadIndexRequest{last_read_request_, bool{reads_asked_.front().tentative}}, turn);
  }
}

void Raft::on(Durable&& input, Turn& turn) {
  COTERIE_ASSERT(input.number <= write_number_);
  if (!writes_.empty() && writes_.front().number <= input.number) {
    const bool holds_vote =
        hard_state_.vote && !hard_state_is_durable() && input.number >= hard_write_;
    adapt_to_write(turn.now.monotonic - writes_.front().since, holds_vote, turn.now.monotonic);
  }
  durable_number_ = std::max(durable_number_, input.number);
  while (!writes_.empty() && writes_.front().number <= durable_number_) {
    durable_index_ = std::max(durable_index_, writes_.front().last);
    writes_.pop_front();
  }
  while (!delayed_messages_.empty() && delayed_messages_.front().until <= durable_number_) {
    // What was said in an earlier term is of no use to anybody.
    if (delayed_messages_.front().message.term >= term()) {
      turn.out.messages.push_back(std::move(delayed_messages_.front().message));
    }
    delayed_messages_.pop_front();
  }
  if (role_ == Role::candidate && hard_state_is_durable()) count_own_vote(turn);
}

void Raft::on(Propose&& input, Turn&) {
  COTERIE_ASSERT(leads());
  COTERIE_ASSERT(input.entry.term == term() && input.entry.group == options_.group);
  COTERIE_ASSERT(input.entry.kind != EntryKind::membership);
  append_to_log(std::move(input.entry));
}

void Raft::on(ReadIndex&& input, Turn&) {
  if (leads()) {
    reads_waiting_.push_back({NodeId(), input.number});
  } else {
    reads_to_ask_.push_back(input.number);
  }
}

void Raft::on(PeerDown&& input, Turn& turn) {
  if (leads()) {
    if (const auto at = progress_.find(input.node); at != progress_.end()) {
      // It has probably crashed: until it is heard again nothing is entrusted to it.
      at->second.down = true;
      at->second.recently_active = false;
    }
    if (!rounds_.empty()) ask_everyone();
    return;
  }
  if (leader_.node != input.node || role_ != Role::follower) return;
  // It has probably crashed. A little chance keeps two followers from standing at the same moment.
  leader_down_ = true;
  const Instant soon = turn.now.monotonic +
                       nanoseconds(static_cast<int64_t>(
                           random_.below(static_cast<uint64_t>(options_.heartbeat_interval.ns))));
  election_deadline_ = std::min(election_deadline_, soon);
}

void Raft::on(PeerUp&& input, Turn&) {
  const auto at = progress_.find(input.node);
  if (at == progress_.end()) return;
  Progress& peer = at->second;
  if (peer.snapshotting) {
    peer.snapshot.sent_bytes = peer.snapshot.acked_bytes;
  } else {
    probe_anew(peer, peer.match.next());
  }
}

void Raft::on(PeerReplica&& input, Turn&) {
  COTERIE_ASSERT(input.replica);
  announced_replicas_[input.node] = input.replica;
}

void Raft::on(Compact&& input, Turn&) {
  const Index index = input.point.index;
  COTERIE_ASSERT(index <= emitted_);
  if (index < snapshot_.index) return;  // a newer one was installed meanwhile
  COTERIE_ASSERT(log_.term_at(index) == input.point.term);
  if (const Entry* entry = log_.at(index); entry != nullptr) {
    snapshot_.stamp_ms = entry->stamp_ms;
  } else if (index > snapshot_.index) {
    snapshot_.stamp_ms = input.point.stamp_ms;
  }
  snapshot_.membership = membership_at(index);
  snapshot_.index = index;
  snapshot_.term = input.point.term;
  memberships_.drop_before(index);
  Index keep_from = std::min(input.keep_from, index.next());
  if (dirty_from_) keep_from = std::min(keep_from, dirty_from_);
  log_.drop_before(keep_from);
}

void Raft::on(Release&& input, Turn& turn) {
  COTERIE_ASSERT(input.keep_from <= std::max(log_.first(), std::min(emitted_, durable_index_)));
  log_.release_before(input.keep_from);
  for (auto& [node, peer] : progress_) {
    // The log would not go on from the snapshot that it is being sent.
    const Index sent = peer.snapshot.point.index;
    if (peer.snapshotting && sent && sent < log_.stored_base()) start_snapshot(peer, turn);
  }
}

void Raft::on(EagerCommit&& input, Turn& turn) {
  const auto at = progress_.find(input.node);
  if (at == progress_.end()) return;
  at->second.eager_up_to = std::max(at->second.eager_up_to, input.up_to);
  at->second.eager_at = turn.now.monotonic;
}

void Raft::note(Turn& turn, bool warning, std::string text) const {
  turn.out.notes.push_back({warning, std::move(text)});
}

// Who is heard, and what a term means: begins from rejection. A message for another replica, from a
// replica that is no member, or of an older term is dropped or answered before anything changes; a
// newer term makes a follower of anybody (Ongaro & Ousterhout 2014, section 5.1).

namespace {

template <class T>
bool is(const Message& message) {
  return std::holds_alternative<T>(message.body);
}

const VoteRequest* vote_request(const Message& message) {
  return std::get_if<VoteRequest>(&message.body);
}

bool from_a_leader(const Message& message) {
  return is<Append>(message) || is<Heartbeat>(message) || is<SnapshotChunk>(message) ||
         is<TimeoutNow>(message);
}

}  // namespace

bool Raft::passes_gate(const Message& message) const {
  if (message.group != options_.group || message.from_node == options_.node) return false;
  if (message.to_node != options_.node) return false;
  if (message.to != options_.replica) {
    // Meant for the replica that was here before: what that one promised, this one does not
    // remember.
    COTERIE_COVERAGE_MARK("message for a replica that is gone");
    if (!(COTERIE_MUTANT("wiped-replica-votes") && is<VoteRequest>(message))) return false;
  }
  // A leader or candidate may be a member we have not heard of yet: its log, not ours, says so. All
  // others must be ours.
  if (from_a_leader(message) || is<VoteRequest>(message)) return true;
  if (COTERIE_MUTANT("wiped-replica-votes") && is<VoteReply>(message)) return true;
  const Member* member = membership().find(message.from);
  if (member != nullptr) return member->node == message.from_node;
  // A member that was just removed may say how far its log is, and finish the reads that it has
  // taken. It may not say that there is a newer term.
  const auto peer = progress_.find(message.from_node);
  return peer != progress_.end() && peer->second.removed_at &&
         (is<AppendReply>(message) || is<ReadIndexRequest>(message)) && message.term == term();
}

// A member that speaks is there. An earlier word of another replica on its node was of a process
// that could not read its files for once, or of a second one: it must not take the member out.
void Raft::hear_member(const Message& message) {
  const auto said = announced_replicas_.find(message.from_node);
  if (said == announced_replicas_.end() || said->second == message.from) return;
  const Member* member = membership().find(message.from_node);
  if (member == nullptr || member->replica != message.from) return;
  COTERIE_COVERAGE_MARK("a member speaks whose node was said to hold another replica");
  said->second = message.from;
}

void Raft::on(ReceivedMessage&& input, Turn& turn) {
  Message& message = input.message;
  if (!passes_gate(message) || turn_away_removed(message, turn)) return;
  if (const auto* reply = std::get_if<VoteReply>(&message.body); reply && reply->removed)
    return hear_of_removal(message, turn);
  hear_member(message);
  // Pre-votes ask and answer about a term that nobody is in yet: they pass by the comparison of
  // terms.
  if (const VoteRequest* request = vote_request(message); request != nullptr && request->pre_vote) {
    return dispatch(message, turn);
  }
  if (const auto* reply = std::get_if<VoteReply>(&message.body);
      reply && reply->pre_vote && reply->granted) {
    return dispatch(message, turn);
  }
  if (message.term < term()) return answer_older_term(message, turn);
  if (message.term > term() && !meet_newer_term(message, turn)) return;
  dispatch(message, turn);
}

// Who speaks in an older term learns the newer one from our answer; a leader among them steps down.
void Raft::answer_older_term(const Message& message, Turn& turn) {
  const Member to{message.from_node, message.from};
  if (const auto* append = std::get_if<Append>(&message.body)) {
    AppendReply reply;
    reply.rejected = append->previous_index;
    reply.damaged = hard_state_.damaged;
    reply.incarnation = incarnation_;
    send(to, term(), reply, turn);
  } else if (is<Heartbeat>(message) || is<SnapshotChunk>(message)) {
    send(to, term(), HeartbeatReply{0, hard_state_.damaged, incarnation_}, turn);
  } else if (is<VoteRequest>(message)) {
    send(to, term(), VoteReply{false, false}, turn);
  } else if (const auto* read = std::get_if<ReadIndexRequest>(&message.body)) {
    send(to, term(), ReadIndexReply{read->number, false, Index()}, turn);
  }
}

// Returns false when the message is not to be heard.
bool Raft::meet_newer_term(const Message& message, Turn& turn) {
  if (const VoteRequest* request = vote_request(message)) {
    // Dissertation, section 4.2.3: while a leader is alive, nobody is disturbed by who does not
    // hear it.
    if (!request->transfer && (leads() || in_lease(turn.now.monotonic))) {
      COTERIE_COVERAGE_MARK("vote refused while a leader is heard");
      return false;
    }
    if (COTERIE_MUTANT("course-vote-term")) return true;
  }
  become_follower(message.term, "a newer term was heard", turn);
  return true;
}

void Raft::dispatch(Message& message, Turn& turn) {
  if (from_a_leader(message)) hear_leader(message, turn);
  std::visit([&](auto& body) { handle(message, body, turn); }, message.body);
}

void Raft::hear_leader(const Message& message, Turn& turn) {
  COTERIE_ASSERT(!leads());  // election safety: one leader a term (section 5.2)
  if (role_ != Role::follower) become_follower(term(), "another leads this term", turn);
  if (!leader_.node) follow(message, turn);
  COTERIE_ASSERT(leader_.replica == message.from);
  count_leader_as_heard(turn.now.monotonic);
}

void Raft::count_leader_as_heard(Instant at) {
  heard_leader_at_ = at;
  leader_down_ = false;
  lets_others_stand_ = is_witness() || (reluctant_ && !COTERIE_MUTANT("drained-node-stands-first"));
  expect_leader_until(heard_leader_at_, options_.election_timeout_min,
                      options_.election_timeout_max);
}

// One function per transition between roles, asserting where it comes from:
//
//   follower -> pre_candidate -> candidate -> leader;  any -> follower;  follower -> candidate when
//   the leader asks for it
//
// (Ongaro & Ousterhout 2014, figure 4; pre-vote: dissertation, section 9.6.)

void Raft::become_follower(Term newer, const char* reason, Turn& turn) {
  COTERIE_ASSERT(newer >= term());
  if (leads()) leave_leadership(reason, turn);
  if (role_ == Role::candidate || role_ == Role::pre_candidate) {
    note(turn, false,
         fmt::format("election of term {} given up: {}",
                     role_ == Role::candidate ? term() : term().next(), reason));
  }
  role_ = Role::follower;
  leader_ = Member();
  votes_.clear();
  votes_before_timeout_.clear();
  by_transfer_ = false;
  if (newer > term()) {
    change_hard_state({newer, ReplicaId(), hard_state_.damaged});
    if (!COTERIE_MUTANT("match-outlives-leader")) matched_ = Index();
    acknowledged_ = Index();
    answer_wanted_ = false;
    answer_round_ = 0;
    heal_index_ = Index();
    // Another leader's snapshot of the same index need not have the same bytes.
    if (receiving_ && !receiving_->installing) receiving_.reset();
  }
  stand_at_.reset();
  refuse_reads(turn);
  expect_leader_until(turn.now.monotonic, options_.election_timeout_min,
                      options_.election_timeout_max);
}

void Raft::follow(const Message& message, Turn& turn) {
  COTERIE_ASSERT(role_ == Role::follower && !leader_.node);
  leader_ = {message.from_node, message.from};
  note(turn, false, fmt::format("node {} leads term {}", leader_.node, term()));
}

void Raft::become_pre_candidate(const char* reason, Turn& turn) {
  COTERIE_ASSERT(role_ != Role::leader && may_vote());
  if (role_ == Role::follower) {
    note(turn, false, fmt::format("asks for a pre-vote for term {}: {}", term().next(), reason));
  }
  if (role_ == Role::candidate && adapts_to_disks()) votes_before_timeout_ = votes_;
  role_ = Role::pre_candidate;
  leader_ = Member();
  by_transfer_ = false;
  stand_at_.reset();
  refuse_reads(turn);
  votes_.clear();
  // Asking changes nothing, so it may be repeated soon.
  expect_leader_until(turn.now.monotonic, options_.heartbeat_interval,
                      options_.heartbeat_interval * 2);
  request_votes(true, false, turn);
  count_vote(options_.node, true, turn);
}

void Raft::become_candidate(bool transfer, Turn& turn) {
  COTERIE_ASSERT(role_ == Role::pre_candidate || (transfer && role_ == Role::follower));
  COTERIE_ASSERT(may_vote());
  role_ = Role::candidate;
  leader_ = Member();
  stand_at_.reset();
  refuse_reads(turn);
  votes_.clear();
  by_transfer_ = transfer;
  votes_before_timeout_.clear();
  cast_vote(options_.replica, term().next(), turn.now.monotonic);
  matched_ = Index();
  acknowledged_ = Index();
  answer_wanted_ = false;
  answer_round_ = 0;
  if (receiving_ && !receiving_->installing) receiving_.reset();
  note(turn, false,
       fmt::format("stands for election in term {}{}", term(),
                   transfer ? ": asked by the leader" : ""));
  // They leave, and our own vote counts, when term and vote are durable.
  request_votes(false, transfer, turn);
}

void Raft::become_leader(Turn& turn) {
  COTERIE_ASSERT(role_ == Role::candidate && hard_state_is_durable());
  note(turn, false,
       fmt::format("leads term {} of {} voters, log up to {}", term(), membership().voters(),
                   log_.last()));
  role_ = Role::leader;
  leader_ = own_member();
  votes_.clear();
  receiving_.reset();
  if (!COTERIE_MUTANT("progress-outlives-leadership")) progress_.clear();
  round_ = 1;
  heartbeat_at_ = turn.now.monotonic + options_.heartbeat_interval;
  for (uint64_t number : reads_to_ask_) reads_waiting_.push_back({NodeId(), number});
  reads_to_ask_.clear();
  rebuild_progress(turn);
  term_start_ = log_.last().next();
  append_to_log(own_entry(EntryKind::leader_start));
}

void Raft::leave_leadership(const char* reason, Turn& turn) {
  COTERIE_ASSERT(leads());
  note(turn, true, fmt::format("steps down from leading term {}: {}", term(), reason));
  if (transfer_) COTERIE_COVERAGE_MARK("stepped down with a transfer under way");
  for (const Read& read : reads_waiting_) grant(read, Index(), false, turn);
  for (const Round& round : rounds_) {
    for (const Read& read : round.reads) grant(read, Index(), false, turn);
  }
  if (!rounds_.empty()) COTERIE_COVERAGE_MARK("stepped down with reads unconfirmed");
  reads_waiting_.clear();
  rounds_.clear();
  early_committers_.clear();
  round_late_at_ = Instant::never();
  transfer_.reset();
  if (!COTERIE_MUTANT("progress-outlives-leadership")) progress_.clear();
  // Its own log is that of its term: nothing of it was ever another leader's.
  matched_ = Index();
  acknowledged_ = Index();
}

}  // namespace coterie::raft
