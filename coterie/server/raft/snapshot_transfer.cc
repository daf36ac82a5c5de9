// Snapshot transfer to a follower that needs entries which the leader no longer has: it sends its
// newest snapshot in chunks, a few in flight, each asked for from the world first. Heartbeats go
// their own way (Ongaro & Ousterhout 2014, section 7). When entries behind the newest snapshot were
// released, the follower waits for a newer one.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

namespace {

// The window doubles with each round trip until the link or the follower's disk is the limit. Then no more
// waits in queues than is on its way.
void adapt_window(Progress::Snapshot& sending, Duration round_trip, Instant now) {
  if (round_trip.ns == 0) return;
  if (sending.round_trip.ns == 0 || round_trip < sending.round_trip)
    sending.round_trip = round_trip;
  const Duration lap = now - sending.lap_began_at;
  if (lap < sending.round_trip) return;
  const uint64_t bytes =
      sending.acked_bytes - std::min(sending.acked_bytes, sending.lap_from_bytes);
  sending.window_bytes = bytes * static_cast<uint64_t>(200 * sending.round_trip.ns / lap.ns) / 100;
  sending.lap_from_bytes = sending.acked_bytes;
  sending.lap_began_at = now;
}

}  // namespace

// Only once the follower has answered probe_first_entry(), and is still waiting.
bool Raft::wants_snapshot() const {
  if (snapshot_.index >= log_.stored_base()) return false;
  return std::any_of(progress_.begin(), progress_.end(), [](const auto& each) {
    const Progress& peer = each.second;
    return peer.snapshotting && peer.recently_active && peer.answered_at > peer.snapshot.moved_at;
  });
}

bool Raft::sends_snapshot() const {
  return std::any_of(progress_.begin(), progress_.end(), [](const auto& each) {
    const Progress& peer = each.second;
    return peer.snapshotting && peer.recently_active && peer.snapshot.point.index;
  });
}

// A follower may hold more than its leader knows, and then needs no snapshot.
void Raft::probe_first_entry(Progress& peer, Turn& turn) {
  peer.next = std::max(peer.next, first_stored());
  send_append(peer, false, turn);
}

void Raft::start_snapshot(Progress& peer, Turn& turn) {
  start_probing(peer, peer.next);
  peer.snapshotting = true;
  peer.snapshot = Progress::Snapshot();
  peer.snapshot.moved_at = peer.snapshot.acked_at = turn.now.monotonic;
  if (snapshot_.index < log_.stored_base() || !may_send_snapshot(peer)) {
    COTERIE_COVERAGE_MARK("follower waits for a newer snapshot");
    return probe_first_entry(peer, turn);
  }
  peer.snapshot.point = snapshot_;
  note(turn, false,
       fmt::format("sends node {} a snapshot up to {}: its log ends before {}", peer.member.node,
                   snapshot_.index, first_stored()));
  read_snapshot(peer, turn);
}

void Raft::read_snapshot(Progress& peer, Turn& turn) {
  Progress::Snapshot& sending = peer.snapshot;
  if (!may_send_snapshot(peer)) return;
  if (!sending.point.index) {
    if (snapshot_.index >= log_.stored_base()) start_snapshot(peer, turn);
    return;
  }
  if (sending.reading || (sending.total_bytes > 0 && sending.sent_bytes >= sending.total_bytes))
    return;
  // Chunks would hold up the heartbeat that shows that a follower is back, and the snapshot might be
  // replaced meanwhile.
  if (options_.pacing_interval.ns > 0 && !peer.recently_active && sending.acked_bytes == 0) return;
  const uint64_t chunks =
      (sending.sent_bytes - sending.acked_bytes) / options_.snapshot_chunk_bytes;
  const bool is_within_window = sending.sent_bytes - sending.acked_bytes < sending.window_bytes &&
                                chunks < distant_snapshot_chunks_max && link_has_room(peer) &&
                                !COTERIE_MUTANT("distance-window-stays-small");
  if (chunks >= options_.snapshot_chunks_max && !is_within_window) return;
  if (waits_for_copy_rate(peer, turn.now.monotonic)) return;
  uint32_t bytes = options_.snapshot_chunk_bytes;
  if (limits_copying_to(peer)) {
    bytes = static_cast<uint32_t>(copy_pace_.piece_bytes(bytes));
    copy_pace_.charge(bytes, turn.now.monotonic);
  }
  sending.reading = true;
  turn.out.snapshot_reads.push_back(
      {peer.member.node, sending.point.index, sending.sent_bytes, bytes});
}

void Raft::on(SnapshotData&& input, Turn& turn) {
  const auto at = progress_.find(input.to);
  if (at == progress_.end() || !at->second.snapshotting) return;
  Progress& peer = at->second;
  Progress::Snapshot& sending = peer.snapshot;
  if (sending.point.index != input.index || !sending.reading) return;
  sending.reading = false;
  if (input.total_bytes == 0 || input.data.empty()) {
    COTERIE_COVERAGE_MARK("snapshot could not be read");
    // A newer one at once; the same one again only after a while.
    if (snapshot_.index > sending.point.index) start_snapshot(peer, turn);
    return;
  }
  if (input.offset_bytes != sending.sent_bytes) return;  // rewound meanwhile
  COTERIE_ASSERT(input.offset_bytes + input.data.size() <= input.total_bytes);
  sending.total_bytes = input.total_bytes;
  sending.sent_bytes += input.data.size();
  send(peer.member, term(),
       SnapshotChunk{sending.point, input.offset_bytes, input.total_bytes, std::move(input.data)},
       turn);
}

// What was lost on the way is sent again; when all was acknowledged, an empty chunk asks whether it
// is installed.
void Raft::retry_snapshot(Progress& peer, Turn& turn) {
  Progress::Snapshot& sending = peer.snapshot;
  if (!sending.point.index) return probe_first_entry(peer, turn);
  const Duration patience = std::clamp(sending.patience, options_.heartbeat_interval * 2,
                                       options_.election_timeout_max * 4);
  if (turn.now.monotonic - sending.moved_at < patience + peer.round_trip * 2) return;
  sending.moved_at = turn.now.monotonic;
  if (sending.total_bytes > 0 && sending.reported_bytes == sending.total_bytes) {
    send(peer.member, term(),
         SnapshotChunk{sending.point, sending.total_bytes, sending.total_bytes, Payload()}, turn);
    return;
  }
  if (sending.reading) return;
  // Nothing moves: go on from where it says it is, be that behind what it once had.
  sending.patience = patience * 2;
  sending.acked_bytes = sending.reported_bytes;
  sending.sent_bytes = sending.reported_bytes;
}

void Raft::handle(const Message& message, SnapshotReply& reply, Turn& turn) {
  const auto at = progress_.find(message.from_node);
  if (at == progress_.end() || at->second.member.replica != message.from) return;
  Progress& peer = at->second;
  peer.heard_at = turn.now.monotonic;
  if (!peer.snapshotting || reply.index != peer.snapshot.point.index) return;
  Progress::Snapshot& sending = peer.snapshot;
  if (reply.installed) {
    COTERIE_COVERAGE_MARK("snapshot sent");
    note(turn, false,
         fmt::format("node {} has installed the snapshot up to {}", peer.member.node, reply.index));
    return probe_anew(peer, std::max(peer.match, reply.index).next());
  }
  if (reply.refused) {
    COTERIE_COVERAGE_MARK("snapshot started again");
    return start_snapshot(peer, turn);
  }
  if (reply.next_offset_bytes > sending.total_bytes) return;  // of an earlier attempt
  sending.reported_bytes = reply.next_offset_bytes;
  if (reply.next_offset_bytes > sending.acked_bytes) {
    sending.acked_bytes = reply.next_offset_bytes;
    sending.sent_bytes = std::max(sending.sent_bytes, sending.acked_bytes);
    adapt_window(sending, peer.round_trip, turn.now.monotonic);
    // On a slow link, chunks that are sent again too early would crowd out the new ones.
    sending.patience = (turn.now.monotonic - sending.acked_at) * 2;
    sending.moved_at = sending.acked_at = turn.now.monotonic;
  }
}

// A follower takes a snapshot chunk by chunk, in order, and hands each to the world. While the
// whole one is installed it takes no entries: its log is about to be replaced.

bool Raft::already_holds(const SnapshotPoint& point) const {
  if (COTERIE_MUTANT("snapshot-held-by-length")) return point.index <= log_.last();
  return point.index <= commit_ ||
         (point.index <= log_.last() && log_.term_at(point.index) == point.term);
}

void Raft::answer_snapshot(Index index, uint64_t next_bytes, bool installed, bool refused,
                           Turn& turn) {
  if (leader_.node && !leads()) {
    send(leader_, term(), SnapshotReply{index, next_bytes, installed, refused}, turn);
  }
}

void Raft::handle(const Message&, SnapshotChunk& chunk, Turn& turn) {
  const SnapshotPoint& point = chunk.point;
  const uint64_t size = chunk.data.size();
  if (!point.index || chunk.total_bytes == 0 || chunk.offset_bytes > chunk.total_bytes ||
      size > chunk.total_bytes - chunk.offset_bytes ||
      point.membership.members.size() > members_max) {
    return;
  }
  if (receiving_ && receiving_->installing) {
    if (receiving_->point == point)
      answer_snapshot(point.index, receiving_->total_bytes, false, false, turn);
    return;
  }
  if (already_holds(point)) {
    COTERIE_COVERAGE_MARK("snapshot not needed");
    // A snapshot holds what is committed; the same entry here means the same log up to it.
    matched_ = std::max(matched_, point.index);
    learn_commit(point.index);
    return answer_snapshot(point.index, 0, true, false, turn);
  }
  if (receiving_ && point.index < receiving_->point.index)
    return;  // late: the leader has a newer one
  if (!receiving_ || receiving_->point != point || receiving_->total_bytes != chunk.total_bytes) {
    if (chunk.offset_bytes != 0) return answer_snapshot(point.index, 0, false, true, turn);
    receiving_ = Receiving{point, 0, chunk.total_bytes, false};
  }
  if (chunk.offset_bytes != receiving_->next_bytes || size == 0) {
    COTERIE_COVERAGE_MARK("snapshot chunk out of order");
    return answer_snapshot(point.index, receiving_->next_bytes, false, false, turn);
  }
  receiving_->next_bytes += size;
  receiving_->installing = receiving_->next_bytes == receiving_->total_bytes;
  turn.out.snapshot_writes.push_back(
      {point, chunk.offset_bytes, chunk.total_bytes, std::move(chunk.data)});
  answer_snapshot(point.index, receiving_->next_bytes, false, false, turn);
}

void Raft::on(SnapshotSuffices&& input, Turn& turn) {
  if (role_ != Role::follower || !receiving_ || receiving_->installing ||
      receiving_->point.index != input.index || receiving_->next_bytes != input.bytes ||
      already_holds(receiving_->point))
    return;
  receiving_->next_bytes = receiving_->total_bytes;
  receiving_->installing = true;
  turn.out.snapshot_writes.push_back({receiving_->point, input.bytes, input.bytes, {}});
  answer_snapshot(input.index, receiving_->total_bytes, false, false, turn);
}

void Raft::on(SnapshotInstalled&& input, Turn& turn) {
  if (!receiving_ || !receiving_->installing || receiving_->point.index != input.point.index)
    return;
  const SnapshotPoint point = receiving_->point;
  receiving_.reset();
  if (!input.installed) {
    note(turn, true,
         fmt::format("the received snapshot up to {} is bad: it is asked for again", point.index));
    return answer_snapshot(point.index, 0, false, true, turn);
  }
  COTERIE_ASSERT(point.index > commit_);
  COTERIE_COVERAGE_MARK("snapshot installed");
  // The log did not hold the snapshot's last entry, so nothing behind it was ever committed.
  log_.reset(point.index, point.term);
  learn_replicas(point.membership);
  const Membership before = membership();
  memberships_.reset(point.index, point.membership);
  forget_lost_members(before);
  snapshot_ = point;
  commit_ = point.index;
  emitted_ = point.index;
  dirty_from_ = Index();
  durable_index_ = point.index;
  if (!COTERIE_MUTANT("writes-outlive-snapshot")) {
    for (WriteInFlight& write : writes_) write.last = Index();
  }
  matched_ = std::max(matched_, point.index);  // what is committed is in every leader's log
  note(turn, false, fmt::format("a snapshot up to {} is installed", point.index));
  answer_snapshot(point.index, 0, true, false, turn);
}

}  // namespace coterie::raft
