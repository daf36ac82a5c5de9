// Log replication, from a leader's Append to the committed entry: the leader's side, the
// follower's, when an entry is committed, and what must be durable before anything is said.
//
// A leader's side of the log. To each follower it knows `match` (durable there), `next` (to be
// sent) and what is in flight. A follower is probed, one message at a time, until it is known where
// the logs agree; then messages follow each other without waiting, within a window (Ongaro &
// Ousterhout 2014, section 5.3; dissertation, section 10.2.2).
#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/raft/quorum.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

namespace {
// A probe may be refused, and until it has arrived the follower may not know who leads.
constexpr uint64_t probe_bytes_max = 256u << 10;
}  // namespace

// A peer for each member but us, kept if it still is the same replica.
void Raft::rebuild_progress(Turn& turn) {
  std::map<NodeId, Progress> before = std::move(progress_);
  progress_.clear();
  for (const Member& member : membership().members) {
    if (member.replica == options_.replica) continue;
    const auto known = before.find(member.node);
    if (known != before.end() && known->second.member.replica == member.replica) {
      Progress& kept = progress_.emplace(member.node, std::move(known->second)).first->second;
      kept.member = member;
      continue;
    }
    Progress& fresh = progress_[member.node];
    fresh.member = member;
    fresh.next = log_.last().next();
    fresh.heard_at = turn.now.monotonic;
    fresh.answered_at = turn.now.monotonic;
    fresh.eager_at = turn.now.monotonic;  // its clients may have waited for a leader
    fresh.recently_active = bool{member.replica};
  }
  for (auto& [node, peer] : before) {
    if (progress_.contains(node) || !membership().was_removed(peer.member.replica)) continue;
    if (!peer.removed_at) {
      peer.member.voter = false;
      peer.removed_at = memberships_.latest_index();
      peer.forget_at = turn.now.monotonic + options_.election_timeout_max;
    }
    progress_.emplace(node, std::move(peer));
  }
}

Entry Raft::own_entry(EntryKind kind) const {
  Entry header;
  const Entry* newest = log_.at(log_.last());
  header.group = options_.group;
  header.kind = kind;
  header.feature_level = newest == nullptr ? 0 : newest->feature_level;
  header.term = term();
  header.index = log_.last().next();
  header.stamp_ms = newest == nullptr ? snapshot_.stamp_ms : newest->stamp_ms;
  return make_entry(header, {});
}

void Raft::start_probing(Progress& peer, Index next) {
  COTERIE_ASSERT(next > peer.match);
  peer.probing = true;
  peer.probe_sent = false;
  peer.snapshotting = false;
  peer.next = next;
  peer.in_flight.clear();
  peer.in_flight_bytes = 0;
  peer.commit_told = Index();
  peer.notice_at = Instant::never();
}

bool Raft::window_open(const Progress& peer) const {
  return peer.in_flight.size() < options_.in_flight_messages_max &&
         peer.in_flight_bytes < options_.in_flight_bytes_max && link_has_room(peer);
}

bool Raft::may_send_entries(Progress& peer, Instant now) const {
  return !holds_back() && window_open(peer) && !waits_for_copy_rate(peer, now);
}

void Raft::replicate_to(Progress& peer, Turn& turn) {
  peer.paced_until = Instant::never();
  if (!peer.member.replica || awaits_its_removal(peer)) {
    peer.notice_at = Instant::never();
    return;
  }
  if (peer.snapshotting) return read_snapshot(peer, turn);
  if (peer.next.previous() < log_.stored_base()) return start_snapshot(peer, turn);
  if (peer.probing) {
    if (!peer.probe_sent) send_append(peer, !holds_back() && link_has_room(peer), turn);
    return;
  }
  if (const Instant until = paced_until(peer, turn.now.monotonic); until > turn.now.monotonic) {
    peer.paced_until = until;
    return;
  }
  while (peer.next <= log_.last() && may_send_entries(peer, turn.now.monotonic) &&
         peer.next >= log_.first())
    send_append(peer, true, turn);
  if (wants_notice(peer, turn) || synced_to_announce(peer)) send_append(peer, false, turn);
}

// REQUIRES: the entry before peer.next is known, and `unloaded` is empty or begins at peer.next.
void Raft::send_append(Progress& peer, bool with_entries, Turn& turn,
                       std::span<const Entry> unloaded) {
  Append append;
  append.previous_index = peer.next.previous();
  append.previous_term = log_.term_at(append.previous_index);
  append.commit = commit_;
  if (peer.probing || peer.round_wanted) append.round = round_;
  if (peer.damaged) {
    append.heal_index = peer.heal_index;
    append.heal_incarnation = peer.incarnation;
  }
  const bool limited = limits_copying_to(peer);
  const uint64_t bytes_max =
      limited ? copy_pace_.piece_bytes(options_.append_bytes_max) : options_.append_bytes_max;
  uint64_t bytes = 0;
  Index last = append.previous_index;
  while (with_entries && last < log_.last()) {
    const size_t count = append.entries.size();
    const Entry* entry = count < unloaded.size() ? &unloaded[count] : log_.at(last.next());
    if (entry == nullptr) break;
    const Payload& record = entry->bytes;
    if (bytes > 0 && bytes + record.size() > bytes_max) break;
    if (peer.probing && bytes + record.size() > probe_bytes_max) break;
    append.entries.push_back(record);
    bytes += record.size();
    last = last.next();
  }
  if (limited) copy_pace_.charge(bytes, turn.now.monotonic);
  if (peer.probing) {
    peer.probe_sent = true;
  } else if (bytes > 0) {
    if (peer.in_flight.empty()) peer.answered_at = turn.now.monotonic;
    peer.in_flight.push_back({last, bytes});
    peer.in_flight_bytes += bytes;
    peer.next = last.next();
    peer.entries_sent_at = turn.now.monotonic;
  }
  append.leader_synced = synced_to_announce(peer);
  if (append.leader_synced) early_committers_[peer.member.replica].up_to = append.leader_synced;
  peer.round_wanted = false;
  if (peer.commit_told < commit_) peer.commit_told_at = turn.now.monotonic;
  peer.commit_told = commit_;
  peer.notice_at = Instant::never();
  send(peer.member, term(), std::move(append), turn);
}

void Raft::send_heartbeat(Progress& peer, Turn& turn) {
  peer.round_wanted = false;
  // A replica that a change replaces has no progress any more, but is a voter until that is committed.
  const bool may_drop = peer.member.witness && membership_index() <= commit_;
  const Index held = may_drop ? held_with_data() : Index();
  held_with_data_ = std::max(held_with_data_, held);
  send(peer.member, term(),
       Heartbeat{std::min(commit_, peer.match), round_, held, holds_up_reads(peer)}, turn);
}

void Raft::heartbeat(Turn& turn) {
  const Instant now = turn.now.monotonic;
  heartbeat_at_ = now + options_.heartbeat_interval;
  const Duration patience = std::max(options_.election_timeout_max, options_.tolerated_silence);
  if (now - majority_heard_at(now) > patience + slow_write_) {
    // Dissertation, section 6.2: its clients shall look for another leader.
    return become_follower(term(), "no majority was heard for an election timeout", turn);
  }
  if (disk_falls_behind(now)) {
    COTERIE_COVERAGE_MARK("leader's own write hangs");
    return become_follower(term(), "its own write is not durable after an election timeout", turn);
  }
  if (transfer_) drive_transfer(turn);
  forget_removed_peers(now);
  for (auto& [node, peer] : progress_) {
    if (!peer.member.replica) continue;
    peer.recently_active = !peer.down && now - peer.heard_at < options_.election_timeout_max;
    if (peer.snapshotting) retry_snapshot(peer, turn);
    // Otherwise it gets the log, unless a snapshot is due: flush starts it.
    const bool fed = !peer.snapshotting && peer.next.previous() >= log_.stored_base();
    // A witness with a full disk acknowledges nothing until a heartbeat lets it make room.
    const bool needs_heartbeat = peer.member.witness || holds_up_reads(peer);
    if (needs_heartbeat) send_heartbeat(peer, turn);
    if (fed && peer.probing && peer.probe_sent) {
      send_append(peer, false, turn);  // asked again, without its entries
    } else if (fed && !peer.probing && peer.match.next() < peer.next &&
               now - peer.answered_at > options_.heartbeat_interval) {
      // What was sent is not known to be durable there: was it lost, or its answer, or is its disk
      // slow? Without entries it costs no more than a heartbeat to ask.
      COTERIE_COVERAGE_MARK("appends in flight asked about");
      peer.round_wanted = true;
      send_append(peer, false, turn);
    } else if (!needs_heartbeat) {
      send_heartbeat(peer, turn);
    }
  }
}

// What every reply tells. Returns nullptr when the sender is no peer of ours.
Progress* Raft::heard_peer(const Message& message, bool damaged, uint64_t incarnation, Turn& turn) {
  const auto at = progress_.find(message.from_node);
  if (!leads() || at == progress_.end() || at->second.member.replica != message.from)
    return nullptr;
  Progress& peer = at->second;
  peer.heard_at = turn.now.monotonic;
  peer.down = false;
  peer.recently_active = true;
  if (peer.incarnation != incarnation && incarnation != 0) {
    if (peer.incarnation != 0) {
      // It restarted: what was in flight is lost, and what it held may have been damaged.
      COTERIE_COVERAGE_MARK("follower restarted");
      const Index next = peer.match.next();
      peer.match = Index();
      peer.damaged = false;
      if (!peer.snapshotting) probe_anew(peer, next);
    }
    peer.incarnation = incarnation;
  }
  hear_damage(peer, damaged, turn);
  return &peer;
}

void Raft::handle(const Message& message, HeartbeatReply& reply, Turn& turn) {
  Progress* peer = heard_peer(message, reply.damaged, reply.incarnation, turn);
  if (peer == nullptr) return;
  peer->round_acked = std::max(peer->round_acked, reply.round);
  hear_follower_synced(*peer, reply);
  confirm_rounds(turn);
}

void Raft::handle(const Message& message, AppendReply& reply, Turn& turn) {
  Progress* peer = heard_peer(message, reply.damaged, reply.incarnation, turn);
  if (peer == nullptr) return;
  peer->answered_at = turn.now.monotonic;
  peer->applied = reply.applied;
  peer->round_acked = std::max(peer->round_acked, reply.round);
  if (reply.accepted) {
    accepted(*peer, reply, turn);
  } else {
    refused(*peer, reply);
  }
  confirm_rounds(turn);
}

void Raft::refused(Progress& peer, const AppendReply& reply) {
  if (peer.snapshotting) return;
  // A damaged replica may have lost what it had acknowledged.
  if (reply.damaged) peer.match = std::min(peer.match, reply.hint_index);
  if (reply.rejected <= peer.match) return;  // said before what it has said since
  if (peer.probing && reply.rejected != peer.next.previous()) return;  // of an earlier probe
  if (reply.rejected > log_.last()) return;                            // not ours
  Index agree = std::min(reply.hint_index, log_.last());
  while (agree > log_.stored_base() && log_.term_at(agree) > reply.hint_term)
    agree = agree.previous();
  if (agree == log_.stored_base() && agree && log_.term_at(agree) > reply.hint_term)
    agree = agree.previous();
  if (!peer.probing) COTERIE_COVERAGE_MARK("append refused in the stream");
  start_probing(peer, std::max(agree, peer.match).next());
}

void Raft::accepted(Progress& peer, const AppendReply& reply, Turn& turn) {
  if (reply.matched > log_.last() || reply.durable > reply.matched) return;  // not about our log
  const bool answers_probe = peer.probing && reply.matched.next() >= peer.next;
  if (reply.durable > peer.match) peer.matched_at = turn.now.monotonic;
  peer.match = std::max(peer.match, reply.durable);
  time_lap(peer, turn.now.monotonic);
  peer.next = std::max(peer.next, reply.matched.next());
  if (peer.snapshotting) {
    if (reply.matched < log_.stored_base()) return;
    COTERIE_COVERAGE_MARK("follower caught up without its snapshot");
    note(turn, false, fmt::format("node {} needs no snapshot any more", peer.member.node));
    start_probing(peer, peer.next);
  }
  if (answers_probe) {
    peer.probing = false;
    peer.probe_sent = false;
  }
  size_t answered = 0;
  while (answered < peer.in_flight.size() && peer.in_flight[answered].last <= reply.durable) {
    peer.in_flight_bytes -= peer.in_flight[answered].bytes;
    ++answered;
  }
  peer.in_flight.erase(peer.in_flight.begin(),
                       peer.in_flight.begin() + static_cast<std::ptrdiff_t>(answered));
}

// A follower's side of the log: it takes what fits behind what it has, refuses with a hint what
// does not, and acknowledges what is durable (Ongaro & Ousterhout 2014, section 5.3).
//
// Acknowledgements are formed from state at the end of a turn, so that many appends need one:
// `matched_` is how far the log is known to be the leader's, durable_index_ how far it is durable.

// Properties of parsed_ afterwards: entries of our group, contiguous from previous_index + 1; terms
// do not fall and are not above the leader's; memberships are well-formed.
bool Raft::parse_entries(const Message& message, const Append& append, Turn& turn) {
  parsed_.clear();
  Index index = append.previous_index;
  Term before = append.previous_term;
  for (const Payload& bytes : append.entries) {
    Result<Entry> entry = Entry::from_bytes(bytes);
    index = index.next();
    const bool fits = entry && entry->group == options_.group && entry->index == index &&
                      entry->term >= before && entry->term <= message.term &&
                      entry->bytes.size() == bytes.size() &&
                      (entry->kind != EntryKind::membership || Membership::from_entry(*entry));
    if (!fits) {
      parsed_.clear();
      note(turn, true,
           fmt::format("entries from node {} are refused: {}", message.from_node,
                       entry ? "they do not fit together" : entry.error().message));
      return false;
    }
    before = entry->term;
    parsed_.push_back(*std::move(entry));
  }
  return true;
}

void Raft::handle(const Message& message, Append& append, Turn& turn) {
  if (receiving_ && receiving_->installing && !COTERIE_MUTANT("append-during-install")) {
    // The log is about to be replaced: what it took now would be lost after it was acknowledged.
    COTERIE_COVERAGE_MARK("append while a snapshot is being installed");
    if (append.round != 0) {
      send(leader_, term(), HeartbeatReply{append.round, hard_state_.damaged, incarnation_}, turn);
    }
    return;
  }
  if (!parse_entries(message, append, turn)) return;
  const Index previous = append.previous_index;
  // What is committed is in every leader's log. Else it must not leave a gap, nor follow another
  // entry than the leader's.
  if (previous > commit_ &&
      (previous > log_.last() || log_.term_at(previous) != append.previous_term)) {
    refuse_append(message, append, turn);
    parsed_.clear();
    return;
  }
  take_entries(append, turn);
  matched_ = std::max(matched_, previous + append.entries.size());
  parsed_.clear();
  learn_commit(append.commit);
  hear_of_sync(append.leader_synced);
  if (append.heal_index && append.heal_incarnation == incarnation_) heal_index_ = append.heal_index;
  if (append.round != 0) {
    answer_wanted_ = true;
    answer_round_ = std::max(answer_round_, append.round);
  }
  stand_if_asked(turn);
}

// The hint lets the leader skip what cannot agree in one step a term, not one an entry: our last
// entry, at or before the place asked about, whose term is not above the leader's there.
void Raft::refuse_append(const Message& message, const Append& append, Turn& turn) {
  Index hint = std::min(append.previous_index, log_.last());
  while (hint > commit_ && log_.term_at(hint) > append.previous_term) hint = hint.previous();
  AppendReply reply;
  reply.round = append.round;
  reply.rejected = append.previous_index;
  reply.hint_index = hint;
  reply.hint_term = log_.term_at(hint);
  reply.damaged = hard_state_.damaged;
  reply.applied = emitted_;
  reply.incarnation = incarnation_;
  send({message.from_node, message.from}, term(), reply, turn);
}

void Raft::take_entries(const Append& append, Turn&) {
  for (size_t i = 0; i < append.entries.size(); ++i) {
    Entry& entry = parsed_[i];
    if (entry.index <= commit_) continue;
    if (entry.index <= log_.last()) {
      if (log_.term_at(entry.index) == entry.term) continue;
      COTERIE_COVERAGE_MARK("entry of an older term overwritten");
      cut_log(entry.index);
    }
    append_to_log(std::move(entry));
  }
}

void Raft::learn_commit(Index commit) {
  const Index known = COTERIE_MUTANT("commit-beyond-match") ? log_.last() : matched_;
  commit_ = std::max(commit_, std::min(commit, known));
}

void Raft::handle(const Message&, Heartbeat& heartbeat, Turn& turn) {
  learn_commit(heartbeat.commit);
  held_with_data_ = std::max(held_with_data_, heartbeat.held_with_data);
  const Index synced = heartbeat.asks_for_synced ? durable_index_ : Index();
  send(leader_, term(), HeartbeatReply{heartbeat.round, hard_state_.damaged, incarnation_, synced},
       turn);
}

void Raft::acknowledge(Turn& turn) {
  if (role_ != Role::follower || !leader_.node) return;
  Index durable = std::min(matched_, durable_index_);
  if (COTERIE_MUTANT("reply-before-sync")) durable = matched_;
  if (!answer_wanted_ && durable <= acknowledged_) return;
  AppendReply reply;
  reply.accepted = true;
  reply.round = answer_round_;
  reply.durable = durable;
  reply.damaged = hard_state_.damaged;
  reply.applied = emitted_;
  reply.matched = matched_;
  reply.incarnation = incarnation_;
  send(leader_, term(), reply, turn);
  acknowledged_ = durable;
  answer_wanted_ = false;
}

// When an entry counts: a leader commits an entry of its own term once a majority has it durably,
// itself included only after its own write; entries of earlier terms are committed by it indirectly
// (Ongaro & Ousterhout 2014, section 5.4.2, figure 8). Who waits for a commit is told with the next
// append, or by one without entries.

// The largest value that a majority of the voters has reached; `own` is ours.
template <class ValueOf>
int64_t Raft::held_by_majority(int64_t own, ValueOf value_of) const {
  COTERIE_ASSERT(leads());
  std::array<int64_t, members_max> values;
  size_t voters = 0;
  for (const Member& member : membership().members) {
    if (!member.voter) continue;
    values[voters++] =
        member.replica == options_.replica ? own : value_of(progress_.at(member.node));
  }
  COTERIE_ASSERT(voters > 0);
  const size_t at = quorum_size(voters) - 1;
  std::nth_element(values.begin(), values.begin() + static_cast<std::ptrdiff_t>(at),
                   values.begin() + static_cast<std::ptrdiff_t>(voters), std::greater<>());
  return values[at];
}

Instant Raft::majority_heard_at(Instant now) const {
  return {held_by_majority(now.ns, [](const Progress& peer) { return peer.heard_at.ns; })};
}

uint64_t Raft::majority_round() const {
  return static_cast<uint64_t>(held_by_majority(
      static_cast<int64_t>(round_),
      [](const Progress& peer) { return static_cast<int64_t>(peer.round_acked); }));
}

// A follower that waits for a snapshot counts as having everything, since it may be waiting for this
// leader's disk.
Index Raft::held_without_leader() const {
  return Index(static_cast<uint64_t>(held_by_majority(0, [](const Progress& peer) {
    const bool waits = peer.snapshotting && peer.recently_active;
    return waits ? INT64_MAX : static_cast<int64_t>(peer.match.value);
  })));
}

void Raft::advance_commit() {
  Index held(static_cast<uint64_t>(held_by_majority(
      static_cast<int64_t>(durable_index_.value),
      [](const Progress& peer) { return static_cast<int64_t>(peer.match.value); })));
  if (COTERIE_MUTANT("commit-when-appended")) held = durable_index_;
  if (commit_limit_) held = std::min(held, *commit_limit_);
  if (held <= commit_) return;
  if (log_.term_at(held) != term() && !COTERIE_MUTANT("commit-old-term")) return;
  commit_ = held;
}

bool Raft::committed_in_term() const { return leads() && commit_ >= term_start_; }

bool Raft::wants_notice(Progress& peer, Turn& turn) const {
  if (peer.commit_told >= commit_) return false;
  if (options_.commit_notice_delay.ns <= 0 || peer.eager_up_to > peer.commit_told) return true;
  if (peer.notice_at == Instant::never()) {
    peer.notice_at = turn.now.monotonic + options_.commit_notice_delay;
    return false;
  }
  return peer.notice_at <= turn.now.monotonic;
}

// What must be durable, and what waits for it: a term and a vote before any message of that term;
// entries before they are acknowledged or counted. All that one turn changes is one numbered write.

void Raft::change_hard_state(const HardState& state) {
  COTERIE_ASSERT(state.term >= term());
  hard_state_ = state;
  hard_dirty_ = true;
  hard_write_ = write_number_ + 1;
}

bool Raft::disk_hangs(Instant now) const {
  return !writes_.empty() && now - writes_.front().since > std::max(options_.election_timeout_max,
                                                                    options_.tolerated_silence);
}

void Raft::append_to_log(Entry entry) {
  if (!dirty_from_) dirty_from_ = entry.index;
  if (entry.kind == EntryKind::membership) {
    Result<Membership> membership = Membership::from_entry(entry);
    COTERIE_ASSERT(membership.has_value());  // checked at the gateway
    learn_replicas(*membership);
    memberships_.append(entry.index, *std::move(membership));
  }
  log_.append(std::move(entry));
}

// What was written of the entries that are cut counts no more, though its write may still become
// durable.
void Raft::cut_log(Index from) {
  COTERIE_ASSERT(from > commit_ && from > matched_ && !leads());
  log_.truncate(from);
  const Membership before = membership();
  memberships_.truncate(from);
  forget_lost_members(before);
  if (dirty_from_ >= from) dirty_from_ = Index();
  if (COTERIE_MUTANT("cut-entries-stay-durable")) return;
  durable_index_ = std::min(durable_index_, from.previous());
  if (COTERIE_MUTANT("cut-writes-still-count")) return;
  for (WriteInFlight& write : writes_) write.last = std::min(write.last, from.previous());
}

void Raft::form_write(Turn& turn) {
  if (!hard_dirty_ && !dirty_from_) return;
  Write& write = turn.out.writes.emplace_back();
  write.number = ++write_number_;
  if (hard_dirty_) {
    write.hard_state = hard_state_;
    if (COTERIE_MUTANT("vote-not-persisted")) write.hard_state->vote = ReplicaId();
  }
  if (dirty_from_) {
    write.entries.reserve(static_cast<size_t>(log_.last() - dirty_from_) + 1);
    for (Index i = dirty_from_; i <= log_.last(); i = i.next())
      write.entries.push_back(*log_.at(i));
  }
  hard_dirty_ = false;
  dirty_from_ = Index();
  writes_.push_back(
      {write.number, write.entries.empty() ? Index() : log_.last(), turn.now.monotonic});
}

void Raft::send(const Member& to, Term as_of, Body body, Turn& turn) {
  Message message{options_.group, options_.node, options_.replica, to.node,
                  to.replica,     as_of,         std::move(body)};
  if (hard_state_is_durable()) {
    turn.out.messages.push_back(std::move(message));
  } else {
    delayed_messages_.push_back({hard_write_, std::move(message)});
  }
}

void Raft::emit_committed(Turn& turn) {
  while (emitted_ < commit_) {
    votes_cast_ = 0;
    emitted_ = std::clamp(log_.base(), emitted_.next(), commit_);
    if (const Entry* entry = log_.at(emitted_)) turn.out.committed.push_back(*entry);
  }
}

}  // namespace coterie::raft
